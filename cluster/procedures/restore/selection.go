package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// SelectAll selects the whole backup: its zones, and also keys, access rules and other lists.
func (s *source) SelectAll() {
	s.isWhole = true
	for zone := range s.view.Zones() {
		s.addZone(&savedZone{Zone: zone, originalName: zone.Apex})
	}
}

// HasZone reports whether Select would find a zone.
func (s *source) HasZone(apex record.Name) bool {
	_, found := findSavedZone(s.view, apex)
	return found
}

// Select adds a zone to the selection. It may have been deleted before the backup was made.
func (s *source) Select(apex record.Name) error {
	zone, found := findSavedZone(s.view, apex)
	if !found {
		return fmt.Errorf("the backup has no zone %s%s", apex, suggestZones(s.view, apex))
	}
	if s.savedZones[apex.Lower()] == nil {
		s.addZone(&zone)
	}
	return nil
}

// Rename sets the new name of the only selected zone. Run then replaces no zone, even if that is its old name.
func (s *source) Rename(apex record.Name) {
	s.mustBeNew = true
	s.zones[0].Apex = apex
	s.savedZones = map[record.Name]*savedZone{apex.Lower(): s.zones[0]}
}

func (s *source) addZone(zone *savedZone) {
	s.zones = append(s.zones, zone)
	s.savedZones[zone.Apex.Lower()] = zone
}

// AffectedZones returns the existing zones that Run would replace and delete.
func (r *Restorer) AffectedZones(ctx context.Context, node *client.Client) (replaced, deleted []string, err error) {
	r.node = node
	_, err = r.upToDateNode().Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		switch zone := r.savedZones[apex.Lower()]; {
		case zone != nil && !r.mustBeNew:
			replaced = append(replaced, z.Zone)
		case zone == nil && r.opts.Exact:
			deleted = append(deleted, z.Zone)
		}
		return err
	})
	return replaced, deleted, err
}

// findSavedZone returns a zone of the backup, or the last deleted one with that name.
func findSavedZone(view *store.View, apex record.Name) (savedZone, bool) {
	if zone, ok := view.FindZone(apex); ok {
		return savedZone{Zone: zone, originalName: zone.Apex}, true
	}
	for _, zv := range slices.Backward(view.RetainedOf(apex)) {
		if zv.Deleted {
			return savedZone{Zone: zv.Zone, originalName: zv.Apex, deletedVersion: &zv}, true
		}
	}
	return savedZone{}, false
}

// maxSuggestions is the maximum number of zones suggested for an unknown name.
const maxSuggestions = 5

// suggestZones returns the end of an error message with the zones of the backup that the user may
// have meant.
func suggestZones(view *store.View, apex record.Name) string {
	type candidate struct {
		name     string
		distance int
	}
	var similar []candidate
	want := apex.Lower().String()
	zoneCount := 0
	for zone := range view.Zones() {
		zoneCount++
		name := zone.Apex.Lower().String()
		distance := phrase.EditDistance(want, name)
		if zone.Apex.In(apex) || (apex.In(zone.Apex) && zone.Apex != record.Root) {
			distance = 0
		}
		if distance <= max(2, len(want)/4) {
			similar = append(similar, candidate{name, distance})
		}
	}
	if len(similar) == 0 {
		return fmt.Sprintf(", and no similar name among its %s", phrase.Count(zoneCount, "zone"))
	}

	slices.SortFunc(similar, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.distance, b.distance), strings.Compare(a.name, b.name))
	})
	var names []string
	for _, zone := range similar[:min(len(similar), maxSuggestions)] {
		names = append(names, zone.name)
	}
	return "; similar names: " + strings.Join(names, ", ")
}
