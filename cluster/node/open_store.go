package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/boltfile"
	"github.com/eider-dns/eider/store/util/disk"
)

// dataFiles opens and quarantines the files of the data directory.
type dataFiles struct {
	settings *Settings
	log      *slog.Logger
	raft     *deferredRaft
	access   *access.Cache

	// The results of openFiles.
	inspection *datadir.Inspection // its field Quarantined lists each quarantined file
	store      *store.Store
}

// openFiles inspects the data directory, quarantines unusable files, and opens the store. If the
// store is missing, it creates an empty one. An incomplete store is withheld (serveOnceCaughtUp).
func (d *dataFiles) openFiles() error {
	dir := d.settings.Node.DataDir

	// isFinalCheckpoint reads the record of the clean stop, so it must precede takeCleanStop, which
	// removes it.
	stored := datadir.StoreFacts{MayLackChanges: !isFinalCheckpoint(dir)}
	isCleanStop := takeCleanStop(dir, d.settings.Node.LogDir(dir))
	stored.Membership = func() (datadir.Token, []byte) {
		found, _, _ := checkStore(dir) // store.Open reports errors
		return found.Cluster, found.Checkpoint.Configuration
	}

	// If Start makes a second attempt, the files that the first one quarantined must stay listed.
	firstAttempt := d.inspection
	var err error
	if d.inspection, err = datadir.Inspect(dir, d.settings.Node.ID, d.settings.Config, isCleanStop, d.log, stored); err != nil {
		return err
	}
	if firstAttempt != nil {
		d.inspection.Quarantined = append(firstAttempt.Quarantined, d.inspection.Quarantined...)
	}

	if err := d.openStore(filepath.Join(dir, storeFile), isCleanStop); err != nil {
		return err
	}

	// An empty store is never complete, even if CatchUpTo is 0.
	if d.store.Applied() < max(d.inspection.CatchUpTo, 1) {
		d.store.SetWithheld(true)
	} else {
		close(d.raft.serving)
	}
	return nil
}

// openStore opens the store at path. It replaces an unusable one by an empty one.
func (d *dataFiles) openStore(path string, isCleanStop bool) (err error) {
	// The store is judged twice: before it is opened, since bbolt may crash on a damaged file, and
	// afterwards, when its cluster is known.
	if _, err := d.judgeStore(d.findStoreDamage(path, isCleanStop)); err != nil {
		return err
	}

	d.store, err = store.Open(path, d.storeOptions())
	if err == nil || errors.Is(err, store.ErrDamaged) {
		var isMoved bool
		isMoved, err = d.judgeStore(err)
		if isMoved {
			d.store, err = store.Open(path, d.storeOptions())
		}
	}

	if err != nil {
		return cmp.Or(datadir.ExplainReadError(err), err)
	}
	return nil
}

// judgeStore lets the inspection decide whether the store is usable. damage is the error of reading
// it, or nil; an open, undamaged store is judged by the cluster to which it belongs. If the store is
// unusable, judgeStore closes it, and either moves it to quarantine or returns an error.
func (d *dataFiles) judgeStore(damage error) (isMoved bool, err error) {
	var clusterID [16]byte // zero if unknown
	if d.store != nil && damage == nil {
		if d.store.Applied() == 0 {
			return false, nil
		}
		clusterID = d.store.Cluster()
	}

	reason, refusal := d.inspection.JudgeStore(damage, clusterID)
	if reason == nil {
		return false, nil
	}

	if d.store != nil {
		refusal = errors.Join(refusal, d.store.Close())
	}
	if err := cmp.Or(refusal, d.inspection.CheckDirectories()); err != nil {
		return false, err
	}
	return d.quarantineStore(reason)
}

// quarantineStore moves the file of the closed store to quarantine, if it exists.
func (d *dataFiles) quarantineStore(reason error) (isMoved bool, err error) {
	dir := d.settings.Node.DataDir
	if _, err := os.Lstat(filepath.Join(dir, storeFile)); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}

	quarantined, err := storeQuarantineFor(reason)(dir, storeFile, reason, d.log)
	if err != nil {
		return false, fmt.Errorf("%w; quarantine failed: %w", reason, err)
	}

	if d.inspection.Discard != "" {
		quarantined.Backup = d.backUpDiscarded(quarantined)
	}
	d.inspection.Quarantined = append(d.inspection.Quarantined, quarantined)
	return true, nil
}

// backUpDiscarded writes a backup next to a discarded store, so that `eider restore` can read the
// changes that only this node had. It returns its path, or "".
func (d *dataFiles) backUpDiscarded(a clusterinfo.Quarantined) string {
	path, _ := filepath.Abs(filepath.Join(filepath.Dir(a.To), "discarded-"+a.At.Format(backupTimeLayout)+backupSuffix))
	header := backup.Header{Cluster: d.settings.Config.Cluster, Node: d.settings.Node.ID, Version: d.settings.Version}
	err := atomicfile.Replace(path, 0o600, func(w io.Writer) error {
		_, err := backUpStoreFile(a.To, header, w)
		return err
	})
	if err != nil {
		d.log.Warn("failed to save the discarded store as a backup", slog.Any("err", err))
		return ""
	}
	return path
}

// findStoreDamage verifies the store before bbolt opens it. After a clean stop it checks only the
// pages whose damage would crash the process. Errors other than damage are left to store.Open.
func (d *dataFiles) findStoreDamage(path string, clean bool) error {
	if clean && !errors.Is(boltfile.CheckBranches(path), boltfile.ErrDamaged) {
		return nil
	}

	start := time.Now()
	_, err := store.Verify(path)
	if errors.Is(err, store.ErrDamaged) {
		return err
	}
	if err == nil {
		d.log.Info("store verified after an unclean stop", slog.Duration("took", time.Since(start)))
	}
	return nil
}

