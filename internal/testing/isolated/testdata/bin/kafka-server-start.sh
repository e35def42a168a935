#!/bin/sh
# This script comes first on the PATH of a test, and has no jars beside it. So kstorage finds no Kafka on that PATH.
echo "$0: a test must bring its own Kafka" >&2
exit 127
