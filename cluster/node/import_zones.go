package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/node/narration"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// progressInterval is the interval between progress messages of a long import.
const progressInterval = 5 * time.Second

// localInput loads the zone files of the settings and executes the lines of standard input.
type localInput struct {
	settings     *Settings
	log          *slog.Logger
	raft         *deferredRaft
	store        *store.Store
	proposer     *deferredProposer
	dns          *server.Server
	admin        *admin.Server
	activeConfig func() *activeConfig
	autoZone     func(*config.Config) bool
}

// importZones loads the zone files of -z, each once. It waits for the cluster without a time limit.
func (l *localInput) importZones(ctx context.Context) (narration.Import, error) {
	if len(l.settings.Zones) == 0 {
		return narration.Import{}, nil
	}

	sources, err := l.findZoneFiles()
	if err != nil {
		return narration.Import{}, err
	}

	// A node with an invalid file should exit at once, not after the cluster has become available.
	if l.settings.Strict {
		for _, source := range sources {
			if err := zoneload.ReadSource(source, l.settings.Lenient); err != nil {
				return narration.Import{}, err
			}
		}
	}

	loader := l.newLoader()
	unsilenced := cmp.Or(l.settings.UnsilencedLog, l.settings.Log).With(slog.String("node", l.settings.Node.ID))
	results := importLog{log: l.log, unsilenced: unsilenced}
	err = loader.Import(consensus.AsStartupImport(ctx), l.store, sources, results.record)
	results.finish()
	if ctx.Err() != nil {
		return results.summary, nil
	}
	return results.summary, err
}

// findZoneFiles returns the zone files of the settings, and logs those that it skips. It fails only
// if Settings.Strict is set.
func (l *localInput) findZoneFiles() ([]zoneload.Source, error) {
	found, err := zoneload.FindSources(l.settings.Zones)
	if err = zoneload.WithoutExisting(err, l.hasZone); err != nil {
		l.log.Error("zone files skipped", slog.Any("err", err))
		if l.settings.Strict {
			return nil, err
		}
	}
	for _, skipped := range found.LeftOut {
		l.log.Warn("skipped files in a directory that are not zone files", slog.String("what", skipped.String()))
	}

	for i := range found.Sources {
		found.Sources[i].IncludeDirs = l.settings.Include
	}
	return found.Sources, nil
}

// newLoader returns a loader that logs warnings, and its progress at most once per progressInterval.
func (l *localInput) newLoader() zoneload.Loader {
	var lastProgress time.Time
	return zoneload.Loader{
		Proposer: l.proposer,
		Lenient:  l.settings.Lenient,
		Strict:   l.settings.Strict,
		Check:    true,
		Ready:    l.waitReady,

		Warn: func(w zonefile.Warning) { l.log.Warn("zone file", slog.String("what", w.String())) },
		Progress: func(p zoneload.Progress) {
			if time.Since(lastProgress) > progressInterval {
				lastProgress = time.Now()
				l.log.Info("zone loading", slog.String("file", p.Source.Path), slog.Int("records", p.Sent), slog.Int("of", p.Total))
			}
		},
		Signing: func(progress string) {
			if time.Since(lastProgress) > progressInterval {
				lastProgress = time.Now()
				l.log.Info("zone loading", slog.String("signatures", progress))
			}
		},
	}
}

// maxLoggedZones is the number of loaded zones, and of ignored files, that are logged individually.
// The rest is only counted.
const maxLoggedZones = 100

// importLog logs the results of an import: every error, but only a summary of many successes.
type importLog struct {
	log              *slog.Logger
	unsilenced       *slog.Logger
	summary          narration.Import
	existing, loaded int
	ignored          int             // skipped zones with a warning
	lastExisting     zoneload.Loaded // the last existing zone
}

