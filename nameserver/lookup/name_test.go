package lookup

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/record"
)

// The keys of all ancestors match those computed by package record, including names with escaped
// bytes.
func TestAncestors(t *testing.T) {
	label := rapid.SliceOfN(rapid.OneOf(rapid.ByteRange(0, 2), rapid.ByteRange('@', '{'), rapid.Byte()), 1, 12)
	rapid.Check(t, func(t *rapid.T) {
		labels := rapid.SliceOfN(label, 0, 12).Draw(t, "labels")
		var wire []byte
		for _, l := range labels {
			wire = append(append(wire, byte(len(l))), l...)
		}
		wire = append(wire, 0)

		var n name
		switch rapid.IntRange(0, 2).Draw(t, "known") {
		case 0:
			n.set(wire, true)
		case 1:
			n.setQuestion(wire, nil)
		case 2:
			n.setQuestion(wire, record.AppendWireKey(nil, wire))
		}
		require.Equal(t, len(labels), n.labels)

		offset := 0
		for count := len(labels); count >= 0; count-- {
			key := record.AppendWireKey(nil, wire[offset:])
			require.Equal(t, string(key), string(n.ancestorKey(count)))
			require.Equal(t, count, n.labelsOfKey(len(key)))
			require.Equal(t, offset, n.ancestorOffset(count))
			require.Equal(t, wire[offset:], n.ancestorWire(count))

			offset += int(wire[offset]) + 1
		}

		back, err := record.NameFromKey(n.key)
		require.NoError(t, err)
		require.Equal(t, lowered(wire), []byte(back))
	})
}

// lowered returns a copy of a name in lower case.
func lowered(wire []byte) []byte {
	out := bytes.Clone(wire)
	for at := 0; out[at] != 0; at += int(out[at]) + 1 {
		record.LowerASCII(out[at+1 : at+1+int(out[at])])
	}
	return out
}
