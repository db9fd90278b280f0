package zonecmd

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
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

func loadZones(c *cli.Context) error {
	switch {
	case c.Bool("with-owners") && (c.IsSet("from-primary") || c.IsSet("owner") || c.IsSet("confirm")):
		return cmdline.Errorf(c, "--with-owners cannot be combined with --from-primary, --owner or --confirm")
	case c.IsSet("from-primary"):
		return loadFromPrimary(c)
	case c.IsSet("key"), c.IsSet("ca-file"):
		return cmdline.Errorf(c, "--key and --ca-file require --from-primary")
	}
	if err := cmdline.CheckArgs(c, 1, -1, "FILE, ZONE=FILE or DIR"); err != nil {
		return err
	}
	if zone, path := c.Args().First(), c.Args().Get(1); c.NArg() == 2 && !cmdline.FileExists(zone) && cmdline.IsFile(path) {
		if _, err := zonefile.ParseName(zone); err == nil && !strings.Contains(zone, "=") {
			return cmdline.Errorf(c, "no such file: %s; write the zone and its file as one argument: %s",
				zone, suggest.Command("eider zone load %v", zone+"="+path))
		}
	}
	sources, err := zoneSources(c)
	if err != nil {
		return err
	}
	if c.Bool("with-owners") && !c.Bool("quiet") {
		output.Notice(c, "zone load: note: comments and disabled records are not loaded; "+
			"to restore them, use a backup: eider restore --zone ZONE FILE")
	}
	return command.WithNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
		defer reportNoLeader(ctx, c, node)()
		var told error
		var loaded []output.ZoneSerial
		shown := time.Now()
		loader := zoneload.Loader{
			Proposer: option.OfChange(c).WrapProposer(node),
			IfAbsent: c.Bool("if-absent"),
			Lenient:  c.Bool("lenient"),
			Strict:   c.Bool("strict"),
			Patience: c.Duration(option.RetryFor),
			Warn:     output.WarningPrinter(c),
			Check:    true,
			Progress: func(p zoneload.Progress) {
				if c.Bool("quiet") || time.Since(shown) < time.Second {
					return
				}
				shown = time.Now()
				output.Notice(c, "%s: %d of %d records sent", p.Source.Path, p.Sent, p.Total)
			},
			Signing:        output.SigningProgress(c),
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
				output.Warning(c, "%s: ignored the owners and leases with which the file marks %s; to restore them, use --with-owners",
					o.Source.Path, operator.Count(len(o.Marked), "record"))
			default:
				if err := restoreMarks(ctx, c, node, &o); err != nil {
					o.Err = fmt.Errorf("zone %s was loaded, but some records lack their owners and leases: %w", o.Zone, err)
				}
			}
			if o.Err != nil {
				told = o.Err
			}
			output.Loaded(c, o)
			if o.Err == nil && !o.Unchanged && c.IsSet("wait") {
				loaded = append(loaded, output.ZoneSerial{Zone: o.Zone.String(), Serial: o.Serial})
			}
		})
		if told != nil && (err == nil || errors.Is(told, err)) {
			return exit.QuietError{}
		}
		if err != nil {
			return err
		}
		return command.WaitForSecondaries(c, node, loaded...)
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
		output.Notice(c, "no leader; retrying for %s (--retry-for)", c.Duration(option.RetryFor))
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

// zoneSources returns the zone files named by the arguments. It warns of files in directories that
// are not zone files. Files may include any file, since the user who runs the command can read them
// anyway.
func zoneSources(c *cli.Context) ([]zoneload.Source, error) {
	found, err := zoneload.FindSources(c.Args().Slice())
	for _, left := range found.LeftOut {
		output.Warning(c, "%s", left)
	}
	for i := range found.Sources {
		found.Sources[i].IncludeAny = true
	}
	return found.Sources, err
}

// warnTooMany warns of RRsets with more records than BIND accepts.
func warnTooMany(c *cli.Context, content *draft.Content) {
	for set := range content.RRsets() {
		if len(set.Data) > zonefile.MaxRecordsPerType {
			output.Warning(c, "%s", zonefile.TooManyRecords(set.Owner, set.Type))
		}
	}
}
