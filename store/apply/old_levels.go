package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// This file has the rules that a later feature level has replaced. None of them runs at the latest
// level, so skip it to learn how the state machine works today. They apply to the entries of a
// cluster that has not been upgraded, where nodes of an earlier release must get the same state.
// Their results must never change, even where they are wrong.
//
// released_limited_writer.go and released_reasons.go have two larger sets of such rules.

// appendStart is continueJournal below continuedJournalLevel. It adds the beginning of new content
// to the journal if the change has an author, as the first release does.
func (db *diffBuilder) appendStart(z *zoneState) {
	if db.ch.by.text == "" {
		return
	}
	db.journals.appendDiff(z, db.ch.stamp(&journal.Writer{From: z.previous.serial, To: z.serial, Start: true}))
}

// joinWithoutMove is joinOrMove below catalogMoveLevel: a zone leaves its catalog and joins the next
// one in the same change. old is the previous value of ZoneMember, and valid only if wasMember.
func (cp *catalogProducer) joinWithoutMove(apex record.Name, apexKey []byte, old, next record.Member, wasMember bool) ([]byte, error) {
	next.ID = ""
	next.From = ""
	next.Step = 0
	if wasMember && old.Catalog == next.Catalog {
		next.ID = old.ID
	}

	// An unchanged member is listed again, too, since the catalog may have been created again.
	if next != old {
		cp.leave(apexKey)
	}
	if next.ID == "" {
		next.ID = cp.newLabel(apex)
	}
	return next.Encode(), cp.addMember(apex, next)
}

// firstCoveredType is coveredType below record.CorrectedLevel, where only the first signature counts.
func (rg *rrsetGenerator) firstCoveredType(signatures [][]byte) record.Type {
	covered := record.Covered(signatures[0])
	if covered == record.TypeNS && rg.acceptsNSSignatureFirst() {
		return 0
	}
	return covered
}

// acceptsNSSignatureFirst reports whether the cluster accepts an RRSIG op whose first signature
// covers NS. Releases before feature level 5 do. Release 0.3.0 refuses such an op at any level
// (record.Change.AppendProposal). Once all nodes run that release or a later one, the leader begins
// the upgrade to level 5, and from then on the op is refused until level 6.
//
// No rule suits both while nodes of 0.3.0 and of an earlier release are in one cluster.
func (rg *rrsetGenerator) acceptsNSSignatureFirst() bool {
	level, _ := rg.tree.Get(codec.AppendSettingKey(nil, record.SettingLevel))
	_, upgrading := rg.tree.Get(codec.AppendSettingKey(nil, record.SettingUpgrade))
	return len(level) == 2 && binary.BigEndian.Uint16(level) < nsSignatureLevel && !upgrading
}

// checkSignaturesAsNameServers reproduces a bug of release 0.3.0, which reads the signatures of an
// NS RRset as names of servers, and may panic. Only firstCoveredType leads here.
func (rg *rrsetGenerator) checkSignaturesAsNameServers(tg *target) error {
	// A panic leaves the flag set, so that batchState.run does not report it.
	rg.reproducesOldBug = true
	err := rg.checkNameServers(tg)
	rg.reproducesOldBug = false
	return err
}

// dropCommentsAtOnce is dropComments below record.AttributesLevel, where the history has no comments.
// id is the content ID of the attributes of z.
func (ar *attributeRules) dropCommentsAtOnce(z *zoneState, id uint32) {
	ar.savepoint()

	var c btree.Cursor
	if ownerships := keyformat.AppendID(nil, keyformat.Ownership, id); c.Seek(ar.tree.Root, ownerships) && c.HasPrefix(ownerships) {
		ar.deleteSpace(keyformat.Annotation, id) // the ownerships keep the id
	} else {
		ar.retained.dropContent(id)
		ar.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneAttributesID))
	}

	ar.ch.changed = true
	ar.ch.removed++
}

// settleOwnerships is settleAttributes below record.AttributesLevel, where only served records have
// owners. writes are those of the change, or of one op if the ops are independent.
func (ar *attributeRules) settleOwnerships(z *zoneState, writes []undoEntry) error {
	if ar.noOwnership || ar.attributes.idOf(z) == 0 || !ar.attributes.anyOwnership() {
		return nil
	}

	var err error
	if z.isNew() {
		err = ar.checkAllOwnership(z)
	} else {
		err = ar.checkWrittenOwnership(z, writes)
	}
	if err != nil {
		return err
	}

	return ar.guards.checkPermanentRecords(z)
}

