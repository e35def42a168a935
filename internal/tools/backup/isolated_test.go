package backup

import _ "kstorage/internal/testing/isolated"
