package apply

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/record"
)

// The previous value of a key is stored once, regardless of the number of writes and keys.
func TestPreviousValuesAreStoredOnce(t *testing.T) {
	for _, keys := range []int{1, maxLinearSearch, maxLinearSearch + 1, 10 * maxLinearSearch} {
		var log undoLog
		for round := range 3 {
			for i := range keys {
				log.recordPrevious(fmt.Appendf(nil, "key %d", i), fmt.Appendf(nil, "value %d", round), true)
			}
		}
		if len(log.writes) != keys {
			t.Errorf("%d keys: %d values are stored", keys, len(log.writes))
		}
		for _, u := range log.writes {
			if string(u.old) != "value 0" {
				t.Errorf("%s: %s is kept", u.key, u.old)
			}
		}
		log.reset()
		log.recordPrevious([]byte("key 0"), nil, false)
		if len(log.writes) != 1 {
			t.Error("the next change stores nothing")
		}
	}
}

// Adding many records together has the same result as adding them one by one.
func TestUnionOfMany(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 1, 2), 0, 4*maxLinearSearch)
		have := slices.CompactFunc(slices.SortedFunc(slices.Values(records.Draw(t, "have")), bytes.Compare), bytes.Equal)
		more := records.Draw(t, "more")
		want := slices.Clone(have)
		for i := range more {
			want = union(record.TypeTXT, want, more[i:i+1])
		}
		if got := union(record.TypeTXT, slices.Clone(have), more); !slices.EqualFunc(got, want, bytes.Equal) {
			t.Fatalf("got %x, want %x", got, want)
		}
	})
}
