package security

// A broker forwards a request under the principal of its client. So no advice may lead an operator to give permissions
// to Anonymous, even on a private controller listener, without this reason against it.
const anonymousRisk = "the brokers' anonymous clients would gain its permissions too"

// AnonymousCaveat follows advice to give permissions to a user that may be Anonymous.
const AnonymousCaveat = "if that user is User:ANONYMOUS, set up authentication instead, because " + anonymousRisk

// FixAnonymousController is the advice for a controller that is Anonymous, and no super user.
const FixAnonymousController = "Require authentication on the controller listener, and add its user to super.users " +
	"of all controllers. Do not add User:ANONYMOUS, because " + anonymousRisk
