package nodetest

import _ "kstorage/internal/testing/isolated"
