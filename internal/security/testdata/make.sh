#!/bin/sh
# Makes the stores of this directory again, with OpenSSL 3, faketime, Go and the keytool of Java 17. Run stores/make.sh
# first. The certificates are valid from 1999 to 2127, and are only for tests.
set -e
cd "$(dirname "$0")"
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT
rm -f ./*.pem ./*.jks ./*.p12

# The clock of testing/synctest starts in 2000, and OpenSSL 3.0 has no option for the first day.
backdated() { TZ=UTC faketime -f '1999-01-01 00:00:00' "$@" -days 47000; }

backdated openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=test authority" \
  -keyout "$tmp/ca.key" -out ca.pem
issue() { # NAME SUBJECT [EXTENSION]
  openssl req -newkey "$4" ${5:+-pkeyopt "$5"} -nodes -subj "$2" -keyout "$1-key.pem" -out "$tmp/csr"
  printf '%s\n' "${3:-basicConstraints=CA:FALSE}" >"$tmp/extensions"
  backdated openssl x509 -req -in "$tmp/csr" -CA ca.pem -CAkey "$tmp/ca.key" -extfile "$tmp/extensions" -out "$1.pem"
}
issue server "/CN=server" "subjectAltName=IP:127.0.0.1,DNS:localhost" ec ec_paramgen_curve:P-256
issue common-name "/CN=localhost" "" ec ec_paramgen_curve:P-256
issue client "/CN=client" "" rsa:2048

openssl pkcs8 -topk8 -v2 aes-256-cbc -v2prf hmacWithSHA256 -in client-key.pem -passout pass:changeit -out client-key-encrypted.pem
openssl pkcs8 -topk8 -v2 aes-128-cbc -v2prf hmacWithSHA1 -in client-key.pem -passout pass:changeit -out client-key-sha1.pem
openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -in client-key.pem -passout pass:changeit -out client-key-3des.pem
openssl rsa -traditional -in client-key.pem -out client-key-pkcs1.pem
openssl pkcs12 -export -in client.pem -inkey client-key.pem -certfile ca.pem -name client -passout pass:changeit -out keystore.p12
for kind in jks p12; do
  type=JKS
  [ $kind = jks ] || type=PKCS12
  keytool -importcert -noprompt -alias ca -file ca.pem -keystore truststore.$kind -storetype $type -storepass changeit
done
keytool -importkeystore -noprompt -srckeystore keystore.p12 -srcstoretype PKCS12 -srcstorepass changeit \
  -destkeystore keystore.jks -deststoretype JKS -deststorepass changeit -destkeypass other-secret -srcalias client -srckeypass changeit
keytool -importkeystore -noprompt -srckeystore keystore.p12 -srcstoretype PKCS12 -srcstorepass changeit \
  -destkeystore keystore-keytool.p12 -deststoretype PKCS12 -deststorepass changeit
for hash in 224 256; do
  openssl pkcs12 -export -in server.pem -inkey server-key.pem -macalg sha512-$hash -passout pass:changeit -out mac-sha512-$hash.p12
done
openssl pkcs12 -export -legacy -in stores/node.pem -passout pass: -out empty-password.p12

# OpenSSL 3.0 cannot write PBMAC1.
cat >"$tmp/main.go" <<'END'
package main

import (
	"io"
	"log"
	"os"

	"software.sslmate.com/src/go-pkcs12"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	store, err := io.ReadAll(os.Stdin)
	must(err)
	key, leaf, others, err := pkcs12.DecodeChain(store, "changeit")
	must(err)
	store, err = pkcs12.Modern2026.Encode(key, leaf, others, "pw")
	must(err)
	_, err = os.Stdout.Write(store)
	must(err)
}
END
go -C "$tmp" mod init pbmac1
go -C "$tmp" get software.sslmate.com/src/go-pkcs12@v0.7.4
go -C "$tmp" run . <stores/openssl.p12 >pbmac1.p12

inline() { sed '$!s/$/ \\/' "$1"; }
cat >../../tools/client/testdata/settings/ssl_pem_inline.properties <<END
security.protocol=SSL
ssl.truststore.type=PEM
ssl.truststore.certificates=$(inline ca.pem)
ssl.keystore.type=PEM
ssl.keystore.certificate.chain=$(inline client.pem)
ssl.keystore.key=$(inline client-key.pem)
END
