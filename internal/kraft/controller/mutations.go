package controller

import (
	"crypto/sha256"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
)

// controller_mutation_rate limits the partitions that a client creates or deletes in a second (KIP-599). Each costs a
// token of a bucket, which fills at that rate and holds what the quota windows add up to. A topic is admitted while the
// bucket is not in debt, whatever it costs. The response says how long the debt lasts.
const mutationRate = "controller_mutation_rate"

// strictSince has the first versions that know THROTTLING_QUOTA_EXCEEDED. Older ones get only the throttle time.
var strictSince = map[kmsg.Key]int16{kmsg.CreateTopics: 6, kmsg.CreatePartitions: 3, kmsg.DeleteTopics: 5}

const (
	bucketExpiryMillis raft.Millis = 3_600_000 // Kafka forgets the debt of a client that is idle for so long

	maxBuckets = 50_000 // of a generation: clients can invent any number of client ids
)

// Mutation is a CreateTopics, CreatePartitions or DeleteTopics request with its sender, for Handle.
type Mutation struct {
	kmsg.Request
	User, ClientID string
}

// Unwrap lets package errorcode refuse the request.
func (m *Mutation) Unwrap() kmsg.Request { return m.Request }

// bucketKey identifies the clients that share a bucket. It is a hash, because a client id may have 32 KiB.
type bucketKey [sha256.Size]byte

type bucket struct {
	tokens float64
	at     raft.Millis // when tokens was computed
}

// buckets keeps the recently used buckets, in two generations. A missing bucket is full.
type buckets struct{ recent, older map[bucketKey]bucket }

func (b *buckets) get(key bucketKey) (found bucket, ok bool) {
	found, ok = b.recent[key]
	if !ok {
		found, ok = b.older[key]
	}
	return found, ok
}

func (b *buckets) set(key bucketKey, value bucket) {
	if b.recent == nil || len(b.recent) == maxBuckets {
		b.recent, b.older = map[bucketKey]bucket{}, b.recent
	}
	b.recent[key] = value
}

// allowance is a bucket during one request. nil is unlimited.
type allowance struct {
	tokens    float64
	strict    bool // the request's version knows THROTTLING_QUOTA_EXCEEDED
	throttled bool // the response must have a throttle time
}

// charge pays for the partitions of one topic, or refuses it.
func (a *allowance) charge(partitions int) apiError {
	if a == nil {
		return apiError{}
	}
	if a.strict && a.tokens < 0 {
		a.throttled = true
		return apiError{code: kerr.ThrottlingQuotaExceeded.Code}
	}
	a.tokens -= float64(partitions)
	a.throttled = !a.strict && a.tokens < 0
	return apiError{}
}

// mutate decides about a request within the quota of its sender.
func (c *Controller) mutate(now raft.Millis, next raft.Offset, m *Mutation) (*Draft, kmsg.Response) {
	key, rate := c.mutationQuota(m)
	if rate <= 0 {
		return c.decide(now, next, m.Request, nil)
	}
	a := &allowance{tokens: c.tokens(key, rate, now), strict: m.GetVersion() >= strictSince[kmsg.Key(m.Key())]}
	d, resp := c.decide(now, next, m.Request, a)
	if a.throttled {
		resp.(kmsg.SetThrottleResponse).SetThrottle(int32(min(math.Round(-a.tokens/rate*1000), math.MaxInt32)))
	}
	pay := func() { c.buckets.set(key, bucket{a.tokens, now}) }
	if d.Len() > 0 {
		d.onAppended = pay // the caller may drop the draft and ask again
	} else {
		pay()
	}
	return d, resp
}

// tokens returns what a bucket holds at time now.
func (c *Controller) tokens(key bucketKey, rate float64, now raft.Millis) float64 {
	burst := rate * float64(c.cfg.Settings.Int("controller.quota.window.num")) *
		float64(c.cfg.Settings.Int("controller.quota.window.size.seconds"))
	b, ok := c.buckets.get(key)
	if !ok || now-b.at > bucketExpiryMillis {
		return burst
	}
	return min(burst, b.tokens+rate*float64(now-b.at)/1000)
}

// mutationQuota returns the most specific quota of a sender (KIP-55), or the rate 0. A default quota gives each user or
// client id a bucket of its own.
func (c *Controller) mutationQuota(m *Mutation) (key bucketKey, rate float64) {
	if !c.image.HasQuotas() { // the eight lookups cost as much as creating a topic
		return key, 0
	}
	const user, client = "user", "client-id"
	for _, entity := range []quotaEntity{
		{user: &m.User, client: &m.ClientID}, {user: &m.User, client: nil}, {user: &m.User},
		{user: nil, client: &m.ClientID}, {user: nil, client: nil}, {user: nil},
		{client: &m.ClientID}, {client: nil},
	} {
		quota := c.image.Quota(entity.record(), mutationRate)
		_, byClient := entity[client]
		lacksClientID := byClient && m.ClientID == ""
		if quota == nil || lacksClientID {
			continue
		}
		var sharedBy [2]string
		if _, byUser := entity[user]; byUser {
			sharedBy[0] = m.User
		}
		if byClient {
			sharedBy[1] = m.ClientID
		}
		return sha256.Sum256(fmt.Appendf(nil, "%q", sharedBy)), quota.Value
	}
	return key, 0
}
