package disk

import _ "kstorage/internal/testing/isolated"