// quarantineDamaged keeps a copy of a damaged file for analysis before it is rewritten. A foreign
// file is moved away, and kept for ever unless it is damaged.
func (d *dataFiles) quarantineDamaged(path string, why error) {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return
	}

	quarantine := datadir.QuarantineLink
	if errors.Is(why, disk.ErrReplaced) {
		_, damage := store.Verify(path)
		quarantine = storeQuarantineFor(damage)
	}
	if d.inspection.DataDir.Check() != nil { // the rewrite fails as well
		return
	}

	a, err := quarantine(filepath.Dir(path), filepath.Base(path), why, d.log)
	if err != nil {
		d.log.Warn("failed to keep a copy of the damaged file", slog.Any("err", err))
		return
	}

	if c := d.raft.get(); c != nil {
		c.RecordQuarantined(a)
	}
}

// storeQuarantineFor is datadir.QuarantineFor for a store.
func storeQuarantineFor(reason error) datadir.QuarantineFunc {
	if errors.Is(reason, store.ErrDamaged) {
		return datadir.Quarantine
	}
	return datadir.QuarantineLeftBehind
}

// storeOptions returns the options for store.Open.
func (d *dataFiles) storeOptions() store.Options {
	attacher := &viewAttacher{files: d}
	return store.Options{
		Disk:      d.inspection.DataDir,
		LowMemory: d.settings.Node.Witness,
		ReadOnly:  d.isReadOnly(),
		Panicked:  d.reportPanic,
		Attach:    attacher.attach,
	}
}

// viewAttacher attaches the access rules and client views to each state of the store, so that a
// query never combines the data of one state with the rules of another. Most changes affect neither,
// so it remembers from what it has built the last attachment, and reuses that.
type viewAttacher struct {
	files *dataFiles

	mu   sync.Mutex      // needed for the last view of a closed store
	last *viewAttachment // nil before the first state

	// The sources of last.restrictions.
	rules           *access.Snapshot
	catalogs        []record.Name
	catalogsVersion uint64 // of catalogs
	settingsVersion uint64

	viewsVersion []byte // of last.views
}

// attach implements store.Options.Attach. It returns a *viewAttachment.
func (a *viewAttacher) attach(v *store.View) any {
	a.mu.Lock()
	defer a.mu.Unlock()

	isFirst := a.last == nil
	var next viewAttachment
	if !isFirst {
		next = *a.last
	}

	rules := a.files.access.At(v)
	viewsVersion := v.Setting(record.SettingViews)
	keepsRestrictions := !isFirst && a.areRestrictionsCurrent(v, rules)
	keepsViews := !isFirst && bytes.Equal(viewsVersion, a.viewsVersion)
	a.settingsVersion = v.Settings()
	if keepsRestrictions && keepsViews {
		return a.last
	}

	if !keepsRestrictions {
		if isFirst || v.Catalogs() != a.catalogsVersion {
			a.catalogs = catalogsIn(v)
		}
		a.rules = rules
		a.catalogsVersion = v.Catalogs()
		next.restrictions = rules.QueryRestrictionsIn(v, a.catalogs, sendersOf)
	}

	if !keepsViews {
		a.viewsVersion = bytes.Clone(viewsVersion)
		next.views = a.files.clientViewTable(v)
	}

	a.last = &next
	return a.last
}

// areRestrictionsCurrent reports whether the query restrictions of the last attachment are also those of v.
func (a *viewAttacher) areRestrictionsCurrent(v *store.View, rules *access.Snapshot) bool {
	if rules != a.rules || v.Catalogs() != a.catalogsVersion {
		return false
	}
	return v.Settings() == a.settingsVersion || a.last.restrictions.MatchesSettings(v)
}

// reportPanic logs that a change was refused because of a bug.
func (d *dataFiles) reportPanic(reason string, stack []byte) {
	d.log.Error("change refused because of a bug; please report it", slog.String("reason", reason), slog.String("stack", string(stack)))
}

// clientViewTable returns the table that assigns clients to views.
func (d *dataFiles) clientViewTable(v *store.View) *views.Table {
	list := v.ClientViews()
	if !slices.ContainsFunc(list, func(v record.ClientView) bool { return v.HasLocations() }) {
		return views.New(list, nil)
	}

	places, err := geoip.Load(v)
	if err != nil {
		d.log.Warn("failed to read the GeoIP database; views by country have no clients", slog.Any("err", err))
	}
	return views.New(list, places)
}

// The query path looks for these methods at run time, and would ignore a renamed one.
var _ interface {
	views.Source
	views.PoolSource
	Damaged() bool
} = (*store.View)(nil)

// viewAttachment is attached to each state of the store. It is immutable.
type viewAttachment struct {
	restrictions *access.QueryRestrictions // nil if everything is public
	views        *views.Table              // nil if there are no views
}

func attachmentOf(v server.View) viewAttachment {
	if state, _ := v.(*store.View); state != nil {
		if a, _ := state.Attached().(*viewAttachment); a != nil {
			return *a
		}
	}
	return viewAttachment{}
}

// queryRestrictions and clientViews return the attachments of a state, or nil.
func queryRestrictions(v server.View) *access.QueryRestrictions { return attachmentOf(v).restrictions }

func clientViews(v server.View) *views.Table { return attachmentOf(v).views }

// isReadOnly reports whether the node has started on a read-only disk.
func (d *dataFiles) isReadOnly() bool { return d.inspection.ReadOnly != "" }
