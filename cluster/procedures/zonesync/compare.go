package zonesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// A sync makes a zone match a file, but only removes the records that it manages: those of its owner
// that have no lease and are neither generated nor DHCP hosts, and those that cannot have an owner, such as the SOA.
// The records of the file are the wanted ones. A wanted record that exists without an owner, or with
// that of the sync and a lease, is adopted, and is managed from then on.
//
// For example, the file has the addresses a, b and c for a name, and the zone has b, c, d and e:
//
//	a   not in the zone           added
//	b   managed                   kept
//	c   without an owner          adopted
//	d   managed                   removed
//	e   of another owner          stays, and so the RRset keeps its TTL
//
// compareFile makes a plan, and verify checks a plan before it is applied. Both go name by name
// through compareName, which calls compareRRset for each type.

// comparison compares wanted records with one zone of the cluster.
type comparison struct {
	zone  *zoneState
	plan  *ZonePlan
	owner record.OwnerID

	hostTargets map[record.Name]bool // see findHostTargets; verify does not need it

	// These fields collect what the user is told besides the changes. compareFile turns notes and
	// heldByOthers into plan.Notes; verify ignores them. skipMarked sets skipped and skippedSets beforehand.
	heldByOthers map[string]int  // number of wanted records that exist but are not managed, by describeOwnership
	skipped      draft.RecordSet // records whose lines are skipped
	skippedSets  nameIndex       // RRsets that are skipped as a whole
	hasSkipped   bool            // a note names a line or a TTL of the file that is not applied
	notes        []string
	unowned      int // number of records without an owner that stay in RRsets of the file
}

func newComparison(zone *zoneState, plan *ZonePlan, owner record.OwnerID) *comparison {
	return &comparison{zone: zone, plan: plan, owner: owner, heldByOthers: map[string]int{}, skippedSets: nameIndex{}}
}

