package poolcheck

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Alerts depend on the active group of a pool.
func TestActiveGroup(t *testing.T) {
	for _, tt := range []struct {
		rule, pool string
		down       []record.Subject
		want       string
	}{
		{"all healthy", "192.0.2.1 else 192.0.2.2", nil, firstGroup},
		{"first group unhealthy", "192.0.2.1 else 192.0.2.2 else 192.0.2.3", []record.Subject{"192.0.2.1"}, laterGroup},
		{"only the last group healthy", "192.0.2.1 else 192.0.2.2", []record.Subject{"192.0.2.1"}, lastGroup},
		{"none healthy", "192.0.2.1 else 192.0.2.2", []record.Subject{"192.0.2.1", "192.0.2.2"}, noGroup},
		{
			"an address with weight 0 is not used while others are healthy", "192.0.2.1*1 192.0.2.2*0 else 192.0.2.3",
			[]record.Subject{"192.0.2.1"},
			lastGroup,
		},
		{
			"an address with weight 0 is used if no other is healthy", "192.0.2.1*1 192.0.2.2*0 else 192.0.2.3",
			[]record.Subject{"192.0.2.1", "192.0.2.3"},
			firstGroup,
		},
	} {
		p, err := parsePool([]byte(tt.pool))
		require.NoError(t, err)
		w := &poolState{observed: map[record.Subject]record.Observation{}}
		for _, s := range tt.down {
			w.observed[s] = record.Observation{State: record.Down}
		}
		assert.Equal(t, tt.want, w.activeGroup(p), tt.rule)
	}
}

// The addresses of a batch can be signed in one change, however many of them have weights.
func TestBatchSize(t *testing.T) {
	pool := func(addresses int, weight string) string {
		var b strings.Builder
		for i := range addresses {
			fmt.Fprintf(&b, "192.0.2.%d%s ", i, weight)
		}
		return b.String()
	}

	tests := []struct {
		rule, pool string
		want       int // number of names in the first batch
	}{
		{rule: "without weights", pool: pool(64, ""), want: 512},
		{rule: "two addresses with weights", pool: pool(2, "*1"), want: 512},
		{rule: "maximum number of addresses with weights", pool: pool(64, "*1"), want: 56},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p, err := parsePool([]byte(tt.pool))
			require.NoError(t, err)
			w := &poolState{poolIndex: &poolIndex{pools: map[poolName][]*parsedPool{}}}
			var names []poolName

			for i := range 1000 {
				at := poolName{zone: "z.", owner: record.Name(fmt.Sprint(i))}
				names = append(names, at)
				w.pools[at] = []*parsedPool{p}
			}

			batches := w.splitBatches(names)

			assert.Len(t, batches[0], tt.want)
			assert.Equal(t, names, slices.Concat(batches...))
		})
	}
}
