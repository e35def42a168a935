package textfile

import _ "kstorage/internal/testing/isolated"
