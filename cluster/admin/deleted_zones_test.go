package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
)

// Requests for a deleted zone return an error that explains how to restore it, and its history
// shows the deletion.
func TestDeletedZoneErrorsAndHistory(t *testing.T) {
	s, d := newStoreServer(t)
	apex := record.MustName("example.org")
	apply := func(op record.Op) {
		t.Helper()
		res, err := d.Propose(t.Context(), []record.Change{{By: "bob", Ops: []record.Op{op}}})
		require.NoError(t, err)
		require.Equal(t, record.OK, res[0].Status)
	}

	path := socketPath(t)
	_, err := s.Listen(path)
	require.NoError(t, err)
	c := client.New(path)
	defer c.Close()

	changes := func() (got []string) {
		t.Helper()
		for _, zone := range []record.Name{apex, ""} {
			_, err := c.Changes(t.Context(), history.Filter{Zone: zone}, func(e history.ChangeEntry) error {
				got = append(got, fmt.Sprintf("%d deleted=%v again=%v", e.Index, e.Deleted, e.Again))
				return nil
			})
			assert.NoError(t, err)
		}

		return got
	}

	apply(record.DeleteZoneOp(apex))

	const want = "the zone example.org. was deleted at 1970-01-01T00:00:03Z; to restore it, run: eider zone undelete example.org."
	t.Run("input lines name the remedy", func(t *testing.T) {
		for _, line := range []string{"ADD: www.example.org A 192.0.2.1", "SET: a.b.example.org A 192.0.2.1", "REMOVE: www.example.org"} {
			assert.Equal(t, "REFUSED: "+want, sendLines(t, s, line+"\n")[0], line)
		}
	})

	t.Run("a zone that never existed gets other advice", func(t *testing.T) {
		got := sendLines(t, s, "ADD: www.example.net A 192.0.2.1\n")
		assert.Contains(t, got[0], "create the zone first: eider zone create example.net.")
	})

	t.Run("reads name the remedy", func(t *testing.T) {
		_, err = c.History(t.Context(), apex, 0, func(history.ChangeEntry) error { return nil })
		assert.EqualError(t, err, want)

		_, err = c.Records(t.Context(), client.Filter{Name: "\x03www" + apex}, func(history.Record) error { return nil })
		assert.EqualError(t, err, want)
	})

	t.Run("the changes show the deletion", func(t *testing.T) {
		const deletionAndCreation = "3 deleted=true again=false|2 deleted=false again=false"
		assert.Equal(t, deletionAndCreation+"|"+deletionAndCreation, strings.Join(changes(), "|"))
	})

	apply(record.UndeleteZoneOp(apex, 0))

	t.Run("the changes show the return", func(t *testing.T) {
		got := changes()
		assert.Contains(t, got[0], " deleted=false again=true")
		assert.Equal(t, got[0], got[3], "the newest change of all zones")
	})

	t.Run("the history shows the return", func(t *testing.T) {
		var first history.ChangeEntry
		_, err = c.History(t.Context(), apex, 1, func(e history.ChangeEntry) error { first = e; return nil })
		require.NoError(t, err)
		assert.True(t, first.Again)
	})
}
