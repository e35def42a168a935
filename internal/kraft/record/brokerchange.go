package record

// Values of BrokerRegistrationChange.Fenced, as in Kafka's BrokerRegistrationFencingChange.
const (
	FencingUnchanged int8 = 0
	Fence            int8 = 1
	Unfence          int8 = -1
)

// Values of BrokerRegistrationChange.InControlledShutdown. Only a new registration ends a controlled shutdown.
const (
	ShutdownUnchanged       int8 = 0
	BeginControlledShutdown int8 = 1
)
