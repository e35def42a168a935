package autoformat

import _ "kstorage/internal/testing/isolated"
