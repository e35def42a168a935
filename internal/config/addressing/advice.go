package addressing

// PrepareBrokers is the step that must precede a change of the address that a running voter advertises. Without the
// list, a broker of Kafka 4.2 or newer has no other address to ask when the leader has moved.
const PrepareBrokers = "make sure that each broker has the voters' hosts and ports in " +
	"controller.quorum.bootstrap.servers, and restart the brokers that you have changed, one at a time. " +
	"Without that setting, a broker of Kafka 4.2 or newer can keep looking for a voter at its former address"

// BrokersFirst returns the two lines of a fix whose step changes the address that a running voter advertises.
func BrokersFirst(step string) string { return "first " + PrepareBrokers + "\nthen " + step }

// FixShared is the fix for static voters that advertise the same address.
var FixShared = BrokersFirst("give each of these voters its own address in advertised.listeners, " +
	"and restart them one at a time")
