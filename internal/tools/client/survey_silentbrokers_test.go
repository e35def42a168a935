package client

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
)

func saslListeners(hosts string) (listeners []metadata.Endpoint) {
	const saslPlaintext = 2
	for host := range strings.FieldsSeq(hosts) {
		listeners = append(listeners, metadata.Endpoint{Name: host, Host: host, Port: 1, SecurityProtocol: saslPlaintext})
	}
	return listeners
}

// The client has the login of the controllers, and the brokers 4 and 5 refuse it.
func TestBrokersRefuseTheLogin(t *testing.T) {
	settings := saslSettings(t, "PLAIN", "plain.PlainLoginModule")
	mechanism := &kmsg.SASLHandshakeResponse{ErrorCode: kerr.UnsupportedSaslMechanism.Code}
	credentials := &kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code}
	const all = "brokers 4,5,6 refuse the SASL/PLAIN login"
	for name, c := range map[string]struct {
		hosts       string        // of broker 6
		response    kmsg.Response // at b6; nil: it accepts the login
		waits       bool          // for the sessions of the brokers
		no, warning string
	}{
		"another mechanism":       {hosts: "b6", response: mechanism, warning: all},
		"other credentials":       {hosts: "b6", response: credentials, warning: all},
		"another port is closed":  {hosts: "b6 closed", response: mechanism, waits: true, warning: all},
		"the only port is closed": {hosts: "closed", waits: true, warning: "brokers 4,5 refuse"},
		"a shared address":        {hosts: "b5", waits: true, no: atMostOne, warning: "broker 4 refuses"},
		"a controller's address":  {hosts: "c3", waits: true, warning: "brokers 4,5 refuse"},
		"a listener without SASL": {hosts: "b6", waits: true, warning: "brokers 4,5 refuse",
			response: &kmsg.SASLHandshakeResponse{ErrorCode: kerr.IllegalSaslState.Code}},
		"one broker accepts it": {hosts: "b6", waits: true, no: "broker 4 does not respond", warning: "brokers 4,5 refuse"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.voters = []int32{1, 2}
			m.listeners = map[int32][]metadata.Endpoint{
				4: saslListeners("b4"), 5: saslListeners("b5"), 6: saslListeners(c.hosts),
			}
			nodes := m.network()
			for _, address := range []string{"b4:1", "b5:1", "c3:1"} {
				nodes[address] = withoutUsers(t)
			}
			if c.response != nil {
				nodes["b6:1"] = responding(nodes["b6:1"], c.response)
			}
			cluster := m.client(nodes, "c1:1")
			cluster.options.Settings = settings
			start := time.Now()
			cluster.deadline = start.Add(20 * time.Second)
			v, _ := HealthQuestion{Requirements: ofBrokers.Requirements, Wait: true}.Ask(t.Context(), cluster)
			checkVerdict(t, name, v, c.no)
			if waited := time.Since(start) > 10*time.Second; waited != c.waits {
				t.Errorf("%s: it takes %v; want a wait: %t", name, time.Since(start), c.waits)
			}
			if !strings.Contains(strings.Join(v.Warnings, "\n"), c.warning) {
				t.Errorf("%s: got the warnings %q, want %q", name, v.Warnings, c.warning)
			}
		})
	}
}