func (c *comparison) notef(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

// manages reports whether an existing record is removed unless the file has it.
func (c *comparison) manages(set *ownedSet, data []byte) bool {
	if !record.IsOwnable(set.Type, set.Name.Equal(c.plan.Apex)) {
		return true
	}
	ownership := set.ownerships.Of(set.Type, data)
	return ownership.Owner == c.owner && ownership.Expires == 0 && !set.isGenerated(data) && !c.isHost(set, data)
}

// isHost reports whether an existing record is a DHCP host. The plan that creates a zone brings its hosts, and must
// recognize them if it is applied again.
func (c *comparison) isHost(set *ownedSet, data []byte) bool {
	return set.isHost(data) && !c.plan.Create
}

// compareFile fills the plan with the changes that make the zone match a file, and with the conflicts
// and notes.
func (c *comparison) compareFile(file *draft.Content) {
	plan := c.plan
	if c.zone.Secondary {
		plan.Conflicts = []string{
			fmt.Sprintf("the zone is a secondary zone; remove its file, or make it a primary zone: %s",
				suggest.Command("eider zone set %v primaries=", plan.Apex)),
		}
		return
	}

	plan.Create = !c.zone.Exists
	wanted := nameIndex{}
	for set := range writtenSets(plan.Apex, draft.Generated{Digest: c.zone.Digest, Signatures: c.zone.Signed}, file.RRsets()) {
		if set.Type == record.TypeView { // as the state machine stores them
			set.TTL = 0
			set.Data = record.MergeInViews(nil, set.Data, false, false)
			set.Data = record.SortRData(set.Type, set.Data)
		}
		wanted.add(ownedSet{RRset: c.withoutRetiredDS(c.withoutMarked(set))})
	}
	c.noteSkippedKeys(file)
	c.skipHosts(wanted)
	c.keepHosts(wanted)

	// Names and RRsets that the file lacks are wanted without data, so that one comparison finds
	// additions and removals.
	for name := range c.zone.names {
		if _, ok := wanted[name]; !ok {
			wanted[name] = nil
		}
	}

	for name, sets := range wanted {
		for _, set := range c.zone.names[name] {
			if !sets.has(set.Type) {
				sets = append(sets, ownedSet{Name: set.Name, Type: set.Type})
			}
		}

		changes, conflict := c.compareName(name, sets)
		if conflict != "" {
			plan.Conflicts = append(plan.Conflicts, conflict)
			continue
		}

		// changes[i] belongs to sets[i], from which compareName has removed the disabled records.
		for i := range changes {
			change := &changes[i]
			c.describeOthers(change, &sets[i].RRset)
			if !change.isEmpty() {
				plan.Changes = append(plan.Changes, *change)
			}
		}
	}

	// The names came in map order. verify needs the changes of each name next to each other.
	sortChanges(plan.Changes)
	slices.Sort(plan.Conflicts)
	plan.Notes = slices.Sorted(slices.Values(c.notes))
	for _, holder := range slices.Sorted(maps.Keys(c.heldByOthers)) {
		plan.Notes = append(plan.Notes, fmt.Sprintf("not managed: %s of the file, already in the zone as records %s",
			phrase.Count(c.heldByOthers[holder], "record"), holder))
	}
}

// describeOthers adds notes about the records that stay in an RRset of the file, and counts those
// without an owner in c.unowned.
func (c *comparison) describeOthers(change *RRsetChange, want *record.RRset) {
	if len(want.Data) == 0 {
		return
	}

	current := c.zone.names[want.Name.Lower()].find(want.Type)
	if change.TTL != want.TTL {
		holder := "that the cluster generates"
		if len(change.Others) > 0 {
			holder = describeOwnership(change.Others[0])
		}
		if len(current.hosts) > 0 {
			holder = "of a DHCP host"
		}
		c.skipf("%s %s keeps the TTL %d instead of %d, since it includes a record %s",
			change.Name, zonefile.TypeString(change.Type), change.TTL, want.TTL, holder)
	}

	for _, other := range change.Others {
		if other.Owner == "" && !c.skipped.Has(change.Name, change.Type, other.RData) && !current.isHost(other.RData) {
			c.notef("%s is not in the file, and stays: a record %s",
				describeRecord(change.Name, change.Type, other.RData), describeOwnership(other))
			c.unowned++
		}
	}
}

// compareName compares the wanted RRsets of a name with the zone. changes[i] is the change for
// wanted[i], and may be empty. An RRset without data is to be removed. If a new record cannot exist
// next to one that is not managed, conflict describes both, and changes is nil.
//
// It has two side effects, also in case of a conflict: it replaces the Data of the caller's wanted
// RRsets (see the first step), and it adds to c.notes, c.hasSkipped and c.heldByOthers.
func (c *comparison) compareName(name record.Name, wanted nameSets) (changes []RRsetChange, conflict string) {
	// A sync does not enable records: one that is disabled in the zone is no longer wanted, and gets a note.
	for i := range wanted {
		wanted[i].Data = c.withoutDisabled(&wanted[i].RRset)
	}

	// Two kinds of generated records give way to the file: automatic PTR records that a wanted record
	// replaces are left out of current, and the DS records of a delegation that ends count as managed.
	current, automatic := withoutReplacedPTRs(c.zone.names[name], wanted)
	endsDelegation := c.endsDelegation(current, wanted)
	isManaged := func(set *ownedSet, data []byte) bool {
		if c.manages(set, data) {
			return true
		}
		return endsDelegation && set.Type == record.TypeDS && set.isGenerated(data)
	}

	for _, want := range wanted {
		change := c.compareRRset(current.find(want.Type), want.RRset, isManaged)
		if len(change.Add) > 0 && want.Type.ReplacesAutomaticPTR() {
			change.automatic = automatic
		}
		changes = append(changes, change)
	}

	// Look for conflicts between the added records and those that stay.
	if conflict := findHostConflict(current, changes); conflict != "" {
		return nil, conflict
	}
	for i := range changes {
		added := &changes[i]
		for _, set := range current {
			if len(added.Add) == 0 || !excludeEachOther(added.Type, set.Type) {
				continue
			}
			for _, data := range set.Data {
				if !isManaged(&set, data) {
					return nil, fmt.Sprintf("%s stays unchanged: its new %s record cannot exist next to %s %s, a record %s",
						added.Name, zonefile.TypeString(added.Type), zonefile.TypeString(set.Type), zonefile.FormatRData(set.Type, data),
						describeOwnership(set.ownerships.Of(set.Type, data)))
				}
			}
		}
	}
	return changes, ""
}

// withoutReplacedPTRs returns the RRsets of a name without the automatic PTR records that wanted
// records replace, and those records. They are replaced even if the cluster no longer maintains them.
func withoutReplacedPTRs(current, wanted nameSets) (_ nameSets, automatic [][]byte) {
	at := slices.IndexFunc(current, func(s ownedSet) bool { return s.Type == record.TypePTR })
	if at < 0 || !slices.ContainsFunc(wanted, func(s ownedSet) bool { return len(s.Data) > 0 && s.Type.ReplacesAutomaticPTR() }) {
		return current, nil
	}

	current = slices.Clone(current)
	set := &current[at]
	automatic = set.ownerships.OwnedBy(record.OwnerReverse)
	set.Data = record.WithoutRDataFold(set.Type, set.Data, automatic)
	return current, automatic
}

// endsDelegation reports whether a name loses all its NS records.
func (c *comparison) endsDelegation(current, wanted nameSets) bool {
	servers := current.find(record.TypeNS)
	return slices.ContainsFunc(wanted, func(s ownedSet) bool { return s.Type == record.TypeNS && len(s.Data) == 0 }) &&
		!slices.ContainsFunc(servers.Data, func(data []byte) bool { return !c.manages(&servers, data) })
}

// compareRRset returns the change that gives an RRset the wanted records. It also adds to c.notes
// and c.heldByOthers.
func (c *comparison) compareRRset(current ownedSet, want record.RRset, isManaged func(*ownedSet, []byte) bool) RRsetChange {
	t := want.Type
	change := RRsetChange{
		Name:   want.Name,
		Type:   t,
		OldTTL: want.TTL,
		TTL:    want.TTL,
		Add:    record.WithoutRDataFold(t, want.Data, current.Data),
	}

	// Another serial alone is no difference.
	if t == record.TypeSOA && len(current.Data) == 1 {
		current.Data = [][]byte{record.WithSerial(current.Data[0], c.plan.Serial)}
		change.Add = record.WithoutRDataFold(t, want.Data, current.Data)
	}

	// Each existing record goes into exactly one list of the change, by the first case that matches.
	for _, data := range current.Data {
		ownership := current.ownerships.Of(t, data)
		_, isWanted := record.SearchRData(t, want.Data, data)
		managed := isManaged(&current, data)
		generated := current.isGenerated(data)
		isAdoptable := (ownership.Owner == "" || ownership.Owner == c.owner) && !c.isHost(&current, data)
		switch {
		case isWanted && (managed || generated):
			change.Keep = append(change.Keep, data)
		case managed:
			change.Remove = append(change.Remove, data)
		case generated:
			change.generated = append(change.generated, data)
		case isWanted && isAdoptable:
			// The record is not managed only because it lacks the owner or has a lease.
			change.Adopt = append(change.Adopt, data)
			if ownership.Expires != 0 {
				c.notef("%s loses its lease and becomes permanent", describeRecord(want.Name, t, data))
			}
		default:
			// The sync may neither remove nor adopt the record.
			change.Others = append(change.Others, ownership)
			if isWanted {
				c.heldByOthers[describeOwnership(ownership)]++
			}
		}
	}

	if len(current.Data) > 0 {
		change.OldTTL = current.TTL
	}
	if len(change.Others)+len(change.generated) > 0 || len(want.Data) == 0 { // all records of an RRset share the TTL
		change.TTL = change.OldTTL
	}
	return change
}

// excludeEachOther reports whether a name cannot have a record of type a and another one of type b.
func excludeEachOther(a, b record.Type) bool {
	excludes := func(a, b record.Type) bool {
		switch {
		case a == record.TypeCNAME:
			return b != record.TypeRRSIG && b != record.TypeNSEC && b != record.TypeView
		case a.IsAddressSource():
			return b.IsAddressSource() || b.Address()
		}
		return a == record.TypeDNAME && b == a
	}
	return excludes(a, b) || excludes(b, a)
}

// describeOwnership completes "a record" for a record that is not managed.
func describeOwnership(ownership record.Ownership) string {
	var owner string
	if ownership.Owner != "" {
		owner = fmt.Sprintf("of the owner %q", ownership.Owner)
	}
	switch {
	case ownership.Expires == 0:
		return cmp.Or(owner, "without an owner")
	case owner == "":
		return "with a lease"
	}
	return owner + " with a lease"
}

// verify compares the plan with the current zone. It returns the changes that remain to be made,
// and describes the RRsets for which the plan is stale. RRsets that already have their planned
// records need no change, so that an interrupted plan can be applied again.
func (c *comparison) verify() (remaining []RRsetChange, stale []string) {
	plan := c.plan
	switch {
	case c.zone.Secondary:
		return nil, []string{fmt.Sprintf("%s is now a secondary zone", plan.Apex)}
	case !c.zone.Exists && !plan.Create:
		return nil, []string{fmt.Sprintf("the zone %s does not exist", plan.Apex)}
	}

	// A name is compared as a whole, since its RRsets may exclude each other. Each round takes the
	// planned changes of one name from the front of rest, and compares their outcome with the zone
	// again. rest[i], wanted[i] and changes[i] are about the same RRset.
	for rest := plan.Changes; len(rest) > 0; {
		var wanted nameSets
		name := rest[0].Name.Lower()
		for n := 0; n < len(rest) && rest[n].Name.Equal(name); n++ {
			wanted = append(wanted, ownedSet{RRset: rest[n].wanted()})
		}

		changes, conflict := c.compareName(name, wanted)
		if conflict != "" {
			stale = append(stale, conflict)
		}

		for i := range changes {
			change := &changes[i]
			planned := &rest[i]
			switch {
			case change.showsApplied(planned): // nothing remains to be done
			case change.equal(planned):
				remaining = append(remaining, *change)
			default:
				stale = append(stale, describeStale(planned, c.zone.names[name].find(planned.Type)))
			}
		}
		rest = rest[len(wanted):]
	}

	// If nothing remains, an earlier run of this plan may have created the zone.
	if plan.Create && c.zone.Exists && len(remaining)+len(stale) > 0 {
		return nil, []string{fmt.Sprintf("the zone %s was created in the meantime", plan.Apex)}
	}
	return remaining, stale
}

// Managed returns the records of a zone that a sync as Options.Owner manages. A file with these
// records does not differ from the zone. It omits DHCP hosts.
func (s *Syncer) Managed(ctx context.Context, apex record.Name) (*draft.Content, error) {
	zones, caller, err := s.readZones(ctx, []record.Name{apex})
	if err != nil {
		return nil, err
	}
	if !zones[0].Exists {
		return nil, fmt.Errorf("the zone %s does not exist", apex)
	}

	owner, err := resolveOwner(s.Options.Owner, caller)
	if err != nil {
		return nil, err
	}

	c := newComparison(zones[0], &ZonePlan{Apex: apex}, owner)
	content := draft.New(apex, draft.Bounds{})
	for name, sets := range zones[0].names {
		if !c.managesMoreThanHosts(name) {
			continue
		}
		for _, set := range sets {
			for _, data := range set.Data {
				if !c.manages(&set, data) || set.isHost(data) {
					continue
				}
				if err := content.Add(set.Name, set.Type, set.TTL, data); err != nil {
					return nil, err
				}
			}
		}
	}
	return content, nil
}

// resolveOwner returns owner, or the identity of the caller in place of operator.OwnerSelf.
func resolveOwner(owner, caller record.OwnerID) (record.OwnerID, error) {
	switch {
	case owner != operator.OwnerSelf:
		return owner, nil
	case caller == "":
		return "", errors.New(`cannot use the owner "self": the caller is neither a token nor a user; give a name instead`)
	}
	return caller, nil
}
