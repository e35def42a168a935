package security

import (
	"bytes"
	"cmp"
	"crypto"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/textfile"
	"kstorage/internal/security/keystore"
	"kstorage/internal/security/oauth"
)

const (
	kafkaHandler = kafkaPackage + "oauthbearer.OAuthBearerLoginCallbackHandler"

	oauthPrefix     = "sasl.oauthbearer."
	assertionPrefix = oauthPrefix + "assertion."
	endpointKey     = oauthPrefix + "token.endpoint.url"

	// A token server that decodes the client id and the secret changes these characters.
	changedByDecoding = "+%"
	ifURLEncoding     = "if the server expects the client id and the secret in URL encoding, "
)

// setting is a Lookup for Kafka's handler. A key with the prefix of the mechanism takes precedence.
func (r *oauthReader) setting(key string) (value, where string, ok bool) {
	if value, where, ok := r.get("oauthbearer." + key); ok {
		return value, where, ok
	}
	return r.get(key)
}

// settingOrOption returns a setting, else the option that it has replaced.
func (r *oauthReader) settingOrOption(key, option string) string {
	value, _, ok := r.setting(key)
	if !ok {
		value, _, _ = r.option(option)
	}
	return value
}

// kafka returns the source of Kafka's handler.
func (r *oauthReader) kafka() oauth.Source {
	text, where, _ := r.setting(endpointKey)
	if text == "" {
		r.fail(endpointKey+" is not set", "needed by "+handlerKey, "set it to the URL of the token endpoint, or to file:PATH")
		return nil
	}
	r.checkAllowed("urls", endpointKey, where, text)
	grant := r.clientCredentials
	const retrieverKey = oauthPrefix + "jwt.retriever.class"
	switch class, classWhere, _ := r.setting(retrieverKey); strings.TrimPrefix(class, kafkaPackage+"oauthbearer.") {
	case "", "DefaultJwtRetriever", "FileJwtRetriever", "ClientCredentialsJwtRetriever":
	case "JwtBearerJwtRetriever":
		grant = r.jwtBearer
	default:
		r.errs = append(r.errs, javaClass(retrieverKey, classWhere, r.get))
		return nil
	}
	if file, err := url.Parse(text); err == nil && file.Scheme == "file" {
		return oauth.File("token", cmp.Or(file.Path, file.Opaque))
	}
	server := r.tokenServer(endpointKey, r.setting, r.tlsOption)
	server.Grant = grant()
	server.TrustStore = "the option ssl.truststore.location of the LoginModule"
	server.ConnectTimeout = r.timeout(r.setting, "sasl.login.connect.timeout.ms", time.Millisecond)
	server.ReadTimeout = r.timeout(r.setting, "sasl.login.read.timeout.ms", time.Millisecond)
	return server.Source()
}

// tlsOption is a Lookup for the TLS settings of the token server. As in Kafka, its name is always verified.
func (r *oauthReader) tlsOption(key string) (value, where string, ok bool) {
	if key == "ssl.endpoint.identification.algorithm" {
		return "", "", false
	}
	return r.option(key)
}

// checkAllowed applies one of Kafka's lists of allowed URLs and files. One of the names must be in it.
//
// Unlike Kafka 4, which then allows nothing, a list that is not set allows everything: the lists are there for servers
// that take settings from their clients, and a command reads only the files of its user.
func (r *oauthReader) checkAllowed(kind, key, where string, names ...string) {
	name := "org.apache.kafka.sasl.oauthbearer.allowed." + kind
	list, ok := systemProperties(r.get)[name]
	listed := func(entry string) bool { return slices.Contains(names, strings.TrimSpace(entry)) }
	if ok && !slices.ContainsFunc(strings.Split(list.value, ","), listed) {
		r.fail(key+" is not allowed", where, fmt.Sprintf("add it to -D%s in %s", name, list.variable))
	}
}

func (r *oauthReader) clientCredentials() oauth.Grant {
	const idKey, secretKey = oauthPrefix + "client.credentials.client.id", oauthPrefix + "client.credentials.client.secret"
	id := r.settingOrOption(idKey, "clientId")
	scope := r.settingOrOption(oauthPrefix+"scope", "scope")
	if isSet(r.setting, assertionPrefix+"claim.iss") || isSet(r.setting, assertionPrefix+"file") {
		return oauth.ClientAssertion(r.assertions(), id, scope)
	}
	secret := r.settingOrOption(secretKey, "clientSecret")
	if id == "" || secret == "" {
		r.fail("the client id or the client secret is not set", r.where,
			"set "+idKey+" and "+secretKey+", or the options clientId and clientSecret")
	}
	// By default Kafka encodes nothing, and files rely on that: they have encoded values, or more fields in the scope.
	const encodeKey = oauthPrefix + "header.urlencode"
	var hint string
	if isTrue(r.setting, encodeKey) {
		id = url.QueryEscape(id)
		secret = url.QueryEscape(secret)
		scope = url.QueryEscape(scope)
	} else if strings.ContainsAny(id+secret, changedByDecoding) {
		hint = ifURLEncoding + "set " + encodeKey + "=true"
	}
	form := "grant_type=client_credentials"
	if scope != "" {
		form += "&scope=" + scope
	}
	return oauth.Fixed(oauth.Request{Form: form, ID: id, Secret: secret, Hint: hint})
}

