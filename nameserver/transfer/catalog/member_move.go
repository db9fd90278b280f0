package catalog

import (
	"bytes"
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// moveCheckInterval is the interval between checks of zones that move between catalogs.
	moveCheckInterval = time.Second
	// consumerProcessTime is the time allowed for a consumer to process a transferred catalog. BIND
	// processes at most one version every 5 s.
	consumerProcessTime = 10 * time.Second
	// maxRelistDelay is the time for which secondaries that have deleted a zone wait for slower ones.
	maxRelistDelay = time.Minute
)

// zoneMove is the move of a zone between two catalogs of this cluster (RFC 9432 section 4.3.1). It
// waits until the secondaries of one of them have the last change.
type zoneMove struct {
	value   []byte // the value of record.ZoneMember
	member  record.Member
	catalog record.Name // the catalog whose secondaries must have the last change
	soa     record.SOA  // the SOA of the catalog after that change
	began   time.Time
	arrived time.Time // when all secondaries had the change; zero: not yet
	refused int       // number of secondaries that refused the zone before the old catalog dropped it
}

// runMoves continues moves between catalogs for one term.
func (f *Follower) runMoves(term context.Context) {
	var watcher store.ZoneWatcher
	zones := make(map[record.Name]*zoneMove)
	job := f.options.Jobs.Add("moving zones between catalogs") // works on the leader
	defer job.End()
	for now := range scheduling.Ticks(term, moveCheckInterval) {
		job.Step()
		f.findMoves(&watcher, zones, now)
		for apex, m := range zones {
			if next, ok := f.nextMember(term, apex, m, now); ok && term.Err() == nil {
				f.continueMove(term, apex, m, next)
			}
		}
	}
}

// findMoves updates the zones that are moving.
func (f *Follower) findMoves(watcher *store.ZoneWatcher, zones map[record.Name]*zoneMove, now time.Time) {
	view := f.options.View()
	defer view.Close()

	update := func(apex record.Name) { updateMove(view, zones, apex, now) }
	if watcher.Changed(view, update) {
		return
	}

	// The changed zones are unknown. The first loop finds moving zones that have lost the setting.
	for apex := range zones {
		update(apex)
	}
	for zone := range view.ZoneSettings(record.ZoneMember) {
		update(zone.Apex.Lower())
	}
}

// updateMove adds, replaces or deletes the entry of one zone in zones, according to its setting.
func updateMove(view View, zones map[record.Name]*zoneMove, apex record.Name, now time.Time) {
	value := view.ZoneSetting(apex, record.ZoneMember)
	before := zones[apex]
	if before != nil && bytes.Equal(before.value, value) {
		return
	}

	delete(zones, apex)
	member, isMoving := decodeMovingMember(value)
	if !isMoving {
		return
	}

	move := &zoneMove{value: bytes.Clone(value), member: member, catalog: member.From, began: now}
	if member.Step == record.MoveListed {
		move.catalog = member.Catalog
	}
	if before != nil {
		move.refused = before.refused
	}
	move.soa = soaOf(view, move.catalog)
	zones[apex] = move
}

// decodeMovingMember decodes a value of record.ZoneMember if it describes a zone that is moving.
func decodeMovingMember(value []byte) (member record.Member, isMoving bool) {
	// This is only a shortcut that saves decoding every member of a large catalog: Member.Encode
	// writes the key "from" for each moving zone. A match proves nothing, since a group may be
	// called "from", too.
	if !bytes.Contains(value, []byte(`"from"`)) {
		return record.Member{}, false
	}

	member, err := record.DecodeMember(value)
	return member, err == nil && member.From != ""
}

func soaOf(view View, apex record.Name) (soa record.SOA) {
	zone, ok := view.FindZone(apex)
	if !ok {
		return soa
	}
	for set := range view.RRsets(zone.ID, zone.Apex) {
		if set.Type == record.TypeSOA {
			soa, _ = record.ParseSOA(set.Data[0])
			break
		}
	}
	return soa
}

// nextMember returns the next value of a moving zone's setting; false if the move has to wait.
func (f *Follower) nextMember(term context.Context, apex record.Name, m *zoneMove, now time.Time) (record.Member, bool) {
	if former, ok := f.cancelledMove(m.member); ok {
		return former, true
	}

	next := m.member
	next.Step = f.nextStep(term, apex, m, now)
	return next, next.Step != 0
}

