package kerberos

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/shell"
	"kstorage/internal/base/textfile"
	"kstorage/internal/security/issuer"
)

// readCache returns the TGT in a ticket cache. If user has a name, the TGT must be this principal's.
func readCache(name string, user principal) (*ticket, error) {
	path, err := cachePath(name)
	if err != nil {
		return nil, err
	}
	command := shell.Program("kinit", "-c", "FILE:"+path)
	if user.realm != "" {
		command = command.With(user.String())
	}
	kinit := "run " + command.String()
	data, err := textfile.ReadRaw(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &issuer.Error{
			What: "there is no Kerberos ticket: the cache " + path + " does not exist",
			Fix:  kinit + "\nas in Java, a KEYRING or KCM cache is not read, even if klist shows it",
		}
	}
	var tgt *ticket
	if err == nil {
		tgt, err = decodeCache(data)
	}
	var what string
	switch {
	case err != nil:
		what = fmt.Sprintf("cannot read the ticket cache %s: %s", path, disk.Reason(err))
	case tgt == nil:
		what = "the cache " + path + " has no Kerberos ticket"
	case user.realm != "" && !tgt.client.matches(user):
		what = fmt.Sprintf("the Kerberos ticket in %s is for %v, not for %v", path, tgt.client, user)
	default:
		return tgt, nil
	}
	return nil, &issuer.Error{What: what, Fix: kinit}
}

// cachePath returns the file of a cache, whose name is [TYPE:]PATH.
func cachePath(name string) (string, error) {
	kind, path, _ := strings.Cut(name, ":")
	kind = strings.ToUpper(kind)
	switch kind {
	case "FILE":
		return path, nil
	case "KEYRING", "KCM", "DIR", "API", "MEMORY":
		return "", &issuer.Error{
			What: fmt.Sprintf("the ticket cache is of the type %s, but only a file can be read, as in Java", kind),
			Fix:  "run export KRB5CCNAME=FILE:$HOME/krb5cc and then kinit, and remove the option ticketCache if it is set",
		}
	}
	return name, nil
}

// decodeCache returns the last TGT that a cache has for the realm of its principal, nil if there is none. The format is
// MIT's, in version 3 or 4:
//
//	0x05 VERSION [HEADER] PRINCIPAL CREDENTIAL...
func decodeCache(data []byte) (tgt *ticket, err error) {
	c := &cursor{kbin.Reader{Src: data}}
	version := c.Uint16()
	switch version {
	case 0x0503:
	case 0x0504:
		c.Span(int(c.Uint16()))
	default:
		return nil, errors.New("it is not a ticket cache")
	}
	owner := c.principal()
	for len(c.Src) > 0 {
		t := c.credential(version)
		if c.Ok() && t.client.equal(owner) && t.server.equal(ticketService(owner.realm, owner.realm)) {
			tgt = t
		}
	}
	if !c.Ok() && tgt == nil { // after the TGT, another program may be appending a service ticket
		return nil, errCorrupt
	}
	return tgt, nil
}

// cursor reads the parts of a ticket cache. Beyond the end, it returns zeros.
type cursor struct{ kbin.Reader }

func (c *cursor) data() []byte    { return c.Span(int(c.Int32())) }
func (c *cursor) time() time.Time { return time.Unix(int64(c.Uint32()), 0) }

func (c *cursor) principal() (p principal) {
	p.name.NameType = c.Int32()
	count := c.Uint32()
	p.realm = string(c.data())
	for ; count > 0 && c.Ok(); count-- {
		p.name.NameString = append(p.name.NameString, string(c.data()))
	}
	return p
}

// credential reads an entry of a ticket cache.
func (c *cursor) credential(version uint16) *ticket {
	t := &ticket{}
	t.client = c.principal()
	t.server = c.principal()
	if version == 0x0503 {
		c.Span(2) // the type of the key, twice
	}
	t.key.KeyType = int32(c.Uint16())
	t.key.KeyValue = c.data()
	c.Span(4 + 4) // the times of the authentication and of the start
	t.end = c.time()
	t.renewable = c.time().After(t.end)
	c.Span(1 + 4) // flags
	for range 2 { // addresses, authorization data
		for count := c.Uint32(); count > 0 && c.Ok(); count-- {
			c.Span(2)
			c.data()
		}
	}
	t.sealed = c.data()
	c.data() // a second ticket
	return t
}
