// Package zonesync compares zone files with the zones of a cluster, and applies the resulting plan.
//
// It runs in the client. Nodes only provide the state of zones (WriteState), and evaluate the
// preconditions of the changes.
package zonesync

import (
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Plan lists the changes that make zones match their files.
type Plan struct {
	Owner  record.OwnerID // owner of the managed records; empty: records without an owner
	Zones  []*ZonePlan    // only zones with changes, conflicts or notes
	InSync int            // number of zones without changes, conflicts and skipped lines

	skipped int // number of zones whose notes name lines or TTLs of the file that are not applied

	// Unresolved is the number of differences that the plan only names in notes: zones without a
	// file, and records without an owner in RRsets of a file. It is not saved.
	Unresolved int
	// Unchanged lists the zones that have a file, but no changes. It is not saved.
	Unchanged []record.Name
}

// ZonePlan is the part of a plan for one zone.
type ZonePlan struct {
	Apex    record.Name
	File    string // empty: the zone has no file, and the plan only a note
	Create  bool   // the zone does not exist
	Lenient bool   // record.OpLenient
	Serial  uint32 // of the file; only used for new zones and for those that cover it with a signature or digest

	Changes   []RRsetChange // in canonical order
	Conflicts []string      // parts of the file that cannot be applied
	Notes     []string
}

// RRsetChange is the change of the managed records of an RRset. All signatures of a name form one
// RRset of type RRSIG. Lists are in canonical order.
type RRsetChange struct {
	Name        record.Name
	Type        record.Type
	OldTTL, TTL uint32 // equal unless the TTL changes

	Remove, Add [][]byte
	Adopt       [][]byte // records that get the owner of the plan, or become permanent
	Keep        [][]byte // managed records that stay

	Others record.Ownerships // records that are not managed and stay; only for display

	// The cluster may change these at any time, so they are not part of the plan.
	generated [][]byte // generated records that stay
	automatic [][]byte // automatic PTR records of the name that Add replaces
}

// changesContent reports whether clients can see the change.
func (c *RRsetChange) changesContent() bool { return len(c.Remove)+len(c.Add) > 0 || c.OldTTL != c.TTL }

func (c *RRsetChange) isEmpty() bool { return !c.changesContent() && len(c.Adopt) == 0 }

// wanted returns the managed records after the change.
func (c *RRsetChange) wanted() record.RRset {
	return record.RRset{Name: c.Name, Type: c.Type, TTL: c.TTL, Data: record.SortRData(c.Type, slices.Concat(c.Keep, c.Adopt, c.Add))}
}

// equal reports whether two changes of an RRset start from the same managed records and have the
// same effect.
func (c *RRsetChange) equal(o *RRsetChange) bool {
	same := func(a, b [][]byte) bool {
		return slices.EqualFunc(a, b, func(x, y []byte) bool { return record.EqualRData(c.Type, x, y) })
	}

	if c.OldTTL != o.OldTTL || c.TTL != o.TTL {
		return false
	}
	if !same(c.Remove, o.Remove) || !same(c.Add, o.Add) {
		return false
	}
	return same(c.Adopt, o.Adopt) && same(c.Keep, o.Keep)
}

// showsApplied reports whether the planned change done has already been applied. c compares the
// current RRset with the records that done results in.
func (c *RRsetChange) showsApplied(done *RRsetChange) bool {
	wanted := len(done.Keep) + len(done.Adopt) + len(done.Add)
	if !c.isEmpty() || len(c.Keep) != wanted {
		return false
	}
	if wanted > 0 && c.TTL != done.TTL {
		return false
	}

	wasToBeRemoved := func(other record.Ownership) bool {
		_, found := record.SearchRData(c.Type, done.Remove, other.RData)
		return found
	}
	return !slices.ContainsFunc(c.Others, wasToBeRemoved)
}

// Counts summarizes a plan or a part of it.
type Counts struct {
	Created   int `json:"created"`   // zones
	Changed   int `json:"changed"`   // zones
	Added     int `json:"added"`     // records
	Removed   int `json:"removed"`   // records
	Adopted   int `json:"adopted"`   // records
	TTLs      int `json:"ttls"`      // RRsets that get another TTL
	Conflicts int `json:"conflicts"` // names and zones that are skipped
}

// Count returns the summary of the plan.
func (p *Plan) Count() (n Counts) {
	for _, z := range p.Zones {
		z.addTo(&n)
	}
	return n
}

// HasChanges reports whether applying the plan would change anything.
func (p *Plan) HasChanges() bool {
	return slices.ContainsFunc(p.Zones, func(z *ZonePlan) bool { return len(z.Changes) > 0 })
}

func (z *ZonePlan) addTo(counts *Counts) {
	switch {
	case z.Create:
		counts.Created++
	case len(z.Changes) > 0:
		counts.Changed++
	}
	counts.Conflicts += len(z.Conflicts)
	for i := range z.Changes {
		c := &z.Changes[i]
		counts.Added = counts.Added + len(c.Add)
		counts.Removed = counts.Removed + len(c.Remove)
		counts.Adopted = counts.Adopted + len(c.Adopt)
		if c.OldTTL != c.TTL {
			counts.TTLs++
		}
	}
}

// addZonesWithoutFile adds a note for each zone that has permanent records of the plan's owner, but
// no file. paths has the file of each zone, by its apex in lower case.
func (s *Syncer) addZonesWithoutFile(ctx context.Context, plan *Plan, paths map[record.Name]string) error {
	return s.retry(ctx, func() error {
		counts, err := s.Node.Owners(ctx, "")
		if err != nil {
			return fmt.Errorf("listing the zones of the owner: %w", err)
		}
		for _, count := range counts {
			apex, _ := record.ParseName(count.Zone) // was formatted from a name
			permanent := count.Records - count.Leased
			if _, hasFile := paths[apex.Lower()]; hasFile || count.Owner != plan.Owner || permanent == 0 {
				continue
			}
			note := fmt.Sprintf("the zone has %s of the owner %q; restore its file, delete the zone, or run: %s",
				phrase.Count(permanent, "record"), plan.Owner,
				suggest.Command("eider owner release --zone=%v --from=%v", apex, plan.Owner))
			plan.Zones = append(plan.Zones, &ZonePlan{Apex: apex, Notes: []string{note}})
			plan.Unresolved++
		}
		return nil
	})
}
