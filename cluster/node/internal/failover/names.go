package failover

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/view"
)

const (
	// pollInterval is the interval between polls of the members, while any name follows them.
	pollInterval = time.Second
	// proposeTimeout outlasts an election.
	proposeTimeout = 10 * time.Second
	// refusalPause keeps a change that a guard refuses from filling the log and the audit log.
	refusalPause = time.Minute
	// changesPerProposal is the number of names that one proposal changes.
	changesPerProposal = 64
	// searchPauseFactor keeps the search for names below 0.3 % of a CPU.
	searchPauseFactor = 300
)

// NameKeeper keeps the addresses of the working nodes at the names that follow them (monitor.FollowsNodes).
type NameKeeper struct {
	View        func() view.Reader
	PublicAddrs func() map[string][]netip.AddrPort // by member
	// Works reports whether a member is current and can take changes. It returns within seconds.
	Works   func(ctx context.Context, id string) bool
	Propose func(context.Context, []record.Change) ([]record.Result, error)
	Jobs    *scheduling.Jobs
	// LacksAddresses reports whether a member that answers queries has no address for clients. All names then keep
	// their records, since the other addresses may be about to vanish, too. It may be nil.
	LacksAddresses func() bool

	frozenName atomic.Pointer[record.Name]
}

// FrozenName returns one of the names that keep their records because of LacksAddresses. It returns "" if there
// is none, or if this node does not lead.
func (k *NameKeeper) FrozenName() record.Name {
	if name := k.frozenName.Load(); name != nil {
		return *name
	}
	return ""
}

// followingName is a name at which an owner has addresses of the nodes.
type followingName struct {
	name  record.Name
	owner record.OwnerID
}

// keeperState is the state of a NameKeeper during one term.
type keeperState struct {
	*NameKeeper
	members     availability
	pausedUntil map[followingName]time.Time // after a refusal

	names      []followingName
	isCurrent  bool        // no change since the last search may have affected names
	compared   *view.View  // the last view that was examined for such changes, if it is in memory
	httpsName  record.Name // at the last search
	nextSearch time.Time
}

// Lead runs for one term of the leader.
func (k *NameKeeper) Lead(term context.Context) {
	job := k.Jobs.Add("updating the addresses of the nodes") // works on the leader
	defer job.End()
	defer k.frozenName.Store(nil)

	state := k.newState()
	for now := range scheduling.Ticks(term, pollInterval) {
		job.Step()
		if err := state.update(term, now); err != nil && term.Err() == nil {
			job.RecordIncident(err)
		}
	}
}

func (k *NameKeeper) newState() *keeperState {
	return &keeperState{NameKeeper: k, members: availability{}, pausedUntil: map[followingName]time.Time{}}
}

// update polls the members, and changes the names that list others than the working ones. It returns
// the last refusal.
func (s *keeperState) update(ctx context.Context, now time.Time) (refusal error) {
	s.searchNames(now)
	if len(s.names) > 0 && s.LacksAddresses != nil && s.LacksAddresses() {
		s.frozenName.Store(s.firstWithAddresses())
		clear(s.members)
		return nil
	}

	s.frozenName.Store(nil)
	if len(s.names) == 0 {
		clear(s.members)
		return nil
	}

	public := s.PublicAddrs()
	s.members.record(now, s.poll(ctx, public))

	for batch := range slices.Chunk(s.names, changesPerProposal) {
		names, changes := s.plan(batch, public, now)
		if len(changes) == 0 {
			continue
		}

		limited, cancel := context.WithTimeout(ctx, proposeTimeout)
		results, err := s.Propose(limited, changes)
		cancel()
		if err != nil {
			break // the next poll repeats it, and other problems report a cluster that takes no changes
		}

		for i, res := range results {
			hasLostRace := res.Cause == record.CauseNXRRset || res.Cause == record.CauseYXRRset
			if res.Status == record.Refused && !hasLostRace {
				s.pausedUntil[names[i]] = now.Add(refusalPause)
				refusal = fmt.Errorf("cannot change the addresses of %v: %s", names[i].name, res.Reason)
			}
		}
	}
	return refusal
}

// firstWithAddresses returns the first of s.names at which its owner has addresses, or nil. The name of
// `eider https` has none if the operator manages it.
func (s *keeperState) firstWithAddresses() *record.Name {
	v := s.View()
	defer v.Close()

	for _, n := range s.names {
		if at, err := ReadAddresses(v, n.name, n.owner); err == nil && len(at.Owned) > 0 {
			return &n.name
		}
	}
	return nil
}

