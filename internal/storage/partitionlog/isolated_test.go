package partitionlog

import _ "kstorage/internal/testing/isolated"
