// Package certpath decides whether the certificates of a TLS peer are acceptable, as Java's PKIX trust manager does.
// Package x509 builds each path and verifies its signatures. It gets copies of the certificates without what Java
// ignores, and this package then refuses what only Java refuses.
//
// A path leads from the peer's own certificate, the leaf, over intermediate CAs to an anchor, which is a certificate of
// the trust store. Unlike Go, Java
//
//   - takes an anchor for a name and a key, and ignores its dates, constraints and extended key usage,
//   - checks nothing of a leaf that is itself an anchor,
//   - ignores the extended key usage of intermediate CAs,
//   - compares names without regard to case, blanks and the type of string,
//   - checks the key usage and the Netscape type of the leaf,
//   - applies name constraints to the subject too,
//   - compares key identifiers, and
//   - tries no other path if the peer has sent its chain in order.
//
// The system's CAs get none of the first four, because the operator has not chosen them.
//
// The tests of package security compare all this with recorded verdicts of Kafka.
package certpath
