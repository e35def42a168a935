package oauth

import _ "kstorage/internal/testing/isolated"
