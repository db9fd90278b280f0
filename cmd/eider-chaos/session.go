package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/mesh"
)

const (
	fixedAddress   = "192.0.2.1"
	clientsPerNode = 2
	// healTimeout is the time within which a cluster must be healthy after a fault.
	healTimeout = 60 * time.Second
	// maxFailures stops a run early: further failures add no information.
	maxFailures = 30
	// logTailBytes is the amount of a node's log that is shown with a failure.
	logTailBytes = 3000
)

// options are the flags.
type options struct {
	bin          string
	instrumented string // binary for odd-numbered nodes; empty disables the faults that need it
	dir          string
	seed         uint64
	duration     time.Duration // duration of faults in one run
	nodes        int
	only         []string      // kinds of faults; empty means all
	signed       bool          // run the signed-zone scenario (signed.go)
	steps        int           // number of steps in that scenario; 0 means all
	breaks       string        // key of breaks
	mutant       string        // key of mutants
	logStore     string        // empty means the default
	maxRTT       time.Duration // maximum round-trip time between nodes; 0 adds no delay
	once         bool          // inject each kind once, regardless of duration
	light        bool          // make a tenth of the changes
	race         bool
	verbose      bool
	out          io.Writer
}

// session is one run: a cluster with its network, clients, probes and faults.
type session struct {
	options
	started       time.Time
	cluster       *eidertest.Cluster
	nodes         []*node
	mesh          *mesh.Mesh
	disks         *disks
	clients       []*loadClient
	probes        []*probe
	observer      *observer
	initialSerial uint32       // zone serial when the clients started
	operating     sync.RWMutex // clients hold it for reading during each operation

	stop        context.CancelFunc
	mu          sync.Mutex
	failed      int
	failures    []string // at most failureLimit
	checking    bool     // the final checks have started
	events      []string // timestamped events
	counts      map[string]int
	repairs     []string        // failures that needed an operator
	failovers   []time.Duration // failover times after a leader's disk stalled
	threadDumps int             // number of thread dumps requested
}

func (s *session) now() time.Duration { return time.Since(s.started) }

// rand returns an independent random stream that depends only on the seed.
func (s *session) rand(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(s.seed, stream)) }

// rrset returns the name of the i-th contended RRset of the current generation.
func (s *session) rrset(i int) string {
	return fmt.Sprintf("r%d-%d.%s", s.now()/generation, i, apex)
}

// fail records a failure of the run.
func (s *session) fail(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed++
	if len(s.failures) >= s.failureLimit() {
		return
	}
	s.failures = append(s.failures, fmt.Sprintf("%8.3f %s", s.now().Seconds(), text))
	if s.verbose {
		fmt.Fprintln(s.out, "FAIL:", text)
	}
	finding := mutants[s.mutant].finding
	isExposed := finding != "" && strings.Contains(text, finding)
	if (isExposed || s.failed == maxFailures) && s.stop != nil {
		s.stop()
	}
}

func (s *session) hasFailed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed > 0
}

// failureLimit returns the number of failures to keep. It reserves room for those of the final
// checks. The caller must hold s.mu.
func (s *session) failureLimit() int {
	if s.checking {
		return 2 * maxFailures
	}
	return maxFailures
}

func (s *session) startFinalChecks() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checking = true
}

// recordFailover records the time it took to replace a leader with a stalled disk.
func (s *session) recordFailover(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failovers = append(s.failovers, d)
}

// logf records an event for the report.
func (s *session) logf(format string, args ...any) {
	text := fmt.Sprintf("%8.3f %s", s.now().Seconds(), fmt.Sprintf(format, args...))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, text)
	if s.verbose {
		fmt.Fprintln(s.out, text)
	}
}

func tail(log string) string { return log[max(0, len(log)-logTailBytes):] }

