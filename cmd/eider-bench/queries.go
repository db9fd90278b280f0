package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// workload is a query mix, a data set and a transport.
type workload struct {
	name      string
	data      string // data set
	mix       []share
	transport string // udp, tcp, overTLS, overHTTPS, or tcp-each (one connection per query)
	do        bool   // set the DO bit
}

var workloads = []workload{
	{"positive-100k", "100k", []share{{positive, 100}}, "udp", false},
	{"rate-2000", "100k", []share{{positive, 100}}, "udp", false},
	{"rate-20000", "100k", []share{{positive, 100}}, "udp", false},
	{"rate-60000", "100k", []share{{positive, 100}}, "udp", false},
	{"saturation", "100k", []share{{positive, 100}}, "udp", false},
	{xdpWorkload, vethData, []share{{positive, 100}}, "udp", false},
	{"mixed-100k", "100k", mixed, "udp", false},
	{"nxdomain-100k", "100k", []share{{nxdomain, 100}}, "udp", false},
	{"referral-100k", "100k", []share{{referral, 100}}, "udp", false},
	{"tcp-reused", "100k", mixed, "tcp", false},
	{"tcp-each", "100k", mixed, "tcp-each", false},
	{"tls-reused", "100k", mixed, overTLS, false},
	{"https-reused", "100k", mixed, overHTTPS, false},
	{"positive-1m", "1m", []share{{positive, 100}}, "udp", false},
	{"mixed-1m", "1m", mixed, "udp", false},
	{"nxdomain-1m", "1m", []share{{nxdomain, 100}}, "udp", false},
	{"signed-nsec", "nsec", mixed, "udp", true},
	{"signed-nsec3", "nsec3", mixed, "udp", true},
	{"zones-10k", "zones", []share{{positive, 85}, {nxdomain, 15}}, "udp", false},
}

func workloadNames() []string {
	var out []string
	for i := range workloads {
		out = append(out, workloads[i].name)
	}
	return append(out, allRates)
}

// zone is a zone file of a data set.
type zone struct{ apex, file string }

// dataset is the zones that servers load, and a generator of queries for them.
type dataset struct {
	name  string
	zones []zone
	dir   string // contains only the zone files
	count int    // number of queries to generate
	known query
	query func(*rand.Rand, queryKind) query
}

// loadInto loads the zones into a cluster and waits for the checkpoints.
func (d *dataset) loadInto(c *eidertest.Cluster) error {
	source := d.dir
	if len(d.zones) == 1 {
		source = strings.TrimSuffix(d.zones[0].apex, ".") + "=" + d.zones[0].file
	}
	if err := runEider(c, "zone", "load", "-q", "-n", "0", source); err != nil {
		return err
	}
	return allCheckpointed(c)
}

const signedHosts = 20_000

// dataset writes the zone files of a data set, unless an earlier run left them.
func (q *querySession) dataset(name string) (d *dataset, err error) {
	d = &dataset{name: name, dir: filepath.Join(q.dir, fmt.Sprintf("zones-%s-%g", name, q.scale))}
	if name == "zones" {
		z := smallZones(q.scaled(10_000))
		d.query = z.query
		d.count = 100_000
		d.zones, err = z.writeDir(d.dir, z.write)
	} else {
		const file = "bench.test.zone"
		hosts := map[string]int{"100k": 100_000, vethData: 100_000, "1m": 1_000_000, "nsec": signedHosts, "nsec3": signedHosts}[name]
		z := bigZone{"bench.test.", max(10, q.scaled(hosts)/10*10)}
		d.query = z.query
		d.count = max(100_000, z.hosts)
		d.zones = []zone{{z.apex, filepath.Join(d.dir, file)}}
		err = generateOnce(d.dir, func(dir string) error {
			if err := z.write(filepath.Join(dir, file)); err != nil || !strings.HasPrefix(name, "nsec") {
				return err
			}
			return sign(dir, z.apex, file, name == "nsec3")
		})
	}
	d.known = d.query(rand.New(rand.NewPCG(3, 4)), positive)
	return d, err
}

