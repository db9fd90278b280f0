package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/others"
)

// signingWorkloads are the optional parts of the signing benchmark. It always loads and signs the
// zone.
var signingWorkloads = []string{"sign-validated", "queries", "transfer-out", "transfer-in", "transfer-validated"}

// signingSession is one run of the signing benchmark.
type signingSession struct {
	*querySession
	delegations int
	data        *dataset
	rows        []comparison
}

// comparison is one figure of both servers.
type comparison struct {
	What  string  `json:"what"`
	Eider float64 `json:"eider"`
	Knot  float64 `json:"knot"`
}

// cost is the resource use of a server until it serves a zone.
type cost struct {
	elapsed time.Duration
	cpu     time.Duration // since its start, until the zone is on disk and the server is idle
	peakMB  int           // resident memory
}

// signingBench compares one node with Knot DNS, each on one core, for the zone of a registry.
func signingBench(s *session) error {
	wanted, err := parseSelection(s.workloads, signingWorkloads, "workload")
	if err != nil {
		return err
	}
	if !s.hasSigningPrograms("signing", wanted...) {
		return nil
	}
	s.note("delegations", "%d", s.scaled(s.delegations))
	rows, err := s.compareSigning(s.scaled(s.delegations), wanted)
	if err == nil {
		s.reportRows("signing", rows)
	}
	return err
}

// hasSigningPrograms reports whether compareSigning can run the workloads. If not, it notes that the
// benchmark is skipped.
func (s *session) hasSigningPrograms(benchmark string, workloads ...string) bool {
	programs := [][2]string{{"knotd", "knot"}, {"taskset", "util-linux"}}
	if slices.Contains(workloads, "queries") {
		programs = append(programs, [2]string{"dnsperf", "dnsperf"})
	}

	for _, needed := range programs {
		if _, err := exec.LookPath(needed[0]); err != nil {
			s.note(benchmark, "skipped: %s is not installed (Debian: %s)", needed[0], needed[1])
			return false
		}
	}
	return true
}

// compareSigning loads and signs a zone with both servers, and runs the wanted workloads.
func (s *session) compareSigning(delegations int, wanted []string) (rows []comparison, err error) {
	b := &signingSession{querySession: &querySession{session: s, pinned: true}, delegations: delegations}
	if b.data, err = (registryZone{delegations, 3600}).dataset(s.dir); err != nil {
		return nil, err
	}
	err = b.measure(wanted)
	return b.rows, err
}

