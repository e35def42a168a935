package acl_test

import (
	"fmt"
	"net/netip"
	"testing"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/server/acl"
)

func allowRead(host string) metadata.ACL {
	return metadata.ACL{
		ResourceType: 2, Pattern: 3, Operation: 3, Permission: 3, Resource: "t", Principal: "User:a", Host: host,
	}
}

func TestHostsCompareAsAddresses(t *testing.T) {
	for reason, test := range map[string]struct {
		host, client string
		applies      bool
	}{
		"loopback":                      {"::1", "::1", true},
		"short":                         {"2001:db8::1", "2001:db8::1", true},
		"as Java writes it":             {"2001:db8:0:0:0:0:0:1", "2001:db8::1", true},
		"capitals and zeros":            {"2001:0DB8::00001", "2001:db8::1", true},
		"mapped":                        {"::ffff:10.0.0.1", "10.0.0.1", true},
		"mapped, in hex":                {"::FFFF:a00:1", "10.0.0.1", true},
		"mapped, with zeros":            {"::ffff:010.0.0.01", "10.0.0.1", true},
		"leading zeros":                 {"010.000.100.001", "10.0.100.1", true},
		"another zone":                  {"fe80::1%eth0", "fe80::1%2", true},
		"only the client has a zone":    {"fe80::1", "fe80::1%eth0", true},
		"another address":               {"2001:db8::1", "2001:db8::2", false},
		"zeros are not octal":           {"010.0.0.1", "8.0.0.1", false},
		"compatible is not mapped":      {"::10.0.0.1", "10.0.0.1", false},
		"the other family's loopback":   {"::1", "127.0.0.1", false},
		"a short form of IPv4":          {"10.1", "10.0.0.1", false},
		"an octet overflows":            {"266.0.0.1", "10.0.0.1", false},
		"IPv4 has no zone":              {"10.0.0.1%eth0", "10.0.0.1", false},
		"an empty zone":                 {"fe80::1%", "fe80::1", false},
		"a list after the zone":         {"fe80::1%eth0,fe80::2", "fe80::1", false},
		"brackets":                      {"[::1]", "::1", false},
		"a blank":                       {"10.0.0.1 ", "10.0.0.1", false},
		"a name":                        {"localhost", "127.0.0.1", false},
		"a name, and no client address": {"cafe", "", false},
	} {
		c := client("a")
		c.Address, _ = netip.ParseAddr(test.client)
		denial := allowRead(test.host)
		denial.Permission = 2
		allowing, denying := image(t, allowRead(test.host)), image(t, allowRead("*"), denial)
		for question, applies := range map[string]bool{
			"ALLOW":           noSuperUsers.Allowed(allowing, c, acl.Read, acl.Topic("t")),
			"ALLOW somewhere": noSuperUsers.AllowedSomewhere(allowing, c, acl.Read, 2),
			"ALLOW anything":  noSuperUsers.AllowedAnything(allowing, c),
			"DENY":            !noSuperUsers.Allowed(denying, c, acl.Read, acl.Topic("t")),
			"DENY somewhere":  !noSuperUsers.AllowedSomewhere(denying, c, acl.Read, 2),
		} {
			if applies != test.applies {
				t.Errorf("%s: %s for %q applies to %q: %t", reason, question, test.host, test.client, applies)
			}
		}
	}
}

// BenchmarkHosts authorizes a user that has an ACL for each of 100 hosts.
func BenchmarkHosts(b *testing.B) {
	for _, form := range []string{"10.0.0.%d", "2001:db8:0:0:0:0:0:%d"} {
		var list []metadata.ACL
		for i := range 100 {
			list = append(list, allowRead(fmt.Sprintf(form, i)))
		}
		c, all := client("a"), image(b, list...)
		c.Address = netip.MustParseAddr(list[50].Host)
		b.Run(c.Address.String(), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if !noSuperUsers.Allowed(all, c, acl.Read, acl.Topic("t")) {
					b.Fatal("denied")
				}
			}
		})
	}
}