func (il *importLog) record(l zoneload.Loaded) {
	file := slog.String("file", l.Source.Path)
	zone := slog.Any("zone", l.Zone)
	switch {
	case l.Err != nil && errors.Is(l.Err, context.Canceled):
	case errors.Is(l.Err, zonefile.ErrInclude):
		il.log.Error("zone file skipped", file,
			slog.Any("err", l.Err), slog.String("instead", "--include-dir DIR allows includes from more directories"))
	case l.Err != nil:
		il.log.Error("zone file skipped", file, slog.Any("err", l.Err))
	case l.Ignored != "":
		il.ignored++
		if il.ignored <= maxLoggedZones {
			il.unsilenced.Warn("zone file not imported", file, zone,
				slog.String("reason", l.Ignored), slog.String("compare", l.CompareCommand()), slog.String("replace", l.ReplaceCommand()))
		}
	case l.Unchanged:
		il.existing++
		il.lastExisting = l
	default:
		il.loaded++
		il.summary.AddLoaded(l.Zone.String(), l.Records)
		il.warnAboutMixedRRsets(&l)
		if l.Note != "" && il.loaded <= maxLoggedZones {
			il.log.Warn("zone file", slog.String("what", zonefile.Warning{File: l.Source.Path, What: l.Note}.String()))
		}
		if il.loaded <= maxLoggedZones {
			il.log.Info("zone loaded", file, zone, slog.Int("records", l.Records),
				slog.Uint64("serial", uint64(l.Serial)), slog.Uint64("index", l.Index), slog.Duration("took", l.Took))
		}
	}
}

// warnAboutMixedRRsets logs the records that a zone file has added to an RRset with records from
// input lines. A SET line would have replaced the records of the file.
func (il *importLog) warnAboutMixedRRsets(l *zoneload.Loaded) {
	file := slog.String("file", l.Source.Path)
	for _, rr := range l.Mixed {
		rrType := zonefile.TypeString(rr.Type)
		remove := suggest.Command("eider record remove %v %v %v", rr.Name, rrType, zonefile.FormatRData(rr.Type, rr.Data))
		il.unsilenced.Warn("zone file added a record beside typed ones", file,
			slog.Any("name", rr.Name), slog.String("type", rrType), slog.String("remove", remove))
	}
}

// finish logs the summary.
func (il *importLog) finish() {
	if il.loaded > maxLoggedZones {
		il.log.Info("more zones loaded", slog.Int("zones", il.loaded-maxLoggedZones))
	}
	if il.ignored > maxLoggedZones {
		il.unsilenced.Warn("more zone files not imported", slog.Int("zones", il.ignored-maxLoggedZones))
	}

	last := il.lastExisting
	il.summary.Skipped = il.existing
	switch il.existing {
	case 0:
	case 1:
		il.summary.SkippedFile = last.Source.Path
		il.summary.Compare = last.CompareCommand()
		il.log.Info("zone already exists, file skipped",
			slog.String("file", last.Source.Path), slog.Any("zone", last.Zone), slog.String("compare", il.summary.Compare))
	default:
		il.summary.Compare = "eider zone replace --dry-run ZONE FILE"
		il.log.Info("zones already exist, files skipped",
			slog.Int("zones", il.existing), slog.String("compare", il.summary.Compare))
	}
}

// waitReady waits until a leader is known and this node has applied all committed changes.
func (l *localInput) waitReady(ctx context.Context) error {
	_, err := l.admin.Wait(ctx, client.WaitFor{Leader: true})
	return err
}

// hasZone reports whether the local store contains a zone, which then need not be loaded.
func (l *localInput) hasZone(apex record.Name) bool {
	v := l.store.View()
	defer v.Close()
	z, ok := v.ZoneOf(apex)
	return ok && z.Apex.Equal(apex)
}

// autoZone reports whether input lines create missing zones. If auto_zone is unset, they do on a
// node that was started with a file of distributed-dns, whose users expect it.
func (n *Node) autoZone(c *config.Config) bool {
	return c.AutoZone || (!c.NoAutoZone && n.hasLegacyFile)
}

// waitForImport holds back a line on standard input until the zone files are loaded, since it may
// refer to their records. It fails like a change if the cluster has no leader.
func (l *localInput) waitForImport(ctx context.Context, imported <-chan struct{}) error {
	for {
		select {
		case <-imported:
			return nil
		case <-ctx.Done():
			return errChangeDuringStart
		case <-time.After(l.raft.ScaleTimeout(l.activeConfig().config.Timeouts.Propose)):
			if err := l.raft.get().CheckLeader(); err != nil {
				return err
			}
		}
	}
}

// delayFirstLines gives the other nodes more time to start before the first lines can fail. A script
// may start all nodes together, and write its lines at once.
func (l *localInput) delayFirstLines(ctx context.Context, imported <-chan struct{}) {
	c := l.activeConfig().config
	if !l.autoZone(c) {
		return
	}
	select {
	case <-imported:
	case <-time.After(c.Timeouts.Propose):
	case <-ctx.Done():
	}
}
