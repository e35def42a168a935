package kerberos

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"kstorage/internal/security/issuer"
)

// explain returns the *issuer.Error for the failure of a client to get a ticket for a server.
func explain(err error, client, server principal) error {
	if errors.As(err, new(*issuer.Error)) {
		return err
	}
	refusal, ok := errors.AsType[kdcError](err)
	if !ok {
		return &issuer.Error{
			What: fmt.Sprintf("cannot use the KDC's response for %v: %v", server, err),
			Fix:  "check the address of the KDC in krb5.conf, and its log",
		}
	}
	e := explainRefusal(refusal, client, server)
	if reason := issuer.Reason(refusal.Text); reason != "" { // a request has no secret that the KDC could repeat
		e.What += fmt.Sprintf("; the KDC says %q", reason)
	}
	return e
}

func explainRefusal(refusal kdcError, client, server principal) *issuer.Error {
	switch refusal.Code {
	case errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN, errorcode.KDC_ERR_WRONG_REALM:
		return &issuer.Error{
			What: fmt.Sprintf("the KDC does not know the principal %v", client),
			Fix:  "correct the option principal, or add the principal to the KDC",
		}
	case errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		return &issuer.Error{
			What: fmt.Sprintf("the KDC does not know the service principal %v", server),
			Fix: "use the host name that is in the node's principal, and check sasl.kerberos.service.name\n" +
				"for an alias, set client.dns.lookup=resolve_canonical_bootstrap_servers_only",
		}
	case errorcode.KRB_AP_ERR_SKEW, errorcode.KRB_AP_ERR_TKT_NYV:
		// Whole minutes keep the text the same from one attempt to the next.
		skew := time.Since(refusal.ServerTime).Abs().Round(time.Minute)
		return &issuer.Error{
			What: fmt.Sprintf("the clock skew is too great: this host and the KDC differ by about %v", skew),
			Fix:  "synchronize the clocks of this host, the KDC and the nodes",
		}
	case errorcode.KRB_AP_ERR_TKT_EXPIRED:
		return &issuer.Error{
			What: fmt.Sprintf("the Kerberos ticket of %v has expired by the KDC's clock", client),
			Fix:  "run kinit, and check the clocks of this host and the KDC",
		}
	case errorcode.KDC_ERR_CLIENT_REVOKED, errorcode.KDC_ERR_NAME_EXP, errorcode.KDC_ERR_KEY_EXPIRED:
		return &issuer.Error{
			What: fmt.Sprintf("the principal %v is locked or has expired, or its password has expired", client),
			Fix:  "have the administrator of the KDC enable it again",
		}
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		return &issuer.Error{
			What: fmt.Sprintf("the KDC has no AES key for %v or %v that krb5.conf and the keytab allow", client, server),
			Fix:  "give both principals AES keys, and export their keytabs again: RC4 and DES are not supported",
		}
	}
	return &issuer.Error{
		What: fmt.Sprintf("the KDC refuses %v a ticket for %v: %v", client, server, refusal),
		Fix:  "check the log of the KDC",
	}
}

// withRealmHint adds a likely cause to the failure to get a ticket in a realm.
func withRealmHint(err error, realm string) error {
	failure, ok := errors.AsType[*issuer.Error](err)
	if !ok || realm == strings.ToUpper(realm) {
		return err
	}
	hinted := *failure
	hinted.Fix += fmt.Sprintf("\nrealms are case-sensitive, and usually in capitals: replace %s with %s",
		realm, strings.ToUpper(realm))
	return &hinted
}

// realmInOtherCase is the error for a KDC that accepts a realm in any case, as Active Directory does. Java refuses its
// response too.
func realmInOtherCase(asked, actual string) error {
	return &issuer.Error{
		What: fmt.Sprintf("the KDC's realm is %s, not %s", actual, asked),
		Fix:  "correct the realm in krb5.conf and in the option principal",
	}
}

func noTrust(from, to string) error {
	return &issuer.Error{
		What: fmt.Sprintf("the node's realm %s does not trust the client's realm %s", to, from),
		Fix:  "check default_realm, [domain_realm] and [capaths] in krb5.conf: they decide the realm of a node",
	}
}
