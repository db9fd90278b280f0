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
	ratesWorkload,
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

// busyWorkload measures only Eider: see busy.
const busyWorkload = "busy"

func workloadNames() []string {
	var out []string
	for i := range workloads {
		out = append(out, workloads[i].name)
	}
	return append(out, busyWorkload)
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
		hosts := map[string]int{"100k": 100_000, "1m": 1_000_000, "nsec": signedHosts, "nsec3": signedHosts}[name]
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
	run := func(name string, args ...string) (string, error) {
		cmd := exec.Command(name, args...)
		cmd.Dir = dir
		out, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err)
		}
		return strings.TrimSpace(string(out)), nil
	}
	if _, err := run("dnssec-keygen", "-q", "-a", "ECDSAP256SHA256", "-f", "KSK", apex); err != nil {
		return err
	}
	args := []string{"-q", "-S", "-z", "-P", "-o", apex, "-O", "full", "-s", "20200101000000", "-e", "20500101000000", "-f", "signed"}
	if nsec3 {
		args = append(args, "-3", "-", "-H", "0")
	}
	if _, err := run("dnssec-signzone", append(args, file)...); err != nil {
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

	Results []result     `json:"workloads"`
	Rates   []rateResult `json:"rates,omitempty"`
	Loads   []startup    `json:"starts"`
	Busy    *busyRun     `json:"busy,omitempty"`
	Missing []string     `json:"missing,omitempty"`
}

// result holds the measurements of one workload on one server.
type result struct {
	Workload string `json:"workload"`
	Server   string `json:"server"`

	CPU       float64 `json:"cpu_us_per_query"` // median of the rounds, like the following values
	PerSecond float64 `json:"queries_per_second"`
	Average   float64 `json:"latency_avg_us"` // under dnsperf's load
	P50       float64 `json:"latency_p50_us"` // paced queries of all rounds
	P99       float64 `json:"latency_p99_us"`
	PacedCPU  float64 `json:"paced_cpu_us_per_query"` // at a rate without queueing
	Sent      int     `json:"sent"`                   // in all rounds
	Lost      int     `json:"lost"`
	PacedLost int     `json:"paced_lost"`
	Checked   int     `json:"answers_checked"`
	Wrong     int     `json:"answers_wrong"`
	FirstBad  string  `json:"first_wrong,omitempty"`
	Negative  float64 `json:"nxdomain_share"`
	Failed    int     `json:"other_rcodes"` // rcodes other than NOERROR and NXDOMAIN

	Ratio    float64 `json:"eider_ratio"` // Eider's CPU time divided by this server's; median of the rounds
	RatioMin float64 `json:"eider_ratio_min"`
	RatioMax float64 `json:"eider_ratio_max"`

	cpu, perSecond, average, pacedCPU []float64
	latency                           []time.Duration
}

