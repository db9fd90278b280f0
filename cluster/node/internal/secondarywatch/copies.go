// Package secondarywatch protects the secondaries of a cluster, and finds their problems. Copies compares
// their copies of catalogs with the cluster's, and Survey examines the settings that they depend on.
package secondarywatch

import (
	"context"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// A secondary deletes each zone that its catalog no longer lists, and it may have the last copy. A
// catalog must therefore only replace its own earlier versions. Any other copy is *foreign*.
//
// For example, a secondary has followed a trial cluster up to serial 5 of all-zones.invalid:
//  1. A new cluster connects it. Its catalog has the same name, and serial 2.
//  2. The leader reads the copy of the secondary, and health reports it as foreign.
//  3. New zones raise the serial to 6, and the secondary requests a transfer. The node refuses.
//  4. An operator saves the zones, and releases the catalog. That stores record.ZoneConfirmed.
//
// Each node reads a copy before its first transfer to that secondary, since the leader cannot read
// it before the secondary has the new key, and a transfer follows that within milliseconds.

const (
	// checkInterval is the shortest interval between the leader's checks of an unsettled copy. It grows
	// to maxCheckInterval. A settled copy is checked again after settledInterval.
	checkInterval    = 5 * time.Second
	maxCheckInterval = 5 * time.Minute
	settledInterval  = time.Hour
	// checkTimeout limits a check, including the transfer of the copy.
	checkTimeout = time.Minute
	// maxAdmitWait is the time for which a transfer waits for a check. It is above the time that a
	// silent secondary needs, and below the 5 seconds after which Knot DNS gives up.
	maxAdmitWait = 3 * time.Second
	// maxRunning is the number of checks that the leader runs at once.
	maxRunning = 32
)

// Options are the dependencies of Copies and ZoneComparer.
type Options struct {
	View func() *store.View
	// Query queries a secondary for the SOA record of a zone.
	Query func(context.Context, record.Zone, notify.Target) notify.SecondaryStatus
	// Transfer transfers a zone from a secondary.
	Transfer func(context.Context, record.Name, notify.Target) (iter.Seq[record.RRset], error)
	// HoldsRemovals reports whether a zone is a consumed catalog whose removals need a confirmation. It may be nil.
	HoldsRemovals func(record.Name) bool
	Jobs          *scheduling.Jobs // may be nil
}

// Copies knows the copies that NOTIFY targets have of the cluster's catalogs. It is safe for concurrent use.
type Copies struct {
	options Options
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	checks  sync.WaitGroup

	mu              sync.Mutex // guards the fields below, and those of each copyState
	states          map[copyKey]*copyState
	running         int           // number of checks that Run has started
	catalogs        []record.Name // see producers
	catalogsVersion uint64
}

type copyKey struct {
	content uint32 // ID of the catalog, which differs after it was created or loaded again
	to      notify.Target
}

// copyState is the result of the checks of one copy.
type copyState struct {
	last       client.CatalogCopy
	isSettled  bool // the secondary has responded, and its copy is not foreign
	isUnknown  bool // the last check got no serial, so a foreign copy may no longer exist
	isAdmitted bool // transfers need no further check
	// laterSerial is a serial that the leader has seen while the catalog had an earlier one. It stays
	// foreign after the catalog has passed it, even if the copy cannot be read.
	laterSerial *uint32

	firstSeen, checked time.Time
	catalogSerial      uint32        // at the last check
	isRunning          bool          // Run has started a check
	admitting          chan struct{} // closed at the end of the check for a transfer; nil if none runs
}

// NewCopies returns Copies, which must be closed before the store.
func NewCopies(o Options) *Copies {
	ctx, cancel := context.WithCancel(context.Background())
	return &Copies{options: o, ctx: ctx, cancel: cancel, states: map[copyKey]*copyState{}}
}

// Close ends the running checks.
func (c *Copies) Close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.checks.Wait()
}

func isProducer(view *store.View, apex record.Name) bool {
	return string(view.ZoneSetting(apex, record.ZoneCatalog)) == record.CatalogProducer
}

func isHeld(view *store.View, apex record.Name) bool {
	return view.ZoneSetting(apex, record.ZoneHeld) != nil
}

