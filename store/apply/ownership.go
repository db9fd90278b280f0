package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
)

// Ownerships are the owners and leases of records (record.Writer). They are stored under the content id
// of the zone's attributes. Ops write the ownerships of the records that they add. Ownerships of
// removed records are checked and dropped at the end of the change, when its net effect is known.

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

// writeWithOwnership applies OpAdd or OpReplaceRRset with write, and updates the ownerships of its
// records.
func (ar *attributeRules) writeWithOwnership(op *record.Op, write func(*record.Op) error) error {
	w := &ar.ch.writer
	if op.Kind == record.OpReplaceRRset {
		ar.ch.replacedName = op.Owner
		ar.ch.replacedType = op.Type
	}
	// An undo states the owners itself (OpAttributes), and a new TTL takes over no record.
	setsTTL := ar.level >= ownedValueLevel && op.Kind == record.OpAdd && op.Flags&record.OpIfAbsent != 0
	if ((ar.ch.restoring && w.Lease == 0) || setsTTL) && !w.Limited {
		return write(op)
	}
	isUnowned := *w == (record.Writer{}) && !ar.attributes.mayHaveOwnership(op)
	if isUnowned || op.Flags&(record.OpSigner|record.OpPulled) != 0 || len(op.Data) == 0 {
		return write(op)
	}
	s, err := ar.ch.resolveSet(op)
	if err != nil {
		return write(op) // it may find another zone, or reports the error
	}
	lease := w.LeaseOf(s.t)
	if !record.Claimable(s.t, s.z.isApex(s.name)) {
		if lease != 0 {
			return refuse(record.ReasonLeaseType, op.Owner, s.t)
		}
		return write(op)
	}
	old := ar.attributes.readOwnership(s)
	if w.ID == "" && lease == 0 && len(old) == 0 {
		return write(op)
	}
	if _, err := ar.rrsets.checkRData(s.t, op.Data); err != nil {
		return err
	}
	before, ttl := ar.rrsets.recordsIn(s.z.id, s)
	if err := ar.checkNewLeases(s, op, old, before); err != nil {
		return err
	}
	// An RRset has one TTL, so adding a record with another would modify the records of others.
	isForeign := func(c record.Claim) bool { return c.Excludes(w.ID) && record.HasRData(s.t, before, c.RData) }
	mayChangeTTL := ar.ch.overrides(record.OverrideOwners) && ar.level < ownedValueLevel
	if op.Kind == record.OpAdd && op.Flags&record.OpKeepTTL == 0 && op.TTL != ttl && !mayChangeTTL && slices.ContainsFunc(old, isForeign) {
		shared := *op
		shared.Flags |= record.OpKeepTTL
		op, ar.ch.warning = &shared, record.NewReason(record.ReasonNoteSharedTTL, op.Owner, s.t, ttl)
	}
	if err := write(op); err != nil {
		return err
	}
	if s, err = ar.ch.resolveSet(op); err != nil { // the op may have moved the zone
		return err
	}
	return ar.assignOwnership(s, op, old)
}

// checkNewLeases refuses a lease for a permanent record in a zone with a guard, since guards do not
// apply when a lease ends. Below level 7, it does so in an unconfirmed change, whose undo would not
// revert it.
func (ar *attributeRules) checkNewLeases(s rrsetRef, op *record.Op, old record.Claims, existing [][]byte) error {
	isPermanent := func(d []byte) bool { return record.HasRData(s.t, existing, d) && old.Of(s.t, d).Expires == 0 }
	switch {
	case ar.ch.writer.LeaseOf(s.t) == 0 || !slices.ContainsFunc(op.Data, isPermanent):
	case ar.ch.unconfirmed && ar.level < record.AttributesLevel:
		return refuse(record.ReasonLeaseTrial, op.Owner, s.t)
	case ar.guards.guardOf(s.z.apexKey) != nil:
		return ar.guards.violateLeaseGuard(s, op.Owner)
	}
	return nil
}