// searchNames updates s.names if a change may have affected them. It then reads the owners of all zones.
func (s *keeperState) searchNames(now time.Time) {
	v := s.View()
	defer v.Close()

	before := s.compared
	s.compared = nil
	if current, ok := v.(*view.View); ok && current.Resident() {
		s.compared = current
	}

	if before == nil || s.compared == nil {
		s.isCurrent = false
	}
	if s.isCurrent && before != s.compared {
		s.isCurrent = !s.mayAffectNames(before, s.compared)
	}
	if s.isCurrent || now.Before(s.nextSearch) {
		return
	}

	watch := scheduling.StartStopwatch()
	s.names = nil
	s.httpsName = monitor.HTTPSName(v)
	if s.httpsName != "" {
		s.names = append(s.names, followingName{s.httpsName, record.OwnerHTTPS})
	}
	for zone := range v.Zones() {
		for set := range v.Ownerships(zone.Apex, "") {
			if hasNodeAddresses(set) {
				s.names = append(s.names, followingName{set.Name, record.OwnerNodes})
			}
		}
	}
	s.names = slices.Compact(s.names) // of both types

	s.isCurrent = true
	s.nextSearch = now.Add(searchPauseFactor * watch.Cost())
}

func hasNodeAddresses(set view.OwnedSet) bool {
	return set.Type.Address() && len(set.Ownerships.OwnedBy(record.OwnerNodes)) > 0
}

// mayAffectNames reports whether a search may find other names in one view than in the other. Its cost
// depends on their difference.
func (s *keeperState) mayAffectNames(before, after *view.View) bool {
	if monitor.HTTPSName(after) != s.httpsName {
		return true
	}

	// Owners change without a new serial.
	for _, t := range []record.Type{record.TypeA, record.TypeAAAA} {
		for key := range after.ChangedAnnotations(before, t) {
			name, err := record.NameFromKey(key)
			if err != nil || isOwnedByNodes(before, name, t) != isOwnedByNodes(after, name, t) {
				return true
			}
		}
	}

	// A zone that is replaced, deleted or undeleted gets other owners through this setting alone.
	isAffected := false
	var settings view.ZoneWatcher
	settings.Changed(before, nil) // the first call reports no zones
	settings.Changed(after, func(apex record.Name) {
		if !isAffected &&
			!bytes.Equal(before.ZoneSetting(apex, record.ZoneAttributesID), after.ZoneSetting(apex, record.ZoneAttributesID)) {
			isAffected = hasNodeNames(before, apex) || hasNodeNames(after, apex)
		}
	})
	return isAffected
}

// isOwnedByNodes reports whether any zone at or above a name has records of the nodes in that RRset.
func isOwnedByNodes(v *view.View, name record.Name, t record.Type) bool {
	for apex := name; ; apex = apex.Parent() {
		if len(v.OwnershipsOf(apex, name, t).OwnedBy(record.OwnerNodes)) > 0 {
			return true
		}
		if apex == record.Root {
			return false
		}
	}
}

func hasNodeNames(v *view.View, apex record.Name) bool {
	for set := range v.Ownerships(apex, "") {
		if hasNodeAddresses(set) {
			return true
		}
	}
	return false
}

// poll queries the members concurrently, and returns whether each works.
func (s *keeperState) poll(ctx context.Context, members map[string][]netip.AddrPort) map[string]bool {
	var (
		mu    sync.Mutex
		calls sync.WaitGroup
	)
	works := map[string]bool{}
	for id := range members {
		calls.Go(func() {
			result := s.Works(ctx, id)
			mu.Lock()
			defer mu.Unlock()
			works[id] = result
		})
	}
	calls.Wait()
	return works
}

// plan returns those of the names that need a change, and their changes.
func (s *keeperState) plan(
	names []followingName, public map[string][]netip.AddrPort, now time.Time,
) (outdated []followingName, changes []record.Change) {
	v := s.View()
	defer v.Close()

	for _, n := range names {
		if now.Before(s.pausedUntil[n]) {
			continue
		}
		delete(s.pausedUntil, n)

		at, err := ReadAddresses(v, n.name, n.owner)
		if err != nil || len(at.Owned) == 0 {
			continue
		}

		at.adopt(public, s.members.leftOut())
		c := at.ChangeTo(s.members.wanted(&at, public))
		if len(c.Ops) == 0 {
			continue
		}

		c.By = string(n.owner)
		c.Reason = s.reason()
		c.Pre = at.unchanged()
		outdated = append(outdated, n)
		changes = append(changes, c)
	}
	return outdated, changes
}

// reason returns the text of a change for the history.
func (s *keeperState) reason() string {
	const text = "the addresses of the working nodes"
	if failed := s.members.leftOut(); len(failed) > 0 {
		return record.Shorten(text+", without "+strings.Join(failed, ", "), record.MaxChangeReason)
	}
	return text
}
