package main

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// savedZone is a zone of a backup that is to be restored.
type savedZone struct {
	record.Zone                       // Apex is the new name
	originalName   record.Name        // name in the backup
	deletedVersion *store.ZoneVersion // set if the zone was deleted when the backup was made
}

// zonesToRestore returns the zones selected by --zone, which may be deleted ones, or all.
func zonesToRestore(c *cli.Context, view *store.View) (list []savedZone, err error) {
	names, as := c.StringSlice("zone"), c.String("as")
	switch {
	case len(names) > 0 && c.Bool("exact"):
		return nil, usageErrorf(c, "--exact removes all other zones, and --zone keeps them; use only one of them")
	case len(names) > 0 && c.Bool(flagWithCredentials):
		return nil, usageErrorf(c, "--zone restores no users and tokens; use only one of --zone and --%s", flagWithCredentials)
	case as != "" && len(names) != 1:
		return nil, usageErrorf(c, "--as renames one zone, so it requires exactly one --zone")
	case len(names) == 0:
		for zone := range view.Zones() {
			list = append(list, savedZone{Zone: zone, originalName: zone.Apex})
		}
		return list, nil
	}
	for _, text := range names {
		apex, err := record.ParseName(text)
		if _, isRaw := findSavedZone(view, cmp.Or(apex, record.Root)); err != nil || !isRaw { // earlier releases converted no names
			apex, err = zonefile.ParseName(text)
		}
		if err != nil {
			return nil, usageErrorf(c, "--zone: %w", err)
		}
		zone, found := findSavedZone(view, apex)
		switch {
		case !found:
			return nil, fmt.Errorf("the backup has no zone %s%s", apex, suggestZones(view, apex))
		case slices.ContainsFunc(list, func(s savedZone) bool { return s.originalName.Equal(apex) }):
			continue
		}
		list = append(list, zone)
	}
	if as != "" {
		if list[0].Apex, err = zonefile.ParseName(as); err != nil {
			return nil, usageErrorf(c, "--as: %w", err)
		}
	}
	return list, nil
}

// findSavedZone returns a zone of the backup, or the last deleted one with that name.
func findSavedZone(view *store.View, apex record.Name) (savedZone, bool) {
	if zone, ok := view.FindZone(apex); ok {
		return savedZone{Zone: zone, originalName: zone.Apex}, true
	}
	for _, k := range slices.Backward(view.KeptOf(apex)) {
		if k.Deleted {
			return savedZone{Zone: k.Zone, originalName: k.Apex, deletedVersion: &k}, true
		}
	}
	return savedZone{}, false
}

// maxSuggestions is the maximum number of zones suggested for an unknown name.
const maxSuggestions = 5

// suggestZones returns the end of an error message with the zones of the backup that the user may
// have meant.
func suggestZones(view *store.View, apex record.Name) string {
	type near struct {
		name  string
		steps int
	}
	var all []near
	want, n := apex.Lower().String(), 0
	for zone := range view.Zones() {
		n++
		name := zone.Apex.Lower().String()
		steps := operator.EditDistance(want, name)
		if zone.Apex.In(apex) || apex.In(zone.Apex) && zone.Apex != record.Root {
			steps = 0
		}
		if steps <= max(2, len(want)/4) {
			all = append(all, near{name, steps})
		}
	}
	if len(all) == 0 {
		return fmt.Sprintf(", and no similar name among its %s", operator.Count(n, "zone"))
	}
	slices.SortFunc(all, func(a, b near) int { return cmp.Or(cmp.Compare(a.steps, b.steps), strings.Compare(a.name, b.name)) })
	var names []string
	for _, a := range all[:min(len(all), maxSuggestions)] {
		names = append(names, a.name)
	}
	return "; similar names: " + strings.Join(names, ", ")
}

// setting returns a setting of a zone in the backup. A renamed zone is independent: it is neither
// secondary nor a member of a catalog.
func (r *restorer) setting(zone *savedZone, n record.ZoneSetting) []byte {
	value := r.view.ZoneSetting(zone.originalName, n)
	if zone.deletedVersion != nil {
		value = zone.deletedVersion.Setting(n)
	}
	switch {
	case n == record.ZoneReverse:
		return r.reverseSetting(zone, value)
	case zone.isCopy() && !zoneconfig.IsCopied(n):
		return nil
	}
	return value
}

// renameRRsets moves the RRsets of a zone to its new name and omits the old signatures.
func renameRRsets(zone *savedZone, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if zone.Apex.Equal(zone.originalName) {
		return sets
	}
	return func(yield func(record.RRset) bool) {
		for set := range (draft.Generated{Signatures: true}).Without(zone.originalName, sets) {
			set.Owner = set.Owner.Under(zone.originalName, zone.Apex)
			data := make([][]byte, 0, len(set.Data))
			for _, d := range set.Data {
				d = record.RDataUnder(set.Type, d, zone.originalName, zone.Apex)
				if d != nil {
					data = append(data, d)
				}
			}
			set.Data = data
			if set.Owner != "" && len(data) > 0 && !yield(set) {
				return
			}
		}
	}
}

// neverTransferred reports whether a zone is secondary and was never transferred.
func (r *restorer) neverTransferred(zone *savedZone) bool {
	refreshed, ok := secondary.DecodeRefreshed(r.setting(zone, record.ZoneRefresh))
	return ok && refreshed.Expires == 0 && r.setting(zone, record.ZoneSecondary) != nil
}

func (r *restorer) isCatalogProducer(zone *savedZone) bool {
	return string(r.setting(zone, record.ZoneCatalog)) == record.CatalogProducer
}

// zoneContent returns the RRsets of a zone. For a catalog it omits the records that the cluster
// generates from its members.
func (r *restorer) zoneContent(zone *savedZone) iter.Seq[record.RRset] {
	sets := r.replaceSerial(zone, renameRRsets(zone, r.withoutDeferredLeases(zone, r.view.RRsets(zone.ID, ""))))
	if !r.isCatalogProducer(zone) {
		return sets
	}
	catalog := record.Classifier{Apex: zone.Apex, Catalog: true}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if !catalog.GeneratesRRset(set.Owner, set.Type) && !yield(set) {
				return
			}
		}
	}
}
