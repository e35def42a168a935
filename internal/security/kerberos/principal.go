package kerberos

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/types"
)

// principal is a name with its realm.
type principal struct {
	name  types.PrincipalName
	realm string // "": not known yet
}

// parsePrincipal parses NAME[/INSTANCE][@REALM]. A backslash escapes the next character.
func parsePrincipal(text string) principal {
	p := principal{name: types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL}}
	var part []byte
	for i := 0; i < len(text) && p.realm == ""; i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text):
			i++
			part = append(part, text[i])
		case c == '/':
			p.name.NameString = append(p.name.NameString, string(part))
			part = nil
		case c == '@':
			p.realm = text[i+1:]
		default:
			part = append(part, c)
		}
	}
	p.name.NameString = append(p.name.NameString, string(part))
	return p
}

// ticketService returns the principal of the TGTs that the KDC of the realm from issues for the realm to.
func ticketService(from, to string) principal {
	return principal{types.PrincipalName{NameType: nametype.KRB_NT_SRV_INST, NameString: []string{"krbtgt", to}}, from}
}

// tgtRealm returns the realm in which a ticket for p is a TGT, "" if p is another service.
func (p principal) tgtRealm() string {
	if parts := p.name.NameString; len(parts) == 2 && parts[0] == "krbtgt" {
		return parts[1]
	}
	return ""
}

func (p principal) equal(other principal) bool {
	return p.realm == other.realm && p.name.Equal(other.name)
}

// matches reports whether Java finds p when it searches a keytab or a ticket cache for other. It ignores case, as
// Active Directory does.
func (p principal) matches(other principal) bool {
	sameName := slices.EqualFunc(p.name.NameString, other.name.NameString, strings.EqualFold)
	return sameName && strings.EqualFold(p.realm, other.realm)
}

func (p principal) String() string { return p.name.PrincipalNameString() + "@" + p.realm }

// Resolver is the part of *net.Resolver that Kerberos needs.
type Resolver interface {
	LookupAddr(ctx context.Context, addr string) ([]string, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

// CanonicalName returns the name of an IP address, as Java's getCanonicalHostName does: the name must resolve to the
// address again. Without such a name, it returns the address.
func CanonicalName(ctx context.Context, resolver Resolver, ip netip.Addr) string {
	ip = ip.Unmap()
	names, _ := resolver.LookupAddr(ctx, ip.String())
	if len(names) == 0 {
		return ip.String()
	}
	ips, _ := resolver.LookupNetIP(ctx, "ip", names[0])
	if !slices.ContainsFunc(ips, func(other netip.Addr) bool { return other.Unmap() == ip }) {
		return ip.String()
	}
	return strings.TrimSuffix(names[0], ".")
}

// serviceHost returns the host in the principal of the node at host. Like Java, it replaces an IP address by its name,
// and completes a short name, but keeps an alias.
func (r *realms) serviceHost(ctx context.Context, host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return strings.ToLower(CanonicalName(ctx, r.Resolver, ip))
	}
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	if !r.defaults.flag("dns_canonicalize_hostname", true) {
		return name
	}
	ips, _ := r.Resolver.LookupNetIP(ctx, "ip", host)
	if len(ips) == 0 {
		return name
	}
	first := max(0, slices.IndexFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() })) // Java prefers IPv4
	if full := strings.ToLower(CanonicalName(ctx, r.Resolver, ips[first])); strings.HasPrefix(full, name+".") {
		return full
	}
	return name
}
