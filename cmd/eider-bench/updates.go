package main

import (
	"errors"
	"fmt"
	"io"
	"iter"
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
	"github.com/eider-dns/eider/cmd/eidertest/others"
)

// updateServers lists the servers in output order. Only Eider is replicated.
var updateServers = []string{"eider", "knot", "bind"}

// updateCase is the number of clients, each with its own connection and one outstanding message,
// and the number of records per message.
type updateCase struct{ clients, records int }

var updateCases = []updateCase{{16, 1}, {64, 1}, {16, 100}, {64, 100}}

func (c updateCase) String() string { return fmt.Sprintf("%dx%d", c.clients, c.records) }

func updateCaseNames() []string {
	var names []string
	for _, c := range updateCases {
		names = append(names, c.String())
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

// atLeader returns the label for rounds in which all clients send to the leader, as clients of the
// other servers send to the primary.
func atLeader(name string) string { return name + "'s leader" }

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

// compareUpdates runs the selected cases on three Eider nodes, Knot and BIND in turn.
func (s *session) compareUpdates(cases []string) error {
	var targets []*updateTarget
	defer func() {
		for _, t := range targets {
			t.stop()
		}
	}()

	wanted, err := parseSelection(s.servers, serverNames, "server")
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(slices.Clone(updateServers), func(name string) bool { return !slices.Contains(wanted, name) })
	if s.base != "" {
		names = append([]string{baseName}, names...)
	}

	for _, name := range names {
		if program, debian := missingProgram(name); program != "" {
			s.note(name, "skipped: %s is not installed (Debian: %s)", program, debian)
			continue
		}
		t, err := s.startUpdates(name)
		if t != nil { // it runs even if it has not become ready
			targets = append(targets, t)
		}
		if err != nil {
			return err
		}
	}

	for _, c := range updateCases {
		if !slices.Contains(cases, c.String()) {
			continue
		}

		samples, err := s.measureUpdates(targets, c.clients, c.records)
		if err != nil {
			return err
		}
		s.reportUpdates(fmt.Sprintf("%d clients, %d a message", c.clients, c.records), targets, samples)
	}

	for _, t := range targets {
		if err := t.verify(); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return nil
}

// updateSamples holds the measurements of one case, by the name of a target's variant.
type updateSamples struct {
	rates     map[string][]float64 // messages per second, for each round
	cpu       map[string][]float64 // microseconds per message, all nodes together
	latencies map[string][]time.Duration
	lags      map[string][]time.Duration // until the last node serves a change
	finalLags map[string][]time.Duration // at the end of each round
}

// measureUpdates runs all rounds of one case. Every other round reverses the order of the targets.
func (s *session) measureUpdates(targets []*updateTarget, clients, records int) (*updateSamples, error) {
	samples := &updateSamples{
		rates:     map[string][]float64{},
		cpu:       map[string][]float64{},
		latencies: map[string][]time.Duration{},
		lags:      map[string][]time.Duration{},
		finalLags: map[string][]time.Duration{},
	}

	for round := range max(1, s.rounds) {
		order := slices.Clone(targets)
		if round%2 == 1 {
			slices.Reverse(order)
		}

		for _, t := range order {
			for name, ports := range t.variants() {
				if err := samples.addRound(t, name, ports, clients, records, s.each); err != nil {
					return nil, err
				}
			}
		}
	}
	return samples, nil
}

// addRound sends updates to the ports of one variant of a target for the given duration.
func (u *updateSamples) addRound(t *updateTarget, name string, ports []int, clients, records int, duration time.Duration) error {
	stopSampling := t.sampleLag()
	cpuBefore := t.cpuUsed()
	done, latencies, err := t.send(ports, clients, records, duration)
	lags := stopSampling()
	if cpu := t.cpuUsed() - cpuBefore; cpu > 0 && done > 0 {
		u.cpu[name] = append(u.cpu[name], float64(cpu.Microseconds())/float64(done))
	}
	if err != nil {
		return fmt.Errorf("%s, %d clients, %d records: %w", name, clients, records, err)
	}

	if len(t.ports) > 1 { // keep the backlog out of the next round
		finalLag, err := t.waitCaughtUp()
		if err != nil {
			return fmt.Errorf("%s after %d clients, %d records: %w", name, clients, records, err)
		}
		u.finalLags[name] = append(u.finalLags[name], finalLag)
	}

	u.rates[name] = append(u.rates[name], float64(done)/duration.Seconds())
	u.latencies[name] = append(u.latencies[name], latencies...)
	u.lags[name] = append(u.lags[name], lags...)
	return nil
}

// reportUpdates reports one case for each target, and compares Eider with the others.
func (s *session) reportUpdates(label string, targets []*updateTarget, samples *updateSamples) {
	rates := samples.rates
	cpu := samples.cpu

	bestOther := 0.0
	for _, t := range targets {
		for name := range t.variants() {
			s.note(label+", "+name, "%.0f messages/s, %s", median(rates[name]), formatQuantiles(samples.latencies[name]))
			if len(cpu[name]) > 0 {
				s.note(label+", "+name, "%.0f us of CPU time per message, all nodes together", median(cpu[name]))
			}
			if lags := samples.lags[name]; len(lags) > 0 {
				s.note(label+", "+name, "the last of %d nodes serves a change after %s; lag at the end of a round: %s",
					len(t.ports), formatQuantiles(lags), formatQuantiles(samples.finalLags[name]))
			}
		}
		if t.leader == nil {
			bestOther = max(bestOther, median(rates[t.name]))
		}
	}

	ours := rates["eider"]
	if ours == nil {
		return
	}

	if bestOther > 0 {
		s.note(label, "eider reaches %.1f times the best other server, %.1f times with all clients at its leader",
			median(ours)/bestOther, median(rates[atLeader("eider")])/bestOther)
	}
	if base := rates[baseName]; base != nil {
		s.note(label+", beside base", "%.2f times as many messages, %.2f times with all clients at the leader; median of the rounds",
			median(quotients(ours, base)), median(quotients(rates[atLeader("eider")], rates[atLeader(baseName)])))
		s.note(label+", beside base", "%.2f times the CPU time per message, %.2f times with all clients at the leader",
			median(quotients(cpu["eider"], cpu[baseName])), median(quotients(cpu[atLeader("eider")], cpu[atLeader(baseName)])))
	}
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
	of := *s
	if name == baseName {
		path, err := filepath.Abs(s.base)
		if err != nil {
			return nil, err
		}
		of.eider = path
	}

	var extra map[string]any
	if s.signed {
		extra = map[string]any{"secret_file": "secret.key"}
	}
	c, err := of.startCluster(3, "updates-"+name, extra)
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
	setup := others.Setup{Dir: dir, Quiet: true, AllCores: true, Zones: []others.Zone{{Apex: "bench.test", File: zone}}}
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

	server, err := others.Named(name).Start(setup)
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

// variants yields the label and the ports of each way in which the target is measured.
func (t *updateTarget) variants() iter.Seq2[string, []int] {
	return func(yield func(string, []int) bool) {
		if yield(t.name, t.ports) && t.leader != nil {
			if i := t.leader(); i >= 0 {
				yield(atLeader(t.name), t.ports[i:i+1])
			}
		}
	}
}

// cpuUsed returns the total CPU time of all nodes, or 0 if it is unknown.
func (t *updateTarget) cpuUsed() time.Duration {
	if t.leader == nil { // other servers may work in threads that exit
		return 0
	}
	took, err := cpuTime(t.pids())
	if err != nil {
		return 0
	}
	return took
}

// send connects the clients and lets them send for the given duration. It returns the number and
// the latencies of the messages that succeeded in that time.
func (t *updateTarget) send(ports []int, clients, records int, each time.Duration) (done int, took []time.Duration, err error) {
	senders := make([]func() error, clients)
	for i := range senders {
		conn, err := dns.DialTimeout("tcp", fmt.Sprintf("127.0.0.1:%d", ports[i%len(ports)]), eidertest.Patience)
		if err != nil {
			return 0, nil, err
		}
		defer conn.Close()
		senders[i] = func() error { return t.update(dnsConn{conn}, records) }
	}

	took, err = sendFor(each, senders)
	return len(took), took, err
}

// sendFor calls each sender repeatedly on a goroutine of its own. It returns the durations of the calls
// that succeeded in the given time.
func sendFor(each time.Duration, senders []func() error) (took []time.Duration, err error) {
	var mu sync.Mutex
	var errs []error
	var wg sync.WaitGroup
	end := time.Now().Add(each)
	for _, send := range senders {
		wg.Go(func() {
			var mine []time.Duration
			var err error
			for start := time.Now(); err == nil && start.Before(end); start = time.Now() {
				if err = send(); err == nil && time.Now().Before(end) {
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
	return took, errors.Join(errs...)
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
			k := query{name: t.owner(i), qtype: dns.TypeA}
			m, err := c.exchange(&k, false, eidertest.Patience)
			if err != nil {
				return err
			}
			if len(m.Answer) != 1 {
				return fmt.Errorf("port %d does not have %s, which was acknowledged", port, k.name)
			}
		}
	}
	return nil
}
