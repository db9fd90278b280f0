package poolcheck

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// poolWith returns a pool, and a state in which some addresses are overridden.
func poolWith(t *testing.T, pool string, overrides map[record.Subject]record.State) (*poolState, *parsedPool) {
	p, err := parsePool([]byte(pool))
	require.NoError(t, err)

	state := &poolState{poolIndex: &poolIndex{}, observed: map[record.Subject]record.Observation{}}
	for address, override := range overrides {
		state.observed[address] = record.Observation{State: override}
	}
	return state, p
}

func TestDrainNamesTheDrainedAddressesThatAreServed(t *testing.T) {
	for _, tt := range []struct {
		name, pool string
		other      record.State // of 192.0.2.1
		want       string
	}{
		{name: "another address is healthy", pool: "192.0.2.1 192.0.2.2", other: record.Up, want: "[]"},
		{name: "the other address is down", pool: "192.0.2.1 192.0.2.2", other: record.Down, want: "[192.0.2.2]"},
		{name: "the first group returns", pool: "192.0.2.1 else 192.0.2.2", other: record.Drained, want: "[192.0.2.1]"},
		{name: "the pool may be empty", pool: "192.0.2.1 192.0.2.2 else nothing", other: record.Down, want: "[]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			state, pool := poolWith(t, tt.pool, map[record.Subject]record.State{"192.0.2.1": tt.other})

			served := state.servedDespiteDrain(pool, netip.MustParseAddr("192.0.2.2"))

			assert.Equal(t, tt.want, fmt.Sprint(served))
		})
	}
}

func TestFamilyIsLostOnlyByAFailure(t *testing.T) {
	for _, tt := range []struct {
		name       string
		ipv4, ipv6 record.State
		want       string
	}{
		{name: "both are healthy", ipv4: record.Up, ipv6: record.Up},
		{name: "IPv4 is down", ipv4: record.Down, ipv6: record.Up, want: "IPv4"},
		{name: "IPv6 is down", ipv4: record.Up, ipv6: record.Down, want: "IPv6"},
		{name: "IPv4 is drained", ipv4: record.Drained, ipv6: record.Up},
		{name: "the whole pool is down", ipv4: record.Down, ipv6: record.Down},
	} {
		t.Run(tt.name, func(t *testing.T) {
			overrides := map[record.Subject]record.State{"192.0.2.1": tt.ipv4, "2001:db8::1": tt.ipv6}
			state, pool := poolWith(t, "192.0.2.1 2001:db8::1", overrides)

			assert.Equal(t, tt.want, state.lostFamily(pool))
		})
	}
}

func TestDrainThatHasOutlivedItsPoolCanBeRemoved(t *testing.T) {
	state, _ := poolWith(t, "192.0.2.2", map[record.Subject]record.State{"192.0.2.1": record.Drained})

	assert.True(t, state.accepts(Override{Address: netip.MustParseAddr("192.0.2.1")}))
}

func TestOneFamilyOnTheStandbyIsReported(t *testing.T) {
	for _, tt := range []struct{ name, pool, want string }{
		{name: "IPv4 has failed over", pool: "192.0.2.1 2001:db8::1 else 192.0.2.2", want: lastGroup},
		{name: "only the standby has IPv4", pool: "2001:db8::1 else 192.0.2.2", want: firstGroup},
	} {
		t.Run(tt.name, func(t *testing.T) {
			state, pool := poolWith(t, tt.pool, map[record.Subject]record.State{"192.0.2.1": record.Down})

			assert.Equal(t, tt.want, state.activeGroup(pool))
		})
	}
}

func TestUnprobedAddressesThatPreventFailover(t *testing.T) {
	for _, tt := range []struct {
		name     string
		unprobed unprobedSubjects
		want     bool
	}{
		{name: "an address is forbidden", unprobed: unprobedSubjects{"192.0.2.1": forbidden}, want: true},
		{name: "the nodes lack IPv6", unprobed: unprobedSubjects{"2001:db8::1": localFailure}, want: false},
		{name: "the nodes reach none", unprobed: unprobedSubjects{"192.0.2.1": localFailure, "2001:db8::1": localFailure}, want: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, pool := poolWith(t, "192.0.2.1 2001:db8::1", nil)

			assert.Equal(t, tt.want, tt.unprobed.preventsFailover(pool))
		})
	}
}

func TestEndOfADrainIsTheReasonOfItsChange(t *testing.T) {
	state, pool := poolWith(t, "192.0.2.1 192.0.2.2", map[record.Subject]record.State{"192.0.2.2": record.Drained})
	state.pools = map[poolName][]*parsedPool{{}: {pool}}
	state.observedBefore = map[record.Subject]record.Observation{"192.0.2.1": {State: record.Drained}}

	assert.Equal(t, "check: 192.0.2.1 controlled by health checks", state.reason(poolName{}))
}
