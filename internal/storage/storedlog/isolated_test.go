package storedlog

import _ "kstorage/internal/testing/isolated"