// isBlocked reports whether a copy is foreign, and no operator has allowed the catalog to replace it.
func isBlocked(view *store.View, apex record.Name, copied client.CatalogCopy) bool {
	confirmed, err := strconv.ParseUint(string(view.ZoneSetting(apex, record.ZoneConfirmed)), 10, 32)
	isConfirmed := err == nil && copied.Serial != nil && record.SerialLess(*copied.Serial, uint32(confirmed))
	return copied.IsForeign && !isConfirmed
}

// stateOf returns the state of a copy. The caller holds mu.
func (c *Copies) stateOf(zone record.Zone, to notify.Target) *copyState {
	key := copyKey{zone.ID, to}
	if c.states[key] == nil {
		c.states[key] = &copyState{firstSeen: time.Now()}
	}
	return c.states[key]
}

// producers returns the catalogs of the cluster. The caller holds mu.
func (c *Copies) producers(view *store.View) (zones []record.Zone) {
	if version := view.Catalogs(); version != c.catalogsVersion || c.catalogs == nil {
		c.catalogs = []record.Name{}
		c.catalogsVersion = version
		for zone := range view.ZoneSettings(record.ZoneCatalog) {
			c.catalogs = append(c.catalogs, zone.Apex)
		}
	}

	for _, apex := range c.catalogs {
		if zone, ok := view.FindZone(apex); ok && isProducer(view, apex) {
			zones = append(zones, zone)
		}
	}
	return zones
}

// Admit reports whether a client with the permission to transfer a zone gets it now.
func (c *Copies) Admit(requester access.Client, zone record.Zone) bool {
	view := c.options.View()
	defer view.Close()

	// A restore holds a zone back before it makes it a catalog.
	if isHeld(view, zone.Apex) {
		return false
	}
	if view.ZoneSetting(zone.Apex, record.ZoneCatalog) == nil {
		return true
	}

	targets := targetsOf(requester, notify.Configured(view, zone.Apex).Targets)
	if !isProducer(view, zone.Apex) {
		// A second tier would carry out the removals that the cluster holds.
		return len(targets) == 0 || c.options.HoldsRemovals == nil || !c.options.HoldsRemovals(zone.Apex)
	}

	timeout := time.NewTimer(maxAdmitWait)
	defer timeout.Stop()
	for _, to := range targets {
		state, done := c.checkForTransfer(zone, to)
		if done == nil {
			continue
		}
		select {
		case <-done:
		case <-timeout.C:
			return false // the check continues, and the secondary tries again
		case <-c.ctx.Done():
			return false
		}

		c.mu.Lock()
		last := state.last
		c.mu.Unlock()
		if isBlocked(view, zone.Apex, last) {
			return false
		}
	}
	return true
}

// targetsOf returns the targets that may be the sender of a request. A secondary with a key may send
// from another address than it listens on, and it may request transfers without the key of its NOTIFY messages.
func targetsOf(requester access.Client, targets []notify.Target) []notify.Target {
	var withKey, atAddress []notify.Target
	for _, to := range targets {
		hasKey := to.Key != "" && to.Key == requester.Key
		if hasKey {
			withKey = append(withKey, to)
		}
		if to.Addr.Addr() == requester.From.Unmap() && (hasKey || to.Key == "") {
			atAddress = append(atAddress, to)
		}
	}
	if len(withKey) == 0 && len(atAddress) == 0 {
		return slices.DeleteFunc(slices.Clone(targets), func(to notify.Target) bool { return to.Addr.Addr() != requester.From.Unmap() })
	}
	if len(withKey) == 1 || len(atAddress) == 0 {
		return withKey
	}
	return atAddress
}

// checkForTransfer starts a check unless one is running, and returns a channel that is closed at its
// end. The channel is nil if the transfer needs no check.
func (c *Copies) checkForTransfer(zone record.Zone, to notify.Target) (*copyState, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := c.stateOf(zone, to)
	switch {
	case state.isAdmitted:
		return state, nil
	case state.admitting != nil:
		return state, state.admitting
	case c.ctx.Err() != nil:
		return state, c.ctx.Done()
	}

	done := make(chan struct{})
	state.admitting = done
	c.checks.Go(func() {
		defer close(done)
		c.check(c.ctx, zone, to, state)

		// A secondary that requests transfers but answers no queries will not become readable. It must
		// still get its catalog.
		c.mu.Lock()
		defer c.mu.Unlock()
		state.admitting = nil
		state.isAdmitted = !state.last.IsForeign
	})
	return state, done
}

