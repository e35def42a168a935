// Package joining tests the verdicts of format --auto and status --config for a broker whose cluster was set up from
// half-edited copies of Kafka's files. Whole controllers run on fake time, on machines that each have their own
// localhost. TestBrokerOfStaticVoters in package interop shows that a Kafka broker behaves as the verdicts say.
package joining
