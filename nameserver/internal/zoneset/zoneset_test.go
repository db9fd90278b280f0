package zoneset

import (
	"maps"
	"math"
	"testing"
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
		if rest.Has(id) || !full.Has(id) {
			t.Errorf("%d: in the new set: %v, in the earlier one: %v", id, rest.Has(id), full.Has(id))
		}
	}
	if !maps.Equal(full.Map(), want) || full.Len() != len(want) || rest.Len() != 0 || len(rest.pages) != 0 {
		t.Errorf("got %v (%d) and %v (%d)", full.Map(), full.Len(), rest.Map(), rest.Len())
	}
}
