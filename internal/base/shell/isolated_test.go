package shell

import _ "kstorage/internal/testing/isolated"
