package apply

import (
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// An ownership is the owner and the lease of one record (record.Ownership). The writer is the sender
// of the change (record.Writer). A record is foreign if it has an owner other than the writer, except
// for automatic PTR records (Ownership.Excludes). A record without a lease is permanent.
//
// Ownerships are stored under the content ID of the zone's attributes. Ops write the ownerships of
// the records that they add. Ownerships of removed records are checked and dropped at the end of the
// change, when its net effect is known.
//
// Comparisons with ar.level keep the results of entries with an older feature level as they were.
// To read the current rules, take ar.level to be at least each of the levels in levels.go.
//
// For example, the writer "dhcp" owns host A 192.0.2.1, and the writer "git" sends a change:
//
//   - If it adds 192.0.2.2, it owns that record. The RRset keeps its TTL (writeWithOwnership).
//   - If it adds 192.0.2.1, nothing changes, and the result has a warning (assignOwnership).
//   - If it removes 192.0.2.1, the op succeeds, and checkOwners then refuses the change.

// attributeRules applies the effects of ops on attributes, and protects the records of other
// owners. Within a change, attributes may outlive their records, so that a record that is removed
// and added again keeps them. After checkOwners, each ownership belongs to an existing record.
type attributeRules struct {
	*transaction
	ch         *changeState
	retained   *retainedVersions
	attributes *attributeStore
	rrsets     *rrsetStore
	guards     *guardRules
	records    *recordOps
}

// writeWithOwnership applies OpAdd or OpReplaceRRset, and updates the ownerships of its records.
func (ar *attributeRules) writeWithOwnership(op *record.Op, scope opScope) error {
	// assignOwnership reads this for the later ops of the change (continuesReplacement).
	if op.Kind == record.OpReplaceRRset {
		ar.ch.replacedName = op.Name
		ar.ch.replacedType = op.Type
	}

	if !ar.mayAssignOwnership(op) {
		return ar.records.addOrReplace(op)
	}

	ref, err := ar.ch.resolveSet(op)
	if err != nil {
		return ar.records.addOrReplace(op) // it may find another zone, or reports the error
	}

	writer := &ar.ch.writer
	lease := writer.LeaseOf(ref.t)
	if !record.IsOwnable(ref.t, ref.z.isApex(ref.name)) {
		if lease != 0 {
			return refuse(record.ReasonLeaseType, op.Name, ref.t)
		}
		return ar.records.addOrReplace(op)
	}

	old := ar.attributes.readOwnership(ref)
	if writer.ID == "" && lease == 0 && len(old) == 0 {
		return ar.records.addOrReplace(op)
	}

	if _, err := ar.rrsets.checkRData(ref.t, op.Data); err != nil {
		return err
	}
	served, ttl := ar.rrsets.recordsIn(ref.z.id, ref)
	assigning := *op // has the records that get the owner and the lease of the writer
	keepsOwners := ar.level >= keptOwnersLevel && op.Kind == record.OpReplaceRRset && op.HasFlag(record.OpIfAbsent)
	if keepsOwners && !writer.Limited {
		assigning.Data = record.WithoutRDataFold(ref.t, record.SortRData(ref.t, op.Data), served)
	}
	if len(assigning.Data) == 0 {
		return ar.records.addOrReplace(op)
	}

	if err := ar.checkNewLeases(ref, &assigning, old, served); err != nil {
		return err
	}

	// An RRset has one TTL, so adding a record with another would modify the records of others.
	isForeign := func(c record.Ownership) bool { return c.Excludes(writer.ID) && record.HasRData(ref.t, served, c.RData) }
	changesTTL := op.Kind == record.OpAdd && !op.HasFlag(record.OpKeepTTL) && op.TTL != ttl
	mayChangeTTL := ar.ch.overrides(record.OverrideOwners) && ar.level < ownedValueLevel
	if changesTTL && !mayChangeTTL && slices.ContainsFunc(old, isForeign) {
		ar.ch.warning = record.NewReason(record.ReasonWarnSharedTTL, op.Name, ref.t, ttl)
		keepingTTL := *op
		keepingTTL.Flags |= record.OpKeepTTL
		op = &keepingTTL
	}

	if err := ar.records.addOrReplace(op); err != nil {
		return err
	}

	// The op has looked up a zone, which may have invalidated ref.z.
	if ref, err = ar.ch.resolveSet(op); err != nil {
		return err
	}
	return ar.assignOwnership(ref, &assigning, old, scope)
}

// mayAssignOwnership reports whether an OpAdd or OpReplaceRRset may change the ownerships of its records.
func (ar *attributeRules) mayAssignOwnership(op *record.Op) bool {
	writer := &ar.ch.writer

	// An undo or a rollback states the owners itself (OpAttributes), and a new TTL takes over no record.
	statesOwners := ar.ch.restoring && writer.Lease == 0
	setsTTL := ar.level >= ownedValueLevel && op.Kind == record.OpAdd && op.HasFlag(record.OpIfAbsent)
	if (statesOwners || setsTTL) && !writer.Limited {
		return false
	}

	if *writer == (record.Writer{}) && !ar.attributes.mayHaveOwnership(op) {
		return false
	}
	return !op.HasFlag(record.OpSigner|record.OpTransferred) && len(op.Data) > 0
}

// checkNewLeases checks an op that would give a lease to a permanent record. In a zone with a guard,
// that violates the guard, since guards do not apply when a lease ends. Below AttributesLevel, it is
// also refused in an unconfirmed change, whose undo would not revert it. existing are the served
// records of the RRset, and old are its ownerships, both before the op.
func (ar *attributeRules) checkNewLeases(ref rrsetRef, op *record.Op, old record.Ownerships, existing [][]byte) error {
	isPermanent := func(d []byte) bool { return record.HasRData(ref.t, existing, d) && old.Of(ref.t, d).Expires == 0 }
	switch {
	case ar.ch.writer.LeaseOf(ref.t) == 0 || !slices.ContainsFunc(op.Data, isPermanent): // no permanent record gets a lease
	case ar.ch.unconfirmed && ar.level < record.AttributesLevel:
		return refuse(record.ReasonLeaseUnconfirmed, op.Name, ref.t)
	case ar.guards.guardOf(ref.z.apexKey) != nil:
		return ar.guards.violateLeaseGuard(ref, op.Name)
	}
	return nil
}

// assignOwnership gives the records of an applied op the owner and the lease of the writer, and
// stores the result. old are the ownerships of the RRset before the op. op is an OpAdd, an
// OpReplaceRRset, or an OpAnnotate whose Data are records that it has disabled.
//
// Each record passes three steps:
//
//  1. Permission. A foreign record is skipped, unless the writer has a lease for it or reassigns
//     records (Writer.Reassign). Either is a violation, which needs an override.
//  2. Owner. The writer becomes the owner, except of a foreign record and of an automatic PTR record
//     that the op enables. With Reassign, there is no exception.
//  3. Lease. The writer's lease replaces that of the record. If the writer has none, a plain OpAdd
//     makes the record permanent; disabled records and the cases of keepsLeases keep their lease.
//
// Of the state of the change, it reads the writer and the RRset of the last OpReplaceRRset. It may
// set the warning and record violations.
func (ar *attributeRules) assignOwnership(ref rrsetRef, op *record.Op, old record.Ownerships, scope opScope) error {
	writer := &ar.ch.writer
	disabled := ar.attributes.disabledRecords(ref)
	written := ar.recordsWrittenBy(op, ref, disabled)
	ar.warnIfAllForeign(ref, op, old, written)

	// Input lines replace an RRset by an OpReplaceRRset for its first record and an OpAdd for each
	// other one. Like the first, these do not make leased records permanent.
	continuesReplacement := op.Type == ar.ch.replacedType && op.Name.Equal(ar.ch.replacedName)
	keepsLeases := writer.Reassign || op.Kind != record.OpAdd || continuesReplacement

	addsToEnable := scope == servedAndDisabled && op.Kind == record.OpAdd
	lease := int64(writer.LeaseOf(ref.t)) // seconds; 0: the writer gives no lease
	leaseStart := ar.ch.leaseStart()      // Unix seconds

	list := slices.Clone(old)
	for _, rdata := range written {
		c := old.Of(ref.t, rdata)
		isForeign := c.Excludes(writer.ID)
		if isForeign {
			// Adding a record that another owner already has is no error, and does not take it over.
			if lease == 0 && !writer.Reassign {
				continue
			}
			if err := ar.ch.violateOwner(ref, op.Name, c.Owner); err != nil {
				return err
			}
		}

		// Enabling a disabled automatic PTR record does not take it over.
		wasDisabled := record.HasRData(ref.t, disabled, rdata)
		staysAutomatic := wasDisabled && addsToEnable && c.Owner == record.OwnerReverse
		if (!isForeign && !staysAutomatic) || writer.Reassign {
			c.Owner = writer.ID
		}
		c.RData = rdata // its case may have changed

		switch {
		case lease != 0:
			c.Expires = leaseStart + lease
		case keepsLeases: // c.Expires stays
		case !wasDisabled: // adding a record without a lease makes it permanent
			c.Expires = 0
		case c.Expires != 0 && scope == servedOnly && ar.ch.warning == nil: // a disabled record keeps its lease
			ar.ch.warning = record.NewReason(record.ReasonWarnEnabledLease, op.Name, ref.t)
		}
		list = list.With(ref.t, c)
	}

	return ar.attributes.writeOwnership(ref, old, list)
}

// recordsWrittenBy returns the records of an applied op as they are stored. disabled are the disabled
// records of its RRset. For an OpAnnotate, the result is filtered in place from disabled, which overwrites
// the caller's slice.
func (ar *attributeRules) recordsWrittenBy(op *record.Op, ref rrsetRef, disabled [][]byte) [][]byte {
	stored, _ := ar.rrsets.recordsIn(ref.z.id, ref)
	if op.Kind == record.OpAnnotate {
		stored = disabled
	} else if ref.t.IsAddressSource() {
		return stored // a POOL or ALIAS is the only record of its RRset
	}

	given := record.SortRData(ref.t, op.Data)
	return slices.DeleteFunc(stored, func(d []byte) bool { return !record.HasRData(ref.t, given, d) })
}

// warnIfAllForeign sets the warning of the change if all records that an op has written are foreign.
// An earlier warning stays, and there is none for an OpAnnotate or a change that overrides owners.
func (ar *attributeRules) warnIfAllForeign(ref rrsetRef, op *record.Op, old record.Ownerships, written [][]byte) {
	isAvailable := func(d []byte) bool { return !old.Of(ref.t, d).Excludes(ar.ch.writer.ID) }
	if len(written) == 0 || slices.ContainsFunc(written, isAvailable) {
		return
	}

	if !ar.ch.overrides(record.OverrideOwners) && ar.ch.warning == nil && op.Kind != record.OpAnnotate {
		ar.ch.warning = record.NewReason(record.ReasonWarnOtherOwner, op.Name, ref.t, old.Of(ref.t, written[0]).Owner)
	}
}

// checkOwners refuses writes that remove or modify records of other owners, and drops the ownerships of
// removed records. writes are those of the change, or of one op if the ops are independent.
func (ar *attributeRules) checkOwners(z *zoneState, writes []undoEntry) error {
	if !z.isLive() {
		return nil
	}

	var err error
	if ar.level < record.AttributesLevel {
		err = ar.settleOwnerships(z, writes)
	} else {
		err = ar.settleAttributes(z)
	}
	if err != nil {
		return err
	}

	if z.origin == contentLoaded && !z.writes.has(primaryRecords) && !ar.ch.restoring {
		return ar.ownLoaded(z)
	}
	return nil
}

// isMaintainedDS reports whether an RRset is the DS of a zone that the cluster signs, or has signed
// until this change. The signer changes it with ordinary ops.
func (ar *attributeRules) isMaintainedDS(ref rrsetRef) bool {
	return ref.t == record.TypeDS &&
		(ar.clusterSigns(ref.name) || ar.undo.isRecorded(codec.AppendZoneSettingKey(nil, ref.name, record.ZoneDNSSEC)))
}

// maxLoadedOwnerships is the maximum number of RRsets that one load gives an owner. Each blocks other
// changes for about two microseconds.
const maxLoadedOwnerships = 100_000

// ownLoaded makes the writer the owner of the records that a load adds to the zone. It refuses a
// writer with a lease.
func (ar *attributeRules) ownLoaded(z *zoneState) error {
	w := &ar.ch.writer
	if w.Lease|w.KeyLease != 0 {
		return refuse(record.ReasonLeaseLoad, z.apex)
	}

	if w.ID == "" {
		return nil
	}

	root := ar.tree.Freeze()
	var previousID uint32 // 0 has no content
	if z.previous.wasCurrent {
		previousID = z.previous.id
	}

	count := 0
	for _, space := range [...]byte{keyformat.RRset, keyformat.Source} {
		for p := range scan.Pairs(root, previousID, root, z.id, space) {
			_, name, t, _ := keyformat.SplitSet(p.Key)
			ref := rrsetRef{z, name, t}
			if !p.Has && t.IsAddressSource() && ar.level >= ownedValueLevel {
				if err := ar.ownFormerlyGenerated(ref); err != nil {
					return err
				}
			}
			if !p.Has || !record.IsOwnable(t, z.isApex(name)) || ar.rrsets.isGenerated(ref) {
				continue
			}

			was, _ := recordsOf(p.Old)
			is, _ := recordsOf(p.New)
			added := record.WithoutRDataFold(t, is, was)
			if len(added) == 0 {
				continue
			}

			count++
			if count > maxLoadedOwnerships {
				return refuse(record.ReasonLoadedOwnerships, z.apex, maxLoadedOwnerships)
			}
			if err := ar.ownAdded(ref, added); err != nil {
				return err
			}
		}
	}
	return nil
}

// ownAdded makes the writer the owner of served records of an RRset, as an OpReplaceRRset would.
func (ar *attributeRules) ownAdded(ref rrsetRef, data [][]byte) error {
	current := ar.attributes.readOwnership(ref)
	if ar.level >= record.OwnershipIfNewLevel { // an owner that the load itself has set needs no warning
		data = slices.DeleteFunc(slices.Clone(data), func(d []byte) bool { return current.Of(ref.t, d).Excludes(ar.ch.writer.ID) })
	}

	op := record.Op{Kind: record.OpReplaceRRset, Name: ref.ownerName(), Data: data}
	return ar.assignOwnership(ref, &op, current, servedOnly)
}

// ownFormerlyGenerated is ownLoaded for the addresses that replace a POOL or an ALIAS. They count as
// added even if the POOL or ALIAS generated the same ones.
func (ar *attributeRules) ownFormerlyGenerated(ref rrsetRef) error {
	for _, ref.t = range [...]record.Type{record.TypeA, record.TypeAAAA} {
		data, _ := ar.rrsets.recordsIn(ref.z.id, ref)
		if len(data) == 0 || ar.rrsets.isGenerated(ref) {
			continue
		}
		if err := ar.ownAdded(ref, data); err != nil {
			return err
		}
	}
	return nil
}

// expireLeases applies OpExpire: it removes the records of an RRset whose leases have ended. The
// data of the op is the time in Unix seconds, in 8 bytes.
func (ar *attributeRules) expireLeases(op *record.Op) error {
	if len(op.Data) != 1 || len(op.Data[0]) != 8 || op.Flags != 0 {
		return refuse(record.ReasonBadMarker, op.Kind)
	}

	ref, err := ar.ch.resolveSet(op)
	if err != nil {
		return err
	}

	// The op has the agreed time. Leases that were renewed since it was proposed stay.
	now := int64(binary.BigEndian.Uint64(op.Data[0]))
	old := ar.attributes.readOwnership(ref)
	var remaining record.Ownerships
	var ended [][]byte
	for _, c := range old {
		if c.Expires != 0 && c.Expires <= now {
			ended = append(ended, c.RData)
		} else {
			remaining = append(remaining, c)
		}
	}

	isSecondary := ar.isSecondary(ref.z.apexKey) // its records now belong to the primary
	if err := ar.attributes.writeOwnership(ref, old, remaining); err != nil {
		return err
	}
	if len(ended) == 0 || isSecondary {
		return nil
	}

	removal := record.RemoveOp(op.Zone, op.Name, op.Type, ended...)

	if ar.level >= ownedValueLevel {
		if err := ar.updateDisabled(&removal); err != nil { // leases of disabled records end, too
			return err
		}
		if ar.rrsets.isGenerated(ref) {
			return nil
		}
	}

	return ar.records.remove(&removal)
}
