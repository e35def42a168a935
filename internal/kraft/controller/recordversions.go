package controller

// The version of a BrokerRegistrationChangeRecord is that of the newest field it has.
const (
	changeFenced       int16 = 0
	changeShuttingDown int16 = 1
	changeDirectories  int16 = 2
	changeCordoned     int16 = 3
)
