package security

import (
	"cmp"
	"strings"
	"time"

	"kstorage/internal/security/oauth"
)

// strimziOption is a Lookup for Strimzi's handler, whose keys begin with "oauth.". As there, a system property or a
// variable such as OAUTH_CLIENT_ID takes precedence over the LoginModule.
func (r *oauthReader) strimziOption(key string) (value, where string, ok bool) {
	if property, ok := systemProperties(r.get)[key]; ok {
		return property.value, "-D" + key + " in " + property.variable, true
	}
	if value, where, _ := r.get(strimziVariable(key)); value != "" {
		return value, where, true
	}
	return r.option(key)
}

func strimziVariable(key string) string { return strings.ToUpper(strings.ReplaceAll(key, ".", "_")) }

// strimziEncodingHint returns the hint for a client id or secret that a token server may decode, or "". Strimzi's
// handler has no option for that. The hint leaves the file alone, because a newer handler would encode its value twice.
func (r *oauthReader) strimziEncodingHint() string {
	var places []string
	for _, key := range []string{"oauth.client.id", "oauth.client.secret"} {
		value, where, _ := r.strimziOption(key)
		if !strings.ContainsAny(value, changedByDecoding) {
			continue
		}
		if _, overridesVariable := systemProperties(r.get)[key]; !overridesVariable {
			where = "the variable " + strimziVariable(key)
		}
		places = append(places, where)
	}
	if places == nil {
		return ""
	}
	return ifURLEncoding + "set " + strings.Join(places, " and ") + " to the encoded value, only for this command: " +
		"write %25 for each %, and %2B for each +"
}

// strimzi returns the source of Strimzi's handler, for a ready token or a client secret.
func (r *oauthReader) strimzi() oauth.Source {
	value := func(key string) string {
		value, _, _ := r.strimziOption("oauth." + key)
		return value
	}
	if path := value("access.token.location"); path != "" {
		return oauth.File("token", path)
	}
	if token, where, ok := r.strimziOption("oauth.access.token"); ok {
		if !oauth.IsToken(token) {
			r.fail("oauth.access.token is not a token", where, "write only the token, without JSON or blanks")
		}
		return oauth.Static(token)
	}
	// Strimzi prefers these to the client secret, and they would authenticate another principal.
	unsupported := []string{"oauth.refresh.token", "oauth.refresh.token.location", "oauth.password.grant.username"}
	if value("client.secret") == "" {
		unsupported = append(unsupported, "oauth.client.assertion", "oauth.client.assertion.location")
	}
	for _, key := range unsupported {
		if _, where, ok := r.strimziOption(key); ok {
			r.fail(key+" is not supported", where, "use oauth.client.secret or oauth.access.token\n"+useKafkaTool(r.get))
			return nil
		}
	}
	const uriKey = "oauth.token.endpoint.uri"
	if !isSet(r.strimziOption, uriKey) || value("client.id") == "" || value("client.secret") == "" {
		r.fail("Strimzi's handler has no credentials", r.where,
			"add the options "+uriKey+", oauth.client.id and oauth.client.secret, or oauth.access.token")
		return nil
	}
	server := r.tokenServer(uriKey, r.strimziOption, func(key string) (value, where string, ok bool) {
		return r.strimziOption("oauth." + key)
	})
	grant := cmp.Or(value("client.credentials.grant.type"), "client_credentials")
	server.Grant = oauth.Fixed(oauth.Request{
		Form: oauth.Form("grant_type", grant, "scope", value("scope"), "audience", value("audience")),
		ID:   value("client.id"), Secret: value("client.secret"),
		Hint: r.strimziEncodingHint(),
	})
	server.TrustStore = "the option oauth.ssl.truststore.location"
	server.ConnectTimeout = r.timeout(r.strimziOption, "oauth.connect.timeout.seconds", time.Second)
	server.ReadTimeout = r.timeout(r.strimziOption, "oauth.read.timeout.seconds", time.Second)
	return server.Source()
}
