// Command eider-bench benchmarks real nodes on loopback. All nodes share the host's cores and disk,
// so the results suit comparisons between binaries, not capacity planning.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// bench is one measurement.
type bench struct {
	name, description string
	run               func(*session) error
}

var benches = []bench{
	{"commits", "changes per second with one node and with three, on one disk", commits},
	{"gap", "write downtime when the leader is killed, paused or replaced", gap},
	{"idle", "three idle nodes: CPU time, wake-ups and traffic; then single UPDATEs, compared with Knot", idleBench},
	{"members", "CPU time of the leader with up to 100 members, idle and for each change", membersBench},
	{"distance", "three nodes over a WAN: latency, throughput, failover, unnecessary elections", distance},
	{"load", "load of ten million names into one node and into three: time, CPU, memory, restart", loadBench},
	{"input", "CPU time of one node for a million records until it is idle, for pipelined lines, and for zone replace", inputBench},
	{"updates", "DNS UPDATEs over TCP at three nodes, compared with a single Knot or BIND, and with three nodes of etcd", updates},
	{"memory", "memory use of a node with a million names, by phase", memoryBench},
	{"office", "a month of DHCP, certificates and backups in virtual time: memory, disk space, start time", officeBench},
	{"overload", "two minutes of attack on the leader, from one prefix", overload},
	{
		"zones",
		"a million zones of four records: load, changes, lists, restart, idle memory and CPU, compared with BIND, NSD, Knot and PowerDNS",
		zones,
	},
	{"feed", "N and 10 N zones: CPU time to follow their catalog, and one change behind many with ten secondaries", feedBench},
	{"jobs", "background work: N and 100 N signed zones while another zone changes; restart with 200,000 zones", jobsBench},
	{"requests", "CPU time of dry runs, bulk commands, lists and ALIAS targets, with N and 10 N items", requestsBench},
	{"signing", "the signed zone of a registry, compared with Knot: signing, queries, transfers", signingBench},
	{"growth", "signing and transfer of that zone and of one with ten times the size, compared with Knot", growthBench},
	{"rollover", "load, signing, restart and key rollover of that zone, with changes and a validating client", rolloverBench},
	{"queries", "queries compared with other servers: CPU time, rates, latencies, memory", queries},
	{everydayName, "CPU time of common commands and requests, compared with Knot, BIND, NSD and PowerDNS", everydayBench},
	{summaryName, "the figures of the chart in the manual, and those that a release compares with -base", summaryBench},
}

// session holds the flags and the results.
type session struct {
	eider    string
	base     string // binary to compare with, if any
	dir      string
	scale    float64
	json     bool
	signed   bool   // sign the zone in updates
	logStore string // log_store of all nodes; empty means the default
	results  map[string]any

	workloads  string // comma-separated; empty means all
	servers    string // likewise
	profiles   string // directory for profiles, if any
	chartPage  string // page of the manual that the summary updates, if any
	rounds     int
	each       time.Duration // time of each server in a round
	sideBySide bool          // the jobs of a round run at the same time

	delegations int  // size of the zone in signing, growth and rollover
	ed25519     bool // algorithm in signing and growth
}