// open sets up the cluster, its network and its disks, and waits until it is healthy.
func (s *session) open() error {
	s.started = time.Now()
	s.counts = map[string]int{}

	var err error
	if s.cluster, err = eidertest.New(s.bin, s.dir, s.options.nodes, s.clusterConfig()); err != nil {
		return err
	}

	var ids, addresses, listens []string
	ports, err := eidertest.FreePorts(4 * s.options.nodes)
	if err != nil {
		return err
	}

	host := randomLoopback()
	for i, n := range s.cluster.Nodes {
		for _, address := range []*string{&n.Raft, &n.Query, &n.HTTP} {
			*address = strings.Replace(*address, "127.0.0.1", host, 1)
		}
		n.Socket = filepath.Join(s.dir, n.ID+".sock") // outside the data directory, which may be full or wiped
		ids = append(ids, n.ID)
		addresses = append(addresses, n.Raft)
		listens = append(listens, fmt.Sprintf("%s:%d", host, ports[3*s.options.nodes+i]))

		// Peers connect to raft_loc, which belongs to the mesh.
		err := n.Own(map[string]any{
			"raft_loc":    n.Raft,
			"raft_listen": listens[i],
			"query_loc":   n.Query,
			"http_loc":    n.HTTP,
			"admin_loc":   n.Socket,
		})
		if err != nil {
			return err
		}

		n.Env = []string{smallHandshakes}
		member := &node{Node: n, index: i, client: client.New(n.Socket)}
		if s.instrumented != "" && (i%2 == 1 || s.signed) {
			s.instrument(member)
		}
		s.nodes = append(s.nodes, member)
	}

	if s.mesh, err = mesh.New(ids, addresses, listens); err != nil {
		return err
	}
	s.setLatencies()

	if !s.signed {
		if s.disks, err = mountDisks(s); err != nil {
			return err
		}
	}

	// Running nodes would replace all their connections some seconds after the secret appears, during the first fault.
	if s.needsSecret() {
		if err := s.eider("key", "init-secret"); err != nil {
			return err
		}
	}

	for _, n := range s.nodes {
		if err := n.start(); err != nil {
			return err
		}
	}

	if s.signed { // loads its own zone: rollovers would wait for the longer TTLs of this one
		return s.waitHealthy(healTimeout)
	}
	return s.seedZone()
}

// clusterConfig returns the top-level configuration keys of the run's nodes.
func (s *session) clusterConfig() map[string]any {
	// Keep logs short, so that lagging nodes need snapshots.
	limits := map[string]any{"trailing_entries": 300, "snapshot_entries": 700}
	if s.observer != nil {
		limits["verify_every"] = verifyEvery.String()
	}

	config := map[string]any{"limits": limits}
	if s.logStore != "" {
		config["log_store"] = s.logStore
	}
	if s.needsSecret() {
		config["secret_file"] = "secret.key"
	}
	return config
}

// needsSecret reports whether the run signs a zone. The observer has a signed zone of its own.
func (s *session) needsSecret() bool { return s.signed || s.observer != nil }

// With -apart, links have up to 20% jitter and 1% packet loss.
const (
	wanJitter     = 0.2
	wanLoss       = 0.01
	latencyStream = 2 // random stream
)

// setLatencies gives each pair of nodes a round-trip time between a third of -apart and -apart.
func (s *session) setLatencies() {
	if s.maxRTT == 0 {
		return
	}
	rnd := s.rand(latencyStream)
	trips := map[[2]int]time.Duration{}
	s.mesh.Each(func(from, to int) {
		pair := [2]int{min(from, to), max(from, to)}
		if trips[pair] == 0 {
			trips[pair] = s.maxRTT/3 + time.Duration(rnd.Int64N(int64(2*s.maxRTT/3)+1))
			s.logf("round-trip time between nodes %s and %s is %v",
				s.nodes[pair[0]].ID, s.nodes[pair[1]].ID, trips[pair].Round(time.Millisecond))
		}
		delay := trips[pair] / 2
		s.mesh.Set(from, to, mesh.Conditions{Delay: delay, Jitter: time.Duration(wanJitter * float64(delay)), Loss: wanLoss})
	})
}

// randomLoopback returns a loopback address that is unlikely to be in use. On a shared address,
// another test could take the port of a stopped node.
func randomLoopback() string {
	if runtime.GOOS != "linux" {
		return "127.0.0.1" // the only loopback address on other systems
	}
	r := rand.Uint32()
	return fmt.Sprintf("127.%d.%d.%d", 1+r%250, (r>>8)%250, 1+(r>>16)%250)
}

// seedZone creates the zone and the fixed record, and waits until all nodes serve them.
func (s *session) seedZone() error {
	if err := s.waitHealthy(healTimeout); err != nil {
		return err
	}
	if err := s.eider("zone", "create", "--if-absent", apex); err != nil {
		return err
	}
	if err := s.eider("record", "add", "fixed."+apex, "60", "A", fixedAddress); err != nil {
		return err
	}
	for _, n := range s.nodes {
		err := eidertest.Until("node "+n.ID+" answers", func() bool {
			r, err := n.query("fixed."+apex, dns.TypeA)
			return err == nil && len(r.Answer) == 1
		})
		if err != nil {
			return err
		}
	}
	return eidertest.Until("the serial is known", func() bool {
		s.initialSerial = soaSerial(strings.Join(s.nodes[0].Data(apex, dns.TypeSOA), ""))
		return s.initialSerial != 0
	})
}

