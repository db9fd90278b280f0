package apply

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// maxListedKeyTags is the maximum number of DS records that the warning of removeParentDS names.
const maxListedKeyTags = 16

// delegationKeeper compares the DS records in a parent zone with the keys of its children in this
// cluster.
type delegationKeeper struct {
	*transaction
	ch     *changeState
	rrsets *rrsetStore
}

// removeParentDS removes the DS records of a zone that will be deleted from its parent zone, if
// that is in this cluster. Otherwise validating resolvers would reject any later answers for the
// zone. It only removes records for keys of the cluster, and only if the signer manages them
// (record.ZoneParent). It adds a warning about others.
func (dk *delegationKeeper) removeParentDS(apex record.Name, apexKey []byte) {
	if dk.level < signingLevel || len(apexKey) == 0 {
		return
	}

	ref, found := nameindex.ZoneIn(dk.tree.Root, record.ParentKey(apexKey))
	if !found {
		return
	}

	parentKey := apexKey[:ref.KeyLen]
	set := nameindex.SetIn(dk.tree.Root, ref.ID, apexKey, record.TypeDS)
	if set == nil || dk.isSecondary(parentKey) {
		return
	}

	var keys ownKeys
	parentSetting := dk.zoneSettingValue(apexKey, record.ZoneParent)
	signerManagesDS := parentSetting == nil || string(parentSetting) == "auto"
	isForeign := dk.level >= foreignParentLevel && dk.isExternallySigned(&zoneState{id: ref.ID, apexKey: parentKey})
	if dk.clusterSigns(apexKey) && signerManagesDS && !isForeign {
		keys = dk.ownKeys(apexKey)
	}

	var obsolete [][]byte
	var otherKeyTags []string
	for it := set.Data(); it.Next(); {
		if ds := it.RData(); record.IsDSOf(apex, ds, keys...) {
			obsolete = append(obsolete, bytes.Clone(ds))
		} else if len(ds) > 1 && len(otherKeyTags) < maxListedKeyTags {
			otherKeyTags = append(otherKeyTags, fmt.Sprint(keyTagOfDS(ds)))
		}
	}

	z := dk.ch.zoneAt(parentKey)
	if len(otherKeyTags) > 0 {
		dk.ch.warning = record.NewReason(record.ReasonWarnOtherDS, z.apex, strings.Join(otherKeyTags, " "), apex)
	}
	if len(obsolete) > 0 {
		z.writes |= clientRecords
		dk.rrsets.removeFrom(target{z: z, owner: apex, name: apexKey, t: record.TypeDS}, record.TypeDS, obsolete, nil)
	}
}

// warnAboutDS adds a warning if none of the DS records of a zone in this cluster matches a key of
// that zone. The change is applied, since the keys may be added next, or the zone may move to
// another server. Additional DS records for future keys are fine.
func (dk *delegationKeeper) warnAboutDS(op *record.Op) {
	writesDS := op.Type == record.TypeDS && op.WritesRecords()
	if writesDS && dk.level >= foreignDSWarningLevel && dk.ch.warning == nil {
		dk.warnAboutDSOf(op.Name)
	}
}

// warnAboutChildren is warnAboutDS for zones with new content: a backup, a file or a deleted zone may
// have the DS record of a key that a child zone has removed since.
func (dk *delegationKeeper) warnAboutChildren(ops []record.Op) {
	if dk.level < childDSWarningLevel {
		return
	}

	undeletes := slices.ContainsFunc(ops, func(op record.Op) bool { return op.Kind == record.OpZoneUndelete })
	for i := range dk.ch.zones {
		z := &dk.ch.zones[i]
		hasNewContent := z.isNew() || undeletes
		if !hasNewContent || !z.isLive() || z.writes.has(primaryRecords) {
			continue
		}

		for key := range (scan.Reader{Root: dk.tree.Root}).Prefix(append([]byte{keyformat.Zone}, z.apexKey...)) {
			hasDS := !z.isApex(key[1:]) && nameindex.SetIn(dk.tree.Root, z.id, key[1:], record.TypeDS) != nil
			if hasDS && !dk.ch.hasWarning(record.ReasonWarnDNSSECRecords) { // the only warning that may be replaced
				child, _ := record.NameFromKey(key[1:])
				dk.warnAboutDSOf(child)
			}
		}
	}
}

// warnAboutDSOf is warnAboutDS for one name. It does nothing unless the name is the apex of a zone
// whose parent is in this cluster.
func (dk *delegationKeeper) warnAboutDSOf(apex record.Name) {
	key := apex.AppendKey(nil)
	child, found := nameindex.ZoneIn(dk.tree.Root, key)
	parent, delegated := nameindex.ZoneIn(dk.tree.Root, record.ParentKey(key))
	if !found || !delegated || child.KeyLen != len(key) {
		return
	}

	rdata := func(zone uint32, t record.Type) (list [][]byte) {
		if set := nameindex.SetIn(dk.tree.Root, zone, key, t); set != nil {
			for it := set.Data(); it.Next(); {
				list = append(list, it.RData())
			}
		}
		return list
	}

	dsRecords := dnssec.UsableDS(rdata(parent.ID, record.TypeDS))
	keys := rdata(child.ID, record.TypeDNSKEY)

	if len(dsRecords) > 0 && !slices.ContainsFunc(dsRecords, func(ds []byte) bool { return record.IsDSOf(apex, ds, keys...) }) {
		dk.ch.warning = record.NewReason(record.ReasonWarnDS, apex)
	}
}

// keyTagOfDS returns the key tag in the rdata of a DS or CDS record (RFC 4034, section 5.1).
func keyTagOfDS(ds []byte) uint16 { return uint16(ds[0])<<8 | uint16(ds[1]) }
