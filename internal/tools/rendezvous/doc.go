// Package rendezvous is the rule by which an empty node joins a cluster, bootstraps one, or waits. It has no sockets,
// files or clock. Its host polls the configured addresses, feeds the responses to a Machine, and carries out its steps.
//
// A node joins as soon as a cluster has a leader. Otherwise the initial voters commit a new cluster in two phases:
//
//	empty ──all others are empty, or propose the same──> proposed ──all others propose the same,──> formatted
//	  ^                                                     │         or one has that cluster id
//	  └─────a disk of the proposal is gone, and no node is formatted: draw a new directory id
//
// An empty node stores a random directory id before it responds. A proposal is the list of all initial voters with
// their directory ids, and its cluster id is a hash of that list. A node stores its proposal before it responds with
// it, and a directory id never gets a second one. Only responses lead to these steps, because any client can send a
// request.
//
// The list may lack voters, or the brokers may have outlived all controllers. Such nodes keep calling, so a node
// listens for a while before it proposes. A request with another cluster id forbids a bootstrap until the run ends. It
// does not hold up a join, nor a bootstrap for which a peer is formatted, so a request can never split a cluster.
//
// A peer that lists only itself bootstraps a cluster alone, and responds only because it listens. It never proposes a
// list with this node, so it does not count as empty, and its settings do not matter. The node waits, and joins it.
//
// A formatted node keeps responding until each peer knows that both are formatted, or runs, or has another disk, but
// only for a bounded time. A peer that misses this finds the node running, and asks whether it has the proposed id.
//
// # Safety
//
// A node is formatted with a new id only if the disks at all addresses of its list have proposed it. So no node
// bootstraps a cluster beside that of a peer which lists only itself. Take two ids of one list, X and Y. No disk
// proposes both, so each address had one disk for each. Assume that X's came first at address a, and Y's at b:
//
//  1. X's disk at a knew X's disk at b, so it lived after Y's disk at b was gone.
//  2. Y's disk at b knew Y's disk at a, so it lived after X's disk at a was gone.
//
// Both cannot hold. So one id comes later at all addresses, and no disk of the earlier cluster is left when a node is
// formatted with it. A new disk has a new directory id, so it proposes no cluster in which the lost disk votes. It can
// only join. Drawing a new directory id equals losing the disk, so it is always safe.
//
// # Liveness
//
// Assume that the lists are equal, and that no other cluster calls. If no disk is lost, all proposals are equal, and
// each node sees the others propose, formatted or running. If a majority is formatted and keeps its disks, it elects a
// leader, and the others join. A node cannot be formatted with a losing id, as it could if it formatted in the first
// phase. The nodes wait for an operator only if a disk is lost while a minority is formatted.
package rendezvous
