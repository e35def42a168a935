package joining

import _ "kstorage/internal/testing/isolated"
