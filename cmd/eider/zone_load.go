package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// loadResult is the result for a zone or invalid file, and the output of --json.
type loadResult struct {
	File    string  `json:"file"`
	Zone    string  `json:"zone,omitempty"`
	Status  string  `json:"status"` // OK, UNCHANGED, ERROR
	Records int     `json:"records,omitempty"`
	Serial  uint32  `json:"serial,omitempty"`
	Index   uint64  `json:"index,omitempty"`
	Seconds float64 `json:"seconds"`
	Reason  string  `json:"reason,omitempty"`

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

func loadZones(c *cli.Context) error {
	switch {
	case c.Bool("with-owners") && (c.IsSet("from-primary") || c.IsSet("owner") || c.IsSet("confirm")):
		return usageErrorf(c, "--with-owners cannot be combined with --from-primary, --owner or --confirm")
	case c.IsSet("from-primary"):
		return loadFromPrimary(c)
	case c.IsSet("key"), c.IsSet("ca-file"):
		return usageErrorf(c, "--key and --ca-file require --from-primary")
	}
	if err := checkArgs(c, 1, -1, "FILE, ZONE=FILE or DIR"); err != nil {
		return err
	}
	if zone, path := c.Args().First(), c.Args().Get(1); c.NArg() == 2 && !exists(zone) && isFile(path) {
		if _, err := zonefile.ParseName(zone); err == nil && !strings.Contains(zone, "=") {
			return usageErrorf(c, "no such file: %s; write the zone and its file as one argument: %s",
				zone, suggest.Command("eider zone load %v", zone+"="+path))
		}
	}
	sources, err := zoneSources(c)
	if err != nil {
		return err
	}
	if c.Bool("with-owners") && !c.Bool("quiet") {
		printNotice(c, "zone load: note: comments and disabled records are not loaded; "+
			"to restore them, use a backup: eider restore --zone ZONE FILE")
	}
	return withNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
		defer reportNoLeader(ctx, c, node)()
		var told error
		var loaded []zoneSerial
		shown := time.Now()
		loader := zoneload.Loader{
			Proposer: changeOptions(c).WrapProposer(node),
			IfAbsent: c.Bool("if-absent"),
			Lenient:  c.Bool("lenient"),
			Strict:   c.Bool("strict"),
			Patience: c.Duration(flagRetryFor),
			Warn:     warningPrinter(c),
			Check:    true,
			Progress: func(p zoneload.Progress) {
				if c.Bool("quiet") || time.Since(shown) < time.Second {
					return
				}
				shown = time.Now()
				printNotice(c, "%s: %d of %d records sent", p.Source.Path, p.Sent, p.Total)
			},
			Signing:        signingProgress(c),
			KeepsAutomatic: automaticPTRKeeper(ctx, node),
			Marks:          true,
		}
		if !c.Bool("force") && !loader.IfAbsent { // a missing zone cannot have concurrent changes
			loader.Held = (&zoneload.VersionReader{Node: node}).Held
		}
		if os.Getenv("GOGC") == "" && len(sources) > 1 && len(sources) <= maxFilesForGCPercent {
			defer debug.SetGCPercent(debug.SetGCPercent(loadGCPercent))
		}
		err := loader.Load(ctx, sources, func(o zoneload.Loaded) {
			switch {
			case o.Err != nil || o.Unchanged || len(o.Marked) == 0:
			case !c.Bool("with-owners"):
				printWarning(c, "%s: ignored the owners and leases with which the file marks %s; to restore them, use --with-owners",
					o.Source.Path, operator.Count(len(o.Marked), "record"))
			default:
				if err := restoreMarks(ctx, c, node, &o); err != nil {
					o.Err = fmt.Errorf("zone %s was loaded, but some records lack their owners and leases: %w", o.Zone, err)
				}
			}
			if o.Err != nil {
				told = o.Err
			}
			printLoaded(c, o)
			if o.Err == nil && !o.Unchanged && c.IsSet("wait") {
				loaded = append(loaded, zoneSerial{o.Zone.String(), o.Serial})
			}
		})
		if told != nil && (err == nil || errors.Is(told, err)) {
			return quietError{}
		}
		if err != nil {
			return err
		}
		return waitForSecondaries(c, node, loaded...)
	})
}

// loadGCPercent reduces garbage collection (GOGC) while loading up to maxFilesForGCPercent files:
// the live heap is small, so it would run very often. With more files, their names take much
// memory. So does sorting a single large file.
const (
	loadGCPercent        = 400
	maxFilesForGCPercent = 100_000
)

// leaderPollInterval is the interval between checks for a leader.
const leaderPollInterval = time.Second

// reportNoLeader checks in the background whether there is a leader, and prints a notice once if
// there is none. The caller must call end.
func reportNoLeader(ctx context.Context, c *cli.Context, node *client.Client) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	look := func() (told bool) {
		st, err := node.Status(ctx)
		if err != nil || st.Leader != "" {
			return false
		}
		printNotice(c, "no leader; retrying for %s (--retry-for)", c.Duration(flagRetryFor))
		return true
	}
	if look() {
		return cancel
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		again := time.NewTicker(leaderPollInterval)
		defer again.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-again.C:
				if look() {
					return
				}
			}
		}
	}()
	return func() { cancel(); <-ended }
}

// signingInterval is the interval between progress messages about signing.
const signingInterval = 2 * time.Second

// signingProgress returns a function that prints the progress of signing, unless --quiet is set.
func signingProgress(c *cli.Context) func(how string) {
	var shown time.Time
	return func(how string) {
		if c.Bool("quiet") || time.Since(shown) < signingInterval {
			return
		}
		shown = time.Now()
		printNotice(c, "all records were sent; %s", how)
	}
}

func warningPrinter(c *cli.Context) func(zonefile.Warning) {
	return func(w zonefile.Warning) { printWarning(c, "%s", w) }
}

func printLoaded(c *cli.Context, o zoneload.Loaded) {
	r := loadResult{
		File: o.Source.Path, Status: "OK", Records: o.Records, Serial: o.Serial, Index: o.Index, Change: o.Change,
		Seconds: o.Took.Seconds(), Reason: o.Note,
	}
	if o.Zone != "" {
		r.Zone = o.Zone.String()
	}
	switch {
	case o.Err != nil:
		r.Status, r.Reason = "ERROR", o.Err.Error()
	case o.Unchanged:
		r.Status, r.Reason = "UNCHANGED", "the zone already exists"
	}
	switch {
	case c.Bool("json"):
		writeJSON(c, r) //nolint:errcheck // a closed stdout is seen by the next write
	case o.Err != nil:
		printNotice(c, "zone load: %v", o.Err)
	case o.Unchanged:
		printLine(c, "UNCHANGED zone=%s already exists", r.Zone)
	default:
		printResultLine(c, "OK index=%d zone=%s serial=%d records=%d seconds=%.2f%s%s",
			r.Index, r.Zone, r.Serial, r.Records, r.Seconds, formatChangeNumber(r.Change), formatNote(r.Reason))
	}
}
