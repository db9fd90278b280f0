package restore

import (
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/leases"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/backup"
	"github.com/eider-dns/eider/store/record"
)

// Options are the choices of the user. Messages refer to them by the flags of `eider restore`.
type Options struct {
	Exact           bool          // remove the zones, keys and access rules that the backup lacks; requires SelectAll
	WithSettings    bool          // set the settings of the cluster; requires SelectAll
	WithCredentials bool          // add the users and tokens that the cluster lacks; requires SelectAll
	WithoutKeys     bool          // continue if the cluster cannot decrypt the keys of signed zones
	DryRun          bool          // the node is a sandbox
	Patience        time.Duration // maximum wait for a leader, for each request
}

// Output receives the progress of a restore.
type Output struct {
	Noticef func(format string, a ...any) // a warning, or a failure that does not end the restore
	Loaded  func(zoneload.Loaded)
	Kept    func(apex record.Name, serial uint32, reason string) // a zone whose content is not restored
	Signing func(progress string)                                // see draft.Sender
}

// Restorer restores one backup, once. The keys of its maps are the new names of zones, in lower
// case.
type Restorer struct {
	opts   Options
	out    Output
	node   *client.Client
	isTest bool // see Verify

	// The backup, and the selection from it.
	path       string
	file       *backup.File
	view       *store.View                // of file
	isWhole    bool                       // see SelectAll
	savedZones map[record.Name]*savedZone // all selected zones
	zones      []*savedZone               // the selected zones in order, without those whose load has failed

	// The results of inspectCluster.
	level          uint16                       // feature level of the cluster
	clocks         leases.Comparison            // see readClocks
	startTime      time.Time                    // by the clocks of the nodes
	isSameCluster  bool                         // the backup is from this cluster
	currentZones   map[record.Name]*currentZone // selected zones that exist in the cluster
	keysUnreadable map[record.Name]bool         // signed zones whose keys cannot be decrypted
	earlyZones     map[record.Name]bool         // see checkAccessLimits
	workingKeys    []record.Name                // see access.RestoreOptions
	allZones       record.Name                  // the catalog that new zones join; empty if there is none
	keptMembers    map[record.Name]bool         // see inspectAllZones
	copyRules      []access.Rule                // see planCopy

	// The state that steps pass to later steps.
	failures         int
	failedZones      map[record.Name]bool            // zones that could not be loaded or deleted
	leaseEnds        map[recordID]int64              // see findLeaseEnds
	deferredLeases   map[recordID]bool               // see leasesForContent
	loadedCatalogs   map[record.Name]zoneload.Loaded // see printCatalog
	onlyLoad         *zoneload.Loaded                // see printOnlyLoad
	changedMore      bool                            // a step other than a load has changed something
	isAccessDeferred bool                            // finishAccess has keys or access rules to remove

	// The cache of currentState. Both are set, or neither.
	currentFile *backup.File
	currentView *store.View
}

// Open verifies a backup. The caller selects zones, calls Run or Verify, and then Close.
func Open(path string, opts Options, out Output) (*Restorer, error) {
	file, err := backup.Open(path, "")
	if err != nil {
		return nil, err
	}
	r := newRestorer(file)
	r.path, r.opts, r.out = path, opts, out
	return r, nil
}

func newRestorer(file *backup.File) *Restorer {
	return &Restorer{
		file: file, view: file.Store.View(),
		savedZones: map[record.Name]*savedZone{}, currentZones: map[record.Name]*currentZone{},
		keysUnreadable: map[record.Name]bool{}, failedZones: map[record.Name]bool{},
		loadedCatalogs: map[record.Name]zoneload.Loaded{},
	}
}

// File returns the backup. It is valid until Close.
func (r *Restorer) File() *backup.File { return r.file }

// Close removes all temporary copies.
func (r *Restorer) Close() error {
	r.discardCurrent()
	r.view.Close()
	return r.file.Close()
}
