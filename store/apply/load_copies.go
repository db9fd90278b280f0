package apply

import (
	"bytes"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// The commit of a load keeps the generated records of its zone (keep_generated.go), but one entry cannot sign
// many of them. So a load that is signed in steps first gets *copies* of them, which are signed with the rest:
//
//  1. OpLoadKeep copies what a commit would keep at that moment. It lists the copies in keyformat.Ownership,
//     under the content ID of the load, to tell them from the records of the client.
//  2. OpLoadCommit withdraws the copies, since their sources may have changed in the meantime.
//  3. keepGenerated keeps the current records. Each RRset that equals its copy gets the signatures of that.

// copyGenerated applies OpLoadKeep.
func (lo *loadOps) copyGenerated(op *record.Op) error {
	z, err := lo.findLoad(op.Load)
	if err != nil {
		return err
	}

	lo.savepoint()
	lo.ch.changed = true
	before := lo.automatic.withdrawCopies(z)

	served, ok := nameindex.ZoneIn(lo.tree.Root, z.apexKey)
	if op.WithdrawsCopies() || !ok || served.KeyLen != len(z.apexKey) {
		return nil
	}
	lo.automatic.makeCopies(z, served.ID, before)
	return nil
}

// makeCopies copies generated records from the served content to an open load. withdrawn is the result of
// withdrawCopies.
func (ar *automaticRecords) makeCopies(z *zoneState, servedID uint32, withdrawn *btree.Node) {
	if ar.hasExternalSignaturesOrDigest(z) {
		return
	}

	k := generatedKeeper{
		from: ar, z: z, previousID: servedID, classifier: ar.classifier(z), room: math.MaxInt,
		root: ar.tree.Freeze(), withCopies: withdrawn,
	}
	for ref, ownerships := range k.candidates {
		var copies record.Ownerships
		for _, rdata := range k.keep(ref, ownerships) {
			copies = append(copies, record.Ownership{RData: rdata, Owner: copyOwner})
		}
		if len(copies) > 0 {
			ar.format = max(ar.format, dbfile.FormatOwnerships)
			ar.attributes.noOwnership = false
			ar.tree.Put(keyformat.AppendSet(nil, keyformat.Ownership, z.id, ref.name, ref.t), copies.Append(nil))
		}
	}
}

// copyOwner is the owner in the list of copies, also for DS records. Nothing reads it, but the format needs one.
const copyOwner = record.OwnerReverse

// withdrawCopies removes the copies from a load. It returns the state before, or nil if there were none.
func (ar *automaticRecords) withdrawCopies(z *zoneState) (withCopies *btree.Node) {
	lists := keyformat.AppendID(nil, keyformat.Ownership, z.id)
	var first btree.Cursor
	if !first.Seek(ar.tree.Root, lists) || !first.HasPrefix(lists) {
		return nil
	}

	ar.savepoint()
	withCopies = ar.tree.Freeze()
	for key, list := range (scan.Reader{Root: withCopies}).Prefix(lists) {
		_, name, t, _ := keyformat.SplitSet(key)
		copies, _ := record.DecodeOwnerships(list)
		ar.withdrawFrom(rrsetRef{z, bytes.Clone(name), t}, copies)
	}
	ar.deleteSpace(keyformat.Ownership, z.id)
	return withCopies
}

// withdrawFrom removes copies from an RRset, which may also have records of the client.
func (ar *automaticRecords) withdrawFrom(ref rrsetRef, copies record.Ownerships) {
	key := keyformat.AppendSet(nil, keyformat.RRset, ref.z.id, ref.name, ref.t)
	val, exists := ar.tree.Get(key)
	if !exists {
		return
	}

	set := record.Set(val).RRset(ref.ownerName(), ref.t)
	set.Sigs = nil
	set.Data = slices.DeleteFunc(set.Data, func(rdata []byte) bool { return copies.Of(ref.t, rdata).Owner != "" })
	if len(set.Data) == 0 {
		ar.tree.Delete(key)
		return
	}
	ar.tree.Put(key, set.Append(nil))
}

// signedCopy returns an RRset as it was before the copies were withdrawn, or nil if it had none.
func (k *generatedKeeper) signedCopy(ref rrsetRef) record.Set {
	if k.withCopies == nil {
		return nil
	}
	if _, isListed := k.withCopies.Get(keyformat.AppendSet(nil, keyformat.Ownership, k.z.id, ref.name, ref.t)); !isListed {
		return nil
	}
	return nameindex.SetIn(k.withCopies, k.z.id, ref.name, ref.t)
}
