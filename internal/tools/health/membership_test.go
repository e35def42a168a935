package health

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/base/problem"
)

func TestVotersAfterAChange(t *testing.T) {
	add := (*Quorum).With
	remove := (*Quorum).Without
	two := cluster{voters: ids(1, 2)}
	static := cluster{voters: ids(1, 2), static: true}
	for name, test := range map[string]struct {
		cluster
		change    func(*Quorum, int32, uuid.UUID) ([]Replica, *problem.Problem)
		id        int32
		directory byte
		want      []int32
		refusal   error
	}{
		"add a node":             {two, add, 3, 3, ids(1, 2, 3), nil},
		"add a second disk":      {two, add, 2, 9, nil, ErrInvalidChange},
		"add to a static quorum": {static, add, 3, 3, nil, ErrInvalidChange},
		"remove a voter":         {two, remove, 2, 2, ids(1), nil},
		"remove an observer":     {two, remove, 3, 0, nil, ErrNotVoter},
		"remove another disk":    {two, remove, 2, 9, nil, ErrInvalidChange},
		"remove the only voter":  {cluster{voters: ids(1)}, remove, 1, 1, nil, ErrInvalidChange},
	} {
		voters, p := test.change(test.quorum(1000), test.id, uuid.UUID{test.directory})
		wrongKind := p != nil && !errors.Is(p, test.refusal)
		if !slices.Equal(nodeIDs(voters), test.want) || (p == nil) != (test.refusal == nil) || wrongKind {
			t.Errorf("%s: %v, %v, want %v, %v", name, nodeIDs(voters), p, test.want, test.refusal)
		}
	}
}

// Broker 4 seems to be gone, but may follow another leader.
func TestUnregistrationNeedsATrustedLeader(t *testing.T) {
	c := cluster{voters: ids(1, 2, 3), brokers: ids(4), down: ids(4), fenced: ids(4)}
	split := c.view()
	addOtherCluster(split)
	c.down = ids(2, 3, 4)
	for want, v := range map[string]*View{notOneCluster: split, "no majority follows": c.view()} {
		v.Node(4).BrokerProbes = portsThatAre(Refused)
		if _, p := CanUnregister(v, 4, true); p == nil || !strings.Contains(p.Where, want) {
			t.Errorf("the node: %v, want %q", p, want)
		}
		if p := CanUnregisterBroker(v, 4); p == nil || !strings.Contains(p.Where, want) {
			t.Errorf("only its broker: %v, want %q", p, want)
		}
	}
}
