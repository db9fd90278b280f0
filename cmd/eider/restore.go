package main

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/leases"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/backup"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
	"github.com/eider-dns/eider/store/suggest"
)

// maxSettingsData is the maximum size of the settings in one change, in bytes. It is far below
// record.MaxChange.
const maxSettingsData = 64 << 10

// leaderRetryInterval is the interval between attempts while there is no leader.
const leaderRetryInterval = 200 * time.Millisecond

// restorePatience is the default of --retry-for.
const restorePatience = time.Minute

const flagWithCredentials = "with-credentials"

func restoreCommand() *cli.Command {
	return localCommand("restore", "restore a backup into a new or existing cluster", "FILE",
		helpText("The command first verifies the backup, and that the cluster can decrypt the keys of signed zones: "+
			"every node needs the secret_file of the original cluster.\n"+
			"Then it restores each zone on all nodes. "+
			"The records of a zone change at once, with a new serial that is later than any it may have had since the backup,\n"+
			"so that secondaries transfer it. Keys, access rules, settings, owners, leases and drained addresses are restored, too. "+
			"Zones that are not in the backup are kept with their rules, and so are newer keys,\n"+
			"unless --exact is set. Concurrent changes to a zone are lost. "+
			"Users and tokens need --with-credentials, so that revoked ones stay revoked. "+
			"You can repeat the command after an interruption.\n"+
			"In a terminal it asks before it replaces or deletes zones. At the end it lists what was not restored.\n"+
			"With --zone it restores only that zone and its settings, without keys and access rules. "+
			"The zone may already have been deleted when the backup was made.",
			"eider restore --dry-run eider.backup",
			"eider restore eider.backup",
			"eider restore --with-credentials eider.backup",
			"eider restore --exact eider.backup",
			"eider restore --zone example.com eider.backup",
			"eider restore --zone example.com --as old.example.com eider.backup"),
		connectionFlags(jsonFlag(),
			&cli.StringSliceFlag{Name: "zone", Usage: "restore only the zone `NAME`; repeatable"},
			stringFlag("as", "restore the zone as `NEWNAME`, unsigned; the existing zone is kept"),
			boolFlag("exact", "remove zones, keys, keytab entries and access rules that are not in the backup"),
			boolFlag(flagWithCredentials, "also restore the users and tokens that the cluster lacks, even if they were revoked"),
			boolFlag("yes", "replace existing zones without asking for confirmation", "y"),
			boolFlag(withoutKeys,
				"continue without the secret_file of the backup: signed zones keep their old signatures, which are not renewed"),
			retryFlag(restorePatience)),
		restore)
}

func restore(c *cli.Context) error {
	if err := checkArgs(c, 1, 1, "FILE"); err != nil {
		return err
	}
	return withRestorer(c, func(r *restorer) error {
		r.withCredentials = c.Bool(flagWithCredentials)
		return withNode(c, func(ctx context.Context, node *client.Client) error {
			r.node = node
			return r.restoreAndReport(ctx)
		})
	})
}

// withRestorer opens the backup that the argument names, and calls do with a restorer that has no
// node yet. It then removes all temporary copies.
func withRestorer(c *cli.Context, do func(*restorer) error) error {
	defer surviveLostTerminal(c)()
	f, err := backup.Open(c.Args().First(), "")
	if err != nil {
		return err
	}
	r := &restorer{
		c: c, file: f, view: f.Store.View(), patience: c.Duration(flagRetryFor),
		savedZones: map[record.Name]*savedZone{}, currentZones: map[record.Name]*currentZone{},
		keysUnreadable: map[record.Name]bool{}, failedZones: map[record.Name]bool{},
		loadedCatalogs: map[record.Name]zoneload.Loaded{},
	}
	zones, err := zonesToRestore(c, r.view)
	for i := range zones {
		r.zones, r.savedZones[zones[i].Apex.Lower()] = append(r.zones, &zones[i]), &zones[i]
	}
	if err == nil {
		err = do(r)
	}
	r.discardCurrent()
	r.view.Close()
	return cmp.Or(err, f.Close())
}

