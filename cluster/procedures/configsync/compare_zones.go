package configsync

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// This file compares the zones of a file and their settings with the cluster. Package zonesync compares records.

// compareZones adds the differences of zones and settings. With recreates, a deleted zone is no conflict.
func (p *Plan) compareZones(recreates bool) {
	for i := range p.file.zones {
		z := &p.file.zones[i]
		present := p.zones[z.apex.Lower()]
		if present.Restorable && !recreates {
			p.conflictf("the zone %v was deleted; restore it with `%s`, or remove it from the file; "+
				"--force creates it again, without its DNSSEC keys and the records of others",
				z.apex, suggest.Command("eider zone undelete %v", z.apex))
		}
		if !present.Exists && z.file == "" {
			p.Differences = append(p.Differences, Difference{Action: declared.Add, Kind: kindZone, Name: z.apex.String()})
		}

		for _, name := range z.differingSettings(present.Settings) {
			p.Differences = append(p.Differences, z.settingDifference(name, present.Settings[name]))
		}
	}
}

// differingSettings returns the names of the declared settings whose stored values differ.
func (z *zone) differingSettings(stored map[string]string) (names []string) {
	for name, wanted := range z.wanted {
		if !zoneconfig.SettingMatches(name, stored[name], wanted) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (z *zone) settingDifference(name, stored string) Difference {
	d := Difference{Action: declared.Change, Kind: kindSetting, Zone: z.apex.String(), Name: name, Value: z.wanted[name], Was: stored}
	switch {
	case stored == "":
		d.Action = declared.Add
	case d.Value == "":
		d.Action = declared.Remove
		d.Value = stored
		d.Was = ""
	}
	return d
}

// settingEdits returns the edits for the selected settings of existing zones that differ from a state.
// Catalogs come first, since their members need them.
func (f *File) settingEdits(state map[record.Name]client.DeclaredZone, isSelected func(name, text string) bool,
) []client.DeclaredZoneEdit {
	var catalogs, others []client.DeclaredZoneEdit
	for i := range f.zones {
		z := &f.zones[i]
		present := state[z.apex.Lower()]
		edit := client.DeclaredZoneEdit{Zone: z.apex.String(), Settings: map[string]string{}}
		for _, name := range z.differingSettings(present.Settings) {
			if isSelected(name, z.wanted[name]) {
				edit.Settings[name] = z.settings[name]
			}
		}

		switch {
		case !present.Exists || len(edit.Settings) == 0:
		case z.wanted["catalog"] != "":
			catalogs = append(catalogs, edit)
		default:
			others = append(others, edit)
		}
	}
	return append(catalogs, others...)
}

// creations returns the edits that create the missing zones without a file.
func (p *Plan) creations() (edits []client.DeclaredZoneEdit) {
	for _, z := range p.file.zones {
		if z.file != "" || p.zones[z.apex.Lower()].Exists {
			continue
		}

		// A guard needs its records, and a member its catalog. An empty notify keeps that of the default template away.
		settings := maps.Clone(z.settings)
		maps.DeleteFunc(settings, func(name, text string) bool {
			mustWait := name == "guard" || name == "member"
			isUnset := text == "" && name != "notify"
			return mustWait || isUnset
		})
		if z.decidesCatalog() {
			settings["member"] = ""
		}
		edits = append(edits, client.DeclaredZoneEdit{Zone: z.apex.String(), Create: true, Settings: settings})
	}
	return edits
}

// settingsOfCreation returns the settings that zones with a file need from their first change on, by apex in
// lower case. They would come too late in step 4: the zone would have joined a catalog, or published PTR records.
func (f *File) settingsOfCreation() map[record.Name][]record.Op {
	settings := map[record.Name][]record.Op{}
	for _, z := range f.zones {
		var ops []record.Op
		if z.decidesCatalog() {
			ops = append(ops, record.DeleteZoneSettingOp(z.apex, record.ZoneMember))
		}
		if record.Feed(z.wanted["feed"]) == record.FeedOff {
			ops = append(ops, record.SetZoneSettingOp(z.apex, record.ZoneFeed, z.value(record.ZoneFeed)))
		}
		if excludesAddresses("reverse", z.wanted["reverse"]) {
			ops = append(ops, record.SetZoneSettingOp(z.apex, record.ZoneReverse, z.value(record.ZoneReverse)))
		}
		settings[z.apex.Lower()] = ops
	}
	return settings
}

// decidesCatalog reports whether the file names the catalog of a zone, or none. The change that creates the zone
// then removes the setting member, which keeps it out of the catalog of all zones.
func (z *zone) decidesCatalog() bool {
	_, isDeclared := z.wanted["member"]
	return isDeclared
}

// createsZones reports whether a declared zone is missing.
func (p *Plan) createsZones() bool {
	return slices.ContainsFunc(p.file.zones, func(z zone) bool { return !p.zones[z.apex.Lower()].Exists })
}

// value returns the stored form of a declared setting, or nil. z may be nil.
func (z *zone) value(setting record.ZoneSetting) []byte {
	if z == nil {
		return nil
	}
	for _, op := range z.ops {
		if op.Type == setting {
			return op.SettingValue()
		}
	}
	return nil
}

// findPrivateSecondaries adds the secondaries that the file declares for its private zones, directly or
// through a catalog.
func (p *Plan) findPrivateSecondaries() {
	isPrivate := map[record.Name]bool{}
	for _, r := range p.file.rules {
		for _, apex := range r.Apexes() {
			isPrivate[apex.Lower()] = isPrivate[apex.Lower()] || r.Allow&access.Query != 0
		}
	}

	byApex := map[record.Name]*zone{}
	for i, z := range p.file.zones {
		byApex[z.apex.Lower()] = &p.file.zones[i]
	}

	zonesOf := map[netip.AddrPort][]string{}
	for i, z := range p.file.zones {
		if !isPrivate[z.apex.Lower()] || z.wanted["catalog"] != "" {
			continue
		}

		member, _ := record.DecodeMember(z.value(record.ZoneMember)) // without the setting, Catalog is empty
		for _, addr := range notifyTargets(&p.file.zones[i], byApex[member.Catalog.Lower()]) {
			p.secondaries = append(p.secondaries, client.PrivateSecondary{Zone: z.apex.String(), Secondary: addr})
			zonesOf[addr] = append(zonesOf[addr], z.apex.String())
		}
	}

	for _, addr := range slices.SortedFunc(maps.Keys(zonesOf), netip.AddrPort.Compare) {
		p.notef("the secondary %v gets the private %s %s; unless its own configuration restricts queries, it answers all clients",
			notify.Target{Addr: addr}, phrase.Plural(len(zonesOf[addr]), "zone"), strings.Join(zonesOf[addr], ", "))
	}
}

// notifyTargets returns the addresses in the declared setting notify of some zones, which may be nil.
func notifyTargets(zones ...*zone) (addrs []netip.AddrPort) {
	for _, z := range zones {
		setting, _ := notify.Decode(z.value(record.ZoneNotify)) // without the setting, it has no targets
		for _, target := range setting.Targets {
			if !slices.Contains(addrs, target.Addr) {
				addrs = append(addrs, target.Addr)
			}
		}
	}
	return addrs
}

// zonesOfRules returns the zones that rules of the file name, but that it does not declare, in lower case.
func (f *File) zonesOfRules() (apexes []record.Name) {
	isListed := map[record.Name]bool{access.EveryZone: true}
	for _, z := range f.zones {
		isListed[z.apex.Lower()] = true
	}

	for _, r := range f.rules {
		for _, apex := range r.Apexes() {
			if !isListed[apex.Lower()] {
				isListed[apex.Lower()] = true
				apexes = append(apexes, apex.Lower())
			}
		}
	}
	return apexes
}

// noteUndeclaredZones adds notes about the zones that the file lacks: those with permanent records of its owner,
// and the missing ones of its rules.
func (p *Plan) noteUndeclaredZones(counts []client.OwnerCount, ofRules []record.Name) {
	isDeclared := make(map[record.Name]bool, len(p.file.zones))
	for _, z := range p.file.zones {
		isDeclared[z.apex.Lower()] = true
	}

	for _, count := range counts {
		apex, _ := record.ParseName(count.Zone) // was formatted from a name
		if count.Owner == p.file.owner && count.Records > count.Leased && !isDeclared[apex.Lower()] {
			p.notef("the zone %v has left the file, and stays with its records and settings; delete it, or run: %s",
				apex, suggest.Command("eider owner release --zone=%v --from=%v", apex, p.file.owner))
		}
	}

	for _, apex := range ofRules {
		if !p.zones[apex].Exists {
			p.notef("a rule names the zone %v, which neither the file nor the cluster has", apex)
		}
	}
}

// deferPromotedZones drops the conflict of each secondary zone that has a file and loses its primaries first.
// It is for records that were compared before step 2.
func (p *Plan) deferPromotedZones() {
	isPromoted := map[record.Name]bool{}
	for _, d := range p.Differences {
		if d.Kind == kindSetting && d.Name == "primaries" && d.Action == declared.Remove {
			apex, _ := record.ParseName(d.Zone) // was formatted from a name
			isPromoted[apex.Lower()] = true
		}
	}

	for _, z := range p.records.Zones {
		if isPromoted[z.Apex.Lower()] {
			z.Conflicts = nil
			z.Notes = append(z.Notes, "its records are compared once it is a primary zone")
		}
	}
}
