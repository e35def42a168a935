package kerberos

import _ "kstorage/internal/testing/isolated"
