package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// Limits of the state machine; package record describes them.
const (
	MaxSetRecords = record.MaxSetRecords
	MaxNameTypes  = record.MaxNameTypes
	maxMessage    = record.MaxMessage
	messageBase   = record.MessageBase
	messageRecord = record.MessageRecord
)

// signaturePlaceholder has the size of the signatures of an RRset that the cluster signs: two by
// the largest supported keys. Each has 18 bytes of fixed fields (RFC 4034, section 3.1), the name of
// the signer, and 512 bytes for RSA with 4096 bits.
var signaturePlaceholder = make([]byte, 2*(messageRecord+18+record.MaxName+512))

// checkSize refuses an RRset that exceeds the limits.
func checkSize(owner record.Name, t record.Type, data, sigs [][]byte, lenient bool) error {
	if n := max(len(data), len(sigs)); n > MaxSetRecords && (!lenient || n > record.MaxRecords) {
		return refuse(record.ReasonSetRecords, owner, t, n, MaxSetRecords)
	}

	size := len(owner) + 16 // as it is stored; 16 exceeds the header of a record.Set
	message := messageBase
	for _, list := range [2][][]byte{data, sigs} {
		for _, d := range list {
			size += 2 + len(d)
			message += messageRecord + len(d)
		}
	}

	if size > record.MaxSet || (!lenient && message > maxMessage) {
		return refuse(record.ReasonSetSize, owner, t, message)
	}
	return nil
}

// checkType refuses meta-types, and types that are invalid at that name, regardless of other
// records.
func checkType(tg *target) error {
	switch t := tg.t; {
	case t.Meta() && !t.Local():
		return refuse(record.ReasonMetaType, t)
	case t == record.TypeSOA && !tg.z.isApex(tg.name):
		return refuse(record.ReasonSOAOwner, tg.z.apex, tg.owner)
	case t == record.TypeDS && tg.z.isApex(tg.name) && !tg.lenient:
		return refuse(record.ReasonDSAtApex, tg.owner)
	}
	return nil
}

// neighbors describes the other RRsets of a name.
type neighbors struct {
	set          record.Set // the RRset itself, nil if it does not exist; valid until the next write
	types        int        // number of other types in keyformat.RRset
	cname, dname bool
	ns           bool
	other        bool // has a type that cannot exist next to a CNAME
	below        bool // a name below has records
}

// findNeighbors returns the neighbors of the RRset of type t at a name. The result is valid until
// the next call.
func (rs *rrsetStore) findNeighbors(z *zoneState, name []byte, t record.Type) *neighbors {
	rs.neighbors = neighbors{}
	n := &rs.neighbors

	rs.key = append(append(keyformat.AppendID(rs.key[:0], keyformat.RRset, z.id), name...), 0)
	prefix := rs.key
	var c btree.Cursor
	if !c.Seek(rs.tree.Root, prefix) {
		return n
	}

	ok := true
	for ; ok && c.HasPrefix(prefix); ok = c.Next() {
		suffix, val := c.Entry()
		other := record.Type(c.Tail(suffix, len(prefix)))
		if other == t {
			n.set = val
			continue
		}
		n.types++
		n.cname = n.cname || other == record.TypeCNAME
		n.dname = n.dname || other == record.TypeDNAME
		n.ns = n.ns || other == record.TypeNS
		n.other = n.other || other != record.TypeCNAME
	}

	// The cursor is after the RRsets of the name, where those of the names below begin.
	n.below = ok && c.HasPrefix(prefix[:len(prefix)-1])
	return n
}