// surviveLostTerminal lets the command remove its temporary copies if its terminal or the reader of
// its output is gone: until stop is called, SIGHUP cancels c.Context, and SIGPIPE has no effect.
// SIGPIPE must not cancel it, since a broken connection to a node raises that signal, too.
func surviveLostTerminal(c *cli.Context) (stop func()) {
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	stopHangUp := func() {}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		c.Context, stopHangUp = signal.NotifyContext(c.Context, syscall.SIGHUP)
	}
	return func() {
		stopHangUp()
		signal.Stop(brokenPipe)
	}
}

// restorer restores a backup. The keys of its maps are the new names of zones, in lower case.
type restorer struct {
	c              *cli.Context
	node           *client.Client
	file           *backup.File
	view           *store.View       // of file
	zones          []*savedZone      // zones to restore
	startTime      time.Time         // by the clocks of the nodes
	clocks         leases.Comparison // see readClocks
	level          uint16            // feature level of the cluster
	savedZones     map[record.Name]*savedZone
	currentZones   map[record.Name]*currentZone // zones that exist in the cluster
	isSameCluster  bool                         // the backup is from this cluster
	keysUnreadable map[record.Name]bool         // signed zones whose keys cannot be decrypted
	failedZones    map[record.Name]bool         // zones that could not be loaded or deleted
	earlyZones     map[record.Name]bool         // see checkAccessLimits
	workingKeys    []record.Name                // see access.RestoreOptions
	leaseEnds      map[recordID]int64           // see findLeaseEnds
	copyRules      []access.Rule                // see planCopy
	deferredLeases map[recordID]bool            // see leasesForContent
	failures       int

	loadedCatalogs map[record.Name]zoneload.Loaded // see printCatalog

	patience        time.Duration // see retryWithoutLeader
	withCredentials bool
	isTest          bool // the node is a temporary one

	isAccessDeferred bool         // finishAccess has keys or access rules to remove
	currentFile      *backup.File // see currentState
	currentView      *store.View
}

// isWhole reports whether the whole backup is restored, and not only some zones.
func (r *restorer) isWhole() bool { return len(r.c.StringSlice("zone")) == 0 }

// currentZone is the current state of a zone that is to be restored.
type currentZone struct {
	serial          uint32
	isSigned        bool // signed by this cluster
	becameSecondary bool // secondary now but not in the backup: it becomes primary with its content
	keepsContent    bool // the content comes from another source now and in the backup, so it is not restored
	isSecondary     bool
	awaitsTransfer  bool   // a secondary without data, which gets that of the backup
	guard           string // in the format of `zone set`; empty if there is none
}

// upToDateNode returns the client for a read after which the node has all acknowledged changes,
// even if it lagged behind.
func (r *restorer) upToDateNode() *client.Client {
	return r.node.WithLevel(client.Level{Consistency: client.Linearizable, Wait: r.patience})
}