// checkWrittenOwnership checks the RRsets that were modified, and then those whose ownerships were: a
// record may have been added and removed again.
func (ar *attributeRules) checkWrittenOwnership(z *zoneState, writes []undoEntry) error {
	writes = writesOf(z, writes)

	// A POOL or an ALIAS may generate the addresses that the name had.
	for _, u := range writes {
		_, name, t, _ := keyformat.SplitSet(u.key)
		if !t.IsAddressSource() {
			continue
		}
		for _, family := range [...]record.Type{record.TypeA, record.TypeAAAA} {
			writes = append(writes, undoEntry{
				key: keyformat.AppendSet(nil, keyformat.RRset, z.id, name, family),
				old: bytes.Clone(nameindex.SetIn(ar.tree.Root, z.id, name, family)),
			})
		}
	}

	prefix := keyformat.AppendID(nil, keyformat.Ownership, ar.attributes.idOf(z))
	for _, u := range ar.undo.current() {
		if bytes.HasPrefix(u.key, prefix) {
			writes = append(writes, undoEntry{key: u.key})
		}
	}

	for _, u := range writes {
		_, name, t, _ := keyformat.SplitSet(u.key)
		if err := ar.checkOwnership(rrsetRef{z, name, t}, u.old); err != nil {
			return err
		}
	}
	return nil
}

// checkAllOwnership is checkWrittenOwnership for a zone with new content.
func (ar *attributeRules) checkAllOwnership(z *zoneState) error {
	for key := range (scan.Reader{Root: ar.tree.Freeze()}).Prefix(keyformat.AppendID(nil, keyformat.Ownership, ar.attributes.idOf(z))) {
		_, name, t, _ := keyformat.SplitSet(key)
		var previous record.Set
		if z.previous.wasCurrent {
			previous = nameindex.SetIn(ar.tree.Root, z.previous.id, name, t)
		}
		if err := ar.checkOwnership(rrsetRef{z, name, t}, previous); err != nil {
			return err
		}
	}
	return nil
}

// checkOwnership is settleOwnerships for one RRset and its value before the change.
func (ar *attributeRules) checkOwnership(ref rrsetRef, previous record.Set) error {
	old := ar.attributes.readOwnership(ref)
	if len(old) == 0 {
		return nil
	}

	data, ttl := ar.rrsets.recordsIn(ref.z.id, ref)
	if ar.rrsets.isGenerated(ref) {
		data = nil // they belong to their POOL or ALIAS
	}
	hasOtherTTL := len(previous) > 0 && previous.TTL() != ttl
	isProtected := ref.z.writes.has(clientRecords) && ar.ch.enforces(record.OverrideOwners) && !ar.isMaintainedDS(ref)

	var remaining record.Ownerships
	for _, c := range old {
		exists := record.HasRData(ref.t, data, c.RData)
		isAffected := len(previous) > 0 && (!exists || hasOtherTTL)
		if isProtected && isAffected && c.Excludes(ar.ch.writer.ID) {
			if err := ar.ch.violateOwner(ref, ref.ownerName(), c.Owner); err != nil {
				return err
			}
		}
		if exists {
			remaining = append(remaining, c)
		}
	}

	if len(remaining) == len(old) {
		return nil
	}
	return ar.attributes.writeOwnership(ref, old, remaining)
}

// commentsSince returns the comments and disabled records of a zone that have changed since an earlier
// state. An unconfirmed change stores them at undoneCommentsLevel; later, the journal has them.
func (cs *confirmationStore) commentsSince(z *zoneState, before *btree.Node) (list []record.UnconfirmedAnnotation) {
	was, _ := before.Get(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneAttributesID))
	ids := []uint32{codec.AttributesID(was), codec.AttributesID(cs.zoneSettingValue(z.apexKey, record.ZoneAttributesID))}
	if ids[0] == ids[1] {
		ids = ids[1:]
	}

	now := cs.tree.Freeze()
	for _, id := range ids {
		if id == 0 {
			continue
		}
		prefix := keyformat.AppendID(nil, keyformat.Annotation, id)
		_ = btree.DiffFrom(before, now, prefix, func(key, old, val []byte, _, _ bool) error {
			if !bytes.HasPrefix(key, prefix) {
				return errStop // after the attributes
			}
			_, name, t, _ := keyformat.SplitSet(key)
			owner, _ := record.NameFromKey(name)
			list = append(list, record.UnconfirmedAnnotation{Name: owner.String(), Type: t, Was: bytes.Clone(old), Is: bytes.Clone(val)})
			return nil
		})
	}
	return list
}