func (b *signingSession) measure(wanted []string) error {
	eider := &instance{name: "eider"}
	knot := &instance{name: "knot"}
	defer eider.stop()
	defer knot.stop()

	ours, err := b.signWithEider(eider)
	if err != nil {
		return fmt.Errorf("sign with Eider: %w", err)
	}
	theirs, err := b.signWithKnot(knot)
	if err != nil {
		return fmt.Errorf("sign with Knot: %w", err)
	}
	b.addCosts("load and sign", ours, theirs)

	if slices.Contains(wanted, "sign-validated") {
		validation, err := b.validateWithKnot()
		if err != nil {
			return fmt.Errorf("validate with Knot: %w", err)
		}
		b.rows = append(b.rows, comparison{"load, sign and validate, CPU s", ours.cpu.Seconds(), (theirs.cpu + validation).Seconds()})
	}

	if slices.Contains(wanted, "queries") {
		if err := b.compareQueries(eider, knot); err != nil {
			return err
		}
	}
	if slices.Contains(wanted, "transfer-out") {
		if err := b.compareTransfersOut(eider, knot); err != nil {
			return err
		}
	}

	eider.stop()
	if err := pinTo(loadCore, knot.pids); err != nil { // it is now the primary
		return err
	}
	for _, name := range []string{"transfer-in", "transfer-validated"} {
		if !slices.Contains(wanted, name) {
			continue
		}
		if err := b.compareTransfersIn(name, knot.port, name == "transfer-validated"); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (b *signingSession) addCosts(what string, eider, knot cost) {
	b.rows = append(b.rows,
		comparison{what + ", CPU s", eider.cpu.Seconds(), knot.cpu.Seconds()},
		comparison{what + ", elapsed s", eider.elapsed.Seconds(), knot.elapsed.Seconds()},
		comparison{what + ", peak MB", float64(eider.peakMB), float64(knot.peakMB)})
}

func (s *session) reportRows(key string, rows []comparison) {
	s.results[key] = rows
	if s.json {
		return
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "\n\teider\tknot\teider/knot\t")
	for _, r := range rows {
		fmt.Fprintf(w, "%s\t%.2f\t%.2f\t%.2f\t\n", r.What, r.Eider, r.Knot, r.Eider/r.Knot)
	}
	_ = w.Flush()
}

// startNode starts a single node with one UDP worker, no rate limit and a secret for keys.
func (s *session) startNode(in *instance, name string) (err error) {
	if err := os.RemoveAll(filepath.Join(s.dir, name)); err != nil {
		return err
	}

	config := map[string]any{"secret_file": "secret.key", "limits": map[string]any{"workers": 1, "rrl": 0}}
	if in.nodes, err = s.newCluster(1, name, config); err != nil {
		return err
	}
	if err := runEider(in.nodes, "key", "init-secret"); err != nil {
		return err
	}
	if err := in.nodes.StartAll(); err != nil {
		return err
	}

	in.port = portOf(in.nodes.Nodes[0].Query)
	in.pids = []int{in.pid()}
	return waitAll(in.nodes)
}

// loadCommand returns the command that loads the zone of d.
func (s *session) loadCommand(c *eidertest.Cluster, d *dataset) []string {
	return []string{s.eider, "zone", "load", "-q", "-c", c.Config, "-n", "0", "bench.test=" + d.zones[0].file}
}

// runCommand runs a command without a time limit.
func runCommand(args ...string) (*os.ProcessState, error) {
	cmd := exec.Command(args[0], args[1:]...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, tail(string(out)))
	}
	return cmd.ProcessState, nil
}

// signWithEider loads and signs the zone. The cost includes that of `eider zone load`.
func (b *signingSession) signWithEider(in *instance) (cost, error) {
	if err := b.startNode(in, "signing-eider"); err != nil {
		return cost{}, err
	}

	var commandCPU time.Duration
	loadPeak := 0
	c, err := b.measureEider(in, "signing", func() error {
		load, err := runCommand(append([]string{"taskset", "-c", serverCore}, b.loadCommand(in.nodes, b.data)...)...)
		if err != nil {
			return err
		}
		commandCPU = load.UserTime() + load.SystemTime()
		loadPeak = procMB(in.pid(), "VmHWM") + int(load.SysUsage().(*syscall.Rusage).Maxrss>>10)

		policy := "dnssec=on,nsec3-optout"
		if b.ed25519 {
			policy += ",ed25519"
		}
		return runEider(in.nodes, "zone", "set", "--timeout", "60s", "bench.test", policy)
	})
	if err != nil {
		return c, err
	}

	b.note("load with Eider", "CPU time of the command %.2f s; peak of command and node %d MB", commandCPU.Seconds(), loadPeak)
	c.cpu = c.cpu + commandCPU
	c.peakMB = max(c.peakMB, loadPeak)

	signatures, err := in.nodes.Nodes[0].Figure("eider_dnssec_signatures_total")
	b.note("signatures of Eider", "%.0f", signatures)
	return c, err
}

// measureEider pins a node, calls begin, and returns the cost until the node serves a signed zone.
func (b *signingSession) measureEider(in *instance, name string, begin func() error) (c cost, err error) {
	if err := b.pin(in.pids); err != nil {
		return c, err
	}
	time.Sleep(time.Second) // the Go runtime reads the number of CPUs once a second
	node := in.nodes.Nodes[0]
	stopProfiles := b.profileContinuously(node, fmt.Sprintf("%s-%d", name, b.delegations))
	defer stopProfiles()
	start := time.Now()
	if err := begin(); err != nil {
		return c, err
	}
	if err := waitLong("the zone is signed", func() bool { return hasKeys(in.port) }); err != nil {
		return c, fmt.Errorf("%w\n%s", err, tail(node.Log()))
	}
	c.elapsed = time.Since(start)
	if err := waitCheckpoint(node); err != nil {
		return c, err
	}
	c.cpu, err = timeUntilIdle(in.pid())
	c.peakMB = procMB(in.pid(), "VmHWM")
	return c, err
}

// profileSeconds is the duration of each CPU profile of profileContinuously.
const profileSeconds = 2

// profileContinuously saves consecutive CPU profiles of a node until stop is called, if -profiles
// is set. `go tool pprof` merges them.
func (s *session) profileContinuously(n *eidertest.Node, name string) (stop func()) {
	if s.profiles == "" {
		return func() {}
	}
	return inBackground(func(stopped <-chan struct{}) {
		err := os.MkdirAll(s.profiles, 0o755)
		for i := 0; err == nil && !isClosed(stopped); i++ {
			path := filepath.Join(s.profiles, fmt.Sprintf("%s-%03d.pprof", name, i))
			err = fetch(n, fmt.Sprintf("/debug/pprof/profile?seconds=%d", profileSeconds), path)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "eider-bench: save a profile:", err)
		}
	})
}

