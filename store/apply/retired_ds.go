package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// A dump or a backup has the DS records that the cluster has generated for child zones. Once the child
// has removed the key, such a record is retired: it would make resolvers reject the child, or trust the
// old key again. Retired records are skipped with a warning, whichever way they arrive.

// retiredDS returns the retired DS records at a name, and the ID of the zone that would have them.
func (ar *automaticRecords) retiredDS(name record.Name) (retired [][]byte, parentID uint32) {
	key := name.Key()
	if name == record.Root || ar.zoneSettingValue(key, record.ZoneSigning) == nil {
		return nil, 0
	}

	zones := currentZones{ar.transaction}
	parent, ok := zones.ZoneOf(name.Parent())
	if !ok {
		return nil, 0
	}

	child, _ := zones.ZoneOf(name)
	published, _ := recordsOf(nameindex.SetIn(ar.tree.Root, child.ID, key, record.TypeDNSKEY))
	classifier := ar.classifier(&zoneState{id: parent.ID, apex: parent.Apex, apexKey: parent.Apex.Key()})
	return classifier.RetiredDS(name, published), parent.ID
}

// withoutRetiredDS returns an op that writes no retired DS record. ok is false if nothing remains of it.
func (ar *automaticRecords) withoutRetiredDS(op *record.Op) (_ *record.Op, ok bool) {
	writesDS := op.Type == record.TypeDS && op.WritesRecords()
	if !writesDS || ar.level < retiredDSLevel || op.HasFlag(record.OpTransferred) {
		return op, true
	}

	retired, _ := ar.retiredDS(op.Name)
	rest := *op
	rest.Data = slices.DeleteFunc(slices.Clone(op.Data), func(ds []byte) bool { return contains(record.TypeDS, retired, ds) })
	if len(rest.Data) == len(op.Data) {
		return op, true
	}

	ar.ch.warning = record.NewReason(record.ReasonWarnRetiredDS, op.Name)
	return &rest, len(rest.Data) > 0
}

// removeRetiredDS removes the retired DS records from the new content of a zone.
func (ar *automaticRecords) removeRetiredDS(z *zoneState) {
	if ar.level < retiredDSLevel || !z.isNew() || !z.isLive() {
		return
	}

	var children [][]byte
	for key := range (scan.Reader{Root: ar.tree.Root}).Prefix(append([]byte{keyformat.Zone}, z.apexKey...)) {
		if nameindex.SetIn(ar.tree.Root, z.id, key[1:], record.TypeDS) != nil {
			children = append(children, bytes.Clone(key[1:]))
		}
	}

	for _, key := range children {
		child, _ := record.NameFromKey(key)
		retired, parentID := ar.retiredDS(child)
		loaded, _ := recordsOf(nameindex.SetIn(ar.tree.Root, z.id, key, record.TypeDS))
		hasRetired := slices.ContainsFunc(loaded, func(ds []byte) bool { return contains(record.TypeDS, retired, ds) })
		if parentID != z.id || !hasRetired || ar.hasExternalSignaturesOrDigest(z) {
			continue
		}

		ar.rrsets.removeFrom(target{z: z, owner: child, name: key, t: record.TypeDS}, record.TypeDS, retired, nil)
		ar.ch.warning = record.NewReason(record.ReasonWarnRetiredDS, child)
	}
}
