package migratecmd

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/questions"
	"github.com/eider-dns/eider/cluster/procedures/migrate/crosscheck"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func Compare() *cli.Command {
	return command.Local(command.Reads, "compare", "compare the responses of two name servers", "@OLD[:PORT] @NEW[:PORT] [FILE...]",
		command.Help("FILE contains queries: a capture (pcap, pcapng), dnstap, the output of `eider tail`, "+
			"BIND's query log, or lines with a name and type as for dnsperf. Use - for standard input.\n"+
			"Without FILE it generates queries from the content of zones: existing names and types, "+
			"missing names, and names between existing ones. By default it uses all zones of the cluster.\n"+
			"Differences in order, case and additional records are ignored. Status 1: the responses differ.",
			"eider compare @192.0.2.1 @127.0.0.1:10053",
			"eider compare @192.0.2.1 @127.0.0.1:10053 --zone example.org",
			"eider compare @192.0.2.1 @127.0.0.1:10053 --transfer example.org",
			"eider compare @192.0.2.1 @127.0.0.1:10053 queries.pcap",
			"tcpdump -i any -w - udp dst port 53 | eider compare @192.0.2.1 @127.0.0.1:10053 - --for 1h"),
		option.ConnectionFlags(
			&cli.StringSliceFlag{Name: "zone", Usage: "generate queries from `ZONE` of the cluster; repeatable"},
			&cli.StringSliceFlag{
				Name:  "zone-file",
				Usage: "generate queries from `FILE`: a zone file, ZONE=FILE, or a directory of zone files; repeatable",
			},
			&cli.StringSliceFlag{Name: "transfer", Usage: "generate queries from `ZONE`, transferred from OLD; repeatable"},
			option.StringFlag("dnstap", "receive queries from a name server that sends dnstap to the unix socket `PATH`, which is created"),
			option.StringFlag("from", "source `ADDR` of the queries, to test views"),
			&cli.IntFlag{
				Name: "rate", Value: crosscheck.DefaultRate,
				Usage: "maximum rate of `N` queries per second for each server; 0 for no limit",
			},
			&cli.DurationFlag{
				Name:  "timeout",
				Value: time.Second,
				Usage: "wait `DURATION` for a response before each retry, the last over TCP",
			},
			&cli.DurationFlag{
				Name:  "settle",
				Value: 10 * time.Second,
				Usage: "at the end, wait `DURATION` for zones whose serials differ, and repeat their queries",
			},
			&cli.DurationFlag{Name: "for", Usage: "stop after `DURATION`"},
			option.BoolFlag("all", "show all differences instead of three of each kind"),
			option.JSONFlag()),
		compareServers)
}

func compareServers(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 2, -1, "@OLD @NEW"); err != nil {
		return err
	}
	o, err := compareOptions(c)
	if err != nil {
		return err
	}

	left := new(questions.Skipped)
	source, done, err := compareSources(c, o, left)
	if err != nil {
		return err
	}
	defer done()

	// The end of --for is like an interruption. A deadline would be an error also for live queries.
	ctx, cancel := context.WithCancel(c.Context)
	defer cancel()
	if limit := c.Duration("for"); limit > 0 {
		defer time.AfterFunc(limit, cancel).Stop()
	}
	return runCompare(ctx, c, o, source, left)
}

// compareOptions parses the flags and the first two arguments.
func compareOptions(c *cli.Context) (o compare.Options, err error) {
	o = compare.Options{Rate: c.Int("rate"), Timeout: c.Duration("timeout"), Settle: c.Duration("settle")}
	for i, to := range []*string{&o.Old, &o.New} {
		text, marked := strings.CutPrefix(c.Args().Get(i), "@")
		_, statErr := os.Stat(text)
		isFile := !marked && statErr == nil
		if text == "" || strings.ContainsAny(text, "/ ") || isFile {
			return o, cmdline.Errorf(c, "invalid name server %q; expected @HOST or @HOST:PORT twice, then files", c.Args().Get(i))
		}
		*to = cmdline.ServerAddress(text)
	}

	if text := c.String("from"); text != "" {
		if o.From, err = netip.ParseAddr(text); err != nil {
			return o, cmdline.Errorf(c, "--from: invalid address %q; for example 10.0.0.5", text)
		}
	}

	switch {
	case o.Old == o.New:
		return o, cmdline.Errorf(c, "both name servers are %s", o.Old)
	case o.Rate < 0:
		return o, cmdline.Errorf(c, "--rate: %d is negative; 0 means no limit", o.Rate)
	case o.Timeout <= 0:
		return o, cmdline.Errorf(c, "--timeout: %v is not positive; for example 1s", o.Timeout)
	case o.Settle < 0 || c.Duration("for") < 0:
		return o, cmdline.Errorf(c, "durations cannot be negative")
	}
	return o, nil
}

// runCompare compares the responses and prints the result. If there are differences, it returns an
// exit.QuietError. left is where source counts the input that is no query.
func runCompare(ctx context.Context, c *cli.Context, o compare.Options, source compare.Source, left *questions.Skipped) error {
	if c.Bool("json") {
		o.Each = func(d compare.Difference) error { return output.JSON(c, differenceJSON(d)) }
	} else if c.Bool("all") {
		o.Each = func(d compare.Difference) error { return printDifference(c.App.Writer, d, "") }
	}

	run := compare.New(o)
	stop := compareProgress(c, run)
	sum, err := run.Run(ctx, source)
	stop()

	isLive := c.IsSet("dnstap") || slices.Contains(c.Args().Slice(), "-") // an interruption is its usual end
	if err == nil && ctx.Err() != nil && !isLive {
		err = errors.New("the comparison was stopped before the last query, and is incomplete")
	}
	if err != nil && sum.Questions == 0 {
		return err
	}
	if sum.Questions == 0 {
		return errors.New("there are no queries to compare" + formatSkipped(left))
	}

	if c.Bool("json") {
		err = errors.Join(err, output.JSON(c, map[string]any{"summary": summaryJSON(sum, left)}))
	} else {
		err = errors.Join(err, printComparison(c.App.Writer, sum, left, c.Bool("all")))
		warnSerialAhead(c, sum)
	}
	if err == nil && sum.Differences > 0 {
		return exit.QuietError{}
	}
	return err
}

// compareProgress shows the progress of a comparison on a terminal until stop is called, which must
// happen once. "\r" returns to the start of the line, and "\x1b[K" erases the rest of it.
func compareProgress(c *cli.Context, run *compare.Comparison) (stop func()) {
	terminal := output.Unescaped(c.App.ErrWriter)
	if !output.IsTerminal(terminal) {
		return func() {}
	}

	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for last := uint64(0); ; {
			select {
			case <-done:
				fmt.Fprint(terminal, "\r\x1b[K")
				return
			case <-tick.C:
				n, differences := run.Counts()
				fmt.Fprintf(terminal, "\r%s, %s, %s per second\x1b[K",
					formatCountOf(n, "query"), formatCountOf(differences, "difference"), formatCount(n-last))
				last = n
			}
		}
	}()

	return func() {
		close(done)
		<-ended
	}
}

// formatSkipped lists the records of files that were not queries.
func formatSkipped(left *questions.Skipped) string {
	counts := left.Counts()
	var parts []string
	for why, n := range counts {
		parts = append(parts, formatCountOf(n, questions.SkippedNoun(why)))
	}
	if len(parts) == 0 {
		return ""
	}
	slices.Sort(parts)
	return "; skipped: " + strings.Join(parts, ", ")
}
