package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// updateCase is a workload of the updates benchmark.
type updateCase struct {
	name     string
	clients  int  // each with its own connection and one outstanding message
	records  int  // per message
	atLeader bool // otherwise, the clients are spread over the nodes
}

var updateCases = []updateCase{
	{name: "1x1-leader", clients: 1, records: 1, atLeader: true},
	{name: "16x1", clients: 16, records: 1},
	{name: "16x1-leader", clients: 16, records: 1, atLeader: true},
	{name: "64x1", clients: 64, records: 1},
	{name: "64x1-leader", clients: 64, records: 1, atLeader: true},
	{name: "16x100", clients: 16, records: 100},
	{name: "16x100-leader", clients: 16, records: 100, atLeader: true},
	{name: "64x100", clients: 64, records: 100},
	{name: "64x100-leader", clients: 64, records: 100, atLeader: true},
}

// Quantities for acknowledged messages.
const (
	changesPerSecond = "changes per s"
	cpuPerChange     = "CPU us per change"
)

func updateCaseNames() []string {
	var names []string
	for _, c := range updateCases {
		names = append(names, c.name)
	}
	return append(names, slices.Sorted(maps.Keys(etcdWorkloads))...)
}

// updateTarget is a server or cluster that receives UPDATEs.
type updateTarget struct {
	name   string
	ports  []int             // clients are spread over them
	leader func() int        // index of the leader; nil for a single server
	pids   func() []int      // of all nodes
	nodes  []*eidertest.Node // only for Eider
	stop   func()
	next   atomic.Uint64 // number of the last name sent
	first  uint64        // first name to verify; earlier ones were sent during startup
	last   atomic.Pointer[acknowledged]
}

// updates measures RFC 2136 updates over TCP.
func updates(s *session) error {
	cases, err := parseSelection(s.workloads, updateCaseNames(), "workload")
	if err != nil {
		return err
	}

	isForNameServers := func(name string) bool { return etcdWorkloads[name] == 0 }
	if slices.ContainsFunc(cases, isForNameServers) {
		if err := s.compareUpdates(cases); err != nil {
			return err
		}
	}
	return s.compareWithEtcd(cases)
}

// compareUpdates runs the selected cases on three Eider nodes, and on a single Knot and BIND.
func (s *session) compareUpdates(cases []string) error {
	return s.compare(s.eiderAnd("knot", "bind"), func(r *round) error {
		targets, err := r.startUpdateTargets()
		if err != nil {
			return err
		}

		for _, c := range updateCases {
			if !slices.Contains(cases, c.name) {
				continue
			}
			if err := r.measureUpdates(targets, c); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}

		for _, t := range targets {
			if err := t.verify(); err != nil {
				return fmt.Errorf("%s: %w", t.name, err)
			}

			peak := 0.0
			for _, pid := range t.pids() {
				peak = max(peak, peakResidentMB(pid))
			}
			r.record(t.name, "updates", peakMegabytes, peak)
		}
		return nil
	})
}

// startUpdateTargets starts the servers of the round.
func (r *round) startUpdateTargets() (targets []*updateTarget, err error) {
	for _, server := range r.order {
		t, err := r.startUpdates(server)
		if t != nil { // it runs even if it has not become ready
			r.atEnd(t.stop)
		}
		if err != nil {
			return nil, err
		}
		targets = append(targets, t)
	}
	return targets, nil
}

// updateTotals is the sum of a target's turns. Single turns are not comparable, since only some include
// a garbage collection or a checkpoint.
type updateTotals struct {
	elapsed   time.Duration
	latencies []time.Duration // one for each message
	lags      []time.Duration // until the last node serves a change
}

