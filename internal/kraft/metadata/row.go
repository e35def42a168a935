package metadata

// row is a Partition as an image stores it. It has about half the size, because a cluster can have a million of them.
type row struct {
	id, leader, leaderEpoch, epoch int32

	replicas, isr Brokers
	directories   Directories
	rare          *rareFields // nil if all are zero; never changed
}

// rareFields are zero unless a partition is being reassigned, or has lost in-sync replicas.
type rareFields struct {
	elr, lastKnownELR, adding, removing Brokers
	recovering                          bool
}

func pack(p *Partition) row {
	r := row{
		id: p.ID, leader: p.Leader, leaderEpoch: p.LeaderEpoch, epoch: p.Epoch,
		replicas: p.Replicas, isr: p.ISR, directories: p.Directories,
	}
	if p.Recovering || p.Reassigning() || p.ELR.Len() > 0 || p.LastKnownELR.Len() > 0 {
		r.rare = &rareFields{
			elr: p.ELR, lastKnownELR: p.LastKnownELR, adding: p.Adding, removing: p.Removing, recovering: p.Recovering,
		}
	}
	return r
}

var noRareFields rareFields

// unpack overwrites p. A scan would take much longer if it copied a result for each row.
func (r *row) unpack(p *Partition) {
	p.ID = r.id
	p.Leader = r.leader
	p.LeaderEpoch = r.leaderEpoch
	p.Epoch = r.epoch
	p.Replicas = r.replicas
	p.ISR = r.isr
	p.Directories = r.directories
	rare := r.rare
	if rare == nil {
		rare = &noRareFields
	}
	p.ELR = rare.elr
	p.LastKnownELR = rare.lastKnownELR
	p.Adding = rare.adding
	p.Removing = rare.removing
	p.Recovering = rare.recovering
}
