package client

import _ "kstorage/internal/testing/isolated"
