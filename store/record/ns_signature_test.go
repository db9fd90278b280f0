package record

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
		return Op{Kind: kind, Flags: flags, Zone: owner, Name: owner, Type: TypeRRSIG, TTL: 60, Data: data}
	}

	tests := []struct {
		rule string
		op   Op
		want string // kinds of the proposed ops; empty: unchanged
	}{
		{rule: "added", op: op(OpAdd, 0, ns), want: "ADD REMOVE"},
		{rule: "added in front of another", op: op(OpAdd, OpTransferred, ns, soa), want: "ADD REMOVE"},
		{rule: "set", op: op(OpReplaceRRset, 0, ns), want: "REPLACE REMOVE"},
		{rule: "removed", op: op(OpRemove, 0, ns), want: "REMOVE"},
		{rule: "removed by the primary", op: op(OpRemove, OpTransferred, ns), want: "ADD REMOVE"},
		{rule: "after another", op: op(OpAdd, 0, soa, ns), want: ""},
		{rule: "by the signer", op: op(OpAdd, OpSigner, ns), want: ""},
		{rule: "all signatures of a name", op: op(OpRemoveRRset, 0), want: ""},
		{rule: "records of NS", op: Op{Kind: OpAdd, Name: owner, Type: TypeNS, Data: [][]byte{[]byte(owner)}}, want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			last := Op{Kind: OpRemoveName, Name: owner}
			c := Change{Ops: []Op{{Kind: OpTouch, Name: owner}, tt.op, last}}

			encoded, err := c.AppendProposal(nil)
			require.NoError(t, err)
			plain, err := c.AppendBinary(nil)
			require.NoError(t, err)
			assert.Equal(t, tt.want == "", bytes.Equal(encoded, plain), "whether the proposal is unchanged")

			proposed, err := DecodeChange(encoded)
			require.NoError(t, err)

			var kinds []string
			for _, o := range proposed.Ops[1 : len(proposed.Ops)-1] {
				kinds = append(kinds, o.Kind.String())
				assert.False(t, o.beginsWithNSSignature(), "%v begins with a signature that covers NS", o.Kind)
			}
			if tt.want != "" {
				assert.Equal(t, tt.want, strings.Join(kinds, " "))
			}
		})
	}
}

// A change that passes Fits can be encoded when it is proposed.
func TestFitsMatchesAppendProposal(t *testing.T) {
	c := Change{Ops: []Op{{Kind: OpAdd, Name: MustName("example.org"), Type: TypeRRSIG, Data: [][]byte{signatureFor(TypeNS)}}}}
	rest := MaxChange - c.Size() - 20
	for rest > 0 {
		n := min(rest, MaxRData)
		c.Ops = append(c.Ops, Op{Kind: OpAdd, Name: MustName("example.org"), Type: TypeTXT, Data: [][]byte{make([]byte, n)}})
		rest = MaxChange - c.Size() - 20
	}

	// The change shrinks byte by byte across the limit.
	for ; c.Size() > MaxChange-200; c.Ops[1].Data[0] = c.Ops[1].Data[0][1:] {
		_, err := c.AppendProposal(nil)
		require.Equal(t, err == nil, c.Fits() == nil, "at %d bytes", c.Size())
	}
	assert.NoError(t, c.Fits())
}
