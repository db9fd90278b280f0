package view_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// viewWithHosts returns a view of the zones z0.test, z1.test and so on, with these numbers of hosts.
func viewWithHosts(t *testing.T, hosts ...int) *store.View {
	t.Helper()
	s := storetest.New(t)
	for i, n := range hosts {
		apex := fmt.Sprintf("z%d.test.", i)
		sets := []record.RRset{
			{Name: name(apex), Type: record.TypeSOA, TTL: 60, Data: apexData(apex, 1)[:1]},
			{Name: name(apex), Type: record.TypeNS, TTL: 60, Data: apexData(apex, 1)[1:]},
		}

		for j := range n {
			sets = append(sets,
				record.RRset{Name: name(fmt.Sprintf("h%d.%s", j, apex)), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}})
		}

		s.LoadZones(sets)
	}
	return memoryView(t, s)
}

func TestCountRRsetsOfSmallAndLargeZones(t *testing.T) {
	hosts := []int{0, 3, 5000, 200}
	v := viewWithHosts(t, hosts...)

	for i, z := range slices.Collect(v.Zones()) {
		want := hosts[i] + 2 // with SOA and NS

		got, ok := v.CountRRsets(z.ID)

		require.True(t, ok, "%v", z.Apex)
		assert.Equal(t, want, got, "%v", z.Apex)
		assert.Len(t, slices.Collect(v.RRsets(z.ID, "")), want)
	}
}

func TestZonesAfterStartsAfterAnyName(t *testing.T) {
	v := viewWithHosts(t, 0, 3, 0, 0)
	zones := slices.Collect(v.Zones())
	firstAfter := func(after record.Name) record.Zone {
		for z := range v.ZonesAfter(after) {
			return z
		}
		return record.Zone{}
	}

	assert.Equal(t, zones[0], firstAfter(""))
	assert.Equal(t, zones[1], firstAfter(name("z0.test.")))
	assert.Equal(t, zones[2], firstAfter(name("z1.test.")))
	assert.Equal(t, zones[3], firstAfter(name("z2.test.")))
	assert.Equal(t, "z2.test.", firstAfter(name("h1.z1.test.")).Apex.String(), "after a name that is no apex")
}
