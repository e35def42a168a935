package security

// Principal identifies a client, as ACLs name it: User:alice.
type Principal struct{ Type, Name string }

// Anonymous is the principal of an unauthenticated client.
var Anonymous = Principal{"User", "ANONYMOUS"}

func (p Principal) String() string { return p.Type + ":" + p.Name }
