package security

import _ "kstorage/internal/testing/isolated"