// checkNeighbors refuses an RRset that conflicts with others, according to the rules for CNAME (RFC
// 1034, section 3.6.2; RFC 2181, section 10.1) and DNAME (RFC 6672, sections 2.3 and 2.4).
func (rs *rrsetStore) checkNeighbors(tg *target) error {
	z := tg.z
	owner := tg.owner
	name := tg.name
	t := tg.t
	n := tg.neighbors

	if t == record.TypeNSEC || t == record.TypeNSEC3 {
		return nil // allowed next to a CNAME (RFC 4034, section 4)
	}

	switch {
	case t == record.TypeCNAME && n.other && z.isApex(name):
		return refuse(record.ReasonApexCNAME, owner)
	case t == record.TypeCNAME && n.other:
		return refuse(record.ReasonCNAMEBeside, owner)
	case t != record.TypeCNAME && n.cname:
		return refuse(record.ReasonBesideCNAME, owner)
	case t == record.TypeDNAME && n.below:
		return refuse(record.ReasonBelowNewDNAME, owner)
	case t == record.TypeDNAME && n.ns && !z.isApex(name), t == record.TypeNS && n.dname && !z.isApex(name):
		return refuse(record.ReasonNSAndDNAME, owner)
	case n.types >= MaxNameTypes:
		return refuse(record.ReasonNameTypes, owner, n.types, MaxNameTypes)
	}

	if len(name) <= len(z.apexKey) {
		return nil
	}

	// No name above may have a DNAME record. The result is remembered for further names with this parent.
	parent := record.ParentKey(name)
	if z.known.withoutDNAME != nil && bytes.Equal(parent, z.known.withoutDNAME) {
		return nil
	}

	for key := name; len(key) > len(z.apexKey); {
		key = record.ParentKey(key)
		rs.key = keyformat.AppendSet(rs.key[:0], keyformat.RRset, z.id, key, record.TypeDNAME)
		if _, ok := rs.tree.Get(rs.key); ok {
			above, _ := record.NameFromKey(key)
			return refuse(record.ReasonBelowDNAME, owner, above)
		}
	}

	z.known.withoutDNAME = rs.undo.save(parent)
	return nil
}

// checkRData returns rdata as it is stored, valid until the next change. It keeps the case of
// names. Below level 4, it returns a lower-case copy, since releases that only support that may
// apply the same entries.
func (rs *rrsetStore) checkRData(t record.Type, data [][]byte) ([][]byte, error) {
	out := rs.rdata[:0]
	for _, c := range data {
		var err error
		if rs.level < rdataCaseLevel {
			c = rs.undo.save(c)
			err = record.CanonicalRData(t, c)
		} else {
			err = record.CheckRData(t, c)
		}
		if err != nil {
			return nil, refuseError(record.CauseFormat, err)
		}

		if t == record.TypeRRSIG {
			if covered := record.Covered(c); covered.Meta() || covered == record.TypeRRSIG {
				return nil, refuse(record.ReasonSignedType, covered)
			}
		}

		out = append(out, c)
	}

	rs.rdata = out
	return out, nil
}

// allCover reports whether there are signatures and all of them cover t.
func allCover(sigs [][]byte, t record.Type) bool {
	for _, d := range sigs {
		if record.Covered(d) != t {
			return false
		}
	}
	return len(sigs) > 0
}

func checkTTL(ttl uint32) error {
	if ttl > record.MaxTTL {
		return refuse(record.ReasonTTL, ttl, record.MaxTTL)
	}
	return nil
}

// contains reports whether a list has a record of type t, regardless of case.
func contains(t record.Type, list [][]byte, d []byte) bool {
	return slices.ContainsFunc(list, func(have []byte) bool { return record.EqualRData(t, have, d) })
}

// zoneRules checks whole zones after the last op. It writes nothing.
type zoneRules struct {
	*transaction
	ch      *changeState
	serials *serialAssigner
	signed  *signedZones
}

// checkApex refuses a zone without a name server (RFC 1034 section 4.2.1).
func (zr *zoneRules) checkApex(z *zoneState) error {
	if !z.pending.has(checkApexNS) || !z.isLive() {
		return nil
	}
	if nameindex.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeNS) == nil {
		return refuse(record.ReasonLastNS, z.apex)
	}
	return nil
}
