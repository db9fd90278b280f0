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

// Claims are the owners and leases of records (record.Writer). They are stored under the content id
// of the zone's attributes. Ops write the ownerships of the records that they add. Ownerships of
// removed records are checked and dropped at the end of the change, when its net effect is known.

// writeWithOwnership applies OpAdd or OpReplaceRRset with write, and updates the ownerships of its
// records.
func (b *batchState) writeWithOwnership(op *record.Op, write func(*record.Op) error) error {
	w := &b.ch.writer
	if op.Kind == record.OpReplaceRRset {
		b.ch.replacedName, b.ch.replacedType = op.Owner, op.Type
	}
	setsTTL := b.level >= record.Level7 && op.Kind == record.OpAdd && op.Flags&record.OpIfAbsent != 0
	if (b.ch.restoring && w.Lease == 0 || setsTTL) && !w.Limited {
		return write(op)
	}
	if *w == (record.Writer{}) && !b.mayHaveOwnership(op) || op.Flags&(record.OpSigner|record.OpPulled) != 0 || len(op.Data) == 0 {
		return write(op)
	}
	s, err := b.resolveSet(op)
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
	old := b.readOwnership(s)
	if w.ID == "" && lease == 0 && len(old) == 0 {
		return write(op)
	}
	if _, err := b.checkRData(s.t, op.Data); err != nil {
		return err
	}
	before, ttl := b.recordsIn(s.z.id, s)
	if err := b.checkNewLeases(s, op, old, before); err != nil {
		return err
	}
	isForeign := func(c record.Claim) bool { return c.Excludes(w.ID) && record.HasRData(s.t, before, c.RData) }
	mayChangeTTL := b.overrides(record.OverrideOwners) && b.level < record.Level7
	if op.Kind == record.OpAdd && op.Flags&record.OpKeepTTL == 0 && op.TTL != ttl && !mayChangeTTL && slices.ContainsFunc(old, isForeign) {
		shared := *op
		shared.Flags |= record.OpKeepTTL
		op, b.ch.warning = &shared, record.NewReason(record.ReasonNoteSharedTTL, op.Owner, s.t, ttl)
	}
	if err := write(op); err != nil {
		return err
	}
	if s, err = b.resolveSet(op); err != nil { // the op may have moved the zone
		return err
	}
	return b.assignOwnership(s, op, old)
}

// checkNewLeases refuses a lease for a permanent record in a zone with a guard, since guards do not
// apply when a lease ends. Below level 7, it does so in an unconfirmed change, whose undo would not
// revert it.
func (b *batchState) checkNewLeases(s rrsetRef, op *record.Op, old record.Claims, existing [][]byte) error {
	isPermanent := func(d []byte) bool { return record.HasRData(s.t, existing, d) && old.Of(s.t, d).Expires == 0 }
	switch {
	case b.ch.writer.LeaseOf(s.t) == 0 || !slices.ContainsFunc(op.Data, isPermanent):
	case b.ch.unconfirmed && b.level < record.Level7:
		return refuse(record.ReasonLeaseTrial, op.Owner, s.t)
	case b.guardOf(s.z.apexKey) != nil:
		return b.violateLeaseGuard(s, op.Owner)
	}
	return nil
}

