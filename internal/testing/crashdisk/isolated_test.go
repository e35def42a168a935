package crashdisk

import _ "kstorage/internal/testing/isolated"