// generateOnce creates the directory path with generate, unless it exists. An interrupted run
// leaves no incomplete directory at path.
func generateOnce(path string, generate func(dir string) error) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	partial := path + ".partial"
	if err := errors.Join(os.RemoveAll(partial), os.MkdirAll(partial, 0o755)); err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	if err := generate(partial); err != nil {
		return err
	}
	return os.Rename(partial, path)
}

// sign signs a zone file in place with one ECDSA P-256 key.
func sign(dir, apex, file string, nsec3 bool) error {
	run := func(name string, args ...string) error {
		cmd := exec.Command(name, args...)
		cmd.Dir = dir
		_, _, err := runCommand(cmd)
		return err
	}
	if err := run("dnssec-keygen", "-q", "-a", "ECDSAP256SHA256", "-f", "KSK", apex); err != nil {
		return err
	}
	args := []string{"-q", "-S", "-z", "-P", "-o", apex, "-O", "full", "-s", "20200101000000", "-e", "20500101000000", "-f", "signed"}
	if nsec3 {
		args = append(args, "-3", "-", "-H", "0")
	}
	if err := run("dnssec-signzone", append(args, file)...); err != nil {
		return err
	}
	return os.Rename(filepath.Join(dir, "signed"), filepath.Join(dir, file))
}

// querySession is one run of the queries benchmark.
type querySession struct {
	*session
	servers   []string
	workloads []string
	pinned    bool
}

// Quantities of the queries benchmark.
const (
	cpuPerQuery        = "CPU us per query"
	firstAnswerSeconds = "first answer s"
	anonymousMegabytes = "anonymous MB"
)

// Each round includes a second of paced queries, from which the latency percentiles are computed.
const pacedRate = 1000

func queries(s *session) error {
	q := &querySession{session: s}
	if err := q.selectAvailable(); err != nil {
		return err
	}
	var data []string
	for i := range workloads {
		if w := &workloads[i]; slices.Contains(q.workloads, w.name) && !slices.Contains(data, w.data) {
			data = append(data, w.data)
		}
	}

	for _, name := range data {
		if err := q.compareServers(name); err != nil {
			return err
		}
	}
	return nil
}

// parseSelection splits a comma-separated list of names from all. An empty list selects all.
func parseSelection(list string, all []string, what string) ([]string, error) {
	if list == "" {
		return all, nil
	}
	out := strings.Split(list, ",")
	for _, name := range out {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("unknown %s %q; valid values: %s", what, name, strings.Join(all, ", "))
		}
	}
	return out, nil
}

// selectAvailable selects the requested workloads and servers whose programs are installed.
func (q *querySession) selectAvailable() error {
	var err error
	if q.workloads, err = parseSelection(q.session.workloads, workloadNames(), "workload"); err != nil {
		return err
	}
	if slices.Contains(q.workloads, allRates) {
		q.workloads = append(q.workloads, "rate-2000", "rate-20000", "rate-60000", "saturation")
	}
	if err := checkVeth(); err != nil && slices.Contains(q.workloads, xdpWorkload) {
		q.note(xdpWorkload, "skipped: %v", err)
		q.workloads = slices.DeleteFunc(q.workloads, func(w string) bool { return w == xdpWorkload })
	}
	wanted, err := parseSelection(q.session.servers, serverNames, "server")
	if err != nil {
		return err
	}

	missing := func(program, pkg, consequence string) {
		q.note(program, "not installed (Debian: %s): %s", pkg, consequence)
	}
	if _, err := exec.LookPath("dnsperf"); err != nil {
		missing("dnsperf", "dnsperf", "the only query workloads are "+allRates)
		q.workloads = slices.DeleteFunc(q.workloads, func(w string) bool { return !usesProbe(w) })
	}

	if q.base != "" {
		wanted = slices.Insert(slices.Clone(wanted), 1, baseName)
	}
	for _, name := range wanted {
		if program, debian := missingProgram(name); program != "" {
			missing(program, debian, "no comparison with "+name)
			continue
		}
		q.servers = append(q.servers, name)
	}

	if _, err := exec.LookPath("dnssec-signzone"); err != nil {
		missing("dnssec-signzone", "bind9-utils", "no signed zones")
		q.workloads = slices.DeleteFunc(q.workloads, func(w string) bool { return strings.HasPrefix(w, "signed") })
	}
	if _, err := exec.LookPath("taskset"); err == nil {
		q.pinned = true
	} else {
		missing("taskset", "util-linux", "processes are not pinned to cores")
	}
	return nil
}

