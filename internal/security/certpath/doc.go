// Package certpath decides whether the certificates of a TLS peer are acceptable. It aims to accept the chains with
// which a Kafka cluster runs. Package x509 builds each path and verifies its signatures. It gets copies of the
// certificates without what Java ignores, and this package then checks what each issuer may sign.
//
// A path leads from the peer's own certificate, the leaf, over intermediate CAs to an anchor, which is a certificate of
// the trust store. Like Java and unlike Go, this package
//
//   - takes an anchor for a name and a key, and ignores its dates, constraints and extended key usage,
//   - checks nothing of a leaf that is itself an anchor,
//   - ignores the extended key usage of intermediate CAs,
//   - compares names without regard to case, blanks and the type of string, and
//   - applies name constraints to the subject too.
//
// The system's CAs get none of the first four, because the operator has not chosen them.
//
// Java also checks the key usage and the Netscape type of the leaf, compares key identifiers, and tries fewer paths.
// Verify does not, because a trusted CA has signed such a chain, and a refusal could leave a quorum without a leader.
// CheckOwn reports the first three for the node's own chain, which Kafka may have to accept.
//
// The tests of package security compare all this with recorded verdicts of Kafka.
package certpath
