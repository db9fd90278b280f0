package api

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A zone file that is too large for memory gives the same result as a small one. It is imported as
// a difference if that fits into one change, and otherwise replaces the zone.
func TestExtendedLargeImport(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	const head = "$ORIGIN example.org.\n$TTL 60\n@ SOA ns. h. 1 2 3 4 5\n"
	var records strings.Builder
	for i := 0; records.Len() < maxImportInMemory; i++ {
		fmt.Fprintf(&records, "n%d A 10.%d.%d.%d\n@ TXT \"%d\"\n", i, i>>16, i>>8&255, i&255, i%9)
	}
	all := head + "@ NS ns.\n" + records.String()
	st := storetest.New(t)
	s := New(Options{Door: &concurrentBackend{&storeBackend{store: st}, 0}})
	for _, tt := range []struct {
		rule, text string
		status     int
		says       string
		address    string // of n7
	}{
		{"a new zone", all, 200, `"whole":true`, "10.0.0.7"},
		{"the same again", all, 200, `"status":"UNCHANGED"`, "10.0.0.7"},
		{"another address", strings.Replace(all, "n7 A 10.0.0.7", "n7 A 10.9.9.9", 1), 200, `"status":"OK"`, "10.9.9.9"},
		{"most addresses", strings.ReplaceAll(all, " A 10.", " A 11."), 200, `"whole":true`, "11.0.0.7"},
		{"an invalid record at the end", all + "x A 1.2.3\n", 422, "line ", "11.0.0.7"},
		{"no NS at the apex", head + records.String(), 422, "has no NS record at its apex", "11.0.0.7"},
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, newRequest("POST", "/eider/v1/zones/example.org./import", tt.text))
		if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.says) {
			t.Errorf("%s: %d %.300s, want %d with %q", tt.rule, w.Code, w.Body, tt.status, tt.says)
		}
		view := st.View()
		z, _ := view.ZoneOf(record.MustName("example.org."))
		set := view.Get(z.ID, record.MustName("n7.example.org.").Key(), record.TypeA)
		if set == nil || fmt.Sprintf("%d.%d.%d.%d", set.First()[0], set.First()[1], set.First()[2], set.First()[3]) != tt.address {
			t.Errorf("%s: n7 has %v, want %s", tt.rule, set, tt.address)
		}
		if txt := view.Get(z.ID, record.MustName("example.org.").Key(), record.TypeTXT); txt == nil || txt.Count() != 9 {
			t.Errorf("%s: the TXT records of the apex are %v", tt.rule, txt)
		}
		view.Close()
	}
}