// cancelledMove returns the membership from before a move if its destination is no longer a catalog.
// A catalog with members cannot be deleted, but the announcement of a move does not list the zone there.
func (f *Follower) cancelledMove(m record.Member) (former record.Member, ok bool) {
	view := f.options.View()
	defer view.Close()

	hasDestination := string(view.ZoneSetting(m.Catalog, record.ZoneCatalog)) == record.CatalogProducer
	if hasDestination || m.Step != record.MoveAnnounced {
		return record.Member{}, false
	}
	return record.Member{Catalog: m.From, ID: m.ID, Group: listedGroup(view, m.From, m.ID)}, true
}

// listedGroup returns the group of the member with this label in a catalog of the cluster, or "".
func listedGroup(view View, catalog record.Name, label string) string {
	zone, ok := view.FindZone(catalog)
	if !ok {
		return ""
	}

	owner := catalog.Below("group", label, "zones")
	for set := range view.RRsets(zone.ID, owner) {
		if set.Name.Equal(owner) && set.Type == record.TypeTXT && len(set.Data) > 0 {
			return string(set.Data[0][1:]) // one string, after its length
		}
		break
	}
	return ""
}

// nextStep returns the next step of a move, or 0 if it has to wait. Knot DNS 3 does not support
// coo: it ignores the new catalog while the old one lists the zone, and deletes the zone when the
// old one drops it. It adds the zone again when the new catalog lists it with another label.
func (f *Follower) nextStep(term context.Context, apex record.Name, m *zoneMove, now time.Time) record.Move {
	current, outdated, refused := f.options.Secondaries(term, apex, 0)
	switch m.member.Step {
	case record.MoveAnnounced, record.MoveListed:
		m.refused = refused
	case record.MoveDropped:
		if refused <= m.refused {
			break
		}

		// A secondary that still has the zone from the old catalog would ignore the new label, too.
		if current+outdated == 0 || f.consumersReady(term, m, now) || now.Sub(m.began) >= maxRelistDelay {
			return record.MoveRelisted
		}
		return 0
	default: // a step of a later release
		return 0
	}
	if !f.consumersReady(term, m, now) {
		return 0
	}
	return m.member.Step + 1
}

// consumersReady reports whether consumers have processed the last change of a move. If secondaries
// are unknown or do not report their serial, it waits for the REFRESH interval of the catalog. If a
// secondary is unreachable, it waits for the EXPIRE interval: the secondary then no longer serves
// the zones of the catalog.
func (f *Follower) consumersReady(term context.Context, m *zoneMove, now time.Time) bool {
	wait := uint32(0)
	switch current, outdated, unknown := f.options.Secondaries(term, m.catalog, m.soa.Serial); {
	case outdated > 0:
		wait = m.soa.Expire
	case current == 0 || unknown > 0:
		wait = m.soa.Refresh + m.soa.Retry
	default:
		if m.arrived.IsZero() {
			m.arrived = now
		}
		return now.Sub(m.arrived) >= consumerProcessTime
	}
	m.arrived = time.Time{}
	return now.Sub(m.began) >= time.Duration(wait)*time.Second+consumerProcessTime
}

// continueMove proposes the next step of a move.
func (f *Follower) continueMove(term context.Context, apex record.Name, m *zoneMove, next record.Member) {
	c := record.Change{
		By:  record.Author("catalog " + strings.TrimSuffix(next.Catalog.String(), ".")),
		Pre: []record.Precondition{record.ZoneSettingIs(apex, record.ZoneMember, m.value)},
		Ops: []record.Op{record.SetZoneSettingOp(apex, record.ZoneMember, next.Encode())},
	}
	_, _ = rand.Read(c.ID[:]) // never fails
	ctx, cancel := context.WithTimeout(term, proposeTimeout)
	defer cancel()
	results, err := f.options.Propose(ctx, []record.Change{c})
	switch {
	case term.Err() != nil:
	case err != nil:
		f.options.Log.Warn("failed to move zone between catalogs", slog.String("zone", apex.String()), slog.Any("err", err))
	case results[0].Status == record.Refused && results[0].Cause == record.CauseRule:
		f.options.Log.Warn("failed to move zone between catalogs",
			slog.String("zone", apex.String()), slog.String("err", results[0].Reason))
	}
}
