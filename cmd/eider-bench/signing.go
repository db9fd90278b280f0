package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

var (
	// primaryWorkloads need servers that have signed the zone, so they all include the first.
	primaryWorkloads = []string{"sign", "sign-validated", "queries", "transfer-out"}
	// secondaryWorkloads transfer the zone from a Knot that signs it once.
	secondaryWorkloads = []string{"transfer-in", "transfer-to-file", "transfer-validated"}

	signingWorkloads = slices.Concat(primaryWorkloads, secondaryWorkloads)
)

// signingBench compares one node with Knot DNS, each on one core, for the zone of a registry.
func signingBench(s *session) error {
	wanted, err := parseSelection(s.workloads, signingWorkloads, "workload")
	if err != nil {
		return err
	}
	if !s.hasSigningPrograms("signing", wanted...) {
		return nil
	}
	return s.compareSigning(wanted)
}

// hasSigningPrograms reports whether compareSigning can run the workloads.
func (s *session) hasSigningPrograms(benchmark string, workloads ...string) bool {
	programs := [][2]string{{"knotd", "knot"}, {"taskset", "util-linux"}}
	if slices.Contains(workloads, "queries") {
		programs = append(programs, [2]string{"dnsperf", "dnsperf"})
	}
	return s.hasPrograms(benchmark, programs)
}

// hasPrograms reports whether programs are installed, given with their Debian packages. If not, it
// notes that the benchmark is skipped.
func (s *session) hasPrograms(benchmark string, programs [][2]string) bool {
	for _, needed := range programs {
		if _, err := exec.LookPath(needed[0]); err != nil {
			s.note(benchmark, "skipped: %s is not installed (Debian: %s)", needed[0], needed[1])
			return false
		}
	}
	return true
}

// compareSigning runs the wanted workloads with a zone of -delegations.
func (s *session) compareSigning(wanted []string) error {
	s.note("delegations", "%d", s.scaled(s.delegations))
	data, err := registryZone{s.scaled(s.delegations), 3600}.dataset(s.dir)
	if err != nil {
		return err
	}

	isForPrimaries := func(workload string) bool { return slices.Contains(primaryWorkloads, workload) }
	if slices.ContainsFunc(wanted, isForPrimaries) {
		err := s.compare(s.eiderAnd("knot"), func(r *round) error { return r.measurePrimaries(data, wanted) })
		if err != nil {
			return err
		}
	}
	return s.compareTransfersIn(data, slices.DeleteFunc(slices.Clone(wanted), isForPrimaries))
}

// measurePrimaries lets each server load and sign the zone, and runs the wanted primaryWorkloads.
func (r *round) measurePrimaries(data *dataset, wanted []string) error {
	var running []*instance
	costs, err := r.runJobs("sign", func(server string) (job, error) {
		if server == "knot" {
			in := r.newInstance(server)
			running = append(running, in)
			return func() (cost, error) { return r.signWithKnot(in, data) }, nil
		}

		in, err := r.startPinnedNode(server)
		running = append(running, in)
		return func() (cost, error) { return r.signWithEider(in, data) }, err
	})
	if err != nil {
		return err
	}

	if slices.Contains(wanted, "sign-validated") {
		if err := r.recordWithValidation(costs); err != nil {
			return err
		}
	}

	if slices.Contains(wanted, "queries") {
		q := &querySession{session: r.session, pinned: true}
		w := &workload{name: "registry", mix: registryMix, transport: "udp", do: true}
		if err := q.runWorkload(r, w, data, running); err != nil {
			return err
		}
	}

	if slices.Contains(wanted, "transfer-out") {
		return r.measureTransfersOut(running)
	}
	return nil
}

// recordWithValidation records the CPU times of signing as if Knot verified its signatures, as Eider does.
func (r *round) recordWithValidation(signing map[string]cost) error {
	for server, c := range signing {
		if server == "knot" {
			validation, err := r.validateWithKnot()
			if err != nil {
				return fmt.Errorf("validate with Knot: %w", err)
			}
			c.cpu += validation
		}
		r.record(server, "sign-validated", cpuSeconds, c.cpu.Seconds())
	}
	return nil
}

// newInstance returns a server that has not started yet. It stops at the end of the round.
func (r *round) newInstance(server string) *instance {
	in := &instance{name: server}
	r.atEnd(in.stop)
	return in
}

