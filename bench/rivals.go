//go:build bench && linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"kstorage/bench/load"
	"kstorage/internal/testing/cluster"
)

// The systems other than Kafka, and variants.
const (
	etcd       system = "etcd"
	etcdRaft   system = "etcd-io/raft"   // with etcd's write-ahead log
	hashicorp  system = "hashicorp/raft" // with raft-wal
	kafkaNow   system = "Apache Kafka, linger 0"
	oursInside system = "kstorage, clients inside"
)

// newRivals creates a quorum of a system that is not configured like Kafka.
func (l *lab) newRivals(s system, quorum cluster.Quorum) ([]*node, error) {
	var peers, members []string
	for i, n := range quorum {
		peers = append(peers, cluster.FreshAddress())
		members = append(members, n.Name()+"=http://"+peers[i])
	}
	var nodes []*node
	for i, member := range quorum {
		n := &node{Node: member}
		if err := os.MkdirAll(n.Dir, 0o755); err != nil {
			return nil, err
		}
		id, data := fmt.Sprint(n.ID), filepath.Join(n.Dir, "data")
		switch s {
		case etcd:
			n.commit, n.active = n.putAsLeader, n.put
			n.command = func(string) *exec.Cmd {
				return exec.Command(l.program("etcd"), "--name", "n"+id, "--data-dir", data, "--log-level", "error",
					"--listen-client-urls", "http://"+n.Address, "--advertise-client-urls", "http://"+n.Address,
					"--listen-peer-urls", "http://"+peers[i], "--initial-advertise-peer-urls", "http://"+peers[i],
					"--initial-cluster", strings.Join(members, ","), "--initial-cluster-state", "new")
			}
		case etcdRaft, hashicorp:
			n.commit, n.takesOrders = n.commitOne, true
			name := map[system]string{etcdRaft: "etcdraft", hashicorp: "hashicorpraft"}[s]
			n.command = func(string) *exec.Cmd {
				return exec.Command(l.program(name), "--id", id, "--dir", data, "--members", strings.Join(peers, ","))
			}
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// putAsLeader is put, but fails if the server is not the leader. Other servers would forward the put.
func (n *node) putAsLeader(ctx context.Context) error {
	var status struct {
		Leader string
		Header struct {
			MemberID string `json:"member_id"`
		}
	}
	text, err := n.post(ctx, "/v3/maintenance/status", "{}")
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &status); err != nil {
		return err
	}
	if status.Leader != status.Header.MemberID {
		return errNotYet
	}
	return n.put(ctx)
}

// put writes a key to an etcd server.
func (n *node) put(ctx context.Context) error {
	_, err := n.post(ctx, "/v3/kv/put", `{"key":"a2V5","value":"dmFsdWU="}`)
	return err
}

// post sends a request to an etcd server. It has a short timeout, because a server that still follows a dead leader
// would wait for seconds.
func (n *node) post(ctx context.Context, path, body string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.Address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", r.Status, text)
	}
	return text, err
}

// commitOne makes a node that takes orders write one record.
func (n *node) commitOne(context.Context) error {
	_, err := n.order(load.Order{Clients: 1})
	return err
}

// order makes a process that takes orders carry one out.
func (n *node) order(o load.Order) (r load.Result, err error) {
	if err := n.orders.Encode(o); err != nil {
		return r, err
	}
	if err := n.results.Decode(&r); err != nil {
		return r, err
	}
	if r.Error != "" {
		return r, errors.New(r.Error)
	}
	return r, nil
}

// connectOrders makes the pipes for orders. It must be called before the process starts.
func (n *node) connectOrders(cmd *exec.Cmd) error {
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	n.orders, n.results = json.NewEncoder(in), json.NewDecoder(out)
	return nil
}
