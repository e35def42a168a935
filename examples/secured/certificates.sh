#!/usr/bin/env bash
# Creates the TLS certificates of a Kafka cluster, in PEM format.
#
#   certificates.sh authority               the CA certificate authority.pem and its key authority.key
#   certificates.sh node NAME HOST...       NAME.pem for a server that clients reach at these names and addresses
#   certificates.sh user NAME               NAME.pem for a client
#
# The files go into the current directory. NAME.pem has a private key and its certificate, whose principal is
# User:CN=NAME. It is valid for a year: run the same command again to renew it. Keep authority.key off the servers.
set -euo pipefail
umask 077

fail() { echo "certificates.sh: $*" >&2; exit 1; }

[ $# -ge 1 ] || fail "usage: certificates.sh authority | node NAME HOST... | user NAME"
kind=$1 name=${2:-}
command -v openssl >/dev/null || fail "install OpenSSL first"

# Nothing is left to the defaults. With those of LibreSSL on macOS, a key has explicit curve parameters, and the CA
# lacks CA:true. Java and Go refuse both.
request() {
  local log
  log=$(openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:named_curve -nodes -sha256 \
    -config <(echo "$settings") "$@" 2>&1) || fail "$log"
}
settings='[req]
distinguished_name=name
[name]
[authority]
basicConstraints=critical,CA:true
keyUsage=critical,keyCertSign,cRLSign
subjectKeyIdentifier=hash'

if [ "$kind" = authority ]; then
  for file in authority.key authority.pem; do
    [ ! -e $file ] || fail "$PWD/$file exists. A new CA would invalidate all certificates."
  done
  request -x509 -extensions authority -days 3650 -subj "/CN=Kafka authority" -keyout authority.key -out authority.pem
  chmod 644 authority.pem
  exit
fi

[ -e authority.key ] || fail "there is no authority.key in $PWD. Make one first: certificates.sh authority"
[[ $name =~ ^[A-Za-z0-9._-]+$ && $name != authority ]] ||
  fail "NAME may have letters, digits, dots, _ and -, and is not \"authority\": \"$name\""
usage="extendedKeyUsage=clientAuth"
case $kind in
node)
  [ $# -ge 3 ] || fail "at which names or addresses do clients reach $name? certificates.sh node $name HOST..."
  hosts=
  for host in "${@:3}"; do
    [[ $host =~ ^[A-Za-z0-9.:*-]+$ ]] || fail "\"$host\" is neither a name nor an address of a host"
    [[ $host =~ ^[0-9.]+$|: ]] && type=IP || type=DNS
    hosts+=,$type:$host
  done
  usage="extendedKeyUsage=serverAuth,clientAuth
subjectAltName=${hosts#,}" ;;
user) [ $# = 2 ] || fail "usage: certificates.sh user NAME" ;;
*) fail "\"$kind\" is none of authority, node and user" ;;
esac

# Replace the file atomically: a running node may read it at any time.
new=$(mktemp -d ./new.XXXXXX)
trap 'rm -rf "$new"' EXIT
request -subj "/CN=$name" -keyout "$new/key" -out "$new/request"
openssl x509 -req -in "$new/request" -CA authority.pem -CAkey authority.key -set_serial "0x$(openssl rand -hex 16)" \
  -sha256 -days 365 -out "$new/certificate" 2>"$new/log" -extfile <(cat <<EXTENSIONS
basicConstraints=critical,CA:false
keyUsage=critical,digitalSignature
$usage
EXTENSIONS
) || fail "$(cat "$new/log")"
cat "$new/key" "$new/certificate" >"$new/pem"
mv "$new/pem" "$name.pem"
