package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
)

// Requests for a deleted zone return an error that explains how to restore it, and its history
// shows the deletion.
func TestDeletedZoneErrorsAndHistory(t *testing.T) {
	s, d := newStoreServer(t)
	apex := record.MustName("example.org")
	must := func(op record.Op) {
		t.Helper()
		res, err := d.Propose(t.Context(), []record.Change{{By: "bob", Ops: []record.Op{op}}})
		if err != nil || res[0].Status != record.OK {
			t.Fatalf("Propose: error %v, results %+v; want OK", err, res)
		}
	}
	path := socketPath(t)
	if _, err := s.Listen(path); err != nil {
		t.Fatal(err)
	}
	c := client.New(path)
	defer c.Close()
	changes := func() (got []string) {
		t.Helper()
		for _, zone := range []record.Name{apex, ""} {
			if _, err := c.Changes(t.Context(), history.Filter{Zone: zone}, func(e history.ChangeEntry) error {
				got = append(got, fmt.Sprintf("%d deleted=%v again=%v", e.Index, e.Deleted, e.Again))
				return nil
			}); err != nil {
				t.Error(err)
			}
		}
		return got
	}
	must(record.Op{Kind: record.OpZoneDelete, Owner: apex})

	const want = "the zone example.org. was deleted at 1970-01-01T00:00:03Z; to restore it, run: eider zone undelete example.org."
	for _, line := range []string{"ADD: www.example.org A 192.0.2.1", "SET: a.b.example.org A 192.0.2.1", "REMOVE: www.example.org"} {
		if got := sendLines(t, s, line+"\n"); got[0] != "REFUSED: "+want {
			t.Errorf("%s: got %q", line, got[0])
		}
	}
	got := sendLines(t, s, "ADD: www.example.net A 192.0.2.1\n")
	if !strings.Contains(got[0], "create the zone first: eider zone create example.net.") {
		t.Errorf("a zone that never existed: %q", got[0])
	}
	if _, err := c.History(t.Context(), apex, 0, func(history.ChangeEntry) error { return nil }); err == nil || err.Error() != want {
		t.Errorf("history: %v", err)
	}
	_, err := c.Records(t.Context(), client.Filter{Owner: "\x03www" + apex}, func(history.Record) error { return nil })
	if err == nil || err.Error() != want {
		t.Errorf("records: %v", err)
	}
	const deletionAndCreation = "3 deleted=true again=false|2 deleted=false again=false"
	if got := strings.Join(changes(), "|"); got != deletionAndCreation+"|"+deletionAndCreation {
		t.Errorf("changes while it is deleted: %s", got)
	}
	must(record.Op{Kind: record.OpZoneUndelete, Owner: apex})
	if got := changes(); !strings.HasSuffix(got[0], " deleted=false again=true") || got[0] != got[3] {
		t.Errorf("changes after it was restored: %q", got)
	}
	var first history.ChangeEntry
	if _, err := c.History(t.Context(), apex, 1, func(e history.ChangeEntry) error { first = e; return nil }); err != nil || !first.Again {
		t.Errorf("history after it was restored: %v, %+v", err, first)
	}
}
