package poolcheck

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// viewWithAlias is a testView with an additional ALIAS record.
type viewWithAlias struct{ testView }

func (v viewWithAlias) EachAddressSource(yield func(AddressSource) bool) {
	v.testView.EachAddressSource(yield)
	yield(AddressSource{
		Zone:  record.MustName("example.org."),
		Name:  record.MustName("alias.example.org."),
		Type:  record.TypeAlias,
		RData: []byte(record.MustName("lb.example.net.")),
	})
}

func TestAliasTargetIsNotListedAsAddress(t *testing.T) {
	tc := newTestCluster(t, map[string]string{"www.example.org.": "9.9.9.9 9.9.9.10 check=https:/"})
	prober := &Prober{Policy: &TargetPolicy{}}
	c := &Checker{
		o: Options{
			View:   func() View { return viewWithAlias{testView{tc}} },
			Prober: prober,
			Now:    time.Now,
			Nodes:  func() []string { return nil },
		},
		local: newLocalProbes("0", prober, time.Now, nil),
	}

	c.state.Store(c.currentState())
	assert.Equal(t, 2, c.Stats().Members["up"])

	got := c.Addresses(t.Context())
	require.Len(t, got, 2)
	assert.Equal(t, "9.9.9.9", got[0].Address)
	assert.Equal(t, "9.9.9.10", got[1].Address)
}

func TestOnlyProbedAddressesNeedCapacity(t *testing.T) {
	full := &poolIndex{targets: map[uint64]*checkTarget{}}
	for key := range uint64(MaxChecks + 1) {
		full.targets[key] = nil
	}
	var c Checker
	c.state.Store(&poolState{poolIndex: full})

	check := func(text string) error {
		pool, err := record.ParsePool(text)
		require.NoError(t, err)
		return c.CheckCapacity(&pool)
	}

	assert.NoError(t, check("192.0.2.1 check=tcp:80"))
	assert.ErrorContains(t, check("10.0.0.1 check=tcp:80"), "10001 addresses")
}
