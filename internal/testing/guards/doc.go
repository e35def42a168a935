// Package guards searches for a false yes of format --auto, status, recover and elect, and for a no without a way out.
//
// A case is a small cluster, up to three accidents, and one question. The code that ships gives the verdict: it
// reads real files, and sends real requests to a model of the cluster, on the fake clock of testing/synctest. The
// search then does what the verdict has allowed, and compares the outcome with the promise.
//
//	seed ──> scenario ──> model cluster ──files, responses──> shipping code ──verdict──> operator
//	                            ^                                                           │
//	                            └──── starts or stops a node, or follows the printed fix ───┘
//
// # The model
//
// Package controller makes the decisions about brokers and partitions. The rest is a model of Kafka that takes the
// worst legal turn: a node that starts campaigns before it looks for a leader, and a broker without its replica creates
// an empty one before it is unfenced. Each record of a partition has an offset and an epoch, so replicas can lag and
// diverge. A silent machine delays the brokers' search for a leader. Package interop checks the model's main outcomes
// against Kafka.
//
// The operator does only what a message says, and checks each "only if". The confirming line of elect is pasted at
// once, late or twice, or is killed. Package controller picks each winner as Kafka does, without a look at the logs.
//
// # What must hold
//
//   - No leader of the metadata log or of a partition lacks an acknowledged record that a surviving disk has.
//   - No broker starts a tiered partition empty, unless the operator has given up its remote segments.
//   - There is one cluster with one leader, and one machine for each node id.
//   - After a yes of --can-stop, the quorum commits, and each partition of the node has a leader and its minimum.
//   - A cluster that status calls healthy survives the loss of its leader.
//   - A healthy cluster gets its yes in bounded time. A node with whole disks is refused only if Kafka would stop.
//   - Each no names a way out, and these ways lead to a running cluster.
//
// What no guard can see is an excuse, with a name and a sentence in the manual. See excuses_test.go.
// --accept-lost-replicas excuses only the partitions that it was for. Kafka may by itself elect a replica that has lost
// its page cache. The search blames no guard for that, unless the operator was taking a step of elect or recover. A
// warning must then have said to copy the records that go. A step never lets a log win that was read to be worse.
//
// # Running it
//
//	go test ./internal/testing/guards -run TestSearch -cases 100000
//	go test ./internal/testing/guards -run TestSearch -seed 8123 -cases 1 -v
//	go test ./internal/testing/guards -run TestSearch -production
//	go test ./internal/testing/guards -run TestSearch -elect
//
// A seed fixes the scenario and all choices of the model. It does not fix the order of goroutines within one instant.
package guards
