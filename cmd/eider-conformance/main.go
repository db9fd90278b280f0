// Command eider-conformance sends the same random queries for the same random zones to Eider, NSD,
// Knot DNS and BIND, and compares the responses. It minimizes and prints every difference that no
// rule explains (see README.md).
//
// The exit status is 0 if all differences are explained, 1 if not, and 2 for a usage error or if
// none of the other servers is installed.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cmd/eider-conformance/peer"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// options are the flags.
type options struct {
	seed      uint64
	zones     int
	questions int
	family    int // 0: all
	batch     int // zones per start of the servers
	hostile   int // hostile packets per 1,000 queries
	only      string
	bin       string
	dir       string
	failures  int // number of unexplained differences to minimize
	examples  int // examples to print per class where one peer agrees and another differs without a rule
	keep      bool
	verbose   bool
}

func main() {
	eidertest.Alone()

	var o options
	asJSON := flag.Bool("json", false, "print the summary as one JSON object")
	flag.Uint64Var(&o.seed, "seed", 1, "seed for zones and queries")
	flag.IntVar(&o.zones, "zones", 3000, "minimum number of zones")
	flag.IntVar(&o.questions, "questions", 300_000, "total number of queries")
	flag.IntVar(&o.family, "family", 0, "test only the zone family with this number, with the queries of a full run")
	flag.IntVar(&o.batch, "batch", 200, "number of zones per start of the servers")
	flag.IntVar(&o.hostile, "hostile", 20, "number of malformed packets per 1,000 queries")
	flag.StringVar(&o.only, "only", "", "comma-separated servers to compare with: nsd, knot, bind")
	flag.StringVar(&o.bin, "eider", "", "eider binary (default: build it)")
	flag.StringVar(&o.dir, "dir", "", "directory for zone files and logs (default: a temporary directory)")
	flag.IntVar(&o.failures, "failures", 5, "number of unexplained differences to minimize and print")
	flag.IntVar(&o.examples, "differences", 0,
		"examples to print per class where one server agrees with Eider and another differs without a rule")
	flag.BoolVar(&o.keep, "keep", false, "keep the working directory")
	flag.BoolVar(&o.verbose, "v", false, "log progress")
	flag.Parse()

	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-interrupted
		peer.KillAll() // Eider's processes exit with this one
		os.Exit(1)
	}()

	s, err := run(o, os.Stderr)
	if err != nil {
		fmt.Fprintln(os.Stderr, "eider-conformance:", err)
		if s == nil { // the run did not start
			os.Exit(2)
		}
		os.Exit(1)
	}

	if *asJSON {
		if err := json.NewEncoder(os.Stdout).Encode(s); err != nil {
			os.Exit(1)
		}
	} else {
		s.print(os.Stdout)
	}
	if s.Unexplained+s.Faults > 0 {
		os.Exit(1)
	}
}

// noPeerError reports that none of the other servers is installed.
type noPeerError struct{ missing []string }

func (e noPeerError) Error() string {
	return "no server to compare with: " + strings.Join(e.missing, ", ") + "; the Debian packages are nsd, knot and bind9"
}

// peers returns the selected servers that are installed, and a message for each that is not.
func (o *options) peers() (kinds []peer.Kind, missing []string, err error) {
	for name := range strings.SplitSeq(o.only, ",") {
		if name != "" && !slices.ContainsFunc(peer.Kinds, func(k peer.Kind) bool { return k.Name == name }) {
			return nil, nil, fmt.Errorf("-only: unknown server %q; valid servers: nsd, knot, bind", name)
		}
	}
	for _, k := range peer.Kinds {
		if o.only != "" && !strings.Contains(","+o.only+",", ","+k.Name+",") {
			continue
		}
		if _, err := k.Path(); err != nil {
			missing = append(missing, err.Error())
			continue
		}
		kinds = append(kinds, k)
	}
	if len(kinds) == 0 {
		return nil, nil, noPeerError{missing}
	}
	return kinds, missing, nil
}

// run performs the comparison and returns its summary.
func run(o options, log io.Writer) (*summary, error) {
	kinds, missing, err := o.peers()
	if err != nil {
		return nil, err
	}

	if o.dir == "" {
		if o.dir, err = os.MkdirTemp("", "eider-conformance"); err != nil {
			return nil, err
		}
		if !o.keep {
			defer os.RemoveAll(o.dir)
		}
	}
	if o.dir, err = filepath.Abs(o.dir); err != nil {
		return nil, err
	}

	if o.bin == "" {
		if o.bin, err = eidertest.Build(o.dir); err != nil {
			return nil, err
		}
	}
	if o.bin, err = filepath.Abs(o.bin); err != nil {
		return nil, err
	}

	r := runner{o: o, kinds: kinds, log: log, sum: newSummary(o, kinds, missing)}
	start := time.Now()
	err = r.runAll()
	r.sum.Seconds = time.Since(start).Seconds()
	return r.sum, err
}
