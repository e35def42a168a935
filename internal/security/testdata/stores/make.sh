#!/bin/sh
# Makes the stores of this directory with OpenSSL 3, faketime and the keytool of Java 17. Every password is changeit.
# The certificates are valid from 1999 to 2127.
set -e
cd "$(dirname "$0")"
t=$(mktemp -d)
trap 'rm -r "$t"' EXIT
rm -f ./*.pem ./*.jks ./*.jceks ./*.p12

# The clock of testing/synctest starts in 2000, and OpenSSL 3.0 has no option for the first day.
backdated() { TZ=UTC faketime -f '1999-01-01 00:00:00' "$@" -days 47000; }

ec='ec -pkeyopt ec_paramgen_curve:P-256'
node='-addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE'
certify() { # NAME OPTION...
  name=$1 && shift
  backdated openssl req -x509 -nodes -subj "/CN=$name" -keyout "$t/$name.key" -out "$t/$name" -newkey "$@"
}
certify ca $ec
certify other $ec
certify intermediate $ec -CA "$t/ca" -CAkey "$t/ca.key"
certify node rsa:2048 $node -CA "$t/intermediate" -CAkey "$t/intermediate.key"
certify peer $ec $node -CA "$t/ca" -CAkey "$t/ca.key"
certify sha1 $ec $node -CA "$t/ca" -CAkey "$t/ca.key" -sha1
certify negative $ec $node -CA "$t/ca" -CAkey "$t/ca.key" -set_serial -5
certify brainpool ec -pkeyopt ec_paramgen_curve:brainpoolP256r1

cp "$t/ca" ca.pem
cat "$t/brainpool" "$t/ca" >ca-brainpool.pem
for name in peer sha1 negative; do cat "$t/$name.key" "$t/$name" >$name.pem; done
cat "$t/node" "$t/intermediate" "$t/node.key" >node.pem
for cipher in SHA1-3DES SHA1-RC2-128 SHA1-RC4-128 MD5-DES; do
  openssl pkcs8 -topk8 -provider legacy -provider default -v1 PBE-$cipher -in "$t/peer.key" -passout pass:changeit |
    cat - "$t/peer" >peer-$cipher.pem
done
openssl pkcs8 -topk8 -v2 aes-256-cbc -in "$t/peer.key" -passout pass:changeit | cat - "$t/peer" >peer-AES.pem

bundle() { # NAME FILE OPTION...
  name=$1 file=$2 && shift 2
  openssl pkcs12 -export -in "$t/$name" -inkey "$t/$name.key" -name "$name" -passout pass:changeit -out "$file" "$@"
}
cat "$t/ca" "$t/other" "$t/intermediate" >"$t/unordered"
bundle node openssl.p12 -certfile "$t/unordered"
bundle node legacy.p12 -certfile "$t/unordered" -legacy
bundle node unencrypted.p12 -certfile "$t/unordered" -certpbe NONE -nomac
bundle node sha512.p12 -certfile "$t/unordered" -macalg sha512
bundle peer "$t/peer.p12"
bundle other "$t/other.p12"

tool() { file=$1 && shift && keytool -noprompt -keystore "$file" -storepass changeit "$@"; }
copy() { from=$1 && shift && tool "$@" -importkeystore -srckeystore "$from" -srcstorepass changeit; }
tool ca.p12 -importcert -alias ca -file ca.pem
cp ca.p12 ca-first.p12 && copy openssl.p12 ca-first.p12
cp openssl.p12 ca-last.p12 && tool ca-last.p12 -importcert -alias ca -file ca.pem
cp ca-last.p12 secret.p12 && tool secret.p12 -genseckey -alias secret -keyalg AES -keysize 128
cp "$t/peer.p12" two-keys.p12 && copy ca-first.p12 two-keys.p12
cp "$t/other.p12" foreign-key.p12 && copy "$t/peer.p12" foreign-key.p12
copy ca-first.p12 both.jks -deststoretype JKS
copy ca-first.p12 both.jceks -deststoretype JCEKS

# Two keys of one type, in both orders.
for name in peer negative; do
  openssl pkcs12 -export -in $name.pem -name $name -passout pass:changeit -out "$t/$name.p12"
done
cp "$t/peer.p12" peer+negative.p12 && copy "$t/negative.p12" peer+negative.p12
cp "$t/negative.p12" negative+peer.p12 && copy "$t/peer.p12" negative+peer.p12
