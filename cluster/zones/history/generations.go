package history

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A generation (record.ZoneGeneration) tells apart the zones that have had one name. The access rules of a
// name are those of its latest generation, so the records of another one return only with consent.

// ReplacementHarm returns the harm of giving a name the records of another generation.
func ReplacementHarm(apex record.Name) operator.Harm {
	return operator.Harm{
		Hazard: operator.Replace, Zones: []record.Name{apex.Lower()},
		Effect: "the records of another zone or account come under the present access rules of",
		Remedy: "check these rules with `eider acl list`",
	}
}

// HasOwnClients reports whether a zone has an account, or an access rule names it or has named it. Otherwise,
// all its generations have had the same clients, and one can take the place of another without harm.
func HasOwnClients(view store.Reader, apex record.Name) bool {
	namesZone := func(rule access.Rule) bool { return rule.NamesZone(apex) }
	if zoneconfig.AccountOf(view, apex) != "" || slices.ContainsFunc(access.RulesIn(view), namesZone) {
		return true
	}

	events, ok := view.(eventView)
	if !ok {
		return true
	}
	for e := range events.Events() {
		for _, value := range []string{e.Before, e.After} {
			var rule access.Rule
			if e.Zone == "" && record.IsRuleSetting(e.Setting) && json.Unmarshal([]byte(value), &rule) == nil && namesZone(rule) {
				return true
			}
		}
	}
	return false
}

// IsOfOtherGeneration reports whether a serial in the history of a zone belongs to another zone of its
// name, or to an earlier account. In doubt, a version from before a deletion does.
func IsOfOtherGeneration(view store.Reader, zone record.Zone, serial uint32) bool {
	if serial == zone.Serial {
		return false
	}

	replacedAt, deletedAt := endOfVersion(view, zone.Apex, serial)
	if wasHandedOverSince(view, zone.Apex, replacedAt) {
		return true
	}

	former := FindFormerZone(view, zone.Apex)
	if !former.Exists || SerialsAfter(view, zone.Apex, former)[serial] {
		return false
	}

	// A restore brings a deleted zone back as a new one, but with its generation.
	generation := view.ZoneSetting(zone.Apex, record.ZoneGeneration)
	return !slices.ContainsFunc(view.RetainedOf(zone.Apex), func(version store.ZoneVersion) bool {
		endedWithIt := version.Deleted && (version.Index == deletedAt || version.Serial == serial)
		return endedWithIt && bytes.Equal(version.Setting(record.ZoneGeneration), generation)
	})
}

// endOfVersion returns the log indexes at which a version of a zone, and then that zone, have ended, or 0.
func endOfVersion(view store.Reader, apex record.Name, serial uint32) (replacedAt, deletedAt uint64) {
	for d := range view.History(apex) {
		if d.From == serial && (d.To != serial || d.Deleted) {
			replacedAt = d.Index
		}
		if d.Deleted && replacedAt != 0 && deletedAt == 0 {
			deletedAt = d.Index
		}
	}
	return replacedAt, deletedAt
}

// HarmsOfRollback returns the harms of giving a zone the records of an earlier serial.
func HarmsOfRollback(view store.Reader, zone record.Zone, serial uint32) (harms []operator.Harm) {
	if IsOfOtherGeneration(view, zone, serial) && HasOwnClients(view, zone.Apex) {
		harms = append(harms, ReplacementHarm(zone.Apex))
	}

	events, hasEvents := view.(eventView)
	replacedAt, _ := endOfVersion(view, zone.Apex, serial)
	if !hasEvents || replacedAt == 0 || serial == zone.Serial {
		return harms
	}

	if access.WasOpened(view, zone.Apex, OverwrittenRules(events, replacedAt)) {
		harms = append(harms, operator.Harm{
			Hazard: operator.Exposure, Zones: []record.Name{zone.Apex.Lower()},
			Effect: "all clients get records that were private in",
			Remedy: "first restrict its queries again with `eider acl add --allow query`",
		})
	}
	return harms
}

// HarmsOfUndo returns the harms of undoing a change, which may have been made to another generation of its zones.
func HarmsOfUndo(view store.Reader, c *Change) (harms []operator.Harm) {
	for _, part := range c.Parts {
		zone, exists := view.FindZone(part.Zone)
		isFirstGeneration := view.ZoneSetting(part.Zone, record.ZoneGeneration) == nil // spares most undos the search of the history
		if !exists || isFirstGeneration {
			continue
		}

		// The undo of a deletion brings the zone with its own generation, which the node judges.
		diff, ok := part.Diff()
		if ok && !diff.Deleted && IsOfOtherGeneration(view, zone, diff.To) && HasOwnClients(view, zone.Apex) {
			harms = append(harms, ReplacementHarm(zone.Apex))
		}
	}
	return harms
}

// wasHandedOverSince reports whether a zone has passed to another account at or after a log index.
func wasHandedOverSince(view store.Reader, apex record.Name, index uint64) bool {
	events, ok := view.(eventView)
	if !ok {
		return false
	}

	later := "" // the account may have been removed in between
	for e := range events.Events() {
		if e.Index < index {
			break
		}
		if e.Setting != record.ZoneClient || !e.Zone.Equal(apex) {
			continue
		}

		if after := zoneconfig.AccountIn([]byte(e.After)); later == "" {
			later = after
		}
		if zoneconfig.IsHandover(zoneconfig.AccountIn([]byte(e.Before)), later) {
			return true
		}
	}
	return false
}

// UndeletedVersion returns the version that an OpZoneUndelete brings back.
func UndeletedVersion(view store.Reader, op *record.Op) (store.ZoneVersion, bool) {
	if op.Serial() == 0 {
		return LastDeleted(view, op.Name)
	}

	for _, version := range view.RetainedOf(op.Name) {
		if version.Deleted && version.Serial == op.Serial() {
			return version, true
		}
	}
	return store.ZoneVersion{}, false
}
