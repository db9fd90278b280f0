package secondary

import (
	"context"
	"iter"
	"log/slog"
	"math"
	"time"

	"github.com/eider-dns/eider/nameserver/internal/due"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// A zone expires without a response of a primary for its EXPIRE time (RFC 1035 section 3.3.13). A zone
// that was never transferred counts as expired, and stays so if it becomes a primary zone, until it
// gets records. Otherwise it would deny all names, and resolvers would not try its other servers.

// lifetime is the state of a zone that is secondary or has no content yet.
type lifetime struct {
	id             uint32
	isEmptyPrimary bool
	placeholder    record.Zone           // the version that is known to have no content, if any
	end            due.Item[record.Name] // in Refresher.expirations until the zone expires
}

// zoneLister is a View that lists its zones. *store.View implements it.
type zoneLister interface {
	Zones() iter.Seq[record.Zone]
	Get(zone uint32, key []byte, t record.Type) record.Set
}

// indexedView is a View that knows its position in the log. *store.View implements it.
type indexedView interface {
	Index() uint64
	Resident() bool
}

// soaChecker is a View that rules out a placeholder quickly. *store.View implements it.
type soaChecker interface {
	HasOwnSOA(apex record.Name) bool
}

// FindExpired returns once the Options have received the expired zones of the current view. The
// first call reads all zones.
//
// If that view was on the file, call it again when the store is loaded, before any entry is applied.
// That call is cheap, and spares the first change from reading all zones again.
func (rf *Refresher) FindExpired() { rf.updateExpired() }

// updateExpired follows the changes of zones, and the passing of time.
func (rf *Refresher) updateExpired() {
	now := rf.options.AgreedTime().Unix()
	rf.mu.Lock()
	defer rf.mu.Unlock()
	view := rf.options.View() // opened after locking, so that it is not older than the view used by Changed
	defer view.Close()
	isSetBack := now < rf.clock.Swap(now)
	rf.followLifetimes(view, now, isSetBack)
	for end := rf.expirations.Due(time.Unix(now, 0)); end != nil; end = rf.expirations.Due(time.Unix(now, 0)) {
		end.Remove()
		rf.setExpired(rf.lifetimes[end.Value].id, true)
	}
	if rf.publishExpired() && rf.expired.Len() > 0 {
		rf.options.Log.LogAttrs(rf.ctx, slog.LevelWarn, "secondary zones expired or await a transfer", slog.Int("zones", rf.expired.Len()))
	}
}

// followLifetimes updates the lifetimes of the zones that have changed since the last call, or of all
// zones. rf.mu must be held.
func (rf *Refresher) followLifetimes(view View, now int64, all bool) {
	update := func(apex record.Name) { rf.updateLifetime(view, apex, now) }
	isKnown := rf.lifetimeWatcher.Changed(view, update) || (!rf.expiryStale && view.Settings() == rf.expirySettings)
	rf.expirySettings = view.Settings()
	rf.expiryStale = false

	// The watcher cannot compare a view with one on the file, but loading the file changes no zone.
	if indexed, ok := view.(indexedView); ok {
		isKnown = isKnown || (rf.fileIndex != 0 && rf.fileIndex == indexed.Index())
		rf.fileIndex = 0
		if !indexed.Resident() {
			rf.fileIndex = indexed.Index()
		}
	}
	if isKnown && !all {
		return
	}

	for apex := range rf.lifetimes {
		update(apex)
	}
	for zone := range view.ZoneSettings(record.ZoneSecondary) {
		update(zone.Apex.Lower())
	}
	if lister, ok := view.(zoneLister); ok {
		findWithoutOwnSOA(lister, update)
	}
}

// findWithoutOwnSOA calls fn for the zones that may be placeholders. No setting marks one that has become
// primary, so it reads the SOA record of each zone. It reads nothing else, since the first answer waits for it.
func findWithoutOwnSOA(view zoneLister, fn func(apex record.Name)) {
	var key []byte
	for zone := range view.Zones() {
		key = zone.Apex.AppendKey(key[:0])
		soa := view.Get(zone.ID, key, record.TypeSOA)
		if soa == nil || record.IsPlaceholderSOA(soa.First()) {
			fn(zone.Apex.Lower())
		}
	}
}

// updateLifetime reads the state of a zone, which may have been deleted. rf.mu must be held.
func (rf *Refresher) updateLifetime(view View, apex record.Name, now int64) {
	old := rf.lifetimes[apex]
	isSecondary := view.ZoneSetting(apex, record.ZoneSecondary) != nil
	quick, canCheck := view.(soaChecker)
	hasOwnSOA := canCheck && quick.HasOwnSOA(apex)
	if old == nil && !isSecondary && hasOwnSOA {
		return
	}

	zone, exists := view.FindZone(apex)
	isKnownPlaceholder := canCheck && old != nil && old.placeholder == zone
	mayBePlaceholder := exists && !hasOwnSOA
	isPlaceholder := mayBePlaceholder && (isKnownPlaceholder || draft.IsPlaceholder(view, zone))
	refreshed, wasRefreshed := DecodeRefreshed(view.ZoneSetting(apex, record.ZoneRefresh))
	canExpire := wasRefreshed && isSecondary

	if old != nil {
		old.end.Remove()
		delete(rf.lifetimes, apex)
		if old.isEmptyPrimary {
			rf.emptyPrimaries--
		}
		if old.id != zone.ID || !canExpire {
			rf.expiresAt.Delete(old.id)
		}
		if old.id != zone.ID {
			rf.setExpired(old.id, false)
		}
	}

	isExpired := isPlaceholder || (canExpire && now > refreshed.Expires)
	rf.setExpired(zone.ID, isExpired)
	if !isPlaceholder && !canExpire {
		return
	}

	l := &lifetime{id: zone.ID, isEmptyPrimary: !isSecondary, end: due.Item[record.Name]{Value: apex}}
	rf.lifetimes[apex] = l
	if isPlaceholder {
		l.placeholder = zone
	}
	if l.isEmptyPrimary {
		rf.emptyPrimaries++
	}

	if canExpire {
		rf.expiresAt.Store(zone.ID, refreshed.Expires)
	}
	if !isExpired {
		rf.expirations.Set(&l.end, time.Unix(refreshed.Expires+1, 0))
	}
}

func (rf *Refresher) setExpired(id uint32, isExpired bool) {
	if rf.expired.Has(id) != isExpired {
		rf.expired = rf.expired.With(id, isExpired)
		rf.isUnpublished = true
	}
}

// publishExpired passes on the expired zones, and reports whether they have changed. rf.mu must be held.
func (rf *Refresher) publishExpired() bool {
	if !rf.isUnpublished {
		return false
	}
	rf.isUnpublished = false
	if rf.options.ExpiredSet != nil {
		rf.options.ExpiredSet(rf.expired)
	}
	if rf.options.Expired != nil {
		rf.options.Expired(rf.expired.Map())
	}
	return true
}

// EmptyPrimaries returns the number of zones that became primary before their first transfer, and
// still have no records.
func (rf *Refresher) EmptyPrimaries() (count int) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	view := rf.options.View()
	defer view.Close()
	rf.followLifetimes(view, rf.clock.Load(), false)
	rf.publishExpired()
	return rf.emptyPrimaries
}

