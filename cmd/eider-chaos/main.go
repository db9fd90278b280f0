// Command eider-chaos runs clusters of real nodes under seeded random faults while clients make
// changes and probes send queries. It checks that no acknowledged change is lost, duplicated or
// reordered, that all nodes converge, and that running nodes answer every query.
//
// The exit status is 0 if all runs pass, 1 if one fails, and 2 for a usage error.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func main() {
	eidertest.Alone()
	o := options{out: os.Stdout}

	nodes := flag.String("nodes", "3,5", "comma-separated cluster sizes, one run each")
	duration := flag.Duration("duration", 3*time.Minute, "total duration of faults in all runs")
	only := flag.String("only", "", "comma-separated kinds of faults (see -kinds), or dnssec for the signed-zone run")
	list := flag.Bool("kinds", false, "list the kinds of faults and the values of -break and -mutant")
	keep := flag.Bool("keep", false, "keep the working directory even if all runs pass")
	flag.IntVar(&o.steps, "steps", 0, "number of steps with -only dnssec (0: a full cycle, then more until -duration has passed)")
	flag.Uint64Var(&o.seed, "seed", 0, "seed for the schedule and the clients (0: derive it from the clock)")
	flag.StringVar(&o.bin, "eider", "", "eider binary (default: build it)")
	flag.StringVar(&o.instrumented, "instrumented", "", "instrumented binary for odd-numbered nodes (default: build it if needed)")
	flag.StringVar(&o.dir, "dir", "", "directory for data and logs (default: a temporary directory)")
	flag.StringVar(&o.breaks, "break", "", "deliberate break to inject; the exit status is 0 if the run fails")
	flag.StringVar(&o.mutant, "mutant", "", "deliberate bug to compile into the nodes; the exit status is 0 if the run fails")
	flag.StringVar(&o.logStore, "log-store", logWAL, "log_store of all nodes: bolt or wal")
	flag.DurationVar(&o.maxRTT, "apart", 0, "maximum round-trip time between nodes, with jitter and packet loss")
	flag.BoolVar(&o.once, "once", false, "inject each kind of fault once, regardless of -duration")
	flag.BoolVar(&o.light, "light", false, "make a tenth of the changes, for a busy host")
	flag.BoolVar(&o.race, "race", false, "build the binary with the race detector")
	flag.BoolVar(&o.verbose, "v", false, "log every action")
	flag.Parse()

	if *list {
		printKinds()
		return
	}

	if err := o.validate(*only); err != nil {
		fmt.Fprintln(os.Stderr, "eider-chaos:", err)
		os.Exit(2)
	}
	os.Exit(o.runAll(*nodes, *duration, *keep))
}

func printKinds() {
	for _, k := range faultKinds {
		fmt.Println(k.name)
	}
	fmt.Println(signedKind + " (a separate run: signed zones on three nodes)")
	for _, name := range breakNames() {
		fmt.Printf("-break %-10s %s\n", name, breaks[name])
	}
	for _, name := range mutantNames() {
		fmt.Printf("-mutant %-9s %s\n", name, mutants[name].description)
	}
}

func (o *options) validate(only string) error {
	m, ok := mutants[o.mutant]
	if o.mutant != "" && !ok {
		return fmt.Errorf("-mutant: unknown mutant %q; -kinds lists them", o.mutant)
	}

	if only == "" {
		only = m.only
	}
	o.signed = only == signedKind
	o.once = o.once || m.finding != ""
	if only != "" && !o.signed {
		o.only = strings.Split(only, ",")
	}

	for _, name := range o.only {
		if !slices.ContainsFunc(faultKinds, func(k faultKind) bool { return k.name == name }) {
			return fmt.Errorf("-only: unknown kind %q; -kinds lists them", name)
		}
	}

	if o.maxRTT < 0 {
		return fmt.Errorf("-apart: %v is negative", o.maxRTT)
	}
	if o.logStore != logBolt && o.logStore != logWAL {
		return fmt.Errorf("-log-store: %q is neither %q nor %q", o.logStore, logBolt, logWAL)
	}
	if _, ok := breaks[o.breaks]; o.breaks != "" && !ok {
		return fmt.Errorf("-break: unknown break %q; -kinds lists them", o.breaks)
	}
	return nil
}

