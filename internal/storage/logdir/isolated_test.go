package logdir

import _ "kstorage/internal/testing/isolated"