// compareServers runs the workloads of a data set.
func (q *querySession) compareServers(data string) error {
	d, err := q.dataset(data)
	if err != nil {
		return fmt.Errorf("generate the zones of %s: %w", data, err)
	}

	isUnsuitable := func(server string) bool {
		lacksDNSSEC := server == "gdnsd" && strings.HasPrefix(data, "nsec")
		return lacksDNSSEC || (data == vethData && !slices.Contains(vethServers, server))
	}
	return q.compare(slices.DeleteFunc(slices.Clone(q.servers), isUnsuitable), func(r *round) error {
		own := *q
		own.session = r.session
		return own.measureRound(r, d)
	})
}

// measureRound starts the servers one by one, and lets them take turns in each workload.
func (q *querySession) measureRound(r *round, d *dataset) error {
	var running []*instance
	for _, server := range r.order {
		in, err := q.start(server, d)
		if err != nil {
			return err
		}
		r.atEnd(in.stop)
		running = append(running, in)

		r.record(server, d.name, firstAnswerSeconds, in.FirstAnswer.Seconds())
		if isEider(server) {
			r.record(server, d.name, "all in memory s", in.FullSpeed.Seconds())
		}
	}

	r.settle()
	if err := r.recordIdleCPU(d.name, running); err != nil {
		return err
	}

	for i := range workloads {
		if w := &workloads[i]; w.data == d.name && slices.Contains(q.workloads, w.name) {
			if err := q.runWorkload(r, w, d, running); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
	}

	for _, in := range running {
		all, anonymous := memory(in.pids)
		r.record(in.name, d.name, "MB", all)
		r.record(in.name, d.name, anonymousMegabytes, anonymous)
		if isEider(in.name) {
			r.record(in.name, d.name, peakMegabytes, peakResidentMB(in.pid()))
		}
	}
	return nil
}

// recordIdleCPU records the CPU time that each server needs for a second without queries.
func (r *round) recordIdleCPU(subject string, running []*instance) error {
	var pids [][]int
	for _, in := range running {
		pids = append(pids, in.pids)
	}

	used, err := cpuOfServers(pids, func() error { time.Sleep(time.Second); return nil })
	if err != nil {
		return err
	}

	for i, in := range running {
		r.record(in.name, subject, "idle CPU ms per s", 1000*used[i].Seconds())
	}
	return nil
}

// takeProfile saves a CPU profile of Eider from an extra, unmeasured turn.
func (q *querySession) takeProfile(w *workload, running []*instance, file string) error {
	at := slices.IndexFunc(running, func(in *instance) bool { return in.name == "eider" })
	if q.profiles == "" || at < 0 {
		return nil
	}
	if err := os.MkdirAll(q.profiles, 0o755); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() {
		_, err := q.load(w, running[at].portFor(w.transport), file, q.each+2*time.Second)
		done <- err
	}()
	profile := fmt.Sprintf("/debug/pprof/profile?seconds=%d", max(1, int(q.each/time.Second)))
	err := fetch(running[at].nodes.Nodes[0], profile, filepath.Join(q.profiles, w.name+".pprof"))
	return errors.Join(err, <-done)
}

// fetch saves the response of a node's admin socket to a file.
func fetch(node *eidertest.Node, from, path string) error {
	body, err := node.Fetch(from, time.Hour)
	if err != nil {
		return err
	}
	return os.WriteFile(path, body, 0o644)
}

// runWorkload measures one workload on the servers that support it.
func (q *querySession) runWorkload(r *round, w *workload, d *dataset, running []*instance) error {
	running = slices.DeleteFunc(slices.Clone(running), func(in *instance) bool { return !in.supports(w) })
	if len(running) == 0 {
		return nil
	}

	list := generateQueries(d.count, w.mix, d.query)
	for _, in := range running {
		if err := in.checkSample(w, list); err != nil {
			return fmt.Errorf("%s: %w", in.name, err)
		}
	}

	if w.transport == "udp" {
		if err := q.warmUp(running, list); err != nil {
			return err
		}
	}
	if usesProbe(w.name) {
		return q.runRate(r, w.name, running, list)
	}

	if err := q.runLoad(r, w, running, list); err != nil || w.transport != "udp" {
		return err
	}
	return r.runPaced(w, running, list)
}

// queriesOfTurn returns up to count queries. Each turn continues in list, so that the names are not in
// the processor's cache.
func queriesOfTurn(list []query, turn, count int) []query {
	part := make([]query, min(count, len(list)))
	for i := range part {
		part[i] = list[(turn*count+i)%len(list)]
	}
	return part
}

// runLoad gives each server turns in which it gets queries as fast as it responds.
func (q *querySession) runLoad(r *round, w *workload, running []*instance, list []query) error {
	const queriesPerFile = 100_000

	duration := turnTime
	if w.transport == overTLS || w.transport == overHTTPS { // the handshakes would dominate a short turn
		duration = q.each
	}

	file := filepath.Join(q.dir, w.name+".questions")
	failed := map[string]int{}
	for turn := range r.turns(duration) {
		if err := writeQueries(file, queriesOfTurn(list, turn, queriesPerFile)); err != nil {
			return err
		}

		for _, in := range running {
			load, cpu, err := q.measureLoad(w, in, file, duration)
			if err != nil {
				return fmt.Errorf("%s: %w", in.name, err)
			}

			r.record(in.name, w.name, cpuPerQuery, microsPer(cpu, load.completed))
			r.record(in.name, w.name, "queries per s", load.perSecond)
			r.record(in.name, w.name, "average latency us", microsPer(load.latency, 1))
			failed[in.name] += load.lost + load.completed - load.rcodes["NOERROR"] - load.rcodes["NXDOMAIN"]
		}
	}

	for _, in := range running {
		r.noteCount(in.name, w.name, "lost or failed", failed[in.name])
	}
	return q.takeProfile(w, running, file)
}

// runPaced measures the latency of each server at a rate without queueing.
func (r *round) runPaced(w *workload, running []*instance, list []query) error {
	subject := w.name + " paced"
	for _, in := range running {
		p, err := probeRun{port: in.port, rate: pacedRate, arrivals: steadyArrivals, pids: in.pids}.send(list, w.do, pacedRate)
		if err != nil {
			return fmt.Errorf("%s: %w", in.name, err)
		}

		r.record(in.name, subject, cpuPerQuery, microsPer(p.serverTime, len(p.latency)))
		r.recordLatencies(in.name, subject, p.latency)
		r.noteCount(in.name, subject, "lost", p.lost)
	}
	return nil
}

// measureLoad runs one turn of load and returns the CPU time that the server used.
func (q *querySession) measureLoad(w *workload, in *instance, file string, d time.Duration) (l loadResult, took time.Duration, err error) {
	for range dnsperfTries {
		took, _, err = cpuDuring(in.pids, func() (err error) {
			l, err = q.load(w, in.portFor(w.transport), file, d)
			return err
		})
		if !errors.Is(err, errStuck) {
			break
		}
	}
	return l, took, err
}