// startPinnedNode starts a node of the binary with that label on serverCore.
func (r *round) startPinnedNode(server string) (*instance, error) {
	in := r.newInstance(server)
	if err := r.withBinary(server).startNode(in, server); err != nil {
		return nil, err
	}
	if err := pinTo(serverCore, in.pids); err != nil {
		return nil, err
	}

	time.Sleep(time.Second) // the Go runtime reads the number of CPUs once a second
	return in, nil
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

// runPinned runs a command on serverCore, and returns its times. Its memory is unknown, since the
// kernel reports at least the peak of the process that has started it.
func runPinned(args ...string) (cost, error) {
	begin := time.Now()
	_, cpu, err := runCommand(exec.Command("taskset", append([]string{"-c", serverCore}, args...)...))
	return cost{elapsed: time.Since(begin), cpu: cpu}, err
}

// signWithEider loads and signs the zone. The CPU time includes that of `eider zone load`.
func (s *session) signWithEider(in *instance, data *dataset) (cost, error) {
	defer s.profileContinuously(in.nodes.Nodes[0], fmt.Sprintf("sign-%s-%d", in.name, s.scaled(s.delegations)))()

	begin := time.Now()
	command, err := runPinned(in.nodes.Bin, "zone", "load", "-q", "-c", in.nodes.Config, "-n", "0", "bench.test="+data.zones[0].file)
	if err != nil {
		return cost{}, err
	}

	policy := "dnssec=on,nsec3-optout"
	if s.ed25519 {
		policy += ",ed25519"
	}
	if err := runEider(in.nodes, "zone", "set", "--timeout", "60s", "bench.test", policy); err != nil {
		return cost{}, err
	}

	total, err := costUntilSigned(in, begin)
	total.cpu += command.cpu
	return total, err
}

// costUntilSigned returns the cost of a node until it serves a signed zone and has stored it.
func costUntilSigned(in *instance, begin time.Time) (cost, error) {
	node := in.nodes.Nodes[0]
	if err := waitLong("the zone is signed", func() bool { return hasKeys(in.port) }); err != nil {
		return cost{}, fmt.Errorf("%w\n%s", err, tail(node.Log()))
	}
	elapsed := time.Since(begin)

	total, err := costUntilStored(node)
	total.elapsed = elapsed
	return total, err
}

// costUntilStored is costUntilIdle for a node, which may pause before it writes its checkpoint.
func costUntilStored(node *eidertest.Node) (cost, error) {
	if err := waitCheckpoint(node); err != nil {
		return cost{}, err
	}
	return costUntilIdle(node.Pid())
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
func hasKeys(port int) bool { return hasAnswer(port, registryApex, dns.TypeDNSKEY) }

// hasAnswer reports whether a server responds to a query with records in the answer section.
func hasAnswer(port int, name string, qtype uint16) bool {
	c, err := dialDNS("udp", port)
	if err != nil {
		return false
	}
	defer c.Close()
	m, err := c.exchange(&query{name: name, qtype: qtype}, true, time.Second)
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

// knotZone is the source, the configuration and the storage of Knot's zone.
type knotZone struct {
	source     string // zone file; a secondary has none
	config     string // added to the configuration
	options    string // added to that of the zone
	writesFile bool
}

// knotSigningDir is the directory in which signWithKnot leaves the signed zone.
const knotSigningDir = "signing-knot"

func (s *session) signWithKnot(in *instance, data *dataset) (cost, error) {
	z := knotZone{
		source:     data.zones[0].file,
		config:     knotSigning,
		options:    "    acl: loopback\n    dnssec-signing: on\n    dnssec-policy: one\n",
		writesFile: true,
	}
	if s.ed25519 {
		z.config += "    algorithm: ed25519\n"
	}
	return s.measureKnot(in, knotSigningDir, z)
}

// validateWithKnot returns the CPU time that validation adds when Knot loads the zone that it has signed.
func (s *session) validateWithKnot() (time.Duration, error) {
	var costs [2]cost
	for i, options := range []string{"", "    dnssec-validation: on\n"} {
		in := &instance{name: "knot"}
		c, err := s.measureKnot(in, "validating-knot", knotZone{source: filepath.Join(s.dir, knotSigningDir, "zone"), options: options})
		in.stop()
		if err != nil {
			return 0, err
		}
		costs[i] = c
	}
	return costs[1].cpu - costs[0].cpu, nil
}

// measureKnot starts Knot on one core, and returns the cost until it serves a signed zone.
func (s *session) measureKnot(in *instance, name string, z knotZone) (c cost, err error) {
	dir := filepath.Join(s.dir, name)
	file := filepath.Join(dir, "zone")
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return c, err
	}

	if z.source != "" { // a primary replaces the link with the signed zone
		if err := os.Link(z.source, file); err != nil {
			return c, err
		}
	}

	in.other, err = otherservers.Knot.Launch(otherservers.Setup{
		Dir: dir, Within: []string{"taskset", "-c", serverCore}, Config: z.config,
		Options: "  tcp-io-timeout: 0\n", // a secondary that stalls would pay for a second transfer
		Zones:   []otherservers.Zone{{Apex: registryApex, File: file, More: z.options + knotJournal}},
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

	elapsed := time.Since(in.other.Began)
	if z.writesFile {
		err = waitLong("the zone file is written", func() bool {
			return isClosed(in.other.Ended()) || strings.Contains(in.other.Log(), "zone file updated")
		})
	}

	if err == nil {
		c, err = costUntilIdle(in.pid())
	}
	if err != nil {
		return c, fmt.Errorf("%w\n%s", err, in.other.LogTail())
	}
	c.elapsed = elapsed
	return c, nil
}
