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

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/nameserver"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/backup"
	"github.com/eider-dns/eider/store/boltfile"
	"github.com/eider-dns/eider/store/disk"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/record"
)

// dataFiles opens and quarantines the files of the data directory. It is the only part that assigns
// resources: inspection and store.
type dataFiles struct {
	*resources
}

// openFiles inspects the data directory, quarantines unusable files, and opens the store. If the
// store is missing, it creates an empty one. An incomplete store is withheld (serveOnceCaughtUp).
func (d *dataFiles) openFiles() (err error) {
	dir := d.settings.Node.DataDir
	stored := datadir.StoreFacts{MayLackChanges: !isFinalCheckpoint(dir)}
	clean := takeCleanStop(dir, d.settings.Node.LogDir(dir))
	before := d.inspection
	stored.Membership = func() (datadir.Token, []byte) {
		found, _, _ := checkStore(dir) // store.Open reports errors
		return found.Cluster, found.Checkpoint.Configuration
	}
	if d.inspection, err = datadir.InspectWith(dir, d.settings.Node.ID, d.settings.Config, clean, d.log, stored); err != nil {
		return err
	}
	if before != nil {
		d.inspection.Aside = append(before.Aside, d.inspection.Aside...)
	}
	path := filepath.Join(dir, storeFile)
	if _, err := d.judgeStore(d.findStoreDamage(path, clean)); err != nil {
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
	if d.store.Applied() < max(d.inspection.CatchUpTo, 1) {
		d.store.SetWithheld(true)
	} else {
		close(d.proposer.serving)
	}
	return nil
}

// judgeStore passes the damage of the store, or the cluster of the open store, to the decision of the
// start. If the store cannot be used, judgeStore closes it, and moves it to quarantine or returns an error.
func (d *dataFiles) judgeStore(damage error) (isMoved bool, err error) {
	var cluster [16]byte
	if d.store != nil && damage == nil {
		if d.store.Applied() == 0 {
			return false, nil
		}
		cluster = d.store.Cluster()
	}
	reason, refusal := d.inspection.JudgeStore(damage, cluster)
	if reason == nil {
		return false, nil
	}
	if d.store != nil {
		refusal = errors.Join(refusal, d.store.Close())
	}
	dir := d.settings.Node.DataDir
	if err := cmp.Or(refusal, d.inspection.CheckDirectories()); err != nil {
		return false, err
	}
	if _, err := os.Lstat(filepath.Join(dir, storeFile)); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	a, err := storeQuarantineFor(reason)(dir, storeFile, reason, d.log)
	if err != nil {
		return false, fmt.Errorf("%w; quarantine failed: %w", reason, err)
	}
	if d.inspection.Discard != "" {
		a.Backup = d.backUpDiscarded(a)
	}
	d.inspection.Aside = append(d.inspection.Aside, a)
	return true, nil
}

// backUpDiscarded writes a backup next to a discarded store, so that `eider restore` can read the
// changes that only this node had. It returns its path, or "".
func (d *dataFiles) backUpDiscarded(a datadir.Aside) string {
	path, _ := filepath.Abs(filepath.Join(filepath.Dir(a.To), "discarded-"+a.At.Format(backupTime)+backupSuffix))
	header := backup.Header{Cluster: d.settings.Config.Cluster, Node: d.settings.Node.ID, Version: d.settings.Version}
	err := newfile.Replace(path, 0o600, func(w io.Writer) error {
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
	if c := d.proposer.get(); c != nil {
		c.NoteAside(a)
	}
}

// storeQuarantineFor is datadir.QuarantineFor for a store.
func storeQuarantineFor(reason error) datadir.QuarantineFunc {
	if errors.Is(reason, store.ErrDamaged) {
		return datadir.Quarantine
	}
	return datadir.QuarantineLeftBehind
}

// storeOptions attaches the access rules and client views to each state of the store, so that a
// query never combines the data of one state with the rules of another.
func (d *dataFiles) storeOptions() store.Options {
	var mu sync.Mutex // needed for the last view of a closed store
	var last *viewAttachment
	var lastRules *access.Snapshot
	var lastCatalogs, lastSettings uint64
	var catalogs []record.Name
	var lastViewsVersion []byte
	attach := func(v *store.View) any {
		mu.Lock()
		defer mu.Unlock()
		next := viewAttachment{}
		if last != nil {
			next = *last
		}
		rules := d.access.At(v)
		viewsVersion := v.Setting(record.SettingViews)
		hasGuards := last != nil && rules == lastRules && v.Catalogs() == lastCatalogs
		hasGuards = hasGuards && (v.Settings() == lastSettings || last.guards.MatchesSettings(v))
		lastSettings = v.Settings()
		if hasGuards && bytes.Equal(viewsVersion, lastViewsVersion) {
			return last
		}
		if !hasGuards {
			if last == nil || v.Catalogs() != lastCatalogs {
				catalogs = catalogsIn(v)
			}
			lastRules, lastCatalogs = rules, v.Catalogs()
			next.guards = rules.GuardsIn(v, catalogs, sendersOf)
		}
		if !bytes.Equal(viewsVersion, lastViewsVersion) || last == nil {
			lastViewsVersion = bytes.Clone(viewsVersion)
			next.views = d.viewTable(v)
		}
		last = &next
		return last
	}
	return store.Options{
		Disk: d.inspection.DataDir, LowMemory: d.settings.Node.Witness, ReadOnly: d.isReadOnly(), Panicked: d.reportPanic, Attach: attach,
	}
}

// reportPanic logs that a change was refused because of a bug.
func (d *dataFiles) reportPanic(reason string, stack []byte) {
	d.log.Error("change refused because of a bug; please report it", slog.String("reason", reason), slog.String("stack", string(stack)))
}

// viewTable returns the table that assigns clients to views.
func (d *dataFiles) viewTable(v *store.View) *views.Table {
	list := v.ClientViews()
	if !slices.ContainsFunc(list, func(v record.ClientView) bool { return v.HasLocations() }) {
		return views.New(list, nil)
	}
	places, err := countries.Load(v)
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
	guards *access.Guards // nil if everything is public
	views  *views.Table   // nil if there are no views
}

func attachmentOf(v nameserver.View) viewAttachment {
	if state, _ := v.(*store.View); state != nil {
		if a, _ := state.Attached().(*viewAttachment); a != nil {
			return *a
		}
	}
	return viewAttachment{}
}

// accessGuards and clientViews return the attachments of a state, or nil.
func accessGuards(v nameserver.View) *access.Guards { return attachmentOf(v).guards }

func clientViews(v nameserver.View) *views.Table { return attachmentOf(v).views }

// isReadOnly reports whether the node has started on a read-only disk.
func (res *resources) isReadOnly() bool { return res.inspection.ReadOnly != "" }

// isOnlyNode reports whether this was a single-node cluster at the start.
func (res *resources) isOnlyNode() bool { return res.inspection.IsAlone }
