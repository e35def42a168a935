package security

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/oauth"
)

// oauthReader reads the settings of OAUTHBEARER, and collects their errors.
type oauthReader struct {
	get      Lookup
	options  map[string]string // of the LoginModule
	where    string            // the place of the LoginModule
	warnings *warnings
	errs     []error
}

// readOAuthBearer returns the mechanism with the tokens of its handler. key is the setting that names the mechanism.
func readOAuthBearer(key string, get Lookup, w *warnings) (sasl.Mechanism, error) {
	line := newJAASLine(key, oauthBearer)
	var source func(*oauthReader) oauth.Source
	var extensionPrefix string
	switch handler, where := line.class(handlerKey, get); handler {
	case "", kafkaPackage + "oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler":
		source = (*oauthReader).unsecured
		extensionPrefix = unsecuredPrefix + "Extension_"
	case kafkaHandler, kafkaPackage + "oauthbearer.secured.OAuthBearerLoginCallbackHandler":
		source = (*oauthReader).kafka
		extensionPrefix = "extension_"
	case "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler":
		source = (*oauthReader).strimzi
		extensionPrefix = "oauth.sasl.extension."
	default:
		return nil, javaClass(handlerKey, where, get)
	}
	if err := refuseClasses(line, get); err != nil {
		return nil, err
	}
	module, where, err := line.readOwn(get)
	if err != nil {
		return nil, err
	}
	r := &oauthReader{get: get, options: module.Options, where: where, warnings: w}
	mechanism := oauth.Mechanism(source(r), r.extensions(extensionPrefix))
	return mechanism, errors.Join(r.errs...)
}

func (r *oauthReader) fail(what, where, fix string) {
	r.errs = append(r.errs, &problem.Problem{What: what, Where: where, Fix: fix})
}

// option is a Lookup for the options of the LoginModule.
func (r *oauthReader) option(name string) (value, where string, ok bool) {
	value, ok = r.options[name]
	return strings.TrimSpace(value), r.where, ok
}

// withPrefix returns the options whose names have a prefix, without it.
func (r *oauthReader) withPrefix(prefix string) map[string]string {
	found := map[string]string{}
	for option, value := range r.options {
		if name, ok := strings.CutPrefix(option, prefix); ok {
			found[name] = value
		}
	}
	return found
}

func (r *oauthReader) extensions(prefix string) map[string]string {
	extensions := r.withPrefix(prefix)
	for _, name := range slices.Sorted(maps.Keys(extensions)) {
		if !oauth.IsExtension(name, extensions[name]) {
			r.fail(fmt.Sprintf("the option %s%s is not a valid SASL extension", prefix, name), r.where,
				"use only letters in its name, and only ASCII in its value")
		}
	}
	return extensions
}

// duration reads a number of units.
func (r *oauthReader) duration(get Lookup, key string, unset int64, unit time.Duration) time.Duration {
	text, where, ok := get(key)
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case !ok:
		n = unset
	case err != nil || n < 0:
		r.fail(key+" must be a number, 0 or more", where, "")
	}
	const year = 365 * 24 * time.Hour
	return time.Duration(min(n, int64(year/unit))) * unit
}

// unsecuredPrefix begins the options of Kafka's default handler.
const unsecuredPrefix = "unsecuredLogin"

// unsecured returns the source of Kafka's default handler, which takes the claims from the options.
func (r *oauthReader) unsecured() oauth.Source {
	claims := map[string]any{}
	for name, value := range r.withPrefix(unsecuredPrefix + "StringClaim_") {
		claims[name] = value
	}
	for name, value := range r.withPrefix(unsecuredPrefix + "NumberClaim_") {
		number, err := strconv.ParseFloat(value, 64)
		if err != nil {
			r.fail(fmt.Sprintf("the claim %s is not a number", name), r.where, "")
		}
		claims[name] = number
	}
	for name, value := range r.withPrefix(unsecuredPrefix + "ListClaim_") {
		claims[name] = []string{}
		if len(value) > 1 { // the first character is the separator
			claims[name] = strings.Split(value[1:], value[:1])
		}
	}
	subject, _, _ := r.option(unsecuredPrefix + "PrincipalClaimName")
	subject = cmp.Or(subject, "sub")
	switch {
	case claims["iat"] != nil || claims["exp"] != nil:
		r.fail("the claims iat and exp cannot be set", r.where, "set "+unsecuredPrefix+"LifetimeSeconds")
	case claims[subject] == nil:
		r.fail(handlerKey+" is not set, and the LoginModule has no subject for an unsecured token", r.where,
			"for a token server, set "+handlerKey+"="+kafkaHandler+"\n"+
				"for development, add the option "+unsecuredPrefix+"StringClaim_"+subject+`="NAME"`)
	}
	return oauth.Unsecured(claims, r.duration(r.option, unsecuredPrefix+"LifetimeSeconds", 3600, time.Second))
}
