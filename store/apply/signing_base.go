package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// What an entry must sign follows from the states before and after it, whichever ops it has. The
// base of a zone is the content for which its signatures and its chain were made. Each RRset that
// differs from the base is signed again. Unless the base is the signed version that was served, the
// signer also checks the whole zone.

// signedSpaces are the key spaces of the RRsets that queries get, apart from the chain.
var signedSpaces = [...]byte{keyformat.RRset, keyformat.InView}

// chainSpaces are the key spaces of the NSEC and NSEC3 chains.
var chainSpaces = [...]byte{keyformat.NSEC, keyformat.NSEC3}

// compareWithBase sets z.Touched and z.Whole. before is the state before the entry.
func (z *PreviewedZone) compareWithBase(before *btree.Node) {
	served, wasServed := codec.ReadZone(before, z.key)
	z.Touched = []dnssec.Touched{{Key: z.key, Type: record.TypeSOA}}
	z.Whole = z.Whole || z.Was == nil

	switch {
	case wasServed && served.ID == z.ID:
		z.addWritten(before)
	case hasChain(before, z.ID): // a retained version, or a load that was signed while it was open
		z.Whole = true
		z.addWritten(before)
	case z.Was != nil && z.hasChainOf(before, served.ID): // by reuseSignatures
		z.addDifferent(before, served.ID)
	default:
		z.Whole = true
	}

	compare := func(a, b dnssec.Touched) int {
		if order := bytes.Compare(a.Key, b.Key); order != 0 {
			return order
		}
		return int(a.Type) - int(b.Type)
	}

	slices.SortFunc(z.Touched, compare)
	z.Touched = slices.CompactFunc(z.Touched, func(a, b dnssec.Touched) bool { return compare(a, b) == 0 })
}

// hasChain reports whether some content has NSEC or NSEC3 records.
func hasChain(root *btree.Node, id uint32) bool {
	return scan.HasSets(root, keyformat.NSEC, id) || scan.HasSets(root, keyformat.NSEC3, id)
}

// hasChainOf reports whether z has exactly the NSEC and NSEC3 records of other content.
func (z *PreviewedZone) hasChainOf(root *btree.Node, id uint32) bool {
	for _, space := range chainSpaces {
		for p := range scan.Pairs(root, id, z.root, z.ID, space) {
			if !bytes.Equal(p.Old, p.New) {
				return false
			}
		}
	}
	return true
}

// addWritten adds the RRsets that differ from the same content in an earlier state. The cost depends
// on their number.
func (z *PreviewedZone) addWritten(before *btree.Node) {
	_ = diffSpaces(before, z.root, z.ID, signedSpaces[:], func(key, _, _ []byte, _, _ bool) error { // fails only if the callback does
		z.addTouched(key)
		return nil
	})
}

// addDifferent adds the RRsets that differ from other content. The cost depends on the size of both.
func (z *PreviewedZone) addDifferent(root *btree.Node, id uint32) {
	for _, space := range signedSpaces {
		for p := range scan.Pairs(root, id, z.root, z.ID, space) {
			if !bytes.Equal(p.Old, p.New) {
				z.addTouched(p.Key)
			}
		}
	}
}

// addTouched adds an RRset by its key. The type VIEW stands for all RRsets of views and weighted
// addresses at a name.
func (z *PreviewedZone) addTouched(key []byte) {
	_, name, t, _ := keyformat.SplitSet(key)
	if key[0] == keyformat.InView {
		_, name, _, _, _ = keyformat.SplitInView(key)
		t = record.TypeView
	}
	z.Touched = append(z.Touched, dnssec.Touched{Key: bytes.Clone(name), Type: t})
}
