package zoneset

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestChangesLeaveEarlierSetsIntact(t *testing.T) {
	var full Set
	want := map[uint32]struct{}{0: {}, 63: {}, 64: {}, pageSize - 1: {}, pageSize: {}, math.MaxUint32: {}}
	for id := range want {
		full = full.With(id, true).With(id, true)
	}

	rest := full
	for id := range want {
		rest = rest.With(id, false)
		assert.False(t, rest.Has(id), "the new set still has %d", id)
		assert.True(t, full.Has(id), "the earlier set has lost %d", id)
	}

	assert.Equal(t, want, full.Map())
	assert.Equal(t, len(want), full.Len())
	assert.Zero(t, rest.Len())
	assert.Empty(t, rest.pages)
}
