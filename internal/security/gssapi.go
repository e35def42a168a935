package security

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/kerberos"
)

// readGSSAPI returns the mechanism with the credentials of a Krb5LoginModule. key is the setting that names it.
func readGSSAPI(key string, get Lookup) (sasl.Mechanism, error) {
	line := newJAASLine(key, gssapi)
	if err := refuseClasses(line, get); err != nil {
		return nil, err
	}
	module, where, err := line.readOwn(get)
	if p, ok := errors.AsType[*problem.Problem](err); ok && !isSet(get, key) {
		p.AddFix("for another mechanism than Kafka's default GSSAPI, set " + key)
	}
	if err != nil {
		return nil, err
	}
	enabled := func(option string) bool { return strings.EqualFold(module.Options[option], "true") }
	properties := systemProperties(get)
	config := kerberos.Config{
		Principal: cmp.Or(properties["sun.security.krb5.principal"].value, module.Options["principal"]),
		UseKeytab: enabled("useKeyTab"),
		Keytab:    module.Options["keyTab"],
		Profile:   cmp.Or(properties["java.security.krb5.conf"].value, "/etc/krb5.conf"),
		Realm:     properties["java.security.krb5.realm"].value,
		KDCs:      strings.Fields(strings.ReplaceAll(properties["java.security.krb5.kdc"].value, ":", " ")),
		Resolver:  net.DefaultResolver,
	}
	if enabled("useTicketCache") {
		variable, _, _ := get("KRB5CCNAME")
		config.Cache = cmp.Or(module.Options["ticketCache"], variable, fmt.Sprint("/tmp/krb5cc_", os.Getuid()))
	}
	fail := func(what string) (sasl.Mechanism, error) {
		fix := line.correction(get) + "\nafter kinit, useTicketCache=true is enough"
		return nil, &problem.Problem{What: what, Where: where, Fix: fix}
	}
	switch {
	case config.Cache == "" && !config.UseKeytab:
		return fail("the LoginModule has neither useKeyTab=true nor useTicketCache=true")
	case config.Cache == "" && config.Principal == "":
		return fail("the LoginModule has no principal")
	case (config.Realm == "") != (len(config.KDCs) == 0):
		return nil, &problem.Problem{
			What: "only one of -Djava.security.krb5.realm and -Djava.security.krb5.kdc is set", Fix: "set both or neither",
		}
	}
	config.Service, err = serviceName(module, where, get)
	if err != nil {
		return nil, err
	}
	return kerberos.New(config), nil
}

// serviceName returns the first part of the nodes' principals, which Kafka takes from two places.
func serviceName(module loginModule, moduleWhere string, get Lookup) (string, error) {
	const key = "sasl.kerberos.service.name"
	setting, where, _ := get(key)
	option := module.Options["serviceName"]
	switch {
	case setting == "" && option == "":
		return "", &problem.Problem{
			What: key + " is not set", Where: "needed by the mechanism GSSAPI",
			Fix: "set it to the first part of the nodes' principals, usually kafka",
		}
	case setting != "" && option != "" && setting != option:
		return "", &problem.Problem{
			What:  fmt.Sprintf("%s is %q, but the LoginModule has another serviceName", key, setting),
			Where: where + ", " + moduleWhere, Fix: "remove one of them",
		}
	}
	return cmp.Or(setting, option), nil
}