// assignOwnership gives the records of an applied op the owner and the lease of the writer.
func (ar *attributeRules) assignOwnership(s rrsetRef, op *record.Op, old record.Claims) error {
	w := &ar.ch.writer
	lease := int64(w.LeaseOf(s.t))
	start := ar.ch.leaseStart()
	disabled := ar.attributes.disabledRecords(s)
	written, _ := ar.rrsets.recordsIn(s.z.id, s)
	if op.Kind == record.OpNote {
		written = disabled
	}
	if !s.t.IsAddressSource() || op.Kind == record.OpNote { // a POOL or ALIAS is the only record of its RRset
		given := record.SortRData(s.t, op.Data)
		written = slices.DeleteFunc(written, func(d []byte) bool { return !record.HasRData(s.t, given, d) })
	}
	// Input lines replace an RRset by a SET for its first record and an ADD for each other one.
	keepsLeases := w.Reassign || op.Kind != record.OpAdd || (op.Type == ar.ch.replacedType && op.Owner.Equal(ar.ch.replacedName))
	list := slices.Clone(old)
	if len(written) > 0 && !slices.ContainsFunc(written, func(d []byte) bool { return !old.Of(s.t, d).Excludes(w.ID) }) &&
		!ar.ch.overrides(record.OverrideOwners) && ar.ch.warning == nil && op.Kind != record.OpNote {
		ar.ch.warning = record.NewReason(record.ReasonNoteOtherOwner, op.Owner, s.t, old.Of(s.t, written[0]).Owner)
	}
	for _, d := range written {
		c := old.Of(s.t, d)
		foreign := c.Excludes(w.ID)
		// Adding a record that another owner already has is no error, and does not take it over.
		if foreign && lease == 0 && !w.Reassign {
			continue
		}
		if foreign {
			if err := ar.ch.violateOwner(s, op.Owner, c.Owner); err != nil {
				return err
			}
		}
		enables := record.HasRData(s.t, disabled, d)
		staysAutomatic := enables && ar.ch.enablesDisabled && op.Kind == record.OpAdd && c.Owner == record.OwnerReverse
		if (!foreign && !staysAutomatic) || w.Reassign {
			c.Owner = w.ID
		}
		c.RData = d // its case may have changed
		switch {
		case lease != 0:
			c.Expires = start + lease
		case keepsLeases:
		case !enables:
			c.Expires = 0
		case c.Expires != 0 && !ar.ch.enablesDisabled && ar.ch.warning == nil:
			ar.ch.warning = record.NewReason(record.ReasonNoteEnabledLease, op.Owner, s.t)
		}
		list = list.With(s.t, c)
	}
	return ar.attributes.writeOwnership(s, old, list)
}

// checkOwners refuses writes that remove or modify records of other owners, and drops the ownerships of
// removed records. writes are those of the change, or of one op if the ops are independent.
func (ar *attributeRules) checkOwners(z *zoneState, writes []undo) error {
	if !z.isLive() {
		return nil
	}
	if ar.level >= record.AttributesLevel {
		if err := ar.settleAttributes(z); err != nil {
			return err
		}
	} else if !ar.noOwnership && ar.attributes.idOf(z) != 0 && ar.attributes.anyOwnership() {
		check := ar.checkWrittenOwnership
		if z.isNew() {
			check = ar.checkAllOwnership
		}
		if err := check(z, writes); err != nil {
			return err
		}
		if err := ar.guards.checkPermanentRecords(z); err != nil {
			return err
		}
	}
	if z.origin == contentLoaded && !z.writes.has(primaryRecords) && !ar.ch.restoring {
		return ar.ownLoaded(z)
	}
	return nil
}

// checkWrittenOwnership checks the RRsets that were modified, and then those whose ownerships were: a
// record may have been added and removed again.
func (ar *attributeRules) checkWrittenOwnership(z *zoneState, writes []undo) error {
	writes = writesOf(z, writes)
	for _, u := range writes {
		if _, name, t, _ := layout.SplitSet(u.key); t.IsAddressSource() { // it may generate the addresses that the name had
			for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
				writes = append(writes, undo{
					key: layout.AppendSet(nil, layout.RRset, z.id, name, t),
					old: bytes.Clone(names.SetIn(ar.tree.Root, z.id, name, t)),
				})
			}
		}
	}
	prefix := layout.AppendID(nil, layout.Claim, ar.attributes.idOf(z))
	for _, u := range ar.undo.current() {
		if bytes.HasPrefix(u.key, prefix) {
			writes = append(writes, undo{key: u.key})
		}
	}
	for _, u := range writes {
		_, name, t, _ := layout.SplitSet(u.key)
		if err := ar.checkOwnership(rrsetRef{z, name, t}, u.old); err != nil {
			return err
		}
	}
	return nil
}

// checkAllOwnership is checkWrittenOwnership for a zone with new content.
func (ar *attributeRules) checkAllOwnership(z *zoneState, _ []undo) error {
	for key := range (scan.Reader{Root: ar.tree.Freeze()}).Prefix(layout.AppendID(nil, layout.Claim, ar.attributes.idOf(z))) {
		_, name, t, _ := layout.SplitSet(key)
		var previous record.Set
		if z.previous.wasCurrent {
			previous = names.SetIn(ar.tree.Root, z.previous.id, name, t)
		}
		if err := ar.checkOwnership(rrsetRef{z, name, t}, previous); err != nil {
			return err
		}
	}
	return nil
}