// assignOwnership gives the records of an applied op the owner and the lease of the writer.
func (b *batchState) assignOwnership(s rrsetRef, op *record.Op, old record.Claims) error {
	w := &b.ch.writer
	lease, start := int64(w.LeaseOf(s.t)), b.leaseStart()
	disabled := b.disabledRecords(s)
	written, _ := b.recordsIn(s.z.id, s)
	if op.Kind == record.OpNote {
		written = disabled
	}
	if !s.t.IsAddressSource() || op.Kind == record.OpNote { // a POOL or ALIAS is the only record of its RRset
		given := record.SortRData(s.t, op.Data)
		written = slices.DeleteFunc(written, func(d []byte) bool { return !record.HasRData(s.t, given, d) })
	}
	// Input lines replace an RRset by a SET for its first record and an ADD for each other one.
	keepsLeases := w.Reassign || op.Kind != record.OpAdd || op.Type == b.ch.replacedType && op.Owner.Equal(b.ch.replacedName)
	list := slices.Clone(old)
	if len(written) > 0 && !slices.ContainsFunc(written, func(d []byte) bool { return !old.Of(s.t, d).Excludes(w.ID) }) &&
		!b.overrides(record.OverrideOwners) && b.ch.warning == nil && op.Kind != record.OpNote {
		b.ch.warning = record.NewReason(record.ReasonNoteOtherOwner, op.Owner, s.t, old.Of(s.t, written[0]).Owner)
	}
	for _, d := range written {
		c := old.Of(s.t, d)
		foreign := c.Excludes(w.ID)
		if foreign && lease == 0 && !w.Reassign {
			continue
		}
		if foreign {
			if err := b.violateOwner(s, op.Owner, c.Owner); err != nil {
				return err
			}
		}
		enables := record.HasRData(s.t, disabled, d)
		staysAutomatic := enables && b.ch.enablesDisabled && op.Kind == record.OpAdd && c.Owner == record.OwnerReverse
		if !foreign && !staysAutomatic || w.Reassign {
			c.Owner = w.ID
		}
		c.RData = d // its case may have changed
		switch {
		case lease != 0:
			c.Expires = start + lease
		case keepsLeases:
		case !enables:
			c.Expires = 0
		case c.Expires != 0 && !b.ch.enablesDisabled && b.ch.warning == nil:
			b.ch.warning = record.NewReason(record.ReasonNoteEnabledLease, op.Owner, s.t)
		}
		list = list.With(s.t, c)
	}
	return b.writeOwnership(s, old, list)
}

// checkOwners refuses writes that remove or modify records of other owners, and drops the ownerships of
// removed records. writes are those of the change, or of one op if the ops are independent.
func (b *batchState) checkOwners(z *zoneState, writes []undo) error {
	if !z.isLive() {
		return nil
	}
	if b.level >= record.Level7 {
		if err := b.settleAttributes(z); err != nil {
			return err
		}
	} else if !b.noOwnership && b.attributesID(z) != 0 && b.anyOwnership() {
		check := b.checkWrittenOwnership
		if z.isNew() {
			check = b.checkAllOwnership
		}
		if err := check(z, writes); err != nil {
			return err
		}
		if err := b.checkPermanentRecords(z); err != nil {
			return err
		}
	}
	if z.origin == contentLoaded && !z.writes.has(primaryRecords) && !b.ch.restoring {
		return b.ownLoaded(z)
	}
	return nil
}

// checkWrittenOwnership checks the RRsets that were modified, and then those whose ownerships were: a
// record may have been added and removed again.
func (b *batchState) checkWrittenOwnership(z *zoneState, writes []undo) error {
	writes = writesOf(z, writes)
	for _, u := range writes {
		if _, name, t, _ := layout.SplitSet(u.key); t.IsAddressSource() { // it may generate the addresses that the name had
			for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
				writes = append(writes, undo{
					key: layout.AppendSet(nil, layout.RRset, z.id, name, t),
					old: bytes.Clone(names.SetIn(b.tree.Root, z.id, name, t)),
				})
			}
		}
	}
	prefix := layout.AppendID(nil, layout.Claim, b.attributesID(z))
	for _, u := range b.ch.undo[b.ch.opStart:] {
		if bytes.HasPrefix(u.key, prefix) {
			writes = append(writes, undo{key: u.key})
		}
	}
	for _, u := range writes {
		_, name, t, _ := layout.SplitSet(u.key)
		if err := b.checkOwnership(rrsetRef{z, name, t}, u.old); err != nil {
			return err
		}
	}
	return nil
}

// checkAllOwnership is checkWrittenOwnership for a zone with new content.
func (b *batchState) checkAllOwnership(z *zoneState, _ []undo) error {
	for key := range (scan.Reader{Root: b.tree.Freeze()}).Prefix(layout.AppendID(nil, layout.Claim, b.attributesID(z))) {
		_, name, t, _ := layout.SplitSet(key)
		var previous record.Set
		if z.previous.wasCurrent {
			previous = names.SetIn(b.tree.Root, z.previous.id, name, t)
		}
		if err := b.checkOwnership(rrsetRef{z, name, t}, previous); err != nil {
			return err
		}
	}
	return nil
}