// inspectCluster reads the current state of the zones and checks whether the backup can be
// restored. It changes nothing.
func (r *restorer) inspectCluster(ctx context.Context) error {
	var here []record.Name
	_, err := r.upToDateNode().Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		if err == nil && r.savedZones[apex.Lower()] != nil {
			here = append(here, apex)
		}
		return err
	})
	for _, apex := range here {
		if err != nil {
			return err
		}
		if zone := r.savedZones[apex.Lower()]; !apex.Equal(zone.originalName) {
			return fmt.Errorf("--as: zone %s already exists; nothing was changed. If it is the copy from an interrupted restore, "+
				"delete it with `%s` and repeat the command", apex, suggest.Command("eider zone delete %v", apex))
		}
		var now client.ZoneDetail
		now, err = r.node.Zone(ctx, apex)
		r.currentZones[apex.Lower()] = r.compareZone(&now, r.savedZones[apex.Lower()])
	}
	if err != nil {
		return err
	}
	if r.level, err = r.node.FeatureLevel(ctx); err != nil { // a new cluster accepts only small changes until its feature level is set
		return err
	}
	if _, err := r.currentState(ctx); err != nil {
		return err
	}
	r.isSameCluster = r.currentFile.ClusterID == r.file.ClusterID
	if err := r.readClocks(ctx); err != nil {
		return err
	}
	if err := r.checkKeys(ctx); err != nil {
		return err
	}
	if err := r.checkLimits(ctx); err != nil {
		return err
	}
	if !r.isWhole() {
		return r.inspectRestrictions(ctx)
	}
	if r.isTest { // it has no keys to keep; see restoreForTest
		return nil
	}
	return r.inspectTSIGKeys(ctx)
}

// checkLimits returns an error if the entries that zones depend on, such as views and access rules,
// do not fit next to those that remain.
func (r *restorer) checkLimits(ctx context.Context) error {
	current, err := r.currentState(ctx)
	if err != nil {
		return err
	}
	for _, kind := range r.savedLists(slots.BeforeZones) {
		err = cmp.Or(err, cmp.Or(kind.PlanRestore(current, r.view, !r.isWhole()).Errors...))
	}
	if err == nil && r.isWhole() {
		err = r.checkAccessLimits(current)
	}
	return prefixError("nothing was changed", err)
}

func (r *restorer) compareZone(now *client.ZoneDetail, zone *savedZone) *currentZone {
	set := make(map[string]string)
	for _, s := range now.Settings {
		if s.Set {
			set[s.Key] = s.Value
		}
	}
	pulled, was := set["primaries"] != "", r.setting(zone, record.ZoneSecondary) != nil
	// A new secondary zone has serial 0 even before the node has marked it as expired.
	isEmpty := now.Secondary != nil && now.Secondary.Expires == 0 && (now.Secondary.Expired || now.Serial == 0)
	isProducer := !pulled && set["catalog"] == record.CatalogProducer
	here := &currentZone{serial: now.Serial, isSigned: set["dnssec"] != "", guard: set["guard"]}
	here.isSecondary, here.becameSecondary = pulled, pulled && !was
	if pulled && was {
		here.awaitsTransfer = isEmpty && !r.neverTransferred(zone)
		here.keepsContent = !here.awaitsTransfer
	} else {
		here.keepsContent = isProducer && r.isCatalogProducer(zone)
	}
	return here
}

// keepsContent reports whether the content of an existing zone is not restored.
func (r *restorer) keepsContent(zone *savedZone) bool {
	here := r.currentZones[zone.Apex.Lower()]
	return here != nil && here.keepsContent
}

// currentGuard returns the guard of a zone before the restore; empty if it had none.
func (r *restorer) currentGuard(zone *savedZone) string {
	if here := r.currentZones[zone.Apex.Lower()]; here != nil {
		return here.guard
	}
	return ""
}

// forceProposer overrides the guards of zones: a restore is meant to replace their content.
func (r *restorer) forceProposer() operator.Proposer {
	return operator.ChangeOptions{Force: true}.WrapProposer(r.node)
}

