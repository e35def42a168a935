package config

import (
	"regexp"
	"strings"
	"testing"
)

func TestCheckProtocolMap(t *testing.T) {
	const (
		controller = "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n" +
			"listeners=CONTROLLER://host:9093\ncontroller.quorum.bootstrap.servers=host:9093\nlog.dirs=/data\n"
		combined = "process.roles=broker,controller\nlisteners=PLAINTEXT://host:9092,CONTROLLER://host:9093\n"
		own      = "listener.name.controller."
		store    = "ssl.keystore.location=node.p12\n"
		jaas     = "plain.sasl.jaas.config=PlainLoginModule required password=geheim7;\n"
	)
	printedMap := regexp.MustCompile(`(?m)set (listener\.security\.protocol\.map=.*)$`)
	for _, c := range []struct {
		name, lines string
		advised     string // the first map of the fix; "" if the node passes
	}{
		{"key store", store, "CONTROLLER:SSL"},
		{"key store of the listener", own + store, "CONTROLLER:SSL"},
		{"key", "ssl.keystore.key=geheim7\n", "CONTROLLER:SSL"},
		{"JAAS line", own + jaas, "CONTROLLER:SASL_PLAINTEXT"},
		{"JAAS line and key store", own + jaas + store, "CONTROLLER:SASL_SSL"},
		{"reference that only Java resolves", "config.providers=vault\nconfig.providers.vault.class=com.example.Vault\n" +
			"ssl.keystore.key=${vault:kafka:key}\n", "CONTROLLER:SSL"},
		{"combined node", combined + store, "CONTROLLER:SSL,PLAINTEXT:PLAINTEXT"},
		{"line of a broker", "inter.broker.listener.name=PLAINTEXT\n" + store, "CONTROLLER:SSL,PLAINTEXT:PLAINTEXT"},
		{"line of a broker with TLS", "inter.broker.listener.name=SSL\n" + store, "CONTROLLER:SSL,SSL:SSL"},
		{"line of a broker with SASL", "inter.broker.listener.name=sasl_ssl\nsasl.mechanism.inter.broker.protocol=GSSAPI\n" +
			store, "CONTROLLER:SSL,SASL_SSL:SASL_SSL"},
		{"advertised listeners of a broker", "advertised.listeners=PLAINTEXT://host:9092,SSL://host:9094\n" + store,
			"CONTROLLER:SSL,PLAINTEXT:PLAINTEXT,SSL:SSL"},
		{"second controller listener", "controller.listener.names=CONTROLLER,ADMIN\n" +
			"listeners=CONTROLLER://host:9093,ADMIN://host:9094\nlistener.name.admin." + store,
			"CONTROLLER:PLAINTEXT,ADMIN:SSL"},

		{"no credentials", "", ""},
		{"map with PLAINTEXT", store + "listener.security.protocol.map=CONTROLLER:PLAINTEXT\n", ""},
		{"only the type of a store", "ssl.keystore.type=PKCS12\n", ""},
		{"only a trust store", "ssl.truststore.location=ca.p12\n", ""},
		{"empty values", "ssl.keystore.location=\nssl.keystore.key= \n" + own + "plain.sasl.jaas.config=\n", ""},
		{"empty value for the listener", store + own + "ssl.keystore.location=\n", ""},
		{"credentials of another listener", combined + "listener.name.plaintext." + store, ""},
		{"listener named SSL", store + "controller.listener.names=SSL\nlisteners=SSL://host:9093\n", ""},
		{"listener named PLAINTEXT", store + "controller.listener.names=PLAINTEXT\nlisteners=PLAINTEXT://host:9093\n", ""},
		{"broker", store + "process.roles=broker\nlisteners=PLAINTEXT://host:9092\n", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := mustParse(t, controller+c.lines).CheckProtocolMap()
			if (p == nil) != (c.advised == "") {
				t.Fatalf("got %v, want the map %q", p, c.advised)
			}
			if p == nil {
				return
			}
			if strings.Contains(p.What+p.Where+p.Fix, "geheim7") {
				t.Errorf("the problem shows a secret: %v", p)
			}
			ways := printedMap.FindAllStringSubmatch(p.Fix, -1)
			if len(ways) != 2 || ways[0][1] != protocolsKey+"="+c.advised {
				t.Fatalf("the fix is %q, want the map %s and another one", p.Fix, c.advised)
			}
			for _, way := range ways {
				if p := mustParse(t, controller+c.lines+way[1]).CheckProtocolMap(); p != nil {
					t.Errorf("with %s: %v", way[1], p)
				}
			}
		})
	}
}

// The map alone would encrypt, but still admit any client, or leave the listener without its users.
func TestFixOfProtocolMapAuthenticatesClients(t *testing.T) {
	const (
		controller = "process.roles=controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n" +
			"listeners=CONTROLLER://host:9093\ncontroller.quorum.bootstrap.servers=host:9093\n"
		store       = "ssl.keystore.location=node.p12\n"
		certificate = "also set listener.name.controller.ssl.client.auth=required"
	)
	for lines, want := range map[string]string{
		store:                                 certificate,
		store + "ssl.client.auth=requested\n": certificate,
		store + "ssl.client.auth=required\n":  "",
		"sasl.jaas.config=M required;\n":      "as listener.name.controller.MECHANISM.sasl.jaas.config",
		store + "listener.name.controller.plain.sasl.jaas.config=M required;\n": "",
	} {
		fix := mustParse(t, controller+lines).CheckProtocolMap().Fix
		if !strings.Contains(fix, want) || strings.Contains(fix, "also") != (want != "") {
			t.Errorf("%q: %s", lines, fix)
		}
	}
}
