package zonesync

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// A file changes neither the keys of a zone that the cluster signs, nor does it bring back a DS record that
// the cluster has generated and removed. The plan names such lines unless the zone has their records.

// ignoredSets returns the RRsets for StateLine.Ignored.
func ignoredSets(view store.Reader, zone record.Zone) (sets []record.RRset) {
	classes := draft.ClassesIn(view, zone.Apex)
	if classes.Signed {
		for _, t := range []record.Type{record.TypeDNSKEY, record.TypeCDS, record.TypeCDNSKEY} {
			sets = append(sets, draft.RRsetIn(view, zone.ID, zone.Apex, t))
		}
	}

	for child := range view.ZonesAfter(zone.Apex) {
		if !child.Apex.In(zone.Apex) {
			break
		}
		published := draft.RRsetIn(view, child.ID, child.Apex, record.TypeDNSKEY).Data
		sets = append(sets, record.RRset{Name: child.Apex, Type: record.TypeDS, Data: classes.RetiredDS(child.Apex, published)})
	}
	return slices.DeleteFunc(sets, func(set record.RRset) bool { return len(set.Data) == 0 })
}

// withoutRetiredDS returns an RRset of the file without retired DS records, and adds notes for them.
func (c *comparison) withoutRetiredDS(set record.RRset) record.RRset {
	if set.Type != record.TypeDS {
		return set
	}

	retired := c.zone.ignored[set.Name.Lower()].find(record.TypeDS).Data
	set.Data = slices.DeleteFunc(slices.Clone(set.Data), func(ds []byte) bool {
		isRetired := slices.ContainsFunc(retired, func(other []byte) bool { return slices.Equal(other, ds) })
		if isRetired {
			c.skipf("skipped: %s, which the cluster had generated for a former key; remove it from the file",
				describeRecord(set.Name, set.Type, ds))
		}
		return isRetired
	})
	return set
}

// noteSkippedKeys adds notes for the DNSKEY, CDS and CDNSKEY records of a file that a signed zone lacks.
func (c *comparison) noteSkippedKeys(file *draft.Content) {
	published := c.zone.ignored[c.plan.Apex.Lower()]
	if len(published) == 0 { // the zone is unsigned
		return
	}

	for set := range file.RRsets() {
		if !set.Name.Equal(c.plan.Apex) {
			break
		}
		if !set.Type.IsKey() {
			continue
		}

		if skipped := record.WithoutRData(set.Type, set.Data, published.find(set.Type).Data); len(skipped) > 0 {
			c.skipf("skipped: %s of the file, since the cluster signs the zone; add those of another signer with `eider record add`",
				phrase.Count(len(skipped), set.Type.String()+" record"))
		}
	}
}
