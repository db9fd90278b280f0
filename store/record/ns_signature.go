package record

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// The state machine of feature level 5 has a defect: it checks an RRSIG op as if the op were about
// the type that its first signature covers. If that type is NS, it reads the signature as the name
// of a server, which panics for most signatures, and the change is refused. All nodes must reach the
// same result, so the defect stays while the cluster is at that level. AppendProposal avoids it.
//
// One difference remains: if a change adds such a signature that exists already, and its other ops
// remove only what is absent, the result is UNCHANGED instead of NOT-FOUND.

// placeholderType is a type for private use (RFC 6895 section 3.1). BIND has records of 65534 in
// zones that it signs.
const placeholderType Type = 65533

// AppendProposal appends the encoding of c that is proposed to the cluster. It differs from that of
// AppendBinary where a release would refuse the change because of a defect; the effect is the same.
func (c *Change) AppendProposal(dst []byte) ([]byte, error) {
	p := c.proposal()
	return p.AppendBinary(dst)
}

// proposal returns c with a placeholder in front of each signature that covers NS and is the first of
// its op. The change removes its placeholders again. A change of independent ops has no signatures.
func (c *Change) proposal() Change {
	p := *c
	if c.Independent || !slices.ContainsFunc(c.Ops, func(o Op) bool { return o.beginsWithNSSignature() }) {
		return p
	}

	p.Ops = make([]Op, 0, len(c.Ops)+2)
	for _, op := range c.Ops {
		if op.beginsWithNSSignature() {
			p.Ops = appendWithPlaceholder(p.Ops, op)
		} else {
			p.Ops = append(p.Ops, op)
		}
	}
	return p
}

// beginsWithNSSignature reports whether the defect affects o.
func (o *Op) beginsWithNSSignature() bool {
	if o.Type != TypeRRSIG || !o.Kind.ChangesRecords() || o.HasFlag(OpSigner) {
		return false
	}
	return len(o.Data) > 0 && Covered(o.Data[0]) == TypeNS
}

// appendWithPlaceholder appends op with a placeholder as its first signature, and an op that removes
// the placeholder if op does not.
func appendWithPlaceholder(ops []Op, op Op) []Op {
	placeholder := bytes.Clone(op.Data[0])
	binary.BigEndian.PutUint16(placeholder, uint16(placeholderType))

	add := op
	add.Kind = OpAdd
	add.Flags &^= OpAnnotated
	add.Data = [][]byte{placeholder}

	remove := op
	remove.Kind = OpRemove
	remove.Flags &^= OpAnnotated
	remove.Data = [][]byte{placeholder}
	remove.TTL = 0

	op.Data = append([][]byte{placeholder}, op.Data...)
	switch {
	case op.Kind != OpRemove:
		return append(ops, op, remove)
	case op.HasFlag(OpTransferred): // the records that a transfer removes must exist
		return append(ops, add, op)
	}
	return append(ops, op)
}
