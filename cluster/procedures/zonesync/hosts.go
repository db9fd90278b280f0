package zonesync

import (
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// staticRecords returns the VIEW records of a name that no rule for updates covers.
func staticRecords(rules access.HostRules, set *record.RRset) [][]byte {
	return slices.DeleteFunc(slices.Clone(set.Data), func(data []byte) bool {
		v, _ := record.SplitInView(data)
		return rules.Covers(set.Name, v.View, v.Type)
	})
}

// hostsAt returns the VIEW records of a name that are hosts if a file has no record there.
func (z *zoneState) hostsAt(name record.Name) record.RRset {
	set := z.names[name].find(record.TypeView)
	set.Data = record.WithoutRData(record.TypeView, set.Data, set.static)
	return set.RRset
}

// keepHosts adds the hosts of views to the wanted records of a file, and counts them in a note.
func (c *comparison) keepHosts(wanted nameIndex) {
	count := 0
	for name := range c.zone.names {
		if _, isInFile := wanted[name]; isInFile {
			continue
		}
		if hosts := c.zone.hostsAt(name); len(hosts.Data) > 0 {
			wanted.add(ownedSet{RRset: hosts})
			count += len(hosts.Data)
		}
	}
	if count > 0 {
		c.notef("kept: %s of hosts in views, at names that the file lacks", phrase.Count(count, "record"))
	}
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