// setFormerExpiry sets the expiration time of a former primary zone if none of its primaries
// responds: the EXPIRE interval of its SOA after the first attempt (RFC 1035 section 3.3.13).
func (rf *Refresher) setFormerExpiry(ctx context.Context, z *task) error {
	zs, ok := rf.readZone(z)
	lacksExpiry := ok && zs.wasPrimary && !zs.refreshed.Former
	if !lacksExpiry || ctx.Err() != nil {
		return nil
	}

	soa, ok := record.ParseSOA(rf.currentSOA(zs))
	if !ok {
		return nil
	}

	r := Refreshed{Expires: rf.options.AgreedTime().Unix() + int64(soa.Expire), Former: true}
	return rf.proposeOne(ctx, record.Change{ID: newID(), Pre: zs.preconditions(zs.primarySerial), Ops: zs.refreshOps(r, zs.primarySerial)})
}

// SecondsUntilExpiry returns the remaining lifetime of a secondary zone's content in seconds, accurate to a
// second. The zone's own secondaries receive it (RFC 7314 section 4). ok is false for other zones
// and for very recent contents. It uses neither locks nor the clock.
func (rf *Refresher) SecondsUntilExpiry(zone uint32) (seconds uint32, ok bool) {
	value, _ := rf.expiresAt.Load(zone)
	expires, ok := value.(int64)
	return uint32(min(max(expires-rf.clock.Load(), 0), math.MaxUint32)), ok
}

// Changed is called with the zones whose content has changed in the current view, before the change
// is acknowledged, so that a new and still empty zone is never served. more means that there are
// other zones.
func (rf *Refresher) Changed(zones []record.ZoneSerial, more bool) {
	now := rf.options.AgreedTime().Unix()
	rf.mu.Lock()
	defer rf.mu.Unlock()
	view := rf.options.View()
	defer view.Close()
	for _, z := range zones {
		rf.updateLifetime(view, z.Zone.Lower(), now)
	}
	if more {
		rf.expiryStale = true
		rf.followLifetimes(view, now, false)
	}
	rf.publishExpired()
}
