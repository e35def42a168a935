package security

// FixRefusedController is the advice for a controller that the others do not authorize. With an ACL it would join too,
// but ACLs apply only while there is a leader, so the fault would show at the next full stop. The advice covers all
// controllers, because another one may have joined with an ACL.
const FixRefusedController = "list the users of all controllers, this one too, in super.users of each controller, " +
	"and restart them one at a time"
