package statediff

import (
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// compareZone compares a zone of the first state.
func (c *comparison) compareZone(apex record.Name) {
	name := apex.String()
	from, _ := c.from.FindZone(apex)
	to, ok := c.to.FindZone(apex)
	if !ok {
		c.add(Removed, Zones, "", name)
		return
	}
	c.compareRecords(from, to)
	c.compareItems(Ownerships, name, func(s State) items { return c.ownershipItems(s, apex) })
	c.compareItems(Comments, name, func(s State) items { return commentItems(s, apex) })
	c.compareItems(Disabled, name, func(s State) items { return disabledItems(s, apex) })
	c.compareItems(Settings, name, func(s State) items { return settingItems(s, from) })
	c.compareItems(SigningKeys, name, func(s State) items { return signingKeyItems(s, apex) })
	if from.Serial != to.Serial {
		c.add(Changed, Serials, "", name)
		if c.from.ZoneSetting(apex, record.ZoneDNSSEC) != nil && c.to.ZoneSetting(apex, record.ZoneDNSSEC) != nil {
			c.add(Changed, Signatures, "", name)
		}
	}
	if !c.keepsHistory(from) {
		c.add(Removed, History, "", name)
	}
}

// keepsHistory reports whether the second state has the last change of a zone in the first.
func (c *comparison) keepsHistory(zone record.Zone) bool {
	for last := range c.from.Recent(zone.Apex) {
		for entry := range c.to.Recent(zone.Apex) {
			if entry.Index <= last.Index {
				return entry.Index == last.Index && entry.Time == last.Time
			}
		}
		return false
	}
	return true
}

func (c *comparison) compareRecords(from, to record.Zone) {
	a := draft.ClassesIn(c.from.View, from.Apex)
	b := draft.ClassesIn(c.to.View, to.Apex)
	diff := draft.Compare(from.Apex, writtenRRsets(c.from.RRsets(from.ID, ""), a, b), writtenRRsets(c.to.RRsets(to.ID, ""), b, a), 0, true)
	add := func(change Change, sets []record.RRset) {
		for _, set := range sets {
			kind := Records
			if set.Type == record.TypeZONEMD && set.Name.Equal(from.Apex) {
				kind = Digests
			}
			if set.Type == record.TypeSOA && len(set.Data) == 1 {
				serial := map[Change]uint32{Removed: from.Serial, Added: to.Serial}[change]
				set.Data = [][]byte{record.WithSerial(set.Data[0], serial)}
			}
			for line := range strings.Lines(string(zonefile.AppendRRset(nil, set))) {
				c.add(change, kind, from.Apex.String(), withSpaces(line))
			}
		}
	}
	add(Removed, diff.Removed)
	add(Added, diff.Added)
}

// withSpaces returns a line of a zone file without its tabs and its end.
func withSpaces(line string) string {
	return strings.ReplaceAll(strings.TrimSuffix(line, "\n"), "\t", " ")
}

// writtenRRsets returns sets without the serial and without generated records. It also omits the
// DNSSEC records and digests that only the other state generates: its setting is the difference.
func writtenRRsets(sets iter.Seq[record.RRset], own, other *draft.Classes) iter.Seq[record.RRset] {
	derived := draft.Generated{Signatures: own.Signed || other.Signed, Digest: own.Digest || other.Digest}
	return func(yield func(record.RRset) bool) {
		for set := range derived.Without(own.Apex, sets) {
			generated := own.GeneratedOf(&set)
			if set.Type == record.TypeDS {
				generated = slices.Concat(generated, other.GeneratedOf(&set))
			}
			if len(generated) > 0 {
				set.Data = slices.DeleteFunc(slices.Clone(set.Data), func(d []byte) bool {
					return slices.ContainsFunc(generated, func(g []byte) bool { return string(g) == string(d) })
				})
			}
			if set.Type == record.TypeSOA && len(set.Data) == 1 {
				set.Data = [][]byte{record.WithSerial(set.Data[0], 0)}
			}
			if len(set.Data)+len(set.Sigs) > 0 && !yield(set) {
				return
			}
		}
	}
}

// ownershipItems returns the owners and leases of a zone. A lease that the second state has renewed
// is the same lease.
func (c *comparison) ownershipItems(s State, apex record.Name) items {
	list := items{}
	for set := range s.Ownerships(apex, "") {
		before := c.from.OwnershipsOf(apex, set.Name, set.Type)
		after := c.to.OwnershipsOf(apex, set.Name, set.Type)
		for _, ownership := range set.Ownerships {
			from := before.Of(set.Type, ownership.RData)
			to := after.Of(set.Type, ownership.RData)
			if ownership.Owner == record.OwnerReverse || (from.SameTerms(to) && from.Expires <= to.Expires) {
				continue
			}
			var end time.Time
			if ownership.Expires != 0 {
				end = time.Unix(ownership.Expires, 0).UTC()
			}
			text := fmt.Sprintf("%s %s %s ; %s", set.Name, zonefile.TypeString(set.Type), zonefile.FormatRData(set.Type, ownership.RData),
				operator.DescribeOwnership(ownership.Owner, end))
			list[text] = fmt.Sprint(ownership.Shared)
		}
	}
	return list
}

func commentItems(s State, apex record.Name) items {
	list := items{}
	for set := range s.Annotations(apex, "") {
		for _, comment := range set.Annotation.Comments {
			list[fmt.Sprintf("%s %s ; %q", set.Name.Lower(), zonefile.TypeString(set.Type), comment.Text)] += comment.Account + "\n"
		}
	}
	return list
}

func disabledItems(s State, apex record.Name) items {
	list := items{}
	for set := range s.Annotations(apex, "") {
		for _, data := range set.Annotation.Disabled {
			rr := zonefile.RR{Name: set.Name.Lower(), Type: set.Type, TTL: set.Annotation.TTL, Data: data}
			list[withSpaces(zonefile.FormatRR(rr))] = ""
		}
	}
	return list
}

func settingItems(s State, zone record.Zone) items {
	list := items{}
	for _, setting := range zoneconfig.Settings(s.View, zone) {
		describesSecondaries := setting.Key == zoneconfig.SettingKey(record.ZoneUsedSerial) // which a restore does not return
		if setting.Set && !describesSecondaries {
			list[setting.Key+"="+setting.Value] = ""
		}
	}
	if account := zoneconfig.AccountOf(s.View, zone.Apex); account != "" {
		list[fmt.Sprintf("account=%q", account)] = ""
	}

	var others map[string]any
	_ = json.Unmarshal(s.ZoneSetting(zone.Apex, record.ZoneClient), &others) // most zones have no value
	delete(others, "account")
	if len(others) > 0 {
		list[zoneconfig.SettingKey(record.ZoneClient)] = fmt.Sprintf("%#v", others)
	}
	return list
}

func signingKeyItems(s State, apex record.Name) items {
	list := items{}
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if dnskey, _, ok := record.SplitZoneKey(s.ZoneSetting(apex, n)); ok {
			list[fmt.Sprint(dnssec.KeyTag(dnskey))] = string(dnskey)
		}
	}
	return list
}
