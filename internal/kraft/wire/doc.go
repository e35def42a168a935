// Package wire implements Kafka's protocol on a connection: frames, request headers, the server's and the client's side
// of a connection, and the connections of the consensus core to its peers.
//
// # Frames
//
// In both directions, a frame is a length and a payload. The payload is a header and a body. The API and its version
// decide which version of the header it has:
//
//	           request header 1               request header 2            response header 0   response header 1
//	int32      length of all that follows
//	int16      api key                        the same
//	int16      api version                    the same
//	int32      correlation id                 the same                    correlation id      correlation id
//	string     client id (int16 length)       the same, not compact
//	tags                                      tagged fields (KIP-482)                         tagged fields
//	           body                           body                        body                body
//
// Request header 2 has one tagged field, ClientInstanceId, of 16 bytes (KIP-1313). Clients send it with tag 1313,
// because Kafka 4.5 refuses the KIP's tag 0 in this header. Readers take it from either tag, and skip all others.
//
// The flexible versions of an API have request header 2 and response header 1. The response to ApiVersions has header 0
// in every version, because its reader does not know yet what the server supports (KIP-511).
//
// # Server
//
// A Server serves one listener. Each connection has a goroutine, which reads a request, writes its response, and then
// reads the next one. So a client may pipeline requests, and gets the responses in the same order. The Server handles
// ApiVersions itself (KIP-511, KIP-584, KIP-1242). A Handler handles all other APIs.
//
// All requests with header 2 on a connection must have the same client instance id, or all must have none (KIP-1313).
// The zero id counts as none. The first such request in a supported version sets the id, even if that request fails. A
// request with another id gets INVALID_REQUEST, in the response of its API, and the connection stays open. So does a
// telemetry request whose body has another id than its header. With ServerConfig.MixedInstanceIDs, such requests are
// served and logged. The header inside an Envelope is not checked.
//
// Like Kafka, the Server closes the connection without a response, and logs why, if a request has
//
//   - a length that is negative or above the limit,
//   - a header that ends too early, or a client instance id of the wrong length,
//   - an API that does not exist, or that this listener does not serve,
//   - a version that this listener does not serve, except for ApiVersions, which always gets a response,
//   - a body that cannot be decoded,
//   - a tagged field that its version does not define, with a value other than the default.
//
// Unknown tagged fields are skipped. Unlike Kafka: an Envelope above the limit gets an error response.
//
// Any client may connect, so Limits bounds the connections and the memory of clients, and protects those of peers.
// Dynamic limits do not apply to voters, or to the node's own host (exempt.go). Large responses wait for their turn
// (largeresponses.go).
//
// The bytes of a Fetch or FetchSnapshot response can be a Payload, which the connection reads while it sends it.
// Payloads share the processors (turns.go) and the link (inflight.go).
//
// # Authentication
//
// A listener can have TLS, SASL, or both. Package security authenticates the client, and this package carries the
// messages. The principal is the SASL user, else the certificate's name, else security.Anonymous. KIP-152, KIP-368.
//
//	client                                        server
//	TLS handshake                         <---->
//	ApiVersions                            ---->  as without SASL, but only once
//	SaslHandshake: mechanism               ---->  the listener's mechanisms
//	SaslAuthenticate: token                ---->  token; the last one comes with the session lifetime
//	requests                               ---->  responses
//
// After SaslHandshake 0, each token is a frame without a header, in both directions. Until the client is authenticated,
// the server serves no other API, reads only small frames, and waits at most 30 s. After a failure, it delays the
// response and then closes the connection.
//
// A session may expire (connections.max.reauth.ms). The client can re-authenticate before or after that, with the same
// mechanism and as the same user. Any other request after the expiry closes the connection.
//
// Secure is the client's side of this. A Client whose session expires soon reconnects between two requests.
//
// # Client
//
// A Client has one connection to one address, which carries one request at a time. It sends ApiVersions first, and then
// each request in the newest version that both sides support, with the client instance id of the process. There are no
// connection pools, retries or metadata here: callers know which node they want. Peers sends the requests of the
// consensus core, with a Client for each destination.
//
// Left out: request quotas, and in a Server also delegation tokens, GSSAPI and OAUTHBEARER.
package wire
