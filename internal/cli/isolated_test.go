package cli

import _ "kstorage/internal/testing/isolated"