// runAll performs one run per cluster size and returns the exit status.
func (o options) runAll(sizes string, duration time.Duration, keep bool) int {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()

	root := o.dir
	if root == "" {
		var err error
		if root, err = os.MkdirTemp("", "eider-chaos"); err != nil {
			fmt.Fprintln(os.Stderr, "eider-chaos:", err)
			return 1
		}
	}
	signal.Ignore(syscall.SIGPIPE) // a closed pipe must not prevent unmounting

	failed := false
	list := strings.Split(sizes, ",")
	if o.signed {
		list = []string{"3"}
	}
	for _, size := range list {
		n, err := strconv.Atoi(size)
		if err != nil || n < 1 || n > 9 {
			fmt.Fprintf(os.Stderr, "eider-chaos: -nodes: %q is not a number from 1 to 9\n", size)
			return 2
		}

		if m := mutants[o.mutant]; m.test != [2]string{} {
			fmt.Fprintf(o.out, "chaos: %s of %s, with %s\n", m.test[1], m.test[0], m.description)
			testFailed, err := testMutant(root, o.mutant)
			if err != nil {
				fmt.Fprintln(os.Stderr, "eider-chaos:", err)
				return 1
			}
			failed = testFailed
			break
		}

		run := o
		run.nodes = n
		run.duration = duration / time.Duration(len(list))
		run.dir = filepath.Join(root, strconv.Itoa(n))
		if run.seed == 0 {
			run.seed = uint64(time.Now().UnixNano()) % 1_000_000_000
		}

		ok, err := run.runOnce(ctx)
		if err != nil {
			fmt.Fprintln(os.Stderr, "eider-chaos:", err)
			return 1
		}
		failed = failed || !ok
		if ctx.Err() != nil {
			fmt.Fprintln(os.Stderr, "eider-chaos: interrupted")
			return 1
		}
	}

	if !failed && !keep && o.dir == "" {
		_ = os.RemoveAll(root)
	}

	if o.breaks != "" || o.mutant != "" {
		fmt.Fprintf(o.out, "broken on purpose (%s%s: %s%s): red %t\n",
			o.breaks, o.mutant, breaks[o.breaks], mutants[o.mutant].description, failed)
		failed = !failed
	}
	if failed {
		return 1
	}
	return 0
}

// runOnce performs one run in o.dir.
func (o options) runOnce(ctx context.Context) (ok bool, err error) {
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return false, err
	}
	if err := o.build(); err != nil {
		return false, err
	}
	s := &session{options: o}
	if o.signed {
		return s.runSigned(ctx), nil
	}
	ok = s.run(ctx)
	if finding := mutants[o.mutant].finding; !ok && !strings.Contains(strings.Join(s.failures, "\n"), finding) {
		return false, fmt.Errorf("the run failed, but not with %q", finding)
	}
	return ok, nil
}

// build builds the binaries that were not given as flags.
func (o *options) build() (err error) {
	dir := filepath.Dir(o.dir)
	if o.signed { // nodes and CLI commands all use the instrumented binary
		if o.instrumented == "" {
			if o.instrumented, err = buildInstrumented(dir, mutants[o.mutant].edits...); err != nil {
				return err
			}
		}
		o.instrumented, err = filepath.Abs(o.instrumented)
		o.bin = o.instrumented
		return err
	}
	switch {
	case o.mutant != "":
		o.bin, err = buildEdited(dir, mutants[o.mutant].edits)
	case o.bin == "":
		var flags []string
		if o.race {
			flags = append(flags, "-race")
		}
		o.bin, err = eidertest.Build(dir, flags...)
	}
	if err != nil {
		return err
	}
	if o.bin, err = filepath.Abs(o.bin); err != nil {
		return err
	}
	needed := slices.ContainsFunc(faultKinds, func(k faultKind) bool {
		return k.instrumented && (len(o.only) == 0 || slices.Contains(o.only, k.name))
	})
	if o.instrumented == "" && needed && !o.race {
		if o.instrumented, err = buildInstrumented(dir, mutants[o.mutant].edits...); err != nil {
			return err
		}
	}
	if o.instrumented != "" {
		o.instrumented, err = filepath.Abs(o.instrumented)
	}
	return err
}
