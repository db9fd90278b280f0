package api

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/api/internal/zoneimport"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A zone file that is too large for memory gives the same result as a small one. It is imported as
// a difference if that fits into one change, and otherwise replaces the zone.
func TestLargeImport(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}

	const head = "$ORIGIN example.org.\n$TTL 60\n@ SOA ns. h. 1 2 3 4 5\n"
	var records strings.Builder
	for i := 0; records.Len() < zoneimport.MaxInMemory; i++ {
		fmt.Fprintf(&records, "n%d A 10.%d.%d.%d\n@ TXT \"%d\"\n", i, i>>16, i>>8&255, i&255, i%9)
	}

	all := head + "@ NS ns.\n" + records.String()
	st := storetest.New(t)
	s := newServer(t, st)

	steps := []struct {
		rule, text string
		status     int
		response   string
		address    string // of n7
	}{
		{rule: "a new zone", text: all, status: 200, response: `"whole":true`, address: "10.0.0.7"},
		{rule: "the same again", text: all, status: 200, response: `"status":"UNCHANGED"`, address: "10.0.0.7"},
		{
			rule:     "another address",
			text:     strings.Replace(all, "n7 A 10.0.0.7", "n7 A 10.9.9.9", 1),
			status:   200,
			response: `"status":"OK"`,
			address:  "10.9.9.9",
		},
		{
			rule:     "most addresses",
			text:     strings.ReplaceAll(all, " A 10.", " A 11."),
			status:   200,
			response: `"whole":true`,
			address:  "11.0.0.7",
		},
		{rule: "an invalid record at the end", text: all + "x A 1.2.3\n", status: 422, response: "line ", address: "11.0.0.7"},
		{
			rule:     "no NS at the apex",
			text:     head + records.String(),
			status:   422,
			response: "has no NS record at its apex",
			address:  "11.0.0.7",
		},
	}

	for _, step := range steps {
		t.Run(step.rule, func(t *testing.T) {
			w := serveRequest(s, "POST", "/eider/v1/zones/example.org./import", step.text)

			assert.Equal(t, step.status, w.Code)
			assert.Contains(t, w.Body.String(), step.response)

			view := st.View()
			defer view.Close()
			addresses, _, _ := operator.LookupRRset(view, record.MustName("n7.example.org."), record.TypeA)
			texts, _, _ := operator.LookupRRset(view, record.MustName("example.org."), record.TypeTXT)
			assert.Equal(t, [][]byte{netip.MustParseAddr(step.address).AsSlice()}, addresses.Data)
			assert.Len(t, texts.Data, 9)
		})
	}
}
