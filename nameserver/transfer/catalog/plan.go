package catalog

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// MaxRemovals is the maximum number of zones that are removed at once without confirmation; a tenth
// of the zones of the catalog if that is more. Catalogs are sometimes emptied by mistake. A guard
// of the catalog for removals (record.Guard) replaces both limits.
const MaxRemovals = 10

// confirmationPending is the value of record.ZoneConfirmed while removals are held. They then stay
// held if their number falls below the limit, for example because a user saves one of the zones.
const confirmationPending = "pending"

// keptSettings survive the reset of a member, since they are the operator's policy and not the state of the zone.
var keptSettings = []record.ZoneSetting{record.ZoneValidation, record.ZoneNotify, record.ZoneFeed, record.ZoneJournal}

// removalLimit returns the number of zones up to which a catalog needs a confirmation to remove
// this many of them at once. If it is negative, no confirmation is needed.
func removalLimit(v View, catalog record.Name, removals int) int {
	if value := v.ZoneSetting(catalog, record.ZoneGuard); value != nil {
		g, err := record.DecodeGuard(value)
		switch {
		case err != nil || g.Removals == 0:
		case removals > 1:
			return 100 * removals / g.Removals
		default: // a single removal is always allowed
			return -1
		}
	}
	if removals <= MaxRemovals {
		return -1
	}
	return 10*removals - 1
}

// View is a snapshot of the store.
type View interface {
	Catalogs() uint64
	FindZone(apex record.Name) (record.Zone, bool)
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte
	ZoneSettings(n record.ZoneSetting) iter.Seq2[record.Zone, []byte]
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
	Close()
}

// zoneChange describes the change of a zone.
type zoneChange struct {
	member    Member
	origin    []byte        // value of ZoneOrigin; nil: the zone does not exist
	primaries []byte        // value of ZoneSecondary
	oldOwner  *catalogState // the previous catalog that offers the zone; nil without one
	apex      record.Name   // apex of the zone
	kept      []record.Op   // for a reset: the ops that restore keptSettings
}

// catalogState is the state of a catalog when it was read. Changes are refused if it is outdated.
type catalogState struct {
	apex      record.Name
	serial    uint32
	template  []byte // value of ZoneTemplate; nil if not set
	primaries []byte // value of ZoneSecondary
	members   []Member
	err       error // reason why it is not followed
}

// plan contains the changes that adapt the zones to a catalog.
type plan struct {
	catalogState
	zones                         int // existing zones of the catalog
	create, update, reset, remove []zoneChange
	clashes                       []record.Name // members whose names are used by other zones
	needsConfirmation             bool          // reset and remove need confirmation
	postponed                     int           // new members that wait for the confirmation; not in create
	confirmed, nextConfirmed      []byte        // current and required value of ZoneConfirmed
}

// isConsumer reports whether the zone with this apex is a catalog that the cluster follows.
func isConsumer(v View, apex record.Name) bool {
	return string(v.ZoneSetting(apex, record.ZoneCatalog)) == record.CatalogConsumer
}

// readCatalog reads a catalog.
func readCatalog(v View, zone record.Zone, now time.Time) *catalogState {
	s := &catalogState{apex: zone.Apex.Lower(), serial: zone.Serial}
	s.template = bytes.Clone(v.ZoneSetting(zone.Apex, record.ZoneTemplate))
	s.primaries = bytes.Clone(v.ZoneSetting(zone.Apex, record.ZoneSecondary))
	refreshed, _ := secondary.DecodeRefreshed(v.ZoneSetting(zone.Apex, record.ZoneRefresh))
	switch {
	case s.primaries == nil:
		s.err = errNoPrimaries
	case v.ZoneSetting(zone.Apex, record.ZoneOrigin) != nil:
		s.err = errNested
	case refreshed.Checked == 0:
		s.err = errNotTransferred
	case now.Unix() > refreshed.Expires: // RFC 9432 section 5.1
		s.err = errExpired
	default:
		s.members, s.err = Read(s.apex, v.RRsets(zone.ID, zone.Apex))
	}
	return s
}

// memberPrimaries returns the value of ZoneSecondary for the members.
func (s *catalogState) memberPrimaries() []byte {
	if s.template != nil {
		return s.template
	}
	return s.primaries
}

// compare determines the necessary changes. others returns other followed catalogs.
func compare(v View, s *catalogState, others func(apex record.Name) *catalogState) *plan {
	p := &plan{catalogState: *s}
	existing := make(map[record.Name][]byte)
	for zone, value := range v.ZoneSettings(record.ZoneOrigin) {
		if o, err := record.DecodeOrigin(value); err == nil && o.Catalog == s.apex {
			existing[zone.Apex.Lower()] = bytes.Clone(value)
		}
	}
	p.zones = len(existing)
	if s.err != nil {
		return p
	}

	for _, m := range s.members {
		p.addMember(v, m, others)
		delete(existing, m.Zone)
	}
	for _, apex := range slices.Sorted(maps.Keys(existing)) {
		p.remove = append(p.remove, zoneChange{apex: apex, origin: existing[apex]})
	}

	p.holdRemovals(v)
	return p
}

