package kerberos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/types"

	"kstorage/internal/base/shell"
	"kstorage/internal/security/issuer"
)

// Config has the options of a Krb5LoginModule, and Java's system properties for Kerberos.
type Config struct {
	Service   string // the first part of the nodes' principals
	Principal string // of the client, with or without a realm; "": that of the ticket cache

	Cache     string // the ticket cache, which is tried first; "": none
	UseKeytab bool
	Keytab    string // "": the default of krb5.conf, else krb5.keytab in the home directory

	Profile string   // the path of krb5.conf
	Realm   string   // the default realm; "": that of Profile
	KDCs    []string // of Realm

	Resolver Resolver
}

// Client is the mechanism GSSAPI with a client's credentials. It is safe for concurrent use.
type Client struct {
	config    Config
	transport transport

	tgt     issuer.Cache[*ticket]
	renewed *ticket // the last TGT from the ticket cache, perhaps renewed; only fetchTGT uses it
	refused refusedKeys

	mu       sync.Mutex
	services map[string]*issuer.Cache[*ticket] // by host
}

// New returns a client. It reads no file yet.
func New(config Config) *Client {
	c := &Client{config: config, refused: refusedKeys{}, services: map[string]*issuer.Cache[*ticket]{}}
	c.transport.dial = new(net.Dialer).DialContext
	c.tgt.Fetch = c.fetchTGT
	c.tgt.Pending = c.transport.pending
	return c
}

// kdc reads krb5.conf for each ticket, so a command that waits notices a corrected file.
func (c *Client) kdc() (kdcClient, error) {
	r, err := readRealms(&c.config)
	return kdcClient{r, &c.transport, c.refused}, err
}

// fetchTGT tries the ticket cache and then the keytab.
func (c *Client) fetchTGT() (*ticket, time.Duration, error) {
	kdc, err := c.kdc()
	if err != nil {
		return nil, 0, err
	}
	var user principal
	if c.config.Principal != "" {
		user = parsePrincipal(c.config.Principal)
		user.realm = cmp.Or(user.realm, kdc.defaultRealm())
		if user.realm == "" {
			return nil, 0, kdc.lacks("default_realm for the principal " + c.config.Principal)
		}
	}
	var tgt *ticket
	if c.config.Cache != "" {
		tgt, err = c.fromCache(kdc, user)
	}
	if tgt == nil && c.config.UseKeytab && c.config.Principal != "" {
		tgt, err = kdc.fromKeytab(user)
	}
	if err != nil {
		return nil, 0, withRealmHint(err, user.realm)
	}
	return tgt, time.Until(tgt.end), nil
}

func (c kdcClient) fromKeytab(user principal) (*ticket, error) {
	allowed, err := c.encryptionTypes("default_tkt_enctypes")
	if err != nil {
		return nil, err
	}
	home, _ := os.UserHomeDir()
	name := cmp.Or(c.Keytab, c.defaults.first("default_keytab_name"), filepath.Join(home, "krb5.keytab"))
	keys, err := readKeytab(keytabPath(name), user, allowed)
	if err != nil {
		return nil, err
	}
	tgt, err := c.initialTicket(keys, allowed)
	if err != nil {
		return nil, explain(err, user, ticketService(user.realm, user.realm))
	}
	return tgt, nil
}

// minRenewal is the shortest remaining lifetime for which a renewal is planned.
const minRenewal = time.Second

// fromCache returns the TGT of the ticket cache. Kafka's clients renew it with kinit -R, and this one in memory.
func (c *Client) fromCache(kdc kdcClient, user principal) (*ticket, error) {
	tgt, err := readCache(c.config.Cache, user)
	if err != nil {
		return nil, err
	}
	if last := c.renewed; last != nil && last.client.equal(tgt.client) && !tgt.end.After(last.end) {
		tgt = kdc.renew(last)
	}
	left := time.Until(tgt.end)
	if left <= 0 {
		path, _ := cachePath(c.config.Cache) // readCache has checked it
		return nil, &issuer.Error{
			What: fmt.Sprintf("the Kerberos ticket of %v in %s has expired at %s",
				tgt.client, path, tgt.end.UTC().Format(time.RFC3339)),
			Fix: "run " + shell.Program("kinit", "-c", "FILE:"+path, tgt.client.String()).String(),
		}
	}
	c.renewed = tgt
	if tgt.renewable && left > minRenewal {
		// The KDC renews only a valid ticket, and a command may make no new connection until after its end.
		time.AfterFunc(issuer.RenewalDue(left), func() { c.tgt.Get(context.Background()) })
	}
	return tgt, nil
}

// renew returns a TGT with a later end if it can get one, else the old one.
func (c kdcClient) renew(tgt *ticket) *ticket {
	if !tgt.renewable {
		return tgt
	}
	renewed, err := c.grant(tgt, tgt.server, flags.Renew, flags.Renewable)
	if err != nil {
		return tgt
	}
	return renewed
}

// ticketFor returns the service ticket for the node at a host.
func (c *Client) ticketFor(ctx context.Context, host string) (*ticket, error) {
	c.mu.Lock()
	if c.services[host] == nil {
		fetch := func() (*ticket, time.Duration, error) { return c.fetchService(host) }
		c.services[host] = &issuer.Cache[*ticket]{Fetch: fetch, Pending: c.transport.pending}
	}
	service := c.services[host]
	c.mu.Unlock()
	return service.Get(ctx)
}

func (c *Client) fetchService(host string) (*ticket, time.Duration, error) {
	tgt, err := c.tgt.Get(context.Background())
	if err != nil {
		return nil, 0, err
	}
	kdc, err := c.kdc()
	if err != nil {
		return nil, 0, err
	}
	host = kdc.serviceHost(context.Background(), host)
	server := principal{
		name:  types.PrincipalName{NameType: nametype.KRB_NT_SRV_HST, NameString: []string{c.config.Service, host}},
		realm: cmp.Or(kdc.realmOf(host), tgt.client.realm),
	}
	t, err := kdc.serviceTicket(tgt, server)
	if err == nil && !slices.Contains(aesTypes, t.key.KeyType) {
		err = errors.New("its session key is not AES, and RC4 and DES are not supported")
	}
	if err != nil {
		return nil, 0, withRealmHint(explain(err, tgt.client, server), server.realm)
	}
	// A response may leave out the start of the ticket, but no ticket outlasts its TGT.
	return t, min(time.Until(t.end), time.Until(tgt.end)), nil
}
