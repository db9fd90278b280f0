package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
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
	"github.com/eider-dns/eider/store/boltfile"
	"github.com/eider-dns/eider/store/disk"
	"github.com/eider-dns/eider/store/record"
)

// openFiles inspects the data directory, quarantines unusable files, and opens the store. If the
// store is missing, it creates an empty one; queries are then refused until other nodes have
// restored the data.
func (n *Node) openFiles() (err error) {
	dir := n.settings.Node.DataDir
	stored := datadir.StoreFacts{MayLackChanges: !isFinalCheckpoint(dir)}
	clean := takeCleanStop(dir, n.settings.Node.LogDir(dir))
	before := n.inspection
	stored.Membership = func() (datadir.Token, []byte) {
		at, of, _, _ := checkStore(dir) // store.Open reports errors
		return of, at.Configuration
	}
	if n.inspection, err = datadir.InspectWith(dir, n.settings.Node.ID, n.settings.Config, clean, n.log, stored); err != nil {
		return err
	}
	if before != nil {
		n.inspection.Aside = append(before.Aside, n.inspection.Aside...)
	}
	path := filepath.Join(dir, storeFile)
	if n.inspection.Discard != "" {
		if err := n.discardStore(path); err != nil {
			return err
		}
	}
	if damage := n.findStoreDamage(path, clean); damage != nil {
		if err := n.quarantineStore(damage); err != nil {
			return err
		}
	}
	n.store, err = store.Open(path, n.storeOptions())
	if errors.Is(err, store.ErrDamaged) {
		if err = n.quarantineStore(err); err == nil {
			n.store, err = store.Open(path, n.storeOptions())
		}
	}
	if err != nil {
		return cmp.Or(datadir.ExplainReadError(err), err)
	}
	storeCluster, nodeCluster := n.store.Cluster(), n.inspection.Cluster
	isUnknown := storeCluster == ([16]byte{}) || nodeCluster == ([16]byte{})
	if isUnknown || storeCluster == nodeCluster || n.isOnlyNode() {
		return nil
	}
	err = fmt.Errorf("the store belongs to cluster %.4x, but this node to cluster %.4x", storeCluster, nodeCluster)
	if err := errors.Join(n.store.Close(), n.quarantineStore(err)); err != nil {
		return err
	}
	n.store, err = store.Open(path, n.storeOptions())
	return err
}

// findStoreDamage verifies the store before bbolt opens it. After a clean stop it checks only the
// pages whose damage would crash the process. Errors other than damage are left to store.Open.
func (n *Node) findStoreDamage(path string, clean bool) error {
	if clean && !errors.Is(boltfile.CheckBranches(path), boltfile.ErrDamaged) {
		return nil
	}
	start := time.Now()
	_, err := store.Verify(path)
	if errors.Is(err, store.ErrDamaged) {
		return err
	}
	if err == nil {
		n.log.Info("store verified after an unclean stop", slog.Duration("took", time.Since(start)))
	}
	return nil
}