// run restores the backup. Failures that do not end it are printed and counted.
func (r *restorer) run(ctx context.Context) error {
	whole, exact, hasEarlyZones := r.isWhole(), r.c.Bool("exact"), len(r.earlyZones) > 0
	for _, step := range []struct {
		wanted bool
		do     func(context.Context) error
	}{
		{true, r.warnPendingChanges},
		{!r.isTest, r.warnUnconfirmedInBackup},
		{true, r.warnOtherZoneKeys},
		{true, r.findLeaseEnds},
		{true, r.startGracePeriod}, // before the loads, which restore some leases
		{true, r.restrictCopy},
		{true, func(ctx context.Context) error { return r.restoreLists(ctx, slots.BeforeZones) }},
		{true, r.restoreGeoIP},
		{whole, r.restoreOverrides}, // before the zones, which would otherwise serve drained addresses for a moment
		{hasEarlyZones && exact, func(ctx context.Context) error { return r.removeExtraZones(ctx, true) }},
		{hasEarlyZones, func(ctx context.Context) error { return r.loadZones(ctx, true) }},
		{whole, r.restoreAccess}, // before the zones, which would otherwise be public for a moment
		{true, func(ctx context.Context) error { return r.loadZones(ctx, false) }},
		{true, r.startGracePeriod},
		{true, r.addDeferredLeases},
		{true, r.restoreComments}, // before the owners, which disabled records have, too
		{true, r.restoreOwners},   // before reverse=auto, which would take automatic PTR records for manual ones
		{true, r.restoreZoneSettings},
		{!r.maySetGuards(), r.reportGuards},
		{true, r.publishCatalogs},
		{true, r.restoreSigning},
		{whole, func(ctx context.Context) error { return r.restoreLists(ctx, slots.AfterZones) }},
		{exact, r.removeExtraKeytabs},
		{whole && !r.isTest, r.warnOfUnusableKeytabs},
		{whole, r.restoreOverrides}, // again, since the leader removes those that no pool has used for a while
		{whole, r.restoreCleanup},
		{exact, func(ctx context.Context) error { return r.removeExtraZones(ctx, false) }},
		{whole, r.finishAccess}, // last, since the replaced and deleted zones would otherwise be public for a moment
		// After the access rules, of which newer ones may name a token or user of the backup.
		{r.withCredentials, func(ctx context.Context) error { return r.restoreLists(ctx, slots.WithCredentials) }},
		{true, r.startGracePeriod}, // again, since clients may only now be able to renew
		{whole, func(ctx context.Context) error { return r.restoreLists(ctx, slots.AtEnd) }},
	} {
		if !step.wanted {
			continue
		}
		if err := step.do(ctx); err != nil {
			return err
		}
	}
	return nil
}

// loadZones restores the content of the early zones, or of the others.
func (r *restorer) loadZones(ctx context.Context, early bool) error {
	loader := draft.Loader{
		Sender: draft.Sender{Proposer: r.forceProposer(), Patience: r.patience},
	}
	if !r.isTest {
		loader.Signing = signingProgress(r.c)
	}
	for _, zone := range slices.Clone(r.zones) {
		here := r.currentZones[zone.Apex.Lower()]
		switch {
		case r.earlyZones[zone.Apex.Lower()] != early:
			continue
		case here == nil && r.neverTransferred(zone): // loading it would make it answer queries before it is a secondary
			if err := r.createSecondary(ctx, zone); err != nil {
				return err
			}
			continue
		case here != nil && here.keepsContent:
			if here.isSecondary && !r.isTest {
				r.printKeptSecondary(zone, here)
			}
			continue
		}
		isLoaded, err := r.hasSavedVersion(ctx, zone)
		z := r.draftZone(zone)
		switch {
		case err != nil:
		case isLoaded:
			z.Result = record.Result{Status: record.Unchanged, Zones: []record.ZoneSerial{{Zone: zone.Apex, Serial: zone.Serial}}}
			err = z.Done(z)
		default:
			err = loader.Load(ctx, z, r.zoneContent(zone))
		}
		if err != nil {
			return err
		}
	}
	return loader.Flush(ctx)
}

