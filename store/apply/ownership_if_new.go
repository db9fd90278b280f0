package apply

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// ownNewRecords applies record.OwnershipIfNew: it gives their ownerships to those records of an RRset
// that the change has added.
func (ar *attributeRules) ownNewRecords(ref rrsetRef, ownerships record.Ownerships) error {
	current := ar.attributes.readOwnership(ref)
	served, _ := ar.rrsets.recordsIn(ref.z.id, ref)
	list := slices.Clone(current)

	for _, c := range ownerships {
		if record.HasRData(ref.t, served, c.RData) && !ar.existedBefore(ref, c.RData) {
			c.Expires = min(c.Expires, ar.ch.leaseStart()+int64(record.MaxLease/time.Second))
			list = list.With(ref.t, c)
		}
	}
	return ar.attributes.writeOwnership(ref, current, list)
}

// existedBefore reports whether the zone had a record before the change, served or disabled. An
// address that a POOL or an ALIAS generated does not count.
func (ar *attributeRules) existedBefore(ref rrsetRef, rdata []byte) bool {
	// An enabled record leaves this list only at the end of the change.
	if record.HasRData(ref.t, ar.attributes.disabledRecords(ref), rdata) {
		return true
	}

	servedBefore := func(t record.Type) (data [][]byte) {
		switch {
		case !ref.z.isNew():
			data, _ = recordsOf(ar.valueBefore(keyformat.AppendSet(nil, keyformat.Of(t), ref.z.id, ref.name, t)))
		case ref.z.previous.wasCurrent:
			data, _ = recordsOf(nameindex.SetIn(ar.tree.Root, ref.z.previous.id, ref.name, t))
		}
		return data
	}

	wasGenerated := ref.t.Address() && len(servedBefore(record.TypePool))+len(servedBefore(record.TypeAlias)) > 0
	return !wasGenerated && record.HasRData(ref.t, servedBefore(ref.t), rdata)
}
