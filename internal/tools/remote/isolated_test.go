package remote

import _ "kstorage/internal/testing/isolated"
