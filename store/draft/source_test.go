package draft_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

func sourceOf(sets []record.RRset) draft.Source {
	return func(fn func(draft.Record) error) error { return draft.EachRecord(slices.Values(sets), fn) }
}

func TestChangedNamesYieldTheDifferenceOfTheWholeZone(t *testing.T) {
	seed := testenv.Seed(1)
	random := rand.New(rand.NewPCG(seed, 0))
	st := storetest.New(t)

	for round := range 50 {
		current := content(t, randomZone(random, 2*round+1))
		st.LoadZones(slices.Collect(current.RRsets()))
		view := st.View()
		zone, _ := view.FindZone(current.Apex())

		// Some names get the records that they have in another zone.
		isChanged := map[record.Name]bool{}
		var changed []record.RRset
		for set := range content(t, randomZone(random, 2*round+2)).RRsets() {
			if _, isDecided := isChanged[set.Name.Lower()]; !isDecided {
				isChanged[set.Name.Lower()] = random.IntN(2) == 0
			}
			if isChanged[set.Name.Lower()] {
				changed = append(changed, set)
			}
		}

		wasChanged := func(set record.RRset) bool { return isChanged[set.Name.Lower()] }
		kept := slices.DeleteFunc(slices.Collect(view.RRsets(zone.ID, zone.Apex)), wasChanged)
		next := slices.Concat(kept, changed)
		slices.SortStableFunc(next, func(a, b record.RRset) int { return slices.Compare(a.Name.Key(), b.Name.Key()) })

		want, err := draft.OnSource(view, zone.Apex, sourceOf(next), 0)
		require.NoError(t, err)
		got, err := draft.OnChangedNames(view, zone, sourceOf(next), sourceOf(changed), 0)
		require.NoError(t, err)

		require.Equal(t, want.Diff.Ops(), got.Diff.Ops(), "seed %d, round %d", seed, round)
		require.Equal(t, want.Pre, got.Pre)
		view.Close()
	}
}
