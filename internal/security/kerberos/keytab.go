package kerberos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/internal/security/issuer"
)

// keys are the usable keys that a keytab has for a principal.
type keys struct {
	path  string
	owner principal
	all   []versionedKey // at least one; the newest first
}

type versionedKey struct {
	types.EncryptionKey
	version uint32
}

// readKeytab returns the keys of a principal that have one of the allowed encryption types.
func readKeytab(path string, owner principal, allowed []int32) (*keys, error) {
	var file keytab.Keytab
	data, err := textfile.ReadRaw(path)
	if err == nil {
		err = decode(file.Unmarshal, data)
	}
	if err != nil {
		return nil, &issuer.Error{
			What: fmt.Sprintf("cannot read the keytab %s: %s", path, disk.Reason(err)),
			Fix:  "set the option keyTab to a keytab that this user may read",
		}
	}
	k := &keys{path: path, owner: owner}
	var names []string
	var inOtherCase []versionedKey
	hasOwner := false
	for _, e := range file.Entries {
		name := principal{types.PrincipalName{NameString: e.Principal.Components}, e.Principal.Realm}
		names = append(names, name.String())
		hasOwner = hasOwner || name.matches(owner)
		switch key := (versionedKey{e.Key, e.KVNO}); {
		case !slices.Contains(allowed, key.KeyType):
		case name.equal(owner):
			k.all = append(k.all, key)
		case name.matches(owner):
			inOtherCase = append(inOtherCase, key)
		}
	}
	if len(k.all) == 0 { // for MIT's KDC, the two spellings are two principals
		k.all = inOtherCase
	}
	slices.SortStableFunc(k.all, func(a, b versionedKey) int { return cmp.Compare(b.version, a.version) })
	slices.Sort(names)
	switch {
	case len(k.all) > 0:
		return k, nil
	case hasOwner:
		return nil, &issuer.Error{
			What: fmt.Sprintf("the keytab %s has no AES key for %v that krb5.conf allows", path, owner),
			Fix:  "export a keytab with AES keys: RC4 and DES are not supported",
		}
	}
	return nil, &issuer.Error{
		What: fmt.Sprintf("the keytab %s has no key for %v", path, owner),
		Fix:  "set the option principal to one that it has: " + problem.Abbreviate(slices.Compact(names), 5),
	}
}

// ofType returns the keys of an encryption type, the newest first.
func (k *keys) ofType(id int32) (found []types.EncryptionKey) {
	for _, key := range k.all {
		if key.KeyType == id {
			found = append(found, key.EncryptionKey)
		}
	}
	return found
}

// outdated returns the error for keys that are not the KDC's.
func (k *keys) outdated() error {
	return &issuer.Error{
		What: fmt.Sprintf("the keytab %s is outdated: its key for %v, version %d, is not the KDC's",
			k.path, k.owner, k.all[0].version),
		Fix: "get the current keytab: each ktadd or change of the password replaces the keys",
	}
}

// keytabPath returns the file of a keytab, whose name is [TYPE:]PATH.
func keytabPath(name string) string {
	for _, prefix := range []string{"FILE:", "ANY:FILE:"} {
		if len(name) > len(prefix) && strings.EqualFold(name[:len(prefix)], prefix) {
			return name[len(prefix):]
		}
	}
	return name
}
