#!/bin/sh
# Makes alice.keytab and alice.cache again, with MIT Kerberos (last with 1.20.1). Their realm exists only meanwhile.
set -e
cd "$(dirname "$0")"
tmp=$(mktemp -d)
export KRB5_CONFIG="$tmp/krb5.conf" KRB5_KDC_PROFILE="$tmp/krb5.conf"
cat >"$KRB5_CONFIG" <<END
[libdefaults]
default_realm = KAFKA.TEST
dns_lookup_kdc = false
dns_canonicalize_hostname = false
[kdcdefaults]
kdc_listen = 127.88.88.88:18888
kdc_tcp_listen = 127.88.88.88:18888
[realms]
KAFKA.TEST = {
kdc = 127.88.88.88:18888
database_name = $tmp/db
key_stash_file = $tmp/stash
max_renewable_life = 7d
}
[dbmodules]
${DB_MODULE_DIR:+db_module_dir = $DB_MODULE_DIR}
END
rm -f alice.keytab alice.cache
kdb5_util create -s -P master
for name in alice kafka/localhost; do kadmin.local addprinc -randkey +requires_preauth $name; done
for types in aes256-cts,arcfour-hmac aes256-cts,aes256-sha2; do kadmin.local ktadd -k alice.keytab -e $types alice; done
krb5kdc -n &
trap 'kill $!; rm -r "$tmp"' EXIT
until kinit -k -t alice.keytab -c alice.cache -l 1h -r 1d alice; do sleep 1; done
kvno -c alice.cache kafka/localhost
klist -c alice.cache