// check reads a copy, and updates its state.
func (c *Copies) check(ctx context.Context, zone record.Zone, to notify.Target, state *copyState) client.CatalogCopy {
	limited, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	copied := c.compare(limited, zone, to)
	if ctx.Err() != nil { // the result says nothing about the secondary
		return copied
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	state.checked = time.Now()
	state.catalogSerial = zone.Serial
	state.isUnknown = copied.Serial == nil && copied.Error != ""
	if state.isUnknown && state.last.IsForeign {
		return copied
	}

	wasLater := state.laterSerial != nil && copied.Serial != nil && *copied.Serial == *state.laterSerial
	copied.IsForeign = copied.IsForeign || (wasLater && copied.Error != "")
	state.last = copied
	state.isSettled = !state.isUnknown && !copied.IsForeign
	state.isAdmitted = !copied.IsForeign && (state.isAdmitted || copied.Error == "")
	return copied
}

// CompareCatalog reads the copies of a zone now. It returns nil unless the zone is a catalog of the cluster.
func (c *Copies) CompareCatalog(ctx context.Context, zone record.Zone) *client.CatalogCopies {
	view := c.options.View()
	defer view.Close()
	if !isProducer(view, zone.Apex) {
		return nil
	}

	targets := notify.Configured(view, zone.Apex).Targets
	copies := make([]client.CatalogCopy, len(targets))
	var running sync.WaitGroup
	for i, to := range targets {
		c.mu.Lock()
		state := c.stateOf(zone, to)
		c.mu.Unlock()
		running.Go(func() {
			copies[i] = c.check(ctx, zone, to, state)
			copies[i].IsForeign = isBlocked(view, zone.Apex, copies[i])
		})
	}
	running.Wait()
	return &client.CatalogCopies{IsHeld: isHeld(view, zone.Apex), Copies: copies}
}

// Run checks the copies of all catalogs, for one term of the leader.
func (c *Copies) Run(term context.Context) {
	job := c.options.Jobs.Add("comparing catalogs") // works on the leader, and partly each node
	defer job.End()
	for now := range scheduling.Ticks(term, checkInterval) {
		job.Step()
		c.startDueChecks(now)
	}
}

func (c *Copies) startDueChecks(now time.Time) {
	view := c.options.View()
	defer view.Close()
	c.mu.Lock()
	defer c.mu.Unlock()

	isTarget := map[copyKey]bool{}
	for _, zone := range c.producers(view) {
		for _, to := range notify.Configured(view, zone.Apex).Targets {
			isTarget[copyKey{zone.ID, to}] = true
			state := c.stateOf(zone, to)
			if c.running < maxRunning && c.ctx.Err() == nil && state.isDue(zone, now) {
				state.isRunning = true
				c.running++
				c.checks.Go(func() { c.checkAsLeader(zone, to, state) })
			}
		}
	}
	maps.DeleteFunc(c.states, func(key copyKey, _ *copyState) bool { return !isTarget[key] })
}

func (s *copyState) isDue(zone record.Zone, now time.Time) bool {
	interval := min(now.Sub(s.firstSeen)/4, maxCheckInterval)
	switch {
	case s.isSettled:
		interval = settledInterval
	case s.last.IsForeign && s.catalogSerial != zone.Serial: // an operator may have added the missing zones
		interval = 0
	}
	return !s.isRunning && now.Sub(s.checked) >= interval
}

func (c *Copies) checkAsLeader(zone record.Zone, to notify.Target, state *copyState) {
	copied := c.check(c.ctx, zone, to, state)

	c.mu.Lock()
	defer c.mu.Unlock()
	state.isRunning = false
	c.running--
	if copied.IsForeign { // on a follower, a later serial may only mean that the node lags
		state.laterSerial = copied.Serial
	}
}

// heldCatalog is a catalog that some or all of its secondaries do not get.
type heldCatalog struct {
	apex       record.Name
	isRestored bool // a restore holds it back
	foreign    []client.CatalogCopy
	from       []netip.AddrPort // the secondaries that do not get it
}

// held returns the catalogs that are held back, according to the last checks.
func (c *Copies) held(view *store.View) (list []heldCatalog) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, zone := range c.producers(view) {
		catalog := heldCatalog{apex: zone.Apex, isRestored: isHeld(view, zone.Apex)}
		for _, to := range notify.Configured(view, zone.Apex).Targets {
			state := c.states[copyKey{zone.ID, to}]
			// A release needs the serial of the copy. Until it can be read, the secondary is reported as behind.
			hasForeignCopy := state != nil && !state.isUnknown && isBlocked(view, zone.Apex, state.last)
			if hasForeignCopy {
				catalog.foreign = append(catalog.foreign, state.last)
			}
			if hasForeignCopy || catalog.isRestored {
				catalog.from = append(catalog.from, to.Addr)
			}
		}
		if catalog.isRestored || len(catalog.foreign) > 0 {
			list = append(list, catalog)
		}
	}
	return list
}