// draftZone returns the new state of a zone. It has no preconditions, since a restore discards all
// changes after the backup.
func (r *restorer) draftZone(zone *savedZone) *draft.Zone {
	from := r.c.Args().First()
	flags := record.OpLenient
	if here := r.currentZones[zone.Apex.Lower()]; here != nil && here.awaitsTransfer || r.becomesSecondary(zone) {
		flags |= record.OpPulled // the zone gets the serial of its primary
	}
	return &draft.Zone{
		Apex: zone.Apex, Flags: flags, By: record.EscapeAuthor("backup " + from),
		More: append(r.settingsForContent(zone.Apex), r.leasesForContent(zone)...),
		Done: func(z *draft.Zone) error {
			o := zoneload.LoadedZone(zoneload.Source{Path: from}, z)
			if o.Err != nil {
				r.failures++
				r.failedZones[zone.Apex.Lower()] = true
				r.zones = slices.DeleteFunc(r.zones, func(z *savedZone) bool { return z == zone }) // skip the remaining steps
			} else {
				o.Note = cmp.Or(o.Note, r.remainingSteps(zone))
			}
			switch {
			case r.isTest && o.Err != nil:
				printNotice(r.c, "restore: %v", o.Err)
			case r.isTest:
			case o.Err == nil && r.isCatalogProducer(zone):
				r.loadedCatalogs[zone.Apex.Lower()] = o
			default:
				printLoaded(r.c, o)
			}
			return nil
		},
	}
}

// removeExtraZones deletes the zones that are not in the backup: the early ones, or the others.
func (r *restorer) removeExtraZones(ctx context.Context, early bool) error {
	var extra []record.Name
	_, err := r.node.Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		if err == nil && r.savedZones[apex.Lower()] == nil && r.earlyZones[apex.Lower()] == early {
			extra = append(extra, apex)
		}
		return err
	})
	if err != nil {
		return err
	}
	// Members must leave a catalog before it can be deleted.
	for _, op := range [2]record.Op{{Kind: record.OpZoneSetting, Type: record.ZoneMember}, {Kind: record.OpZoneDelete}} {
		for _, apex := range extra {
			op.Owner = apex
			before := r.failures
			if err := r.propose(ctx, "removal of zone "+apex.String(), []record.Op{op}); err != nil {
				return err
			}
			if r.failures > before {
				r.failedZones[apex.Lower()] = true
			}
		}
	}
	return nil
}

// propose proposes a change and prints a refusal; what describes the change.
func (r *restorer) propose(ctx context.Context, what string, ops []record.Op) error {
	res, err := r.proposeChange(ctx, record.Change{Ops: ops})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	if res.Status == record.Refused {
		r.failures++
		printNotice(r.c, "restore: %s: %s", what, res.Reason)
	}
	return nil
}

// proposeChange proposes a change. It retries for up to --retry-for if there is no leader.
func (r *restorer) proposeChange(ctx context.Context, change record.Change) (record.Result, error) {
	var results []record.Result
	err := r.retryWithoutLeader(ctx, func() (err error) {
		results, err = r.forceProposer().Propose(ctx, []record.Change{change})
		return err
	})
	switch {
	case err != nil:
		return record.Result{}, err
	case len(results) != 1:
		return record.Result{}, operator.ErrNoResult
	}
	return results[0], nil
}

// chunkOps splits ops into parts that fit into one change each.
func chunkOps(ops []record.Op) iter.Seq[[]record.Op] {
	return func(yield func([]record.Op) bool) {
		for rest := ops; len(rest) > 0; {
			n := chunkLen(rest)
			if !yield(rest[:n:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// chunkLen returns the number of ops in the first part of chunkOps. It keeps the two ops that
// disable a served record together.
func chunkLen(ops []record.Op) (n int) {
	disables := func(n int) bool { return ops[n-1].Kind == record.OpRemove && ops[n].Kind == record.OpNote }
	for size := 0; n < len(ops) && (size < maxSettingsData || disables(n)); n++ {
		size += opSize(&ops[n])
	}
	return n
}

// opSize returns an upper estimate of the encoded size of an op in bytes.
func opSize(op *record.Op) int {
	size := opOverhead + len(op.Zone) + len(op.Owner)
	for _, d := range op.Data {
		size += len(d)
	}
	return size
}
