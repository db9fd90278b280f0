package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// etcdWorkloads are the workloads of the benchmark "updates" that compare with etcd, by their number of clients.
var etcdWorkloads = map[string]int{"etcd-1": 1, "etcd-64": 64}

// replicatedTarget is a cluster of three nodes that acknowledges a change when a majority has it on disk.
type replicatedTarget struct {
	name    string
	pids    []int
	connect func() (changeClient, error) // to the leader
	verify  func() error
	stop    func()
}

// changeClient is a connection with one outstanding change.
type changeClient struct {
	io.Closer
	change func() error
}

// compareWithEtcd runs those of the workloads that are etcdWorkloads.
func (s *session) compareWithEtcd(workloads []string) error {
	workloads = slices.DeleteFunc(slices.Clone(workloads), func(name string) bool { return etcdWorkloads[name] == 0 })
	if len(workloads) == 0 {
		return nil
	}
	if _, err := exec.LookPath("etcd"); err != nil {
		s.note("etcd", "skipped: etcd is not installed (Debian: etcd-server)")
		return nil
	}

	return s.compare(append(s.eiderNames(), "etcd"), func(r *round) error { return r.measureReplicated(workloads) })
}

// measureReplicated starts the clusters, and lets them take turns in each workload.
func (r *round) measureReplicated(workloads []string) error {
	var targets []*replicatedTarget
	for _, name := range r.order {
		t, err := r.startReplicated(name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		r.atEnd(t.stop)
		targets = append(targets, t)
	}

	for _, workload := range workloads {
		for range r.turns(turnTime) {
			for _, t := range targets {
				if err := t.measureTurn(r, workload); err != nil {
					return fmt.Errorf("%s, %s: %w", workload, t.name, err)
				}
			}
		}
	}

	for _, t := range targets {
		if err := t.verify(); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return nil
}

// measureTurn lets the clients of a workload send changes for one turn, and records the results.
func (t *replicatedTarget) measureTurn(r *round, workload string) error {
	var senders []func() error
	for range etcdWorkloads[workload] {
		client, err := t.connect()
		if err != nil {
			return err
		}
		defer client.Close()

		// The first change also pays for the connection.
		if err := client.change(); err != nil {
			return err
		}
		senders = append(senders, client.change)
	}

	var took []time.Duration
	cpu, elapsed, err := cpuDuring(t.pids, func() (err error) {
		took, _, err = sendFor(turnTime, senders)
		return err
	})
	if err != nil {
		return err
	}

	r.record(t.name, workload, changesPerSecond, float64(len(took))/elapsed.Seconds())
	r.record(t.name, workload, cpuPerChange, microsPer(cpu, len(took)))
	r.recordLatencies(t.name, workload, took)
	return nil
}

func (s *session) startReplicated(name string) (*replicatedTarget, error) {
	if name == "etcd" {
		return s.startEtcd()
	}

	t, err := s.startUpdates(name)
	if err != nil {
		if t != nil {
			t.stop()
		}
		return nil, err
	}

	connect := func() (changeClient, error) {
		conn, _, err := t.dialPrimary()
		return changeClient{conn, func() error { return t.update(conn, 1) }}, err
	}

	stopProfiles := func() {}
	if at := t.leader(); at >= 0 {
		stopProfiles = s.profileContinuously(t.nodes[at], "leader-"+name)
	}
	stop := func() {
		stopProfiles()
		t.stop()
	}
	return &replicatedTarget{name: name, pids: t.pids(), connect: connect, verify: t.verify, stop: stop}, nil
}

// etcdCluster is three nodes of etcd with its default settings.
type etcdCluster struct {
	nodes []*otherservers.Server
	keys  atomic.Uint64 // number of keys sent
}

func (s *session) startEtcd() (*replicatedTarget, error) {
	const nodes = 3

	ports, err := eidertest.FreePorts(2 * nodes)
	if err != nil {
		return nil, err
	}

	var members []string
	for i := range nodes {
		members = append(members, fmt.Sprintf("etcd%d=http://127.0.0.1:%d", i, ports[nodes+i]))
	}

	c := &etcdCluster{}
	target := &replicatedTarget{name: "etcd", connect: c.connect, verify: c.verify, stop: c.stop}
	for i, member := range members {
		node, err := s.startEtcdNode(member, fmt.Sprintf("127.0.0.1:%d", ports[i]), members)
		if err != nil {
			c.stop()
			return nil, err
		}
		c.nodes = append(c.nodes, node)
		target.pids = append(target.pids, node.Pid())
	}

	if err := eidertest.Until("etcd has a leader", func() bool { return c.leader() != "" }); err != nil {
		c.stop()
		return nil, fmt.Errorf("%w\n%s", err, c.nodes[0].LogTail())
	}
	return target, nil
}

// startEtcdNode starts one of the members, which have the form NAME=URL. Clients reach it at addr.
func (s *session) startEtcdNode(member, addr string, members []string) (*otherservers.Server, error) {
	name, peerURL, _ := strings.Cut(member, "=")
	dir := filepath.Join(s.dir, name)
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return nil, err
	}

	return otherservers.Run("etcd", dir, addr, "etcd", "--name", name, "--data-dir", filepath.Join(dir, "data"),
		"--listen-client-urls", "http://"+addr, "--advertise-client-urls", "http://"+addr,
		"--listen-peer-urls", peerURL, "--initial-advertise-peer-urls", peerURL, "--initial-cluster", strings.Join(members, ","))
}

func (c *etcdCluster) stop() {
	for _, node := range c.nodes {
		node.Stop()
	}
}

// leader returns the address of the leader, or "".
func (c *etcdCluster) leader() string {
	for _, node := range c.nodes {
		conn, err := dialEtcd(node.Addr)
		if err != nil {
			continue
		}

		isLeader, err := conn.isLeader()
		_ = conn.Close()
		if err == nil && isLeader {
			return node.Addr
		}
	}
	return ""
}

// connect returns a client that stores what an UPDATE adds: a new name with an address.
func (c *etcdCluster) connect() (changeClient, error) {
	addr := c.leader()
	if addr == "" {
		return changeClient{}, errors.New("there is no leader")
	}

	conn, err := dialEtcd(addr)
	put := func() error { return conn.put(fmt.Sprintf("u%d.bench.test.", c.keys.Add(1)), "60 A 10.0.0.1") }
	return changeClient{conn, put}, err
}

// verify checks that each node has all keys.
func (c *etcdCluster) verify() error {
	for _, node := range c.nodes {
		conn, err := dialEtcd(node.Addr)
		if err != nil {
			return err
		}

		count, err := conn.count("u", "v")
		_ = conn.Close()
		if err != nil {
			return err
		}
		if count != c.keys.Load() {
			return fmt.Errorf("%s has %d keys, but %d were acknowledged", node.Addr, count, c.keys.Load())
		}
	}
	return nil
}
