package apply

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// An undo or a rollback (record.OpRestoring) states the attributes of the records that it restores,
// and requires that their names have not changed since it was built.

// setAttributes applies OpAttributes.
func (ar *attributeRules) setAttributes(op *record.Op) error {
	// Only an undo or a rollback may replace all attributes. Other changes may set owners and leases
	// (record.SetOwnership): the op names an RRset, and Data[0], its comments and disabled records, is empty.
	// A limited writer may not, since it could take over the records of others.
	hasOnlyOwnership := op.Type != 0 && len(op.Data) > 0 && len(op.Data[0]) == 0
	isAllowed := ar.ch.restoring || (hasOnlyOwnership && !ar.ch.writer.Limited)
	hasValidType := op.Type == 0 || !op.Type.Meta() || op.Type.Local() // 0 selects a retained version
	isForNewRecords := op.Flags == record.OpIfAbsent && !ar.ch.restoring && ar.level >= record.OwnershipIfNewLevel
	if !isAllowed || (op.Flags != 0 && !isForNewRecords) || !hasValidType {
		return refuse(record.ReasonBadAnnotation, op.Kind)
	}

	ref, err := ar.ch.resolveSet(op)
	if err != nil && isForNewRecords { // the load was skipped, since its zone was deleted
		return nil
	}
	if err != nil {
		return err
	}

	ref.z.writes |= clientAttributes
	if op.Type == 0 {
		return ar.returnAttributes(ref.z, op.Serial())
	}

	a, err := op.Attributes()
	if err != nil {
		return refuseError(record.CauseFormat, err)
	}

	if _, err := ar.rrsets.checkRData(ref.t, a.Annotation.Disabled); err != nil {
		return err
	}
	for _, c := range a.Ownerships {
		if err := record.CheckRData(ref.t, c.RData); err != nil || !c.Owner.Valid() || !record.IsOwnable(ref.t, ref.z.isApex(ref.name)) {
			return refuse(record.ReasonBadAnnotation, op.Kind)
		}
	}

	if isForNewRecords {
		return ar.ownNewRecords(ref, a.Ownerships)
	}
	if !ar.ch.restoring {
		return ar.setOwnership(ref, a.Ownerships)
	}

	a.Annotation.Disabled = record.SortRData(ref.t, a.Annotation.Disabled)
	return ar.restoreAttributes(ref, &a, nil)
}

// setOwnership gives records their ownerships (record.SetOwnership), and leaves the rest of the RRset
// as it is. The end of the change checks their previous owners.
func (ar *attributeRules) setOwnership(ref rrsetRef, ownerships record.Ownerships) error {
	current := ar.attributes.readOwnership(ref)
	served, _ := ar.rrsets.recordsIn(ref.z.id, ref)
	disabled := ar.attributes.disabledRecords(ref)
	list := slices.Clone(current)

	for _, c := range ownerships {
		previous := current.Of(ref.t, c.RData)
		isServed := record.HasRData(ref.t, served, c.RData)
		leasesPermanent := c.Expires != 0 && previous.Expires == 0 && isServed

		if !isServed && !record.HasRData(ref.t, disabled, c.RData) {
			continue
		}

		if c.Owner != "" && c.Owner != ar.ch.writer.ID {
			if err := ar.ch.violateOwner(ref, ref.ownerName(), c.Owner); err != nil {
				return err
			}
		}
		if leasesPermanent && ar.guards.guardOf(ref.z.apexKey) != nil && ar.wasPermanent(ref, c.RData) { // see checkNewLeases
			if err := ar.guards.violateLeaseGuard(ref, ref.ownerName()); err != nil {
				return err
			}
		}

		c.Expires = min(c.Expires, ar.ch.leaseStart()+int64(record.MaxLease/time.Second))
		list = list.With(ref.t, c.Restored(previous))
	}
	return ar.attributes.writeOwnership(ref, current, list)
}

// wasPermanent reports whether a record was served without a lease before the change.
func (ar *attributeRules) wasPermanent(ref rrsetRef, rdata []byte) bool {
	if ref.z.isNew() {
		return true
	}

	served, _ := recordsOf(ar.valueBefore(keyformat.AppendSet(nil, keyformat.Of(ref.t), ref.z.id, ref.name, ref.t)))
	key := keyformat.AppendSet(nil, keyformat.Ownership, ar.attributes.idOf(ref.z), ref.name, ref.t)
	ownerships, _ := record.DecodeOwnerships(ar.valueBefore(key))
	return record.HasRData(ref.t, served, rdata) && ownerships.Of(ref.t, rdata).Expires == 0
}

// restoreAttributes replaces the attributes of an RRset, except for the ownerships in kept.
func (ar *attributeRules) restoreAttributes(ref rrsetRef, a *record.Attributes, kept record.Ownerships) error {
	current := ar.attributes.readOwnership(ref)
	for _, c := range a.Ownerships {
		kept = kept.With(ref.t, c.Restored(current.Of(ref.t, c.RData)))
	}
	if err := ar.attributes.writeOwnership(ref, current, kept); err != nil || (a.Annotation.Empty() && ar.attributes.idOf(ref.z) == 0) {
		return err
	}

	id, err := ar.attributes.ensureID(ref.z)
	if err != nil {
		return err
	}
	return ar.attributes.writeCommentsAndDisabled(id, ref.ownerName(), ref.name, ref.t, &a.Annotation)
}

// returnAttributes gives the records of a retained version their attributes. Other records keep
// their ownerships, since later ops may add them again.
func (ar *attributeRules) returnAttributes(z *zoneState, serial uint32) error {
	versions := ar.retained.versionsOf(z.apexKey)
	at := slices.IndexFunc(versions, func(r codec.Retained) bool { return r.Serial == serial })
	if at < 0 {
		return refuse(record.ReasonNoVersion, z.apex, serial)
	}
	version := &versions[at]

	root := ar.tree.Freeze()
	current := journal.AttributeSource{Root: root, ID: ar.attributes.idOf(z)}
	retained := journal.AttributeSource{Root: root, ID: version.AttributesID()}
	for _, key := range journal.DifferingAttributes(current, retained) {
		_, name, t, _ := keyformat.SplitSet(key)
		ref := rrsetRef{z, name, t}
		past := storedIn(root, version.ID, retained.ID, name, t).decode()
		kept := slices.DeleteFunc(ar.attributes.readOwnership(ref), func(c record.Ownership) bool { return past.has(c.RData) })
		if err := ar.restoreAttributes(ref, &past.Attributes, kept); err != nil {
			return err
		}
	}
	return nil
}