// measureUpdates lets the targets take turns in one case. Their CPU time also counts between their
// turns, when they may write a checkpoint.
func (r *round) measureUpdates(targets []*updateTarget, c updateCase) error {
	duration := turnTime
	if c.records > 1 { // with short turns, large checkpoints would slow down the next server instead
		duration = r.each
	}

	var pids [][]int
	for _, t := range targets {
		pids = append(pids, t.pids())
	}

	totals := make([]updateTotals, len(targets))
	used, err := cpuOfServers(pids, func() error {
		for range r.turns(duration) {
			for i, t := range targets {
				if err := totals[i].addTurn(t, c, duration); err != nil {
					return fmt.Errorf("%s: %w", t.name, err)
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	for i, t := range targets {
		messages := len(totals[i].latencies)
		r.record(t.name, c.name, changesPerSecond, float64(messages)/totals[i].elapsed.Seconds())
		r.record(t.name, c.name, cpuPerChange, microsPer(used[i], messages))
		r.recordLatencies(t.name, c.name, totals[i].latencies)
		if len(totals[i].lags) > 0 {
			r.recordLatencies(t.name, c.name+" replication lag", totals[i].lags)
		}
	}
	return nil
}

// addTurn connects the clients of a case, and lets them send for the given duration.
func (u *updateTotals) addTurn(t *updateTarget, c updateCase, duration time.Duration) error {
	ports := t.ports
	if c.atLeader {
		at, err := t.primary()
		if err != nil {
			return err
		}
		ports = ports[at : at+1]
	}

	senders := make([]func() error, c.clients)
	for i := range senders {
		conn, err := dns.DialTimeout("tcp", fmt.Sprintf("127.0.0.1:%d", ports[i%len(ports)]), eidertest.Patience)
		if err != nil {
			return err
		}
		defer conn.Close()

		// Without waiting for a response, the connections would overflow the listen queue (see tcpClients).
		client := dnsConn{conn}
		if _, err := client.deliver(new(dns.Msg).SetQuestion("bench.test.", dns.TypeSOA)); err != nil {
			return err
		}
		senders[i] = func() error { return t.update(client, c.records) }
	}

	stopSampling := t.sampleLag()
	latencies, elapsed, err := sendFor(duration, senders)
	u.lags = append(u.lags, stopSampling()...)
	if err != nil {
		return err
	}
	u.elapsed += elapsed
	u.latencies = append(u.latencies, latencies...)

	_, err = t.waitCaughtUp() // keeps the backlog out of the next turn
	return err
}

// startUpdates starts a server with a zone bench.test that accepts updates from loopback.
func (s *session) startUpdates(name string) (*updateTarget, error) {
	if name == "eider" || name == baseName {
		return s.startEiderUpdates(name)
	}
	return s.startOtherUpdates(name)
}

// startEiderUpdates is startUpdates for three nodes of this binary or of the base binary.
func (s *session) startEiderUpdates(name string) (*updateTarget, error) {
	var extra map[string]any
	if s.signed {
		extra = map[string]any{"secret_file": "secret.key"}
	}
	c, err := s.withBinary(name).startCluster(3, "updates-"+name, extra)
	if err != nil {
		return nil, err
	}

	t := &updateTarget{name: name, stop: c.StopAll, leader: func() int { return leader(c) }, pids: func() (pids []int) {
		for _, n := range c.Nodes {
			pids = append(pids, n.Pid())
		}
		return pids
	}}
	t.nodes = c.Nodes

	err = runEider(c, "acl", "add", "--zone", "bench.test", "--prefix", "127.0.0.0/8", "--allow", "update")
	if err == nil && s.signed {
		err = errors.Join(runEider(c, "key", "init-secret"), runEider(c, "zone", "set", "bench.test", "dnssec=on"))
	}
	if err != nil {
		c.StopAll()
		return nil, err
	}

	for _, n := range c.Nodes {
		t.ports = append(t.ports, portOf(n.Query))
	}
	return t, t.await()
}

// startOtherUpdates is startUpdates for Knot or BIND.
func (s *session) startOtherUpdates(name string) (*updateTarget, error) {
	dir := filepath.Join(s.dir, "updates-"+name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	zone := filepath.Join(dir, "zone")
	err := os.WriteFile(zone, []byte("$TTL 300\n@ SOA ns1 admin 1 7200 900 1209600 300\n@ NS ns1\nns1 A 127.0.0.1\n"), 0o644)
	if err != nil {
		return nil, err
	}

	// Keep the default journal, and accept updates from loopback.
	setup := otherservers.Setup{Dir: dir, Quiet: true, AllCores: true, Zones: []otherservers.Zone{{Apex: "bench.test", File: zone}}}
	if name == "knot" {
		setup.Options = "  tcp-idle-timeout: 60\n"
		setup.Config = "acl:\n  - id: loopback\n    address: 127.0.0.0/8\n    action: update\n"
		setup.Zones[0].More = "    acl: loopback\n    zonefile-sync: -1\n"
		if s.signed { // a combined signing key, as in Eider
			setup.Config += "policy:\n  - id: one\n    single-type-signing: on\n"
			setup.Zones[0].More += "    dnssec-signing: on\n    dnssec-policy: one\n"
		}
	} else {
		setup.Options = "  notify no;\n  tcp-clients 1000;\n"
		setup.Zones[0].More = "allow-update { 127.0.0.0/8; }; "
		if s.signed {
			setup.Zones[0].More += "dnssec-policy default; "
		}
	}

	server, err := otherservers.Named(name).Start(setup)
	if err != nil {
		return nil, err
	}
	t := &updateTarget{name: name, ports: []int{portOf(server.Addr)}, stop: server.Stop}
	t.pids = func() []int { return []int{server.Pid()} }
	if err := t.await(); err != nil {
		server.Stop()
		return nil, fmt.Errorf("%s: %w\n%s", name, err, server.LogTail())
	}
	return t, nil
}

// await waits until an update succeeds on every port.
func (t *updateTarget) await() error {
	for _, port := range t.ports {
		err := eidertest.Until(t.name+" accepts updates", func() bool {
			c, err := dialDNS("tcp", port)
			if err != nil {
				return false
			}
			defer c.Close()
			return t.update(c, 1) == nil
		})
		if err != nil {
			return err
		}
	}
	t.first = t.next.Load() + 1
	return nil
}

// owner returns the name of the i-th record.
func (t *updateTarget) owner(i uint64) string { return fmt.Sprintf("u%d.bench.test.", i) }

// update sends one message that adds records with new names, and waits for the response.
func (t *updateTarget) update(c dnsConn, records int) error {
	m := new(dns.Msg)
	m.SetUpdate("bench.test.")
	for range records {
		i := t.next.Add(1)
		m.Ns = append(m.Ns, &dns.A{
			Hdr: dns.RR_Header{Name: t.owner(i), Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 60},
			A:   net.IPv4(10, byte(i>>16), byte(i>>8), byte(i)),
		})
	}
	r, err := c.deliver(m)
	switch {
	case err != nil:
		return err
	case r.Id != m.Id || r.Rcode != dns.RcodeSuccess:
		return fmt.Errorf("an update got %s", dns.RcodeToString[r.Rcode])
	}
	t.last.Store(&acknowledged{m.Ns[0].Header().Name, time.Now()})
	return nil
}

// deliver sends a message and returns the response. Like real clients, it resends if the server
// closes the connection, which a node does after some time without a quorum.
func (c dnsConn) deliver(m *dns.Msg) (r *dns.Msg, err error) {
	end := time.Now().Add(eidertest.Patience)
	for {
		if err := c.SetDeadline(end); err != nil {
			return nil, err
		}
		if err = c.WriteMsg(m); err == nil {
			r, err = c.ReadMsg()
		}
		if !errors.Is(err, io.EOF) || time.Now().After(end) {
			return r, err
		}
		again, err := net.DialTimeout("tcp", c.RemoteAddr().String(), time.Until(end))
		if err != nil {
			return nil, err
		}
		c.Close()
		c.Conn.Conn = again
		time.Sleep(lagSampleInterval) // the server may be at its connection limit
	}
}

// primary returns the index of the leader or of the only server.
func (t *updateTarget) primary() (int, error) {
	if t.leader == nil {
		return 0, nil
	}

	at := t.leader()
	if at < 0 {
		return 0, errors.New("there is no leader")
	}
	return at, nil
}

// sendFor calls each sender repeatedly on a goroutine of its own. It returns the durations of the calls,
// and the time until the last one has ended.
func sendFor(each time.Duration, senders []func() error) (took []time.Duration, elapsed time.Duration, err error) {
	var mu sync.Mutex
	var errs []error
	var wg sync.WaitGroup

	begin := time.Now()
	end := begin.Add(each)
	for _, send := range senders {
		wg.Go(func() {
			var mine []time.Duration
			var err error
			for start := time.Now(); err == nil && start.Before(end); start = time.Now() {
				if err = send(); err == nil {
					mine = append(mine, time.Since(start))
				}
			}
			mu.Lock()
			defer mu.Unlock()
			took = append(took, mine...)
			errs = append(errs, err)
		})
	}
	wg.Wait()
	return took, time.Since(begin), errors.Join(errs...)
}

// verify waits for replication and checks a sample of the acknowledged records on every port.
func (t *updateTarget) verify() error {
	if _, err := t.waitCaughtUp(); err != nil {
		return err
	}
	last := t.next.Load()
	for _, port := range t.ports {
		c, err := dialDNS("udp", port)
		if err != nil {
			return err
		}
		defer c.Close()
		for i := t.first; i <= last; i += max(1, last/300) {
			q := query{name: t.owner(i), qtype: dns.TypeA}
			m, err := c.exchange(&q, false, eidertest.Patience)
			if err != nil {
				return err
			}
			if len(m.Answer) != 1 {
				return fmt.Errorf("port %d does not have %s, which was acknowledged", port, q.name)
			}
		}
	}
	return nil
}
