package output

import _ "kstorage/internal/testing/isolated"
