package secondary

import (
	"iter"
	"maps"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// A zone that was never transferred stays expired if it becomes a primary zone, until it gets
// records. Otherwise it would deny all names, and resolvers would not try its other servers.

// zoneLister is a View that lists its zones. *store.View implements it.
type zoneLister interface {
	Zones() iter.Seq[record.Zone]
}

// soaChecker is a View that rules out a placeholder quickly. *store.View implements it.
type soaChecker interface {
	HasOwnSOA(apex record.Name) bool
}

// findPlaceholders reads Puller.placeholders from all zones. p.mu must be held.
func (p *Puller) findPlaceholders(view View) {
	clear(p.placeholders)
	if all, ok := view.(zoneLister); ok {
		for zone := range all.Zones() {
			if draft.IsPlaceholder(view, zone) {
				p.placeholders[zone.Apex.Lower()] = zone.ID
			}
		}
	}
}

// dropFilledPlaceholders removes the zones that have content now, so that a transferred zone is
// served even if Changed was not called for it. p.mu must be held.
func (p *Puller) dropFilledPlaceholders(view View) {
	maps.DeleteFunc(p.placeholders, func(apex record.Name, _ uint32) bool {
		zone, ok := view.FindZone(apex)
		return !ok || !draft.IsPlaceholder(view, zone)
	})
}

// updatePlaceholder updates Puller.placeholders for a zone that has changed or was deleted, and
// reports whether it is a placeholder now. p.mu must be held.
func (p *Puller) updatePlaceholder(view View, apex record.Name) bool {
	apex = apex.Lower()
	if _, was := p.placeholders[apex]; was {
		delete(p.placeholders, apex)
		p.nextExpiry = 0 // the next check drops its previous content from the expired ones
	}
	if quick, ok := view.(soaChecker); ok && quick.HasOwnSOA(apex) {
		return false
	}
	zone, ok := view.FindZone(apex)
	if !ok || !draft.IsPlaceholder(view, zone) {
		return false
	}
	p.placeholders[apex] = zone.ID
	return true
}

// EmptyPrimaries returns the number of zones that became primary before their first transfer, and
// still have no records.
func (p *Puller) EmptyPrimaries() (count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	view := p.options.View()
	defer view.Close()
	for apex := range p.placeholders {
		if view.ZoneSetting(apex, record.ZoneSecondary) == nil {
			count++
		}
	}
	return count
}
