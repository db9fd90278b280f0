package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// sign applies OpSign.
func (b *batchState) sign(op *record.Op) error {
	if !b.signing {
		return refuse(record.ReasonNotSigning, op.Kind)
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	if op.Type == record.TypeView {
		z, err := b.zoneFor(op.Zone, op.Owner, b.name, op.Type)
		if err != nil {
			return err
		}
		return b.signViewRRset(z, op)
	}
	sigs, err := b.checkRData(record.TypeRRSIG, op.Data)
	if err != nil {
		return err
	}
	z, err := b.zoneFor(op.Zone, op.Owner, b.name, op.Type)
	if err != nil {
		return err
	}
	return b.setSignatures(z, op.Owner, op.Type, sigs)
}

// setSignatures replaces all signatures of an RRset with sigs, which were checked. b.name is the
// key of the owner.
func (b *batchState) setSignatures(z *zoneState, owner record.Name, t record.Type, sigs [][]byte) error {
	if len(sigs) > 0 && !allCover(sigs, t) {
		return refuse(record.ReasonOtherSignatures, owner, t)
	}
	set, had, _ := b.findRRset(z, b.name, t)
	if !had {
		return refuse(record.ReasonSignNoRRset, owner, t)
	}
	b.unpack(set)
	signed := record.RRset{Owner: set.Owner(owner.Lower()), Type: t, TTL: set.TTL(), Data: b.setData, Sigs: sigs}
	if err := checkSize(owner, t, signed.Data, signed.Sigs, true); err != nil {
		return err
	}
	b.val = signed.Append(b.val[:0]) // before the tree changes, which backs set
	b.put(layout.AppendSet(b.key[:0], layout.Of(t), z.id, b.name, t), b.val)
	return nil
}

// signViewRRset sets the signatures of an RRset in a view.
func (b *batchState) signViewRRset(z *zoneState, op *record.Op) error {
	rrset, sigs, ok := validator.SplitInView(op.Data)
	if !ok {
		return refuse(record.ReasonViewSignature, op.Owner)
	}
	sigs, err := b.checkRData(record.TypeRRSIG, sigs)
	if err != nil {
		return err
	}
	if len(sigs) > 0 && !allCover(sigs, rrset.Type) {
		return refuse(record.ReasonOtherSignatures, op.Owner, rrset.Type)
	}
	key := record.AppendTypeKey(bytes.TrimSuffix(layout.AppendInView(nil, z.id, b.name, rrset.View), []byte{0}), rrset.Type)
	set, had := b.tree.Get(key)
	if !had {
		return refuse(record.ReasonNoViewRRset, op.Owner, rrset.Type, rrset.View)
	}
	signed := record.Set(set).RRset(record.Root, rrset.Type)
	signed.Sigs = sigs
	b.put(key, signed.Append(nil))
	return nil
}

// removeSignatures removes all records that the cluster's signing has generated from some content.
// It returns the previous state. Call savepoint before.
func (b *batchState) removeSignatures(id uint32, apexKey []byte) (signed *tree.Node) {
	signed = b.tree.Freeze()
	for _, space := range [...]byte{layout.NSEC, layout.NSEC3} {
		b.deleteSpace(space, id)
	}
	for key, set := range scan.SetsIn(signed, layout.RRset, id) {
		_, name, t, _ := layout.SplitSet(key)
		switch {
		case t.IsSignerOutput(), string(name) == string(apexKey) && t.IsKey():
			b.tree.Drop(key)
		case set.SigCount() > 0:
			owner, _ := record.NameFromKey(name)
			b.val = appendUnsigned(b.val[:0], set, owner, t)
			b.tree.Put(key, b.val)
		}
	}
	for key, set := range scan.SetsIn(signed, layout.InView, id) {
		if set.SigCount() > 0 {
			b.val = appendUnsigned(b.val[:0], set, record.Root, record.TypeView)
			b.tree.Put(key, b.val)
		}
	}
	return signed
}

// restoreSignatures reverts removeSignatures.
func (b *batchState) restoreSignatures(z *zoneState) {
	for _, space := range layout.OfContent {
		if !layout.HoldsSet(space) {
			continue
		}
		for key, set := range scan.SetsIn(z.signing.signedRoot, space, z.id) {
			b.tree.Put(key, set)
		}
	}
}

// appendUnsigned appends the encoding of a set without its signatures.
func appendUnsigned(dst []byte, set record.Set, owner record.Name, t record.Type) []byte {
	unsigned := set.RRset(owner, t)
	unsigned.Sigs = nil
	return unsigned.Append(dst)
}
