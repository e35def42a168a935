// Package kerberos is the client's side of SASL GSSAPI with Kerberos 5 (RFC 4752, RFC 4120). It finds its credentials,
// the KDC and the node's principal as Java's Krb5LoginModule does.
//
//	keytab --AS exchange--> TGT --TGS exchange--> service ticket for SERVICE/HOST --SASL--> node
//	ticket cache ---------> TGT
//
// A process has one TGT, and one service ticket for each host. It replaces them before they expire. It reads a keytab
// or a ticket cache again each time, and never writes to them. No file is read before the first connection.
//
// Of krb5.conf, these apply: include, includedir, default_realm, default_keytab_name, dns_lookup_kdc, dns_fallback,
// dns_canonicalize_hostname, the three lists of encryption types, the kdc of each realm, [domain_realm] and [capaths].
//
// The cryptography, the basic types and the reader of keytabs are gokrb5's, which no other package imports. Its client
// is not used: that takes no context, trusts the lengths that it reads, and has the KDC's error codes only as text.
//
// Left out: passwords, DES and RC4, FAST, PKINIT, KDC proxies, and ticket caches that are no files.
//
// Errors about credentials are *issuer.Error.
package kerberos
