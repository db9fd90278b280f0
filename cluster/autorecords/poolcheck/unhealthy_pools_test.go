package poolcheck

import (
	"slices"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

func TestPoolIsUnhealthyWithoutAnyHealthyAddress(t *testing.T) {
	observed := map[record.Subject]record.Observation{
		"192.0.2.1": {State: record.Down, Since: 20},
		"192.0.2.2": {State: record.Drained, Since: 10},
	}
	unhealthy := func(empty bool) []UnhealthyPool {
		return []UnhealthyPool{{Zone: "z.", Name: "www.z.", Since: time.Unix(20, 0).UTC(), Empty: empty}}
	}
	for _, tt := range []struct {
		rule  string
		pools []string
		want  []UnhealthyPool
	}{
		{"the standby is healthy", []string{"192.0.2.1 else 192.0.2.3"}, nil},
		{"all addresses are down or drained", []string{"192.0.2.1 else 192.0.2.2"}, unhealthy(false)},
		{"responses are empty", []string{"192.0.2.1 else nothing"}, unhealthy(true)},
		{"the pools of two views count once", []string{"192.0.2.3", "192.0.2.1", "192.0.2.1 192.0.2.2"}, unhealthy(false)},
		{"an ALIAS has no pool", nil, nil},
	} {
		name := poolName{record.MustName("z."), record.MustName("www.z.")}
		state := &poolState{poolIndex: &poolIndex{pools: map[poolName][]*parsedPool{name: {}}}, observed: observed}
		for _, text := range tt.pools {
			p, err := parsePool([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			state.pools[name] = append(state.pools[name], p)
		}
		if got := state.unhealthyPools(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.rule, got, tt.want)
		}
	}
}
