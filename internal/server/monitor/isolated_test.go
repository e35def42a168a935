package monitor

import _ "kstorage/internal/testing/isolated"
