// Package controller implements the active controller. It decides which metadata records follow from the requests of
// brokers and controllers, and from the passing of time (KIP-631, KIP-919). A Controller is a pure state machine. It
// begins when a leader has replayed everything committed, and ends with the leader's epoch:
//
//	                   ┌ Activate ─> bootstrap records, or the abort of a transaction (KIP-868, KIP-1170, KIP-1262)
//	New(committed) ──> ┤ Handle ───> a Draft, and the response that is valid once its records are committed
//	                   └ Tick ─────> a Draft of a periodic task, see periodic.go
//	                                 Draft ──> log ──> Appended(draft) ──> speculative image
//
// The owner of a Controller appends the draft at the offset that it passed as nextOffset, and then calls Appended. If
// the log has grown meanwhile, the owner asks again with the new offset. That is safe: an unused decision changes only
// what the Controller remembers of a broker's last heartbeat.
//
// A Draft has an image of its own, to which each record is applied at once. So a decision sees those before it.
//
// Decisions are based on the speculative image, which is ahead of the committed one. So a response must wait until
// everything below the end of the log at the time of the decision is committed, even if the response has no records of
// its own. When the leader changes, the Controller is dropped with its speculative image.
//
// It handles ControllerRegistration, UnregisterController, BrokerRegistration, BrokerHeartbeat, UnregisterBroker,
// AllocateProducerIds and UpdateFeatures. It creates and deletes topics, adds partitions, and changes configurations,
// users, quotas and ACLs. It enforces controller_mutation_rate: see mutations.go.
//
// Partitions change for many reasons: leaders alter their ISRs, operators reassign replicas and elect leaders, brokers
// start, fail, restart and lose log directories, and preferred replicas get their leaderships back. partitions.go
// decides the next state of a partition in all these cases.
//
// # Sessions
//
// A broker is alive as long as it sends heartbeats. The controller keeps the time of the last one in memory, for the
// broker's id and epoch. It fences a broker that has been silent for longer than broker.session.timeout.ms. The first
// heartbeat starts a session, not the registration. A new Controller starts one for each broker that is not fenced.
// While a broker has a session, no other incarnation can take its id.
//
// Unlike Kafka: once a broker is allowed to shut down, its next incarnation may register at once, although the session
// has not expired. And a broker that is already fenced is not fenced again when its session expires.
package controller
