package history

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// addsStaleDS reports whether the wanted RRset adds a DS record for a key that a child zone of this
// cluster may have lost since. Validators might then reject that zone, or trust a retired key.
func (z *zoneRestore) addsStaleDS(name record.Name, wanted, current *rrsetState) bool {
	child, ok := record.ZoneAt(z.View, name)
	if !ok || name.Equal(z.current.zone.Apex) {
		return false
	}
	keys := draft.RRsetIn(z.View, child.ID, name, record.TypeDNSKEY).Data
	return slices.ContainsFunc(record.WithoutRData(record.TypeDS, wanted.served(), current.served()), func(ds []byte) bool {
		return !record.IsDSOf(name, ds, keys...) && z.mayHaveLostKey(name, ds)
	})
}

// mayHaveLostKey is false if the journal of a child zone shows that the key of a DS record was not
// removed after the version that is restored. A user has then entered the record for another key.
func (z *zoneRestore) mayHaveLostKey(child record.Name, ds []byte) bool {
	removesKey := func(set record.RRset) bool {
		return set.Type == record.TypeDNSKEY && record.IsDSOf(child, ds, set.Data...)
	}
	var starts []uint32 // serials of the child before that version; only the last one of a log entry has a journal
	for d := range historySince(z.View, child, z.since) {
		if d.Index < z.since && !d.AttributesOnly() {
			starts = []uint32{d.To, d.From}
		}
	}
	for _, serial := range starts {
		if diffs, ok := z.View.Journal(child, serial); ok { // unlike the history, it has the keys
			return slices.ContainsFunc(slices.Collect(diffs), func(d store.Diff) bool { return slices.ContainsFunc(d.Removed, removesKey) })
		}
	}
	return true
}

// restoreGeneratedDS adds the generated DS records of a delegation that returns. The signer would add
// them, too, but without their TTL and comments.
func (z *zoneRestore) restoreGeneratedDS(name record.Name, wanted, past, current nameState) {
	if !wanted.has(record.TypeNS) || current.has(record.TypeNS) {
		return
	}
	id := rrsetID{t: record.TypeDS}
	was := past[id]
	want := wanted[id]
	child, _ := record.ZoneAt(z.View, name)
	for _, r := range was.records {
		if !r.generated || !record.IsDSOf(name, r.RData, draft.RRsetIn(z.View, child.ID, name, record.TypeDNSKEY).Data...) {
			continue // a key stays in the settings for a while after its DNSKEY record is removed
		}
		if len(want.records) == 0 {
			want.owner = was.owner
			want.servedTTL = was.servedTTL
			want.comments = was.comments
		}
		want.put(id.t, r.RData, r)
		wanted[id] = want
	}
}
