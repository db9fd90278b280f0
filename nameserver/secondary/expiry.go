package secondary

import (
	"context"
	"encoding/binary"
	"log/slog"
	"maps"
	"math"

	"github.com/eider-dns/eider/store/record"
)

// lifetime is the expiration time of a zone's content.
type lifetime struct {
	setting string // value of record.ZoneRefresh
	expires int64  // Unix seconds
}

// updateExpired determines the expired zones: those without a response of a primary for their
// EXPIRE time (RFC 1035 section 3.3.13), or that were never transferred. It does nothing unless
// settings have changed, the next zone expires, or the clock was set back.
func (p *Puller) updateExpired() {
	now := p.options.AgreedTime().Unix()
	p.mu.Lock()
	defer p.mu.Unlock()
	view := p.options.View() // opened after locking, so that it is not older than the view used by Changed
	defer view.Close()
	changed := p.expiryStale || view.Settings() != p.expirySettings
	p.clock.Store(now)
	if !changed && now <= p.nextExpiry && now >= p.expiryCheckedAt {
		return
	}
	if p.expiryStale {
		p.findPlaceholders(view)
	}
	if changed {
		p.expirySettings, p.expiryStale = view.Settings(), false
		p.readLifetimes(view)
		p.dropFilledPlaceholders(view)
	}
	expired := make(map[uint32]struct{})
	for _, id := range p.placeholders {
		expired[id] = struct{}{}
	}
	p.expiryCheckedAt, p.nextExpiry = now, math.MaxInt64
	for id, l := range *p.lifetimes.Load() {
		if now <= l.expires {
			p.nextExpiry = min(p.nextExpiry, l.expires)
		} else {
			expired[id] = struct{}{}
		}
	}
	if equalSets(expired, p.expired) {
		return
	}
	if len(expired) > 0 {
		p.options.Log.LogAttrs(p.ctx, slog.LevelWarn, "secondary zones expired", slog.Int("zones", len(expired)))
	}
	p.expired = expired
	p.options.Expired(expired)
}

// setFormerExpiry sets the expiration time of a former primary zone if none of its primaries
// responds: the EXPIRE interval of its SOA after the first attempt (RFC 1035 section 3.3.13).
// Releases with feature level 5 or lower would treat such a zone as never transferred.
func (p *Puller) setFormerExpiry(ctx context.Context, z *task) error {
	h, ok := p.readZone(z)
	if !ok || !h.wasPrimary || h.refreshed.Former || ctx.Err() != nil || !p.supportsFormer() {
		return nil
	}
	soa, ok := record.ParseSOA(p.currentSOA(h))
	if !ok {
		return nil
	}
	r := Refreshed{Expires: p.options.AgreedTime().Unix() + int64(soa.Expire), Former: true}
	return p.proposeOne(ctx, record.Change{ID: newID(), Pre: h.preconditions(h.primarySerial), Ops: h.refreshOps(r, h.primarySerial)})
}

// supportsFormer reports whether all nodes support Refreshed.Former.
func (p *Puller) supportsFormer() bool {
	view := p.options.View()
	defer view.Close()
	level := view.Setting(record.SettingLevel)
	return len(level) == 2 && binary.BigEndian.Uint16(level) >= record.CorrectedLevel
}

// readLifetimes reads the expiration times of all secondary zones. Unchanged values are not decoded
// again.
func (p *Puller) readLifetimes(view View) {
	before := *p.lifetimes.Load()
	lives := make(map[uint32]lifetime, len(before))
	for z := range view.ZoneSettings(record.ZoneSecondary) {
		value := view.ZoneSetting(z.Apex, record.ZoneRefresh)
		if l, ok := before[z.ID]; ok && l.setting == string(value) {
			lives[z.ID] = l
		} else if r, ok := DecodeRefreshed(value); ok {
			lives[z.ID] = lifetime{string(value), r.Expires}
		}
	}
	p.lifetimes.Store(&lives)
}

// Left returns the remaining lifetime of a secondary zone's content in seconds, accurate to a
// second. The zone's own secondaries receive it (RFC 7314 section 4). ok is false for other zones
// and for very recent contents. It uses neither locks nor the clock.
func (p *Puller) Left(zone uint32) (seconds uint32, ok bool) {
	l, ok := (*p.lifetimes.Load())[zone]
	return uint32(min(max(l.expires-p.clock.Load(), 0), math.MaxUint32)), ok
}

// Changed is called with the zones whose content has changed in the current view, before the change
// is acknowledged, so that a new and still empty zone is never served. more means that there are
// other zones.
func (p *Puller) Changed(zones []record.ZoneSerial, more bool) {
	now := p.options.AgreedTime().Unix()
	p.mu.Lock()
	defer p.mu.Unlock()
	view := p.options.View()
	defer view.Close()
	next := p.expired
	for _, z := range zones {
		isExpired := p.updatePlaceholder(view, z.Zone)
		if view.ZoneSetting(z.Zone, record.ZoneSecondary) != nil {
			r, known := DecodeRefreshed(view.ZoneSetting(z.Zone, record.ZoneRefresh))
			isExpired = isExpired || known && now > r.Expires
		}
		if !isExpired && len(next) == 0 {
			continue
		}
		zone, ok := view.FindZone(z.Zone)
		if !ok {
			continue
		}
		if _, wasExpired := next[zone.ID]; wasExpired == isExpired {
			continue
		}
		next = maps.Clone(next) // the previous map is owned by the receiver of Expired
		if isExpired {
			if next == nil {
				next = make(map[uint32]struct{})
			}
			next[zone.ID] = struct{}{}
		} else {
			delete(next, zone.ID)
		}
		p.options.Expired(next)
	}
	p.expired = next
	p.expiryStale = p.expiryStale || more // check all zones soon
}

func equalSets(a, b map[uint32]struct{}) bool {
	for id := range a {
		if _, ok := b[id]; !ok {
			return false
		}
	}
	return len(a) == len(b)
}
