package node

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
)

// A change with a forbidden pool is refused before it is proposed. The other changes are not
// affected.
func TestProposeChecked(t *testing.T) {
	own := parseOwnAddresses([]string{"127.0.0.1:4321", "ns1.example.org:53", "/run/eider.sock"}, func(host string) []netip.Addr {
		assert.Equal(t, "ns1.example.org", host)
		return []netip.Addr{netip.MustParseAddr("9.9.9.9")}
	})

	loopback, err := config.ParseCheckTarget("127.0.0.0/8")
	require.NoError(t, err)
	policy := &poolcheck.TargetPolicy{
		Allow: func() []config.CheckTarget { return []config.CheckTarget{loopback} },
		Own:   func() poolcheck.NodeAddresses { return *own },
	}

	pool := func(kind record.OpKind, text string) record.Change {
		return record.Change{By: text, Ops: []record.Op{{Kind: kind, Type: record.TypePool, Data: [][]byte{[]byte(text)}}}}
	}
	changes := []record.Change{
		pool(record.OpAdd, "127.0.0.1 check=tcp:8080"),
		pool(record.OpAdd, "168.63.129.16 check=http:/"),
		pool(record.OpReplaceRRset, "10.0.0.1 check=http:/"),
		pool(record.OpLoadAdd, "8.8.8.8 127.0.0.1 check=tcp:4321"),
		pool(record.OpAdd, "10.0.0.1"), // no health check
		pool(record.OpAdd, "9.9.9.9 check=http:/"),
		{By: "others", Ops: []record.Op{{Kind: record.OpAdd, Type: record.TypeA}}},
	}

	fine := []string{changes[0].By, changes[4].By, changes[6].By}
	tests := []struct {
		rule    string
		decided int // number of allowed changes with a result
		want    int
	}{
		{rule: "all have results", decided: 3, want: 7},
		{rule: "the last one has no result", decided: 2, want: 6},
		{rule: "none has a result", decided: 0, want: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			check := func(c *record.Change) error { return checkChangedPools(policy.CheckPool, c) }
			refused := refusalsOf(check, changes)

			var got []string
			for _, c := range refused.remove(changes) {
				got = append(got, c.By)
			}
			assert.Equal(t, fine, got)

			results := refused.merge(slices.Repeat([]record.Result{{Status: record.OK}}, tt.decided), len(changes))
			require.Len(t, results, tt.want)

			for i, r := range results {
				if slices.Contains(fine, changes[i].By) {
					assert.Equal(t, record.OK, r.Status, changes[i].By)
				} else {
					assert.Equal(t, record.Refused, r.Status, changes[i].By)
					assert.Contains(t, r.Reason, poolcheck.ErrForbidden.Error(), changes[i].By)
				}
			}
		})
	}
}

// The pools of views are checked like all others.
func TestPoolsInViewsAreChecked(t *testing.T) {
	inView := func(t record.Type, data string) []byte {
		return (&record.InView{View: "office", Type: t, RData: []byte(data)}).RDataOf()
	}
	data := [][]byte{inView(record.TypeTXT, "192.0.2.9"), inView(record.TypePool, ""), inView(record.TypePool, "192.0.2.1 check=tcp:80")}
	for kind, want := range map[record.OpKind]int{record.OpAdd: 1, record.OpReplaceRRset: 1, record.OpLoadAdd: 1, record.OpRemove: 0} {
		checked := 0
		change := record.Change{Ops: []record.Op{{Kind: kind, Type: record.TypeView, Data: data}}}
		err := checkChangedPools(func(*record.Pool) error { checked++; return nil }, &change)
		require.NoError(t, err, "%v", kind)
		assert.Equal(t, want, checked, "%v", kind)
	}
}