// quarantineDamaged keeps a copy of a damaged file for analysis before it is rewritten. A foreign
// file is moved away, and kept for ever unless it is damaged.
func (n *Node) quarantineDamaged(path string, why error) {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return
	}
	quarantine := datadir.QuarantineLink
	if errors.Is(why, disk.ErrReplaced) {
		_, damage := store.Verify(path)
		quarantine = storeQuarantineFor(damage)
	}
	if n.inspection.DataDir.Check() != nil { // the rewrite fails as well
		return
	}
	a, err := quarantine(filepath.Dir(path), filepath.Base(path), why, n.log)
	if err != nil {
		n.log.Warn("failed to keep a copy of the damaged file", slog.Any("err", err))
		return
	}
	if c := n.proposer.get(); c != nil {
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

// discardStore quarantines a checkpoint that does not match the history of the recovered cluster.
func (n *Node) discardStore(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	a, err := datadir.QuarantineLeftBehind(filepath.Dir(path), storeFile, errors.New(n.inspection.Discard), n.log)
	if err != nil {
		return fmt.Errorf("quarantine %s: %w", storeFile, err)
	}
	n.inspection.Aside = append(n.inspection.Aside, a)
	return nil
}

// storeOptions attaches the access rules and client views to each state of the store, so that a
// query never combines the data of one state with the rules of another.
func (n *Node) storeOptions() store.Options {
	var mu sync.Mutex // needed for the last view of a closed store
	var last *viewAttachment
	var lastRules *access.Snapshot
	var lastCatalogs uint64
	var lastViewsVersion []byte
	attach := func(v *store.View) any {
		mu.Lock()
		defer mu.Unlock()
		next := viewAttachment{}
		if last != nil {
			next = *last
		}
		rules, viewsVersion := n.access.At(v), v.Setting(record.SettingViews)
		if last != nil && rules == lastRules && v.Catalogs() == lastCatalogs && bytes.Equal(viewsVersion, lastViewsVersion) {
			return last
		}
		if rules != lastRules || v.Catalogs() != lastCatalogs || last == nil {
			lastRules, lastCatalogs = rules, v.Catalogs()
			var catalogs []record.Name
			for zone := range v.ZoneSettings(record.ZoneCatalog) {
				catalogs = append(catalogs, zone.Apex)
			}
			next.guards = lastRules.Guards(catalogs)
		}
		if !bytes.Equal(viewsVersion, lastViewsVersion) || last == nil {
			lastViewsVersion = bytes.Clone(viewsVersion)
			next.views = n.viewTable(v)
		}
		last = &next
		return last
	}
	return store.Options{
		Disk: n.inspection.DataDir, LowMemory: n.settings.Node.Witness, ReadOnly: n.isReadOnly(), Panicked: n.reportPanic, Attach: attach,
	}
}

// reportPanic logs that a change was refused because of a bug.
func (n *Node) reportPanic(reason string, stack []byte) {
	n.log.Error("change refused because of a bug; please report it", slog.String("reason", reason), slog.String("stack", string(stack)))
}

// viewTable returns the table that assigns clients to views.
func (n *Node) viewTable(v *store.View) *views.Table {
	list := v.ClientViews()
	if !slices.ContainsFunc(list, func(v record.ClientView) bool { return v.HasLocations() }) {
		return views.New(list, nil)
	}
	places, err := countries.Load(v)
	if err != nil {
		n.log.Warn("failed to read the GeoIP database; views by country have no clients", slog.Any("err", err))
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
	state, _ := v.(*store.View)
	if state == nil {
		return viewAttachment{}
	}
	a, _ := state.Attached().(*viewAttachment)
	if a == nil {
		return viewAttachment{}
	}
	return *a
}

// accessGuards and clientViews return the attachments of a state, or nil.
func accessGuards(v nameserver.View) *access.Guards { return attachmentOf(v).guards }

func clientViews(v nameserver.View) *views.Table { return attachmentOf(v).views }

// isReadOnly reports whether the node has started on a read-only disk.
func (n *Node) isReadOnly() bool { return n.inspection.ReadOnly != "" }

// isOnlyNode reports whether this was a single-node cluster at the start.
func (n *Node) isOnlyNode() bool { return n.inspection.IsAlone }

var errOnlyStore = errors.New("this is the only node of its cluster, so no other node can restore the data")

// quarantineStore quarantines the store if other nodes can restore its content.
func (n *Node) quarantineStore(why error) error {
	switch {
	case errors.Is(why, errOnlyStore):
		return why
	case n.isOnlyNode():
		return fmt.Errorf("%w; %w: move %s away to rebuild it from the log, if that is complete; %s",
			why, errOnlyStore, storeFile, datadir.RestoreAdvice)
	}
	if err := n.inspection.CheckDirectories(); err != nil {
		return err
	}
	a, err := storeQuarantineFor(why)(n.settings.Node.DataDir, storeFile, why, n.log)
	if err != nil {
		return fmt.Errorf("%w; quarantine failed: %w", why, err)
	}
	n.inspection.Aside = append(n.inspection.Aside, a)
	return nil
}