// checkOwnership is checkOwners for one RRset and its value before the change.
func (ar *attributeRules) checkOwnership(s rrsetRef, previous record.Set) error {
	old := ar.attributes.readOwnership(s)
	if len(old) == 0 {
		return nil
	}
	data, ttl := ar.rrsets.recordsIn(s.z.id, s)
	if ar.rrsets.isGenerated(s) {
		data = nil // they belong to their POOL or ALIAS
	}
	modified := len(previous) > 0 && previous.TTL() != ttl
	protected := s.z.writes.has(clientRecords) && ar.ch.enforces(record.OverrideOwners) && !ar.isMaintainedDS(s)
	var list record.Claims
	for _, c := range old {
		exists := record.HasRData(s.t, data, c.RData)
		if protected && len(previous) > 0 && (!exists || modified) && c.Excludes(ar.ch.writer.ID) {
			if err := ar.ch.violateOwner(s, s.ownerName(), c.Owner); err != nil {
				return err
			}
		}
		if exists {
			list = append(list, c)
		}
	}
	if len(list) == len(old) {
		return nil
	}
	return ar.attributes.writeOwnership(s, old, list)
}

// isMaintainedDS reports whether an RRset is the DS of a zone that the cluster signs, or has signed
// until this change. The signer changes it with ordinary ops.
func (ar *attributeRules) isMaintainedDS(s rrsetRef) bool {
	return s.t == record.TypeDS &&
		(ar.clusterSigns(s.name) || ar.undo.isRecorded(codec.AppendZoneSettingKey(nil, s.name, record.ZoneDNSSEC)))
}

// maxLoadedOwnerships is the maximum number of RRsets that one load gives an owner. Each blocks other
// changes for about two microseconds.
const maxLoadedOwnerships = 100_000

// ownLoaded gives the records that a load adds to the zone the owner of the writer.
func (ar *attributeRules) ownLoaded(z *zoneState) error {
	w := &ar.ch.writer
	if w.Lease|w.KeyLease != 0 {
		return refuse(record.ReasonLeaseLoad, z.apex)
	}
	if w.ID == "" {
		return nil
	}
	root, previous, count := ar.tree.Freeze(), uint32(0), 0 // id 0 has no content
	if z.previous.wasCurrent {
		previous = z.previous.id
	}
	for _, space := range [...]byte{layout.RRset, layout.Maker} {
		for p := range scan.Pairs(root, previous, root, z.id, space) {
			_, name, t, _ := layout.SplitSet(p.Key)
			s := rrsetRef{z, name, t}
			if !p.Has && t.IsAddressSource() && ar.level >= ownedValueLevel {
				if err := ar.ownFormerlyGenerated(s); err != nil {
					return err
				}
			}
			if !p.Has || !record.Claimable(t, z.isApex(name)) || ar.rrsets.isGenerated(s) {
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
				return refuse(record.ReasonLoadedClaims, z.apex, maxLoadedOwnerships)
			}
			op := record.Op{Kind: record.OpReplaceRRset, Owner: s.ownerName(), Data: added}
			if err := ar.assignOwnership(s, &op, ar.attributes.readOwnership(s)); err != nil {
				return err
			}
		}
	}
	return nil
}

// ownFormerlyGenerated is ownLoaded for the addresses that replace a POOL or an ALIAS. They are
// new even if it generated the same ones.
func (ar *attributeRules) ownFormerlyGenerated(s rrsetRef) error {
	for _, s.t = range [...]record.Type{record.TypeA, record.TypeAAAA} {
		data, _ := ar.rrsets.recordsIn(s.z.id, s)
		if len(data) == 0 || ar.rrsets.isGenerated(s) {
			continue
		}
		op := record.Op{Kind: record.OpReplaceRRset, Owner: s.ownerName(), Data: data}
		if err := ar.assignOwnership(s, &op, ar.attributes.readOwnership(s)); err != nil {
			return err
		}
	}
	return nil
}

// expireLeases applies OpExpire.
func (ar *attributeRules) expireLeases(op *record.Op) error {
	if len(op.Data) != 1 || len(op.Data[0]) != 8 || op.Flags != 0 {
		return refuse(record.ReasonBadMarker, op.Kind)
	}
	s, err := ar.ch.resolveSet(op)
	if err != nil {
		return err
	}
	// The op has the agreed time. Leases that were renewed since it was proposed stay.
	now := int64(binary.BigEndian.Uint64(op.Data[0]))
	old := ar.attributes.readOwnership(s)
	var list record.Claims
	var ended [][]byte
	for _, c := range old {
		if c.Expires != 0 && c.Expires <= now {
			ended = append(ended, c.RData)
		} else {
			list = append(list, c)
		}
	}
	isSecondary := ar.zoneSettingValue(s.z.apexKey, record.ZoneSecondary) != nil // its records now belong to the primary
	if err := ar.attributes.writeOwnership(s, old, list); err != nil || len(ended) == 0 || isSecondary {
		return err
	}
	removal := record.Op{Kind: record.OpRemove, Zone: op.Zone, Owner: op.Owner, Type: op.Type, Data: ended}
	if ar.level >= ownedValueLevel {
		if err := ar.updateDisabled(&removal); err != nil { // leases of disabled records end, too
			return err
		}
		if ar.rrsets.isGenerated(s) {
			return nil
		}
	}
	return ar.records.remove(&removal)
}
