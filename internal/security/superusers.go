package security

// A broker forwards a request under the principal of its client. So no advice may lead an operator to give permissions
// to Anonymous, even on a private controller listener, without this reason against it.
const anonymousRisk = "the brokers' anonymous clients would gain its permissions too"

// AnonymousCaveat follows advice to give permissions to a user that may be Anonymous.
const AnonymousCaveat = "if that user is User:ANONYMOUS, set up authentication instead, because " + anonymousRisk

// FixAnonymousController is the advice for a controller that is Anonymous, and no super user.
const FixAnonymousController = "Require authentication on the controller listener, and add its user to super.users " +
	"of all controllers. Do not add User:ANONYMOUS, because " + anonymousRisk

// FixNamelessController is the advice for a controller whose certificate maps to the empty name.
const FixNamelessController = "The controller's principal has an empty name, so correct " +
	"ssl.principal.mapping.rules, or give its certificate a subject. " +
	"Do not list an empty name in super.users, because clients may get that name too"

// FixRefusedController is the advice for a controller that the others do not authorize. It covers all controllers,
// because another one may have joined with an ACL. ACLForNow follows it, as the only way that needs no restart.
const (
	FixRefusedController = "list the users of all controllers, this one too, in super.users of each controller, " +
		"and restart the controllers one at a time"
	ACLForNow = "if a restart would stop the quorum, for example while a voter is down, an ACL lets you postpone the " +
		"restarts, but voters that have only ACLs cannot elect a leader after all of them have stopped"
)
