package api

import (
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// newBusyServer changes the zone before each of the next proposals, as concurrent clients would.
func newBusyServer(t *testing.T, st *storetest.Store, remaining int) *Server {
	options := optionsOn(st)
	options.Proposer = proposerFunc(func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		if remaining > 0 {
			remaining--
			st.Must(record.Op{Kind: record.OpTouch, Name: record.MustName("example.org.")})
		}
		return st.Apply(changes...), nil
	})
	return New(Options{Admin: newAdmin(t, options)})
}

// An import replaces the current content of the zone, even after concurrent changes. Repeated requests
// with the same key have the same result.
func TestImportDuringConcurrentChanges(t *testing.T) {
	for _, tt := range []struct {
		name    string
		changes int
		ifMatch string
		status  int
	}{
		{"no concurrent changes", 0, "", 200},
		{"two concurrent changes", 2, "", 200},
		{"If-Match with a concurrent change", 1, `"1"`, 412},
	} {
		st := storetest.New(t)
		st.LoadText("$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
		s := newBusyServer(t, st, tt.changes)
		for i := range 3 {
			r := newRequest("POST", "/eider/v1/zones/example.org./import",
				"$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\nnew 60 A 192.0.2.1\n")
			r.Header.Set("Idempotency-Key", "once")
			if tt.ifMatch != "" {
				r.Header.Set("If-Match", tt.ifMatch)
			}
			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			if w.Code != tt.status {
				t.Errorf("%s: request %d: %d %s, want %d", tt.name, i+1, w.Code, w.Body, tt.status)
			}
		}
		view := st.View()
		z, _ := view.ZoneOf(record.MustName("example.org."))
		if exists := view.Get(z.ID, record.MustName("new.example.org.").Key(), record.TypeA) != nil; exists != (tt.status == 200) {
			t.Errorf("%s: the new record exists: %v", tt.name, exists)
		}
		view.Close()
	}
}

// The apex of the root zone has an empty sort key.
func TestMergeAtTheApexOfTheRootZone(t *testing.T) {
	t.Parallel()
	st := storetest.New(t)
	st.LoadText("$ORIGIN .\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\nns 60 A 192.0.2.1\nwww 60 CNAME ns.\n")
	s := newServer(t, st)

	const file = "$ORIGIN .\n@ 90 NS ns2.\nns 90 A 192.0.2.2\nns2 60 A 192.0.2.3\nwww 60 CNAME ns2.\n"
	if got := responseTo(s, "POST", "zones/%2E/import?mode=merge", file); !strings.Contains(got, `"OK"`) {
		t.Fatalf("the import returned %s, want OK", got)
	}

	view := st.View()
	defer view.Close()
	zone, _ := view.FindZone(record.Root)

	var got []string
	for set := range view.RRsets(zone.ID, zone.Apex) {
		got = append(got, fmt.Sprintf("%s %d %s: %d", set.Name, set.TTL, set.Type, len(set.Data)))
	}
	slices.Sort(got)
	want := []string{". 60 SOA: 1", ". 90 NS: 2", "ns. 90 A: 2", "ns2. 60 A: 1", "www. 60 CNAME: 1"}
	if !slices.Equal(got, want) {
		t.Errorf("the numbers of records are %q, want %q", got, want)
	}
}
