package oauth

import (
	"context"
	"net/url"
)

// Grant returns a request for a token.
type Grant func(context.Context) (Request, error)

// Request is what a client sends to a token server.
type Request struct {
	Form       string // encoded
	ID, Secret string // for Basic authentication, as they are sent; Secret is "" without it
	Hint       string // a fix for a server that refuses the client although its credentials are right; "": none
}

// Fixed returns a grant that always sends the same request.
func Fixed(r Request) Grant {
	return func(context.Context) (Request, error) { return r, nil }
}

// ClientAssertion returns the grant client_credentials with an assertion in place of a secret. id and scope may be "".
func ClientAssertion(assertions Source, id, scope string) Grant {
	return func(ctx context.Context) (Request, error) {
		assertion, err := assertions(ctx)
		return Request{Form: Form(
			"grant_type", "client_credentials", "client_id", id, "scope", scope, "client_assertion", assertion,
			"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
		)}, err
	}
}

// JWTBearer returns the grant that exchanges an assertion for a token. scope may be "".
func JWTBearer(assertions Source, scope string) Grant {
	return func(ctx context.Context) (Request, error) {
		assertion, err := assertions(ctx)
		const grant = "urn:ietf:params:oauth:grant-type:jwt-bearer"
		const hint = "jwt-bearer sends no client credentials; if the server requires them, as Keycloak does,\n" +
			"remove sasl.oauthbearer.jwt.retriever.class to send the assertion as those credentials"
		return Request{Form: Form("grant_type", grant, "assertion", assertion, "scope", scope), Hint: hint}, err
	}
}

// Form encodes pairs of a name and a value. It leaves out those without a value.
func Form(pairs ...string) string {
	form := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			form.Set(pairs[i], pairs[i+1])
		}
	}
	return form.Encode()
}
