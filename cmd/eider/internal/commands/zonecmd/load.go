package zonecmd

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func loadZones(c *cli.Context) error {
	switch {
	case c.IsSet(flagWithOwners) && c.IsSet("from-primary"):
		return cmdline.Errorf(c, "--with-owners cannot be combined with --from-primary")
	case c.IsSet("from-primary"):
		return loadFromPrimary(c)
	case c.IsSet("key"), c.IsSet("ca-file"):
		return cmdline.Errorf(c, "--key and --ca-file require --from-primary")
	}

	sources, err := sourcesOrZoneAndFile(c)
	if err != nil {
		return err
	}

	return command.WithNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
		return loadFiles(operator.WithZoneFile(ctx), c, node, sources)
	})
}

// loadFiles loads zone files, and prints the result of each zone.
func loadFiles(ctx context.Context, c *cli.Context, node *client.Client, sources []zoneload.Source) error {
	defer reportNoLeader(ctx, c, node)()

	loader := newFileLoader(ctx, c, node)
	numbers := changeNumbers{node: node}
	var lastPrinted error
	var awaited []output.ZoneSerial
	err := loader.Load(ctx, sources, func(loaded zoneload.Loaded) {
		if loaded.Err == nil && !loaded.Unchanged {
			if loaded.Change == 0 && output.DryRunOf(c) == nil {
				loaded.Change = numbers.of(ctx, &loaded)
			}
		}
		if loaded.Marks != nil && loaded.Marks.NeedsFurtherChanges() {
			loaded.Change = 0 // no single undo reverses all changes
			loaded.Err = loaded.Marks.Finish(ctx, node)
		}
		if loaded.Err != nil {
			lastPrinted = loaded.Err
		}

		output.Loaded(c, loaded)
		isSkipped := loaded.Unchanged && loader.IfAbsent
		if loaded.Err == nil && !isSkipped && c.IsSet("wait") {
			awaited = append(awaited, output.ZoneSerial{Zone: loaded.Zone.String(), Serial: loaded.Serial})
		}
	})

	if lastPrinted != nil && (err == nil || errors.Is(lastPrinted, err)) {
		return exit.QuietError{}
	}
	if err != nil {
		return err
	}
	return command.WaitForSecondaries(c, node, awaited...)
}

// newFileLoader returns a loader with the options of the command line.
func newFileLoader(ctx context.Context, c *cli.Context, node *client.Client) *zoneload.Loader {
	lastProgress := time.Now()
	printProgress := func(p zoneload.Progress) {
		if c.Bool("quiet") || time.Since(lastProgress) < time.Second {
			return
		}
		lastProgress = time.Now()
		output.Notice(c, "%s: %d of %d records sent", p.Source.Path, p.Sent, p.Total)
	}

	loader := &zoneload.Loader{
		Proposer:          option.OfChange(c).WrapProposer(node),
		IfAbsent:          c.Bool("if-absent"),
		Lenient:           c.Bool("lenient"),
		Marked:            markOptions(c).Adopt,
		SkipsInvalidMarks: markOptions(c).Ignore,
		Strict:            c.Bool("strict"),
		RetryFor:          c.Duration(option.RetryFor),
		Warn:              output.WarningPrinter(c),
		Check:             true,
		Progress:          printProgress,
		Signing:           output.SigningProgress(c),
		KeepsAutomatic:    automaticPTRKeeper(ctx, node),
		PlanMarks:         markPlanner(c, node),
		Current:           localRecordsReader(node),
	}
	if !c.Bool("force") && !loader.IfAbsent { // a missing zone cannot have concurrent changes
		loader.Held = (&zoneload.VersionReader{Node: node}).Held
	}
	return loader
}

// leaderPollInterval is the interval between checks for a leader.
const leaderPollInterval = time.Second

// reportNoLeader checks in the background whether there is a leader, and prints a notice once if
// there is none. The caller must call end.
func reportNoLeader(ctx context.Context, c *cli.Context, node *client.Client) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	reportIfLeaderless := func() (hasReported bool) {
		st, err := node.Status(ctx)
		if err != nil || st.Leader != "" {
			return false
		}
		output.Notice(c, "no leader; retrying for %s (--retry-for)", c.Duration(option.RetryFor))
		return true
	}
	if reportIfLeaderless() {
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
				if reportIfLeaderless() {
					return
				}
			}
		}
	}()
	return func() { cancel(); <-ended }
}

// changeNumbers finds the numbers for `eider undo` of new zones that were loaded together. The result of
// such a load has none, since each zone is a change of its own in the history.
type changeNumbers struct {
	node   *client.Client
	index  uint64            // of the log entry that byZone describes
	byZone map[string]uint64 // by name in lower case
}

var errEarlierEntry = errors.New("the history has reached an earlier log entry")

// of returns the number of the change that has created a zone, or 0.
func (n *changeNumbers) of(ctx context.Context, loaded *zoneload.Loaded) uint64 {
	if n.index != loaded.Index {
		n.index = loaded.Index
		n.byZone = map[string]uint64{}
		_, _ = n.node.Changes(ctx, history.Filter{Before: n.index + 1}, n.add) // the load has succeeded in any case
	}
	return n.byZone[loaded.Zone.Lower().String()]
}

func (n *changeNumbers) add(entry history.ChangeEntry) error {
	if entry.Index < n.index {
		return errEarlierEntry
	}
	if entry.Index == n.index && entry.Start && entry.From == 0 {
		n.byZone[strings.ToLower(entry.Zone)] = entry.Change
	}
	return nil
}
