package record_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestWriterSurvivesEncoding(t *testing.T) {
	tests := map[string]record.Writer{
		"an owner":             {ID: "git"},
		"limited, with leases": {ID: "key:k8s", Limited: true, Lease: 60, KeyLease: 90, Start: 1_800_000_000},
		"releasing records":    {Reassign: true},
	}

	for name, w := range tests {
		t.Run(name, func(t *testing.T) {
			c := record.Change{Ops: []record.Op{record.OverrideAllOp()}}
			c.SetWriter(record.Writer{ID: "replaced"})
			c.SetWriter(w)

			encoded, err := c.AppendBinary(nil)
			require.NoError(t, err)
			require.EqualValues(t, record.OwnerLevel, record.Level(encoded))

			decoded, _ := record.DecodeChange(encoded)
			got, err := decoded.Writer()
			require.NoError(t, err)
			assert.Equal(t, w, got)
			assert.Len(t, decoded.Ops, 2)
			assert.True(t, decoded.Marked(record.OpOverride))
		})
	}
}

func TestLeaseStartIsRoundedUp(t *testing.T) {
	var c record.Change
	c.SetWriter(record.Writer{Lease: 1})

	c.StartLeases(time.Unix(100, 1))

	w, _ := c.Writer()
	assert.EqualValues(t, 101, w.Start)
}

func TestAuthorKeepsOwnerAndUnconfirmedID(t *testing.T) {
	by := record.MarkUnconfirmed(record.OwnerBy(strings.Repeat("x", record.MaxBy), "git"), "0123abcd")

	rest, unconfirmed := record.CutUnconfirmed(by)
	_, owner := record.CutOwner(rest)

	assert.EqualValues(t, "git", owner)
	assert.Equal(t, "0123abcd", unconfirmed)
	assert.LessOrEqual(t, len(by), record.MaxBy)
}

func FuzzOwnerships(f *testing.F) {
	f.Add(record.Ownerships{{RData: []byte{192, 0, 2, 1}, Owner: "git", Expires: 9}}.Append(nil))
	f.Add(record.Writer{ID: "git", Lease: 9}.Op().Data[0])

	f.Fuzz(func(t *testing.T, b []byte) {
		if ownerships, err := record.DecodeOwnerships(b); err == nil {
			assert.Equal(t, string(b), string(ownerships.Append(nil)))
		}

		c := record.Change{Ops: []record.Op{{Kind: record.OpWriter, Data: [][]byte{b}}}}
		if w, err := c.Writer(); err == nil {
			assert.Equal(t, b, w.Op().Data[0])
		}
	})
}
