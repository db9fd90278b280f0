package zonesync

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// A sync leaves DHCP hosts as they are. It does not manage those of the zone, and skips those of the file.
// The records of all views at a name are replaced as a whole, so their hosts are added to the wanted records.

// hostsOfFile returns what identifies the hosts in a file. It finds none for a zone that the sync creates.
// isTarget has the result of findHostTargets.
func (z *zoneState) hostsOfFile(apex record.Name, isTarget map[record.Name]bool) hosts.Zone {
	if !z.Exists {
		return hosts.Zone{}
	}
	isHostName := func(name record.Name) bool { return isTarget[name.Lower()] }
	return hosts.Zone{Apex: apex, Scopes: scopesFromWire(z.Updatable), IsHostName: isHostName}
}

// records returns all records of a name.
func (sets nameSets) records() (records hosts.Records) {
	for _, set := range sets {
		records = records.With(set.RRset)
	}
	return records
}

// hostRecords returns the records that the node has reported as hosts.
func (sets nameSets) hostRecords() (records hosts.Records) {
	for _, set := range sets {
		records = records.With(record.RRset{Type: set.Type, TTL: set.TTL, Data: set.hosts})
	}
	return records
}

// skipHosts removes the hosts from the wanted records of a file, and counts them in a note. As with other
// skipped lines, a managed record that equals one of them stays wanted.
func (c *comparison) skipHosts(wanted nameIndex) {
	z := c.zone.hostsOfFile(c.plan.Apex, c.hostTargets)
	if !z.MayHaveHosts() {
		return
	}

	count := 0
	for name, sets := range wanted {
		current := c.zone.names[name]
		skipped := slices.Concat(z.At(name, sets.records()), current.hostRecords())
		if len(skipped) == 0 {
			continue
		}

		for i := range sets {
			count += c.removeSkipped(&sets[i].RRset, current.find(sets[i].Type), skipped)
		}
		wanted[name] = slices.DeleteFunc(sets, func(set ownedSet) bool { return len(set.Data) == 0 })
		if len(wanted[name]) == 0 {
			delete(wanted, name)
		}
	}

	if count > 0 {
		c.skipf("skipped: %s of DHCP hosts in the file", phrase.Count(count, "record"))
	}
}

// removeSkipped removes some records from a wanted RRset, unless they are managed, and returns their number.
func (c *comparison) removeSkipped(want *record.RRset, current ownedSet, skipped hosts.Records) (count int) {
	var rest [][]byte
	for _, data := range want.Data {
		r := hosts.RecordOf(want.Type, want.TTL, data)
		if !skipped.Has(r) {
			rest = append(rest, data)
			continue
		}

		count++
		for _, existing := range current.Data {
			isEqual := hosts.Records{r}.Has(hosts.RecordOf(current.Type, current.TTL, existing))
			if isEqual && !current.isHost(existing) && c.manages(&current, existing) {
				rest = append(rest, existing)
			}
		}
	}

	// A name whose lines are all skipped must not lose the static records that they were meant to replace.
	if count == len(want.Data) {
		want.TTL = current.TTL
		for _, existing := range current.Data {
			if want.Type != record.TypeView && c.manages(&current, existing) {
				rest = append(rest, existing)
			}
		}
	}
	want.Data = record.SortRData(want.Type, rest)
	return count
}

// keepHosts adds the hosts of views to the wanted records of a file, and counts all hosts of the zone in a note.
func (c *comparison) keepHosts(wanted nameIndex) {
	count := 0
	for name, sets := range c.zone.names {
		views := sets.find(record.TypeView)
		kept := views.hosts
		if _, isInFile := wanted[name]; !isInFile { // then no marker is needed
			kept = record.WithoutRData(record.TypeView, views.Data, views.static)
		}

		count += len(sets.hostRecords()) + len(kept) - len(views.hosts)
		if len(kept) > 0 {
			wanted.addInViews(views.Name, kept)
		}
	}

	if count > 0 {
		c.notef("kept: %s of DHCP hosts", phrase.Count(count, "record"))
	}
}

// addInViews adds VIEW records to a name. Its other records of the same view and type get their TTL.
func (idx nameIndex) addInViews(name record.Name, added [][]byte) {
	sets := idx[name.Lower()]
	at := slices.IndexFunc(sets, func(set ownedSet) bool { return set.Type == record.TypeView })
	if at < 0 {
		idx.add(ownedSet{Name: name, Type: record.TypeView, Data: added})
		return
	}
	sets[at].Data = record.SortRData(record.TypeView, record.MergeInViews(sets[at].Data, added, false, false))
}

// findHostConflict describes a change of a name that would harm one of its hosts, or returns "". current has
// the RRsets of that name.
func findHostConflict(current nameSets, changes []RRsetChange) string {
	live := current.hostRecords()
	if len(live) == 0 {
		return ""
	}

	for _, change := range changes {
		for _, data := range change.Add {
			r := hosts.RecordOf(change.Type, change.TTL, data)
			if host, conflicts := live.Conflict(r); conflicts {
				return fmt.Sprintf("%s stays unchanged: its new %s record cannot exist next to %s %s, a record of a DHCP host",
					change.Name, zonefile.TypeString(r.Type), zonefile.TypeString(host.Type), zonefile.FormatRData(host.Type, host.RData))
			}
		}

		// Only a plan that is older than the host removes it.
		if slices.ContainsFunc(change.Remove, new(current.find(change.Type)).isHost) {
			return fmt.Sprintf("%s is now a DHCP host", change.Name)
		}
	}
	return ""
}

// managesMoreThanHosts reports whether a file must have a name to match the zone.
func (c *comparison) managesMoreThanHosts(name record.Name) bool {
	return slices.ContainsFunc(c.zone.names[name], func(set ownedSet) bool {
		if set.Type == record.TypeView {
			return len(set.static) > 0
		}
		return slices.ContainsFunc(set.Data, func(data []byte) bool { return c.manages(&set, data) })
	})
}