// inBackground runs work in a goroutine. stop closes its channel and waits until it has returned.
func inBackground(work func(stopped <-chan struct{})) (stop func()) {
	stopped := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		work(stopped)
	}()
	return func() {
		close(stopped)
		<-done
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// waitLong polls cond for up to loadWait.
func waitLong(what string, cond func() bool) error {
	for start := time.Now(); !cond(); time.Sleep(min(10*time.Millisecond+time.Since(start)/200, time.Second)) {
		if time.Since(start) > loadWait {
			return fmt.Errorf("timed out after %v waiting for condition: %s", loadWait, what)
		}
	}
	return nil
}

// waitCheckpoint waits until the checkpoint of a node contains all entries that it has applied.
func waitCheckpoint(n *eidertest.Node) error {
	var first, now struct{ Applied, Checkpointed uint64 }
	if err := n.Get("/v1/status", &first); err != nil {
		return err
	}
	return waitLong("the checkpoint is written", func() bool {
		time.Sleep(200 * time.Millisecond) // each request costs the node CPU time
		return n.Get("/v1/status", &now) == nil && now.Checkpointed >= first.Applied
	})
}

// hasKeys reports whether a server responds with the DNSKEY records of the zone.
func hasKeys(port int) bool {
	c, err := dialDNS("udp", port)
	if err != nil {
		return false
	}
	defer c.Close()
	m, err := c.exchange(&query{name: registryApex, qtype: dns.TypeDNSKEY}, true, time.Second)
	return err == nil && len(m.Answer) > 0
}

// knotSigning has the signing parameters of Eider's "on,nsec3-optout", and allows transfers.
const knotSigning = `acl:
  - id: loopback
    address: 127.0.0.0/8
    action: transfer
policy:
  - id: one
    single-type-signing: on
    nsec3: on
    nsec3-opt-out: on
    nsec3-iterations: 0
    nsec3-salt-length: 0
`

// knotJournal leaves room for the signatures of a large zone, which Knot stores as one change.
const knotJournal = "    journal-max-usage: 16G\n"

// knotJournalOnly stores a zone in binary form only, as Eider does. Knot then writes the zone before
// it serves it.
const knotJournalOnly = "    journal-content: all\n    zonefile-load: none\n    zonefile-sync: -1\n"

// knotRole selects the source and the storage of Knot's zone.
type knotRole int

const (
	knotPrimary knotRole = iota
	knotSecondaryWithJournal
	knotSecondaryWithFile
	knotPresigned // loads the file that knotPrimary has signed
)

func (b *signingSession) signWithKnot(in *instance) (cost, error) {
	config := knotSigning
	if b.ed25519 {
		config += "    algorithm: ed25519\n"
	}
	return b.measureKnot(in, "signing-knot", config,
		"    acl: loopback\n    dnssec-signing: on\n    dnssec-policy: one\n", knotPrimary)
}

// validateWithKnot returns the CPU time that validation adds when Knot loads the zone that it has signed.
func (b *signingSession) validateWithKnot() (time.Duration, error) {
	var costs [2]cost
	for i, options := range []string{"", "    dnssec-validation: on\n"} {
		in := &instance{name: "knot"}
		c, err := b.measureKnot(in, "validating-knot", "", options, knotPresigned)
		in.stop()
		if err != nil {
			return 0, err
		}
		costs[i] = c
	}
	return costs[1].cpu - costs[0].cpu, nil
}

// measureKnot starts Knot on one core, and returns the cost until it serves a signed zone. config and
// options are added to the configuration and to that of the zone.
func (b *signingSession) measureKnot(in *instance, name, config, options string, role knotRole) (c cost, err error) {
	dir := filepath.Join(b.dir, name)
	file := filepath.Join(dir, "zone")
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return c, err
	}

	if role == knotSecondaryWithJournal {
		options += knotJournalOnly
	}
	sources := map[knotRole]string{knotPrimary: b.data.zones[0].file, knotPresigned: filepath.Join(b.dir, "signing-knot", "zone")}
	if source, ok := sources[role]; ok { // a primary replaces the link with the signed zone
		if err := os.Link(source, file); err != nil {
			return c, err
		}
	}

	in.other, err = others.Knot.Launch(others.Setup{
		Dir: dir, Within: []string{"taskset", "-c", serverCore}, Config: config,
		Options: "  tcp-io-timeout: 0\n", // a secondary that stalls would pay for a second transfer
		Zones:   []others.Zone{{Apex: registryApex, File: file, More: options + knotJournal}},
	})
	if err != nil {
		return c, err
	}
	in.port = portOf(in.other.Addr)
	in.pids = []int{in.pid()}

	hasFailed := func() bool {
		return isClosed(in.other.Ended()) || strings.Contains(in.other.Log(), "zone event 'load' failed")
	}
	if err := waitLong("the zone is signed", func() bool { return hasFailed() || hasKeys(in.port) }); err != nil {
		return c, err
	}
	if hasFailed() {
		return c, fmt.Errorf("the zone was not loaded\n%s", in.other.LogTail())
	}

	c.elapsed = time.Since(in.other.Began)
	if role == knotPrimary || role == knotSecondaryWithFile {
		err = waitLong("the zone file is written", func() bool {
			return isClosed(in.other.Ended()) || strings.Contains(in.other.Log(), "zone file updated")
		})
	}

	if err == nil {
		c.cpu, err = timeUntilIdle(in.pid())
	}
	if err != nil {
		return c, fmt.Errorf("%w\n%s", err, in.other.LogTail())
	}
	c.peakMB = procMB(in.pid(), "VmHWM")
	return c, nil
}

func (b *signingSession) compareQueries(eider, knot *instance) error {
	w := &workload{name: "registry", mix: registryMix, transport: "udp", do: true}
	if err := b.runWorkload(w, b.data, []*instance{eider, knot}); err != nil {
		return err
	}
	for _, r := range b.Results {
		if r.Wrong > 0 {
			return fmt.Errorf("%d wrong responses of %s, for example %s", r.Wrong, r.Server, r.FirstBad)
		}
	}
	b.rows = append(b.rows, comparison{"referrals and denials, CPU us per query", b.Results[0].CPU, b.Results[1].CPU})
	return nil
}