// checkOwnership is checkOwners for one RRset and its value before the change.
func (b *batchState) checkOwnership(s rrsetRef, previous record.Set) error {
	old := b.readOwnership(s)
	if len(old) == 0 {
		return nil
	}
	data, ttl := b.recordsIn(s.z.id, s)
	if b.isGenerated(s) {
		data = nil // they belong to their POOL or ALIAS
	}
	modified := len(previous) > 0 && previous.TTL() != ttl
	protected := s.z.writes.has(clientRecords) && b.enforces(record.OverrideOwners) && !b.isMaintainedDS(s) // not against the signer and the primary
	var list record.Claims
	for _, c := range old {
		exists := record.HasRData(s.t, data, c.RData)
		if protected && len(previous) > 0 && (!exists || modified) && c.Excludes(b.ch.writer.ID) {
			if err := b.violateOwner(s, s.ownerName(), c.Owner); err != nil {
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
	return b.writeOwnership(s, old, list)
}

// isMaintainedDS reports whether an RRset is the DS of a zone that the cluster signs, or has signed
// until this change. The signer changes it with ordinary ops.
func (b *batchState) isMaintainedDS(s rrsetRef) bool {
	return s.t == record.TypeDS && (b.clusterSigns(s.name) || b.ch.isRecorded(codec.AppendZoneSettingKey(nil, s.name, record.ZoneDNSSEC)))
}

// maxLoadedOwnerships is the maximum number of RRsets that one load gives an owner. Each blocks other
// changes for about two microseconds.
const maxLoadedOwnerships = 100_000

// ownLoaded gives the records that a load adds to the zone the owner of the writer.
func (b *batchState) ownLoaded(z *zoneState) error {
	w := &b.ch.writer
	if w.Lease|w.KeyLease != 0 {
		return refuse(record.ReasonLeaseLoad, z.apex)
	}
	if w.ID == "" {
		return nil
	}
	root, previous, count := b.tree.Freeze(), uint32(0), 0 // id 0 has no content
	if z.previous.wasCurrent {
		previous = z.previous.id
	}
	for _, space := range [...]byte{layout.RRset, layout.Maker} {
		for p := range scan.Pairs(root, previous, root, z.id, space) {
			_, name, t, _ := layout.SplitSet(p.Key)
			s := rrsetRef{z, name, t}
			if !p.Has && t.IsAddressSource() && b.level >= record.Level7 {
				if err := b.ownFormerlyGenerated(s); err != nil {
					return err
				}
			}
			if !p.Has || !record.Claimable(t, z.isApex(name)) || b.isGenerated(s) {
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
			err := b.assignOwnership(s, &record.Op{Kind: record.OpReplaceRRset, Owner: s.ownerName(), Data: added}, b.readOwnership(s))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// ownFormerlyGenerated is ownLoaded for the addresses that replace a POOL or an ALIAS. They are
// new even if it generated the same ones.
func (b *batchState) ownFormerlyGenerated(s rrsetRef) error {
	for _, s.t = range [...]record.Type{record.TypeA, record.TypeAAAA} {
		data, _ := b.recordsIn(s.z.id, s)
		if len(data) == 0 || b.isGenerated(s) {
			continue
		}
		err := b.assignOwnership(s, &record.Op{Kind: record.OpReplaceRRset, Owner: s.ownerName(), Data: data}, b.readOwnership(s))
		if err != nil {
			return err
		}
	}
	return nil
}

// expireLeases applies OpExpire.
func (b *batchState) expireLeases(op *record.Op) error {
	if len(op.Data) != 1 || len(op.Data[0]) != 8 || op.Flags != 0 {
		return refuse(record.ReasonBadMarker, op.Kind)
	}
	s, err := b.resolveSet(op)
	if err != nil {
		return err
	}
	now := int64(binary.BigEndian.Uint64(op.Data[0]))
	old := b.readOwnership(s)
	var list record.Claims
	var ended [][]byte
	for _, c := range old {
		if c.Expires != 0 && c.Expires <= now {
			ended = append(ended, c.RData)
		} else {
			list = append(list, c)
		}
	}
	isSecondary := b.zoneSettingValue(s.z.apexKey, record.ZoneSecondary) != nil // its records now belong to the primary
	if err := b.writeOwnership(s, old, list); err != nil || len(ended) == 0 || isSecondary {
		return err
	}
	removal := record.Op{Kind: record.OpRemove, Zone: op.Zone, Owner: op.Owner, Type: op.Type, Data: ended}
	if b.level >= record.Level7 {
		if err := b.updateDisabled(&removal); err != nil { // leases of disabled records end, too
			return err
		}
		if b.isGenerated(s) {
			return nil
		}
	}
	return b.remove(&removal)
}