// startup holds a server's startup times with a data set, and its memory after all workloads.
type startup struct {
	Data        string  `json:"data"`
	Server      string  `json:"server"`
	FirstAnswer float64 `json:"first_answer_s"`
	FullSpeed   float64 `json:"full_speed_s,omitempty"`
	Idle        float64 `json:"idle_cpu_ms_per_s"` // CPU time without queries
	Memory      int     `json:"memory_mb"`
	Anonymous   int     `json:"anonymous_mb"`
}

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
		if err := q.measure(name); err != nil {
			return err
		}
	}
	if slices.Contains(q.workloads, busyWorkload) {
		if err := q.busy(); err != nil {
			return err
		}
	}
	s.results["queries"] = q
	if !s.json {
		q.print(os.Stdout)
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
	wanted, err := parseSelection(q.session.servers, serverNames, "server")
	if err != nil {
		return err
	}

	missing := func(program, pkg, consequence string) {
		q.Missing = append(q.Missing, fmt.Sprintf("%s (Debian: %s): %s", program, pkg, consequence))
		fmt.Fprintf(os.Stderr, "eider-bench: %s is not installed (Debian: %s): %s\n", program, pkg, consequence)
	}
	if _, err := exec.LookPath("dnsperf"); err != nil {
		missing("dnsperf", "dnsperf", "the only query workloads are "+ratesWorkload.name+" and "+busyWorkload)
		q.workloads = slices.DeleteFunc(q.workloads, func(w string) bool { return w != ratesWorkload.name && w != busyWorkload })
	}

	if q.base != "" {
		q.servers = []string{baseName}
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

// measure runs all workloads of a data set. The servers start one by one and then take turns.
func (q *querySession) measure(data string) error {
	d, err := q.dataset(data)
	if err != nil {
		return fmt.Errorf("generate the zones of %s: %w", data, err)
	}

	var running []*instance
	defer func() {
		for _, in := range running {
			in.stop()
		}
	}()
	for _, name := range q.servers {
		if name == "gdnsd" && strings.HasPrefix(data, "nsec") {
			continue // it does not support DNSSEC
		}
		in, err := q.start(name, d)
		if err != nil {
			return err
		}
		running = append(running, in)
		q.progress("%s: %s answered after %v", data, name, in.FirstAnswer.Round(time.Millisecond))
	}

	idle, err := idleCPU(running)
	if err != nil {
		return err
	}

	for i := range workloads {
		if w := &workloads[i]; w.data == data && slices.Contains(q.workloads, w.name) {
			if err := q.runWorkload(w, d, running); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
	}

	for i, in := range running {
		if in.name == "echo" {
			continue
		}
		all, anonymous := memory(in.pids)
		q.Loads = append(q.Loads, startup{data, in.name, in.FirstAnswer.Seconds(), in.FullSpeed.Seconds(), idle[i], all, anonymous})
	}
	return nil
}

// idleFor is the duration of the idle measurement.
const idleFor = 2 * time.Second

// idleCPU returns each server's CPU use without queries, in ms per second.
func idleCPU(running []*instance) ([]float64, error) {
	before := make([]time.Duration, len(running))
	idle := make([]float64, len(running))
	var err error
	for i, in := range running {
		if before[i], err = cpuTime(in.pids); err != nil {
			return nil, err
		}
	}
	time.Sleep(idleFor)
	for i, in := range running {
		after, err := cpuTime(in.pids)
		if err != nil {
			return nil, err
		}
		idle[i] = float64((after - before[i]).Microseconds()) / 1000 / idleFor.Seconds()
	}
	return idle, nil
}

// takeProfile saves a CPU profile of Eider from an extra, unmeasured round.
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

func (q *querySession) progress(format string, args ...any) {
	if !q.json {
		fmt.Printf("  "+format+"\n", args...)
	}
}

// runWorkload measures one workload on all servers in turn.
func (q *querySession) runWorkload(w *workload, d *dataset, running []*instance) error {
	if w.name == ratesWorkload.name {
		return q.runRates(d, running)
	}

	list := generateQueries(d.count, w.mix, d.query)
	file := filepath.Join(q.dir, w.name+".questions")
	if err := writeQueries(file, list); err != nil {
		return err
	}

	results := map[string]*result{}
	var order []*instance
	for _, in := range running {
		if !in.supports(w) {
			continue
		}
		r := &result{Workload: w.name, Server: in.name}
		results[in.name] = r
		order = append(order, in)
		if in.name == "echo" {
			continue
		}

		wrong, first, err := q.checkSample(in, w, list)
		if err != nil {
			return err
		}
		r.Checked = min(sampleSize, len(list))
		r.Wrong = wrong
		if first != nil {
			r.FirstBad = first.Error()
		}
	}

	for round := range q.rounds {
		for _, in := range inTurn(order, round) {
			if err := q.runRound(w, in, results[in.name], file, list); err != nil {
				return fmt.Errorf("%s: %w", in.name, err)
			}
		}
	}

	if err := q.takeProfile(w, order, file); err != nil {
		return err
	}

	for _, in := range order {
		r := results[in.name]
		r.finish(results["eider"])
		q.Results = append(q.Results, *r)
		q.progress("%-14s %-6s %6.2f us/query  %7.0f queries/s", w.name, in.name, r.CPU, r.PerSecond)
	}
	return nil
}

// runRound measures one round of one server.
func (q *querySession) runRound(w *workload, in *instance, r *result, file string, list []query) error {
	l, took, err := q.measureLoad(w, in, file)
	if err != nil {
		return err
	}
	r.Sent += l.sent
	r.Lost += l.lost
	r.Negative = float64(l.rcodes["NXDOMAIN"]) / float64(max(1, l.completed))
	r.Failed += l.completed - l.rcodes["NOERROR"] - l.rcodes["NXDOMAIN"]
	r.cpu = append(r.cpu, float64(took.Nanoseconds())/1000/float64(max(1, l.completed)))
	r.perSecond = append(r.perSecond, l.perSecond)
	r.average = append(r.average, float64(l.latency.Nanoseconds())/1000)
	if w.transport != "udp" {
		return nil
	}
	p, err := probeRun{port: in.port, rate: pacedRate, arrivals: steadyArrivals, pids: in.pids}.send(list, w.do, pacedRate)
	if err != nil {
		return err
	}
	r.pacedCPU = append(r.pacedCPU, float64(p.serverTime.Nanoseconds())/1000/float64(max(1, len(p.latency))))
	r.PacedLost += p.lost
	r.latency = append(r.latency, p.latency...)
	return nil
}

// measureLoad runs one round of load and returns the CPU time that the server used.
func (q *querySession) measureLoad(w *workload, in *instance, file string) (l loadResult, took time.Duration, err error) {
	for range dnsperfTries {
		var before, after time.Duration
		if before, err = cpuTime(in.pids); err != nil {
			return l, 0, err
		}
		if l, err = q.load(w, in.portFor(w.transport), file, q.each); errors.Is(err, errStuck) {
			continue
		} else if err != nil {
			return l, 0, err
		}
		after, err = cpuTime(in.pids)
		return l, after - before, err
	}
	return l, 0, err
}

// finish computes the medians, and the ratios to Eider within each round.
func (r *result) finish(eider *result) {
	r.CPU = median(r.cpu)
	r.PerSecond = median(r.perSecond)
	r.Average = median(r.average)
	r.PacedCPU = median(r.pacedCPU)
	r.P50 = percentile(r.latency, 0.5)
	r.P99 = percentile(r.latency, 0.99)
	if eider == nil {
		return
	}

	var ratios []float64
	for i := range r.cpu {
		ratios = append(ratios, eider.cpu[i]/r.cpu[i])
	}
	r.Ratio = median(ratios)
	r.RatioMin = slices.Min(ratios)
	r.RatioMax = slices.Max(ratios)
}
