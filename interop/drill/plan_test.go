//go:build interop && linux

package drill

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
)

// plan is all that a seed chooses.
type plan struct {
	seed int
	shape
	accident
	repairs
}

// shape is a kind of cluster. It has three sites, each with a controller and a broker.
type shape struct {
	layout  layout
	release string // of Kafka
	static  bool
}

type layout string

const (
	combined         layout = "combined nodes"
	kafkaControllers layout = "Kafka controllers"
	ourControllers   layout = "kstorage controllers"
)

var (
	withELR    = kafkajars.Patches[len(kafkajars.Patches)-1]
	withoutELR = kafkajars.Patch("3.9")
)

// accident says what is lost, and what happens to the rest.
type accident struct {
	sites     []int // where the loss strikes, in its order
	roles     roles // which nodes it strikes there
	loss      loss
	timing    timing
	restCrash bool // all other machines crash, and restart
	lostTails bool // a broker that crashes loses some of its newest records
	moves     bool // a reassignment is copying a partition to a surviving broker
}

type roles string

const (
	bothRoles       roles = "controller and broker"
	onlyBrokers     roles = "broker"
	onlyControllers roles = "controller"
)

type loss string

const (
	wholeMachine loss = "machine" // it drops packets until it is replaced
	dataDisk     loss = "data disk"
	metadataDisk loss = "metadata disk"
)

type timing string

const (
	atOnce       timing = "at once"
	oneByOne     timing = "one after the other"           // the first loss leaves the ISRs before the second
	afterCrashes timing = "after the other brokers crash" // the loss takes the last in-sync replicas
)

// repairs are the choices that the advice leaves to the operator.
type repairs struct {
	autoJoin  bool
	early     bool // the empty nodes start before the operator looks at the cluster
	reversed  bool // the last node that was lost is replaced first
	lostDisks bool // recover gets --lost-disks where that fits, instead of --lost
	hasty     bool // the operator overlooks a warning about offline partitions, if the broker starts anyway
}

func allShapes() (shapes []shape) {
	for _, static := range []bool{false, true} {
		for _, release := range []string{withELR, withoutELR} {
			for _, l := range []layout{combined, kafkaControllers, ourControllers} {
				shapes = append(shapes, shape{l, release, static})
			}
		}
	}
	return shapes
}

// accidents are the kinds of accident. Their number has no common divisor with that of the shapes, so consecutive seeds
// go through all pairs.
var accidents = []struct {
	sites  int
	loss   loss
	timing timing
}{
	{2, wholeMachine, atOnce},
	{1, wholeMachine, afterCrashes},
	{2, wholeMachine, oneByOne},
	{1, dataDisk, atOnce},
	{2, metadataDisk, atOnce},
	{2, wholeMachine, afterCrashes},
	{1, wholeMachine, atOnce},
}

func planOf(seed int) plan {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	chance := func(percent int) bool { return random.IntN(100) < percent }
	shapes := allShapes()
	kind := accidents[seed%len(accidents)]
	p := plan{seed: seed, shape: shapes[seed%len(shapes)]}
	p.accident = accident{roles: bothRoles, loss: kind.loss, timing: kind.timing, restCrash: chance(75)}
	for _, i := range random.Perm(3)[:kind.sites] {
		p.sites = append(p.sites, i+1)
	}
	switch {
	case p.layout == combined, p.loss == metadataDisk:
	case p.loss == dataDisk, chance(40):
		p.roles = onlyBrokers
	case p.timing != afterCrashes && kind.sites == 2 && chance(25):
		p.roles = onlyControllers
	}

	// Without a quorum, the drill could not see which of several survivors Kafka elects by itself: see forgiveKafka.
	oneBrokerLeft := kind.sites == 2 && p.loss == wholeMachine && p.roles != onlyControllers
	brokersCrash := p.restCrash || p.timing == afterCrashes
	p.lostTails = brokersCrash && (oneBrokerLeft || !p.losesQuorum()) && chance(75)

	canAutoJoin := !p.static && (p.release == withELR || p.layout == ourControllers)
	p.repairs = repairs{
		autoJoin:  canAutoJoin && chance(50),
		early:     chance(40),
		reversed:  chance(50),
		lostDisks: chance(50),
		hasty:     chance(50),
	}
	// A move may need a broker to stop, and three combined nodes cannot spare another one. Package interop has that case.
	p.moves = p.layout != combined && (p.timing == afterCrashes || chance(50))
	return p
}

func (a accident) losesQuorum() bool {
	return len(a.sites) > 1 && a.roles != onlyBrokers && a.loss != dataDisk
}

func (p plan) String() string {
	quorum := "dynamic"
	if p.static {
		quorum = "static"
	}
	parts := []string{fmt.Sprintf("%s, %s, %s; the %s at the sites %v loses its %s, %s",
		p.layout, p.release, quorum, p.roles, p.sites, p.loss, p.timing)}
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}
	add(p.restCrash, "the rest crashes")
	add(p.lostTails, "crashes lose records")
	add(p.moves, "during a move")
	add(p.autoJoin, "auto-join")
	add(p.early, "empty nodes start early")
	add(p.reversed, "reversed repairs")
	add(p.hasty, "overlooks warnings")
	add(p.lostDisks && p.losesQuorum(), "prefers --lost-disks")
	return strings.Join(parts, "; ")
}

// TestSeedsCoverAllPairs fails if a new shape or accident hides pairs of the two from all seeds.
func TestSeedsCoverAllPairs(t *testing.T) {
	want := len(allShapes()) * len(accidents)
	pairs := map[string]bool{}
	for seed := range want {
		p := planOf(seed)
		t.Logf("%d: %v", seed, p)
		pairs[fmt.Sprint(p.shape, len(p.sites), p.loss, p.timing)] = true
	}
	if len(pairs) != want {
		t.Errorf("%d seeds have only %d pairs", want, len(pairs))
	}
}
