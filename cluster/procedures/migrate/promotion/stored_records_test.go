package promotion

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// runWithState returns a promotion of z.test, which has a child zone. Its node has one line of state.
func runWithState(t *testing.T, line client.StateLine) *promotion {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		assert.NoError(t, json.NewEncoder(w).Encode(line))
		assert.NoError(t, json.NewEncoder(w).Encode(client.StateLine{End: true}))
	}))
	t.Cleanup(server.Close)

	node := client.New(server.Listener.Addr().String())
	t.Cleanup(func() { node.Close() })
	return &promotion{node: node, apexes: map[record.Name]bool{record.MustName("z.test"): true, record.MustName("child.z.test"): true}}
}

func TestRecordsThatNoResponseShowsAreComparedAsStored(t *testing.T) {
	const ns, dname = "child.z.test. 60 IN NS a.test.", "d.z.test. 60 IN DNAME a.test."
	tests := []struct {
		name, old, targetHere, lacks string
		queried                      int
	}{
		{name: "the same delegation", old: ns, targetHere: "a.test", queried: 1},
		{name: "another delegation", old: ns, targetHere: "b.test", lacks: ns, queried: 1},
		{name: "the same disabled DNAME", old: dname, targetHere: "a.test"},
		{name: "another disabled DNAME", old: dname, targetHere: "b.test", queried: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			zone := followingZone(nil)
			rr, err := zonefile.ParseRR(tt.old, zonefile.LineOptions{})
			require.NoError(t, err)
			old := draft.New(zone.apex, draft.Bounds{})
			require.NoError(t, old.Add(rr.Name, rr.Type, rr.TTL, rr.Data))

			here := &client.WireRRset{Name: []byte(rr.Name), Type: uint16(rr.Type), Data: [][]byte{[]byte(record.MustName(tt.targetHere))}}
			line := client.StateLine{RRset: here}
			if rr.Type == record.TypeDNAME {
				line = client.StateLine{Disabled: here}
			}

			require.NoError(t, runWithState(t, line).compareStored(t.Context(), zone, old))

			assert.Equal(t, tt.lacks, zone.lacksHidden)
			assert.Equal(t, tt.queried, old.Records())
		})
	}
}