// eider runs a command and retries it for up to healTimeout, since there may be no leader.
func (s *session) eider(args ...string) error {
	const rolloverInProgress = "is already in progress"
	var out string
	var err error
	for end := time.Now().Add(healTimeout); ; time.Sleep(200 * time.Millisecond) {
		mayBeApplied := err != nil && !strings.Contains(out, rolloverInProgress)
		out, err = s.cluster.Run(append(args, "-c", s.cluster.Config)...)
		if mayBeApplied && strings.Contains(out, rolloverInProgress) {
			return nil // the leader was killed before it had responded
		}
		if err == nil || time.Now().After(end) {
			break
		}
		s.logf("retrying eider %s: %v %s", strings.Join(args, " "), err, strings.TrimSpace(out))
	}
	if err != nil {
		return fmt.Errorf("eider %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}

// leader returns the index of the leader, or -1 if there is none.
func (s *session) leader() int {
	leader := -1
	term := uint64(0)
	for i, n := range s.nodes {
		if st, ok := n.status(); ok && st.Role == "leader" && st.Term >= term {
			leader = i
			term = st.Term
		}
	}
	return leader
}

// checkHealth returns an error unless there is a leader and all nodes have caught up.
func (s *session) checkHealth() error {
	states := make([]monitor.NodeStatus, len(s.nodes))
	commit := uint64(0)
	leader := ""
	for i, n := range s.nodes {
		st, ok := n.status()
		if !ok {
			return fmt.Errorf("node %s does not report its status", n.ID)
		}
		states[i] = st
		commit = max(commit, st.Commit)
		if st.Role == "leader" {
			leader = st.ID
		}
	}
	if leader == "" {
		return fmt.Errorf("no leader")
	}

	// Under continuous writes a follower always lags a little.
	maxLag := 20 + uint64(s.maxRTT/(5*time.Millisecond))
	for i, st := range states {
		isActive := st.Role == "leader" || st.Role == "follower"
		hasCaughtUp := st.Applied > 0 && st.Applied+maxLag >= commit
		if !isActive || !hasCaughtUp || !st.Voter {
			return fmt.Errorf("node %s is %s, voter %t, applied %d of %d %s",
				s.nodes[i].ID, st.Role, st.Voter, st.Applied, commit, st.Error)
		}
	}
	return nil
}

// waitHealthy waits up to d for checkHealth to succeed.
func (s *session) waitHealthy(d time.Duration) error {
	deadline := time.Now().Add(d)
	for {
		err := s.checkHealth()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("still unhealthy after %v: %w", d, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// close stops all processes and unmounts the disks.
func (s *session) close() {
	if s.cluster != nil {
		s.cluster.StopAll()
	}
	if s.mesh != nil {
		s.mesh.Close()
	}
	for _, n := range s.nodes {
		n.client.Close()
	}
	if s.disks != nil {
		s.disks.unmount()
	}
}

// run performs the run with the built binaries and reports whether it passed.
func (s *session) run(interrupt context.Context) (ok bool) {
	defer s.close()

	s.observer = &observer{s: s}
	err := s.open()
	if err == nil {
		err = s.observer.createZones()
	}
	if err != nil {
		s.fail("failed to start the cluster: %v", err)
		return s.report(0)
	}

	ctx, cancel := context.WithCancel(interrupt)
	defer cancel()
	s.mu.Lock()
	s.stop = cancel
	s.mu.Unlock()

	probing, stopProbes := context.WithCancel(context.Background())
	var clients, probes sync.WaitGroup
	for _, n := range s.nodes {
		s.probes = append(s.probes, &probe{s: s, n: n})
	}
	for _, p := range s.probes {
		probes.Go(func() { p.run(probing) })
		for range clientsPerNode {
			c := newClient(s, len(s.clients), p.n)
			s.clients = append(s.clients, c)
			clients.Go(func() { c.run(ctx) })
		}
	}
	clients.Go(func() { s.observer.run(ctx) })

	s.breakDuringRun()
	s.inject(ctx, s.plan())
	if interrupt.Err() != nil {
		stopProbes()
		return false // an incomplete run cannot be checked
	}

	ended := s.now()
	s.logf("all faults finished")
	s.startFinalChecks()
	if err := s.recover(healTimeout); err != nil {
		s.fail("the cluster did not heal: %v", err)
	}
	healed := s.now() - ended
	s.observer.awaitNoProblems(ctx) // meanwhile, the clients make changes without faults

	cancel()
	clients.Wait()

	s.breakAtEnd()
	s.checkFinalState()
	stopProbes()
	probes.Wait()
	return s.report(healed)
}

// entries returns the history of all clients, sorted by call time.
func (s *session) entries() []entry {
	var all []entry
	for _, c := range s.clients {
		all = append(all, c.entries...)
	}
	slices.SortFunc(all, func(a, b entry) int { return int(a.call - b.call) })
	return all
}

func (s *session) count(what string) { s.add(what, 1) }

func (s *session) add(what string, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[what] += n
}
