package health

import "kstorage/internal/kraft/metadata"

// StartMayElect reports whether a broker is down whose start may give an offline partition a leader. The controller
// compares no logs for that election.
func (v *View) StartMayElect() bool {
	if len(v.brokersDown()) == 0 || v.Migration == BeforeCopy {
		return false
	}
	partitions, known := v.Partitions.Get()
	if !known {
		return true
	}
	for p := range partitions {
		if p.Leader == metadata.NoLeader && p.Replicas.Len() > 1 {
			return true
		}
	}
	return false
}
