package record

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"
)

func signatureFor(t Type) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(t)), "\x0d\x02 rest of the fields \x00signature"...)
}

// A release of feature level 5 refuses an op whose first signature covers NS.
func TestNoProposedOpBeginsWithSignatureCoveringNS(t *testing.T) {
	ns := signatureFor(TypeNS)
	soa := signatureFor(TypeSOA)
	owner := MustName("example.org")
	op := func(kind OpKind, flags uint8, data ...[]byte) Op {
		return Op{Kind: kind, Flags: flags, Zone: owner, Owner: owner, Type: TypeRRSIG, TTL: 60, Data: data}
	}
	for _, tt := range []struct {
		rule string
		op   Op
		want string // kinds of the proposed ops; empty: unchanged
	}{
		{"added", op(OpAdd, 0, ns), "ADD REMOVE"},
		{"added in front of another", op(OpAdd, OpTransferred, ns, soa), "ADD REMOVE"},
		{"set", op(OpReplaceRRset, 0, ns), "REPLACE REMOVE"},
		{"removed", op(OpRemove, 0, ns), "REMOVE"},
		{"removed by the primary", op(OpRemove, OpTransferred, ns), "ADD REMOVE"},
		{"after another", op(OpAdd, 0, soa, ns), ""},
		{"by the signer", op(OpAdd, OpSigner, ns), ""},
		{"all signatures of a name", op(OpRemoveRRset, 0), ""},
		{"records of NS", Op{Kind: OpAdd, Owner: owner, Type: TypeNS, Data: [][]byte{[]byte(owner)}}, ""},
	} {
		last := Op{Kind: OpRemoveName, Owner: owner}
		c := Change{Ops: []Op{{Kind: OpTouch, Owner: owner}, tt.op, last}}
		encoded, err := c.AppendProposal(nil)
		if err != nil {
			t.Fatalf("%s: AppendProposal: %v", tt.rule, err)
		}
		plain, err := c.AppendBinary(nil)
		if err != nil {
			t.Fatalf("%s: AppendBinary: %v", tt.rule, err)
		}
		if (tt.want == "") != bytes.Equal(encoded, plain) {
			t.Errorf("%s: changed: %t", tt.rule, !bytes.Equal(encoded, plain))
		}
		p, err := DecodeChange(encoded)
		if err != nil {
			t.Fatalf("%s: DecodeChange: %v", tt.rule, err)
		}
		var kinds []string
		for _, o := range p.Ops[1 : len(p.Ops)-1] {
			kinds = append(kinds, o.Kind.String())
			if o.beginsWithNSSignature() {
				t.Errorf("%s: %v begins with a signature that covers NS", tt.rule, o.Kind)
			}
		}
		if got := strings.Join(kinds, " "); tt.want != "" && got != tt.want {
			t.Errorf("%s: proposed as %s, want %s", tt.rule, got, tt.want)
		}
	}
}

// A change that passes Fits can be encoded when it is proposed.
func TestFitsMatchesAppendProposal(t *testing.T) {
	c := Change{Ops: []Op{{Kind: OpAdd, Owner: MustName("example.org"), Type: TypeRRSIG, Data: [][]byte{signatureFor(TypeNS)}}}}
	rest := MaxChange - c.Size() - 20
	for rest > 0 {
		n := min(rest, MaxRData)
		c.Ops = append(c.Ops, Op{Kind: OpAdd, Owner: MustName("example.org"), Type: TypeTXT, Data: [][]byte{make([]byte, n)}})
		rest = MaxChange - c.Size() - 20
	}
	for ; c.Size() > MaxChange-200; c.Ops[1].Data[0] = c.Ops[1].Data[0][1:] {
		_, err := c.AppendProposal(nil)
		if fits := c.Fits(); (fits == nil) != (err == nil) {
			t.Fatalf("%d bytes: Fits says %v, AppendProposal %v", c.Size(), fits, err)
		}
	}
	if err := c.Fits(); err != nil {
		t.Errorf("%d bytes: %v", c.Size(), err)
	}
}
