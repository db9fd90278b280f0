package record

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAppendExpanded(t *testing.T) {
	// 0: "a.b." 5: pointer to 2 ("b.") 7: "c" + pointer to 0 11: a pointer to itself
	msg := []byte("\x01a\x01b\x00\xc0\x02\x01c\xc0\x00\xc0\x0b\x00\x07x")
	tests := []struct {
		rule    string
		typ     Type
		at, end int
		want    string // "" for an error
	}{
		{rule: "RFC 1035 4.1.4: a pointer", typ: TypeNS, at: 5, end: 7, want: "\x01b\x00"},
		{rule: "a label, then a pointer", typ: TypeCNAME, at: 7, end: 11, want: "\x01c\x01a\x01b\x00"},
		{rule: "an uncompressed name", typ: TypePTR, at: 0, end: 5, want: "\x01a\x01b\x00"},
		{rule: "a type without names is unchanged", typ: TypeTXT, at: 5, end: 7, want: "\xc0\x02"},
		{rule: "RFC 1035 4.1.4: pointers point backwards", typ: TypeNS, at: 11, end: 13, want: ""},
		{rule: "bytes before the name", typ: TypeMX, at: 13, end: 16, want: ""},
		{rule: "truncated", typ: TypeNS, at: 7, end: 9, want: ""},
		{rule: "empty", typ: TypeNS, at: 7, end: 7, want: ""},
		{rule: "past the end", typ: TypeNS, at: 7, end: 99, want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := AppendExpanded(nil, tt.typ, msg, tt.at, tt.end)

			if tt.want == "" {
				assert.Error(t, err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.want, string(got))
		})
	}
}

func TestChainsOfPointersAreLimited(t *testing.T) {
	msg := []byte("\x01a\x00")
	last := 0
	for pointers := 1; pointers <= 128; pointers++ {
		start := len(msg)
		msg = append(msg, 0xc0|byte(last>>8), byte(last))
		last = start

		_, _, err := AppendExpandedName(nil, msg, start)

		require.Equal(t, pointers > 127, err != nil, "%d pointers: %v", pointers, err)
	}
}

// The output is a valid name, and no input causes an endless loop.
func FuzzAppendExpandedName(f *testing.F) {
	f.Add([]byte("\x01a\x01b\x00\xc0\x02"), 5)
	f.Fuzz(func(t *testing.T, msg []byte, at int) {
		if at < 0 {
			return
		}

		out, end, err := AppendExpandedName([]byte("x"), msg, at)
		if err != nil {
			return
		}

		require.True(t, Name(out[1:]).Valid())
		require.True(t, bytes.HasPrefix(out, []byte("x")))
		require.LessOrEqual(t, end, len(msg))
		require.Greater(t, end, at)
	})
}