// holdRemovals decides whether the resets and removals need a confirmation.
func (p *plan) holdRemovals(v View) {
	p.confirmed = bytes.Clone(v.ZoneSetting(p.apex, record.ZoneConfirmed))
	removals := len(p.reset) + len(p.remove)
	if removals == 0 {
		return // this ends a hold, and also a confirmation, since another version may have the same serial
	}

	p.nextConfirmed = p.confirmed
	if string(p.confirmed) == strconv.FormatUint(uint64(p.serial), 10) {
		return
	}

	limit := removalLimit(v, p.apex, removals)
	if p.zones > limit {
		p.needsConfirmation = string(p.confirmed) == confirmationPending
		return
	}

	p.needsConfirmation = true
	p.nextConfirmed = []byte(confirmationPending)

	// Without the stored hold, as after a restore, many new zones would make the confirmation unnecessary.
	p.limitAdditions(limit - p.zones)
}

// limitAdditions drops changes until the catalog gains at most room zones. Zones that it takes
// over from another catalog have priority over new ones.
func (p *plan) limitAdditions(room int) {
	p.update = slices.DeleteFunc(p.update, func(change zoneChange) bool {
		if change.oldOwner == nil {
			return false
		}
		room--
		return room < 0
	})

	allowed := min(len(p.create), max(0, room))
	p.postponed = len(p.create) - allowed
	p.create = p.create[:allowed]
}

// addMember determines the change for a member of the catalog.
func (p *plan) addMember(v View, m Member, others func(apex record.Name) *catalogState) {
	change := zoneChange{member: m, apex: m.Zone}
	if m.Zone == record.Root || m.Zone == p.apex {
		p.clashes = append(p.clashes, m.Zone)
		return
	}

	if _, exists := v.FindZone(m.Zone); !exists {
		p.create = append(p.create, change)
		return
	}

	change.origin = bytes.Clone(v.ZoneSetting(m.Zone, record.ZoneOrigin))
	change.primaries = bytes.Clone(v.ZoneSetting(m.Zone, record.ZoneSecondary))
	origin, err := record.DecodeOrigin(change.origin)
	offeredAway := m.Coo != "" && m.Coo != p.apex

	switch {
	case err != nil || origin.Catalog == p.apex:
	case m.Coo == origin.Catalog:
		return // the zone was moved to that catalog, which still lists it
	case !offeredAway: // a catalog that offers the zone to another one must not take it over; otherwise it could move endlessly
		change.oldOwner = releasingCatalog(others(origin.Catalog), m, origin.ID, p.apex)
	}

	switch {
	case err != nil || (origin.Catalog != p.apex && change.oldOwner == nil):
		p.clashes = append(p.clashes, m.Zone) // RFC 9432 section 5.2: keep existing zones
	case origin.ID != m.ID:
		change.kept = keptSettingOps(v, m.Zone)
		p.reset = append(p.reset, change) // RFC 9432 section 5.4: reset the zone
	case !bytes.Equal(change.origin, p.origin(m)) || !bytes.Equal(change.primaries, p.memberPrimaries()):
		p.update = append(p.update, change)
	}
}

// keptSettingOps returns the ops that set the keptSettings of a zone to their current values.
func keptSettingOps(v View, apex record.Name) (ops []record.Op) {
	for _, n := range keptSettings {
		if value := v.ZoneSetting(apex, n); value != nil {
			ops = append(ops, record.SetZoneSettingOp(apex, n, bytes.Clone(value)))
		}
	}

	// Without its label, the zone gets a new one, which passes the reset on to the cluster's secondaries.
	if member, err := record.DecodeMember(v.ZoneSetting(apex, record.ZoneMember)); err == nil {
		rejoined := record.Member{Catalog: member.Catalog, Group: member.Group}
		ops = append(ops, record.SetZoneSettingOp(apex, record.ZoneMember, rejoined.Encode()))
	}
	return ops
}

// releasingCatalog returns the current catalog of a zone if it offers the zone to this one (RFC
// 9432 section 4.3.1); otherwise nil.
func releasingCatalog(owner *catalogState, m Member, id string, to record.Name) *catalogState {
	if owner == nil || owner.err != nil {
		return nil
	}
	i, ok := slices.BinarySearchFunc(owner.members, m.Zone, func(o Member, zone record.Name) int {
		return strings.Compare(string(o.Zone), string(zone))
	})
	if !ok || owner.members[i].ID != id || owner.members[i].Coo != to {
		return nil
	}
	return owner
}

// origin returns the value of ZoneOrigin for a member.
func (p *plan) origin(m Member) []byte {
	return record.Origin{Catalog: p.apex, ID: m.ID, Group: m.Group}.Encode()
}