func main() {
	eidertest.Alone()

	if len(os.Args) == 5 && os.Args[1] == connectionsCommand {
		exitOnError(connectionsMain(os.Args[2], os.Args[3], os.Args[4]))
		return
	}
	if len(os.Args) == 5 && os.Args[1] == probeCommand {
		probeMain(os.Args[2:])
		return
	}

	var s session
	var names []string
	for _, b := range benches {
		names = append(names, b.name)
	}

	only := flag.String("only", "", "comma-separated benchmarks to run: "+strings.Join(names, ", "))
	flag.StringVar(&s.eider, "eider", "bin/eider", "eider binary")
	flag.StringVar(&s.base, "base", "", "another eider binary to compare with")
	flag.StringVar(&s.dir, "dir", "", "directory for data (default: a temporary directory)")
	flag.Float64Var(&s.scale, "scale", 1, "factor for the number of changes, kills and records")
	flag.BoolVar(&s.json, "json", false, "print one JSON object instead of lines")

	flag.StringVar(&s.workloads, "workloads", "",
		"comma-separated workloads; for queries: "+strings.Join(workloadNames(), ", ")+"; for updates (clients x records per message): "+
			strings.Join(updateCaseNames(), ", ")+"; for distance: "+strings.Join(wanWorkloadNames(), ", ")+
			"; for input: "+strings.Join(inputWorkloads, ", ")+"; for feed: "+strings.Join(feedWorkloads, ", ")+
			"; for idle: "+strings.Join(idleWorkloads, ", ")+"; for signing: "+strings.Join(signingWorkloads, ", ")+
			"; for jobs: "+strings.Join(jobsWorkloads, ", ")+"; for requests: "+strings.Join(workloadsOf(requestTasks), ", ")+
			"; for everyday: "+strings.Join(workloadsOf(everydayTasks), ", ")+"; for summary: "+strings.Join(summaryPartNames(), ", "))

	flag.IntVar(&s.delegations, "delegations", defaultDelegations, "number of delegations in the zone (signing, growth and rollover)")
	flag.BoolVar(&s.ed25519, "ed25519", false, "use Ed25519 instead of ECDSA P-256 (signing and growth)")
	flag.StringVar(&s.servers, "servers", "", "comma-separated servers to compare: "+strings.Join(serverNames, ", "))
	flag.IntVar(&s.rounds, "rounds", 4, "number of rounds of a comparison; an even number balances the order of the servers")
	flag.BoolVar(&s.sideBySide, "side-by-side", false, "let the servers load, sign and transfer at the same time (input, feed, signing)")
	flag.DurationVar(&s.each, "each", 3*time.Second,
		"time of each server in a round (idle, updates, members, queries); limits the turns of a task (everyday, requests)")
	flag.BoolVar(&s.signed, "signed", false, "sign the zone in updates (DNSSEC, one key of algorithm 13)")
	flag.StringVar(&s.logStore, "log-store", "", "log_store of the nodes, bolt or wal; ignored for the single node in queries and memory")
	flag.StringVar(&s.profiles, "profiles", "",
		"directory for CPU profiles (queries, input, updates with etcd, feed, signing, rollover) and heap profiles (memory)")

	flag.StringVar(&s.chartPage, "chart", "", "Markdown `page` that -only summary or everyday updates, with its SVG and JSON files")
	redraw := flag.String("redraw", "", "Markdown `page` whose chart is drawn again from its JSON file, without measuring")

	flag.Parse()
	if *redraw != "" {
		exitOnError(redrawChart(*redraw))
		return
	}
	exitOnError(s.run(*only))
}

func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "eider-bench:", err)
		os.Exit(1)
	}
}

// checkFlags refuses invalid flags, and makes the paths of the binaries absolute.
func (s *session) checkFlags(only string) (err error) {
	if s.chartPage != "" {
		if only != summaryName && only != everydayName {
			return errors.New("-chart needs -only summary or -only everyday")
		}
		if _, err := os.Stat(s.chartPage); err != nil {
			return err
		}
	}

	if s.rounds < 1 {
		return fmt.Errorf("invalid -rounds %d; it must be at least 1", s.rounds)
	}

	knownServers := slices.Compact(sorted(slices.Concat(serverNames, manyZonesServers)...))
	if _, err := parseSelection(s.servers, knownServers, "server"); err != nil {
		return err
	}

	if s.base != "" {
		if s.base, err = filepath.Abs(s.base); err != nil {
			return err
		}
	}
	s.eider, err = filepath.Abs(s.eider)
	return err
}

func (s *session) run(only string) error {
	err := s.checkFlags(only)
	if err != nil {
		return err
	}

	if s.dir == "" {
		if s.dir, err = os.MkdirTemp("", "eider-bench"); err != nil {
			return err
		}
		defer os.RemoveAll(s.dir)
	} else if s.dir, err = filepath.Abs(s.dir); err != nil { // nodes have other working directories
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}

	s.results = map[string]any{}
	s.note("machine", "%d cores, %s/%s, load %s; nodes and clients share its cores and disk",
		runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, loadAverage())
	syncs, err := s.timeSyncs()
	if err != nil {
		return err
	}
	s.note("sync of the disk", "%s", quantilesOf(syncs))

	for _, b := range benches {
		isDefault := only == "" && b.name != summaryName // the summary repeats parts of the others
		if !isDefault && !slices.Contains(strings.Split(only, ","), b.name) {
			continue
		}
		if !s.json {
			fmt.Printf("\n%s: %s\n", b.name, b.description)
		}
		if err := b.run(s); err != nil {
			return fmt.Errorf("%s: %w", b.name, err)
		}
	}

	if s.json {
		return json.NewEncoder(os.Stdout).Encode(s.results)
	}
	return nil
}

// scaled returns count multiplied by -scale, and at least 1.
func (s *session) scaled(count int) int { return max(1, int(float64(count)*s.scale)) }

func (s *session) note(key, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.results[key] = text
	s.print(key, text)
}

// value records a result that is structured in the JSON output, unlike those of note.
func (s *session) value(key string, v fmt.Stringer) {
	s.results[key] = v
	s.print(key, v.String())
}

func (s *session) print(key, text string) {
	if !s.json {
		fmt.Printf("  %-32s %s\n", key, text)
	}
}

// loadAverage returns the 1, 5 and 15 minute load averages.
func loadAverage() string {
	b, err := os.ReadFile("/proc/loadavg")
	if f := strings.Fields(string(b)); err == nil && len(f) > 2 {
		return strings.Join(f[:3], " ")
	}
	return "unknown"
}
