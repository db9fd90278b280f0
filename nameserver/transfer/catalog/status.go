package catalog

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// maxListedZones is the maximum number of zones of each kind in a status.
const maxListedZones = 10

// Status is the state of a catalog, and the pending changes.
type Status struct {
	Serial   uint32   `json:"serial"`
	Problem  string   `json:"problem,omitempty"` // reason why no changes are made
	Members  int      `json:"members"`           // members of the catalog
	Zones    int      `json:"zones"`             // existing zones of the catalog
	Create   int      `json:"to_create"`
	Change   int      `json:"to_change"` // zones whose settings change
	Reset    int      `json:"to_reset"`
	Remove   int      `json:"to_remove"`
	Held     bool     `json:"held"`              // resets and removals need confirmation
	Removals []string `json:"going,omitempty"`   // the first zones to remove or reset
	Clashes  int      `json:"clashes"`           // members ignored because zones with their names exist
	Clash    []string `json:"clash,omitempty"`   // the first of these members
	Guarded  []string `json:"guarded,omitempty"` // on the leader: members that would hide a guarded record; not in Create
	Refusal  string   `json:"refusal,omitempty"` // on the leader: why a removal or reset is refused
}

// Status compares the catalog with the zones on this node; ok is false if the cluster doesn't
// follow a catalog with this name.
func (f *Follower) Status(apex record.Name) (s Status, ok bool) {
	p := f.planFor(apex.Lower())
	if p == nil {
		return s, false
	}

	s = Status{
		Serial:  p.serial,
		Members: len(p.members),
		Zones:   p.zones,
		Create:  len(p.create) + p.postponed,
		Change:  len(p.update),
		Reset:   len(p.reset),
		Remove:  len(p.remove),
		Held:    p.needsConfirmation,
		Clashes: len(p.clashes),
	}
	if p.err != nil {
		s.Problem = p.err.Error()
	}

	for _, list := range [][]zoneChange{p.remove, p.reset} {
		for i := range list[:min(len(list), maxListedZones-len(s.Removals))] {
			s.Removals = append(s.Removals, list[i].apex.String())
		}
	}
	for _, apex := range p.clashes[:min(len(p.clashes), maxListedZones)] {
		s.Clash = append(s.Clash, apex.String())
	}

	s.Refusal = f.refusalIn(p)
	for i := range p.create {
		if _, ok := f.guarded.Load(p.create[i].apex); ok {
			s.Create--
			s.Guarded = append(s.Guarded, p.create[i].apex.String())
		}
	}
	return s, true
}

// refusalIn returns the first pending removal or reset that has been refused, with the reason, or "".
func (f *Follower) refusalIn(p *plan) string {
	for _, change := range slices.Concat(p.remove, p.reset) {
		if reason, ok := f.undeletable.Load(change.apex); ok {
			return fmt.Sprintf("%v: %s", change.apex, reason)
		}
	}
	return ""
}

// Stats contains statistics of the leader. On other nodes, only the counters since the start are
// set.
type Stats struct {
	Catalogs int // followed catalogs
	Broken   int // catalogs with a problem
	Members  int // members in all catalogs
	Zones    int // zones of the catalogs at the last comparison
	Held     int // resets and removals that need confirmation
	Clashes  int // ignored members
	Refused  int // catalogs with a removal or reset that is refused

	Created, Reset, Removed, Failed uint64 // since the start of this node
}

func (s *Stats) add(p *plan) {
	s.Catalogs++
	if p.err != nil {
		s.Broken++
	}
	if p.needsConfirmation {
		s.Held += len(p.remove) + len(p.reset)
	}
	s.Members += len(p.members)
	s.Zones += p.zones
	s.Clashes += len(p.clashes)
}

// Stats returns the statistics.
func (f *Follower) Stats() Stats {
	s := *f.lastStats.Load()
	s.Created = f.created.Load()
	s.Reset = f.reset.Load()
	s.Removed = f.removed.Load()
	s.Failed = f.failed.Load()
	return s
}