// HeldCatalogs implements notify.Options.HeldCatalogs.
func (c *Copies) HeldCatalogs() map[record.Name][]netip.AddrPort {
	view := c.options.View()
	defer view.Close()

	held := map[record.Name][]netip.AddrPort{}
	for _, catalog := range c.held(view) {
		held[catalog.apex.Lower()] = catalog.from
	}
	return held
}

// compare reads the copy of a secondary, and compares it with the catalog.
func (c *Copies) compare(ctx context.Context, zone record.Zone, to notify.Target) client.CatalogCopy {
	status := c.options.Query(ctx, zone, to)
	copied := client.CatalogCopy{Secondary: to.String(), Serial: status.Serial}
	if status.Serial == nil {
		if status.Cause != notify.CauseExpired.String() { // that is the response of a secondary without a copy
			copied.Error = status.Why
		}
		return copied
	}
	sets, err := c.options.Transfer(ctx, zone.Apex, to)

	// The view is opened last, so that it has each version that the secondary got in the meantime.
	view := c.options.View()
	defer view.Close()
	zone, exists := view.FindZone(zone.Apex)
	if !exists {
		return copied
	}
	if err != nil {
		copied.Error = err.Error()
		copied.IsForeign = record.SerialLess(zone.Serial, *copied.Serial)
		return copied
	}

	theirs := readVersion(zone.Apex, sets)
	ours := readVersion(zone.Apex, view.RRsets(zone.ID, ""))
	extra := theirs.zonesNotIn(ours)
	copied.Serial = &theirs.serial
	copied.IsForeign = isForeign(view, zone, theirs, ours)
	for _, apex := range extra {
		copied.Extra = append(copied.Extra, apex.String())
	}
	slices.Sort(copied.Extra)
	return copied
}

// version is a version of a catalog.
type version struct {
	serial  uint32
	members map[record.Name]record.Name // by the name of their PTR record; both in lower case
}

func isMemberRecord(apex record.Name, set *record.RRset) bool {
	return set.Type == record.TypePTR && len(set.Data) > 0 && set.Name.Parent().Equal(apex.Below("zones"))
}

func readVersion(apex record.Name, sets iter.Seq[record.RRset]) version {
	v := version{members: map[record.Name]record.Name{}}
	for set := range sets {
		switch {
		case isMemberRecord(apex, &set):
			v.members[set.Name.Lower()] = record.Name(set.Data[0]).Lower()
		case set.Type == record.TypeSOA && len(set.Data) > 0:
			soa, _ := record.ParseSOA(set.Data[0]) // transfers and the store have validated it
			v.serial = soa.Serial
		}
	}
	return v
}

func (v version) zonesNotIn(other version) (zones []record.Name) {
	isListed := make(map[record.Name]bool, len(other.members))
	for _, apex := range other.members {
		isListed[apex] = true
	}
	for _, apex := range v.members {
		if !isListed[apex] {
			zones = append(zones, apex)
		}
	}
	return zones
}

// isForeign reports whether a copy is not an earlier or the current version of a catalog.
func isForeign(view *store.View, zone record.Zone, theirs, ours version) bool {
	if !record.SerialLess(theirs.serial, ours.serial) {
		return theirs.serial != ours.serial || !maps.Equal(theirs.members, ours.members)
	}

	diffs, ok := view.Journal(zone.Apex, theirs.serial)
	if !ok {
		// Without the changes since then, only a zone that the cluster has never had shows it.
		return slices.ContainsFunc(theirs.zonesNotIn(ours), func(apex record.Name) bool {
			_, exists := view.FindZone(apex)
			_, wasDeleted := view.Tombstone(apex)
			return !exists && !wasDeleted
		})
	}

	members := maps.Clone(theirs.members)
	for diff := range diffs {
		for _, set := range diff.Removed {
			if isMemberRecord(zone.Apex, &set) {
				delete(members, set.Name.Lower())
			}
		}
		maps.Copy(members, readVersion(zone.Apex, slices.Values(diff.Added)).members)
	}
	return !maps.Equal(members, ours.members)
}
