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