func (r *oauthReader) jwtBearer() oauth.Grant {
	scope, _, _ := r.setting(oauthPrefix + "scope")
	return oauth.JWTBearer(r.assertions(), scope)
}

// file returns the path in a setting, "" if it is not set.
func (r *oauthReader) file(key string) (path, where string) {
	path, where, _ = r.setting(key)
	if path != "" {
		absolute, _ := filepath.Abs(path)
		r.checkAllowed("files", key, where, path, absolute)
	}
	return path, where
}

// assertions returns the source of assertions: a file, else a private key.
func (r *oauthReader) assertions() oauth.Source {
	if path, _ := r.file(assertionPrefix + "file"); path != "" {
		return oauth.File("assertion", path)
	}
	a := oauth.Assertion{
		Key:     r.assertionKey(),
		Payload: map[string]any{},
		Before:  r.duration(r.setting, assertionPrefix+"claim.nbf.seconds", 60, time.Second),
		After:   r.duration(r.setting, assertionPrefix+"claim.exp.seconds", 300, time.Second),
		HasID:   isTrue(r.setting, assertionPrefix+"claim.jti.include"),
	}
	for _, claim := range []string{"aud", "iss", "sub"} {
		if value, _, ok := r.setting(assertionPrefix + "claim." + claim); ok {
			a.Payload[claim] = value
		}
	}
	const templateKey = assertionPrefix + "template.file"
	if path, where := r.file(templateKey); path != "" {
		t, err := readTemplate(path)
		if err != nil {
			r.fail("cannot read "+templateKey+": "+disk.Reason(err), path+" ("+where+")", textfile.Fix(err, ""))
		}
		a.Header = t.Header
		maps.Copy(a.Payload, t.Payload)
	}
	return a.Sign
}

// template has more fields for an assertion.
type template struct{ Header, Payload map[string]any }

func readTemplate(path string) (t template, err error) {
	text, err := textfile.Read(path)
	if err != nil {
		return t, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // a long id stays exact
	if decoder.Decode(&t) != nil {
		return t, errors.New(`it is not JSON of the form {"header": {...}, "payload": {...}}`)
	}
	return t, nil
}

func (r *oauthReader) assertionKey() crypto.PrivateKey {
	const fileKey, algorithmKey = assertionPrefix + "private.key.file", assertionPrefix + "algorithm"
	path, where := r.file(fileKey)
	if path == "" {
		r.fail(fileKey+" is not set", "needed for an assertion", "set it, or "+assertionPrefix+"file")
		return nil
	}
	where = path + " (" + where + ")"
	passphrase, _, _ := r.setting(assertionPrefix + "private.key.passphrase")
	algorithm, _, _ := r.setting(algorithmKey)
	algorithm = cmp.Or(algorithm, "RS256")
	key, err := readPrivateKey(path, passphrase)
	switch {
	case errors.Is(err, keystore.ErrKeyPassword):
		r.fail("cannot use "+fileKey+": "+err.Error(), where, "check "+assertionPrefix+"private.key.passphrase")
	case err != nil:
		r.fail("cannot use "+fileKey+": "+disk.Reason(err), where, "name a PEM file with a key in PKCS#8")
	case !strings.EqualFold(algorithm, oauth.Algorithm(key)):
		r.fail("the key in "+fileKey+" does not match "+algorithmKey, where,
			"use RS256 with an RSA key, or ES256 with a key on the curve P-256")
	}
	return key
}

// readPrivateKey reads a key in PKCS#8. Kafka also accepts it without the first and the last line of PEM.
func readPrivateKey(path, passphrase string) (crypto.PrivateKey, error) {
	data, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	if !bytes.Contains(data, []byte("-----BEGIN ")) {
		kind := "PRIVATE KEY"
		if passphrase != "" {
			kind = "ENCRYPTED " + kind
		}
		data = fmt.Appendf(nil, "-----BEGIN %s-----%s-----END ", kind, data)
	}
	entries, err := pemKey(data)
	if len(entries) == 0 {
		return nil, cmp.Or(err, errors.New("it has no private key"))
	}
	key, err := entries[0].PrivateKey(passphrase)
	isUnsupported := errors.As(err, new(keystore.UnsupportedAlgorithmError))
	if err != nil && !errors.Is(err, keystore.ErrKeyPassword) && !isUnsupported {
		return nil, keystore.ErrCorrupt // the errors of package x509 are about Go's types
	}
	return key, err
}
