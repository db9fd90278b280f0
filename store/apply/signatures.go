package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// signatureStore sets, copies and removes the signatures of RRsets. It never generates or verifies
// one.
type signatureStore struct {
	*transaction
	ch     *changeState
	rrsets *rrsetStore
}

// sign applies OpSign.
func (ss *signatureStore) sign(op *record.Op) error {
	if !ss.ch.signing {
		return refuse(record.ReasonNotSigning, op.Kind)
	}

	ss.name = op.Name.AppendKey(ss.name[:0])
	if op.Type == record.TypeView {
		z, err := ss.ch.zoneFor(op.Zone, op.Name, ss.name, op.Type)
		if err != nil {
			return err
		}
		return ss.signViewRRset(z, op, ss.name)
	}

	sigs, err := ss.rrsets.checkRData(record.TypeRRSIG, op.Data)
	if err != nil {
		return err
	}

	z, err := ss.ch.zoneFor(op.Zone, op.Name, ss.name, op.Type)
	if err != nil {
		return err
	}
	return ss.setSignatures(rrsetRef{z, ss.name, op.Type}, op.Name, sigs)
}

// setSignatures replaces all signatures of an RRset with sigs, which were checked. owner is its name
// as the op has it.
func (ss *signatureStore) setSignatures(ref rrsetRef, owner record.Name, sigs [][]byte) error {
	if len(sigs) > 0 && !allCover(sigs, ref.t) {
		return refuse(record.ReasonOtherSignatures, owner, ref.t)
	}
	set, had, _ := ss.rrsets.find(ref.z, ref.name, ref.t)
	if !had {
		return refuse(record.ReasonSignNoRRset, owner, ref.t)
	}

	ss.rrsets.unpack(set)
	signed := record.RRset{Name: set.Name(owner.Lower()), Type: ref.t, TTL: set.TTL(), Data: ss.rrsets.setData, Sigs: sigs}
	if err := checkSize(owner, ref.t, signed.Data, signed.Sigs, true); err != nil {
		return err
	}

	ss.val = signed.Append(ss.val[:0]) // before the tree changes, which backs set
	ss.put(keyformat.AppendSet(ss.key[:0], keyformat.Of(ref.t), ref.z.id, ref.name, ref.t), ss.val)
	return nil
}

// signViewRRset sets the signatures of an RRset in a view. name is the key of the name of op.
func (ss *signatureStore) signViewRRset(z *zoneState, op *record.Op, name []byte) error {
	rrset, sigs, ok := validator.SplitInView(op.Data)
	if !ok {
		return refuse(record.ReasonViewSignature, op.Name)
	}

	sigs, err := ss.rrsets.checkRData(record.TypeRRSIG, sigs)
	if err != nil {
		return err
	}
	if len(sigs) > 0 && !allCover(sigs, rrset.Type) {
		return refuse(record.ReasonOtherSignatures, op.Name, rrset.Type)
	}

	key := record.AppendTypeKey(bytes.TrimSuffix(keyformat.AppendInView(nil, z.id, name, rrset.View), []byte{0}), rrset.Type)
	set, had := ss.tree.Get(key)
	if !had {
		return refuse(record.ReasonNoViewRRset, op.Name, rrset.Type, rrset.View)
	}

	signed := record.Set(set).RRset(record.Root, rrset.Type)
	signed.Sigs = sigs
	ss.put(key, signed.Append(nil))
	return nil
}

// removeSignatures removes all records that the cluster's signing has generated from some content.
// It returns the previous state. Call savepoint before.
func (ss *signatureStore) removeSignatures(id uint32, apexKey []byte) (signed *btree.Node) {
	signed = ss.tree.Freeze()

	for _, space := range [...]byte{keyformat.NSEC, keyformat.NSEC3} {
		ss.deleteSpace(space, id)
	}

	for key, set := range scan.SetsIn(signed, keyformat.RRset, id) {
		_, name, t, _ := keyformat.SplitSet(key)
		switch {
		case t.IsSignerOutput(), string(name) == string(apexKey) && t.IsKey():
			ss.tree.Drop(key)
		case set.SigCount() > 0:
			owner, _ := record.NameFromKey(name)
			ss.val = appendUnsigned(ss.val[:0], set, owner, t)
			ss.tree.Put(key, ss.val)
		}
	}

	for key, set := range scan.SetsIn(signed, keyformat.InView, id) {
		if set.SigCount() > 0 {
			ss.val = appendUnsigned(ss.val[:0], set, record.Root, record.TypeView)
			ss.tree.Put(key, ss.val)
		}
	}
	return signed
}

// restoreSignatures reverts removeSignatures. Below viewSignaturesLevel, it omits the RRsets of views.
func (ss *signatureStore) restoreSignatures(z *zoneState) {
	for _, space := range keyformat.OfContent {
		isRestored := keyformat.HoldsSet(space) || (space == keyformat.InView && ss.level >= viewSignaturesLevel)
		if !isRestored {
			continue
		}
		for key, set := range scan.SetsIn(z.signing.signedRoot, space, z.id) {
			ss.tree.Put(key, set)
		}
	}
}

// appendUnsigned appends the encoding of a set without its signatures.
func appendUnsigned(dst []byte, set record.Set, owner record.Name, t record.Type) []byte {
	unsigned := set.RRset(owner, t)
	unsigned.Sigs = nil
	return unsigned.Append(dst)
}
