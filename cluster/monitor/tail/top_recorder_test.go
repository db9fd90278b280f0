package tail

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTopHistoryIsBoundedAndExpires(t *testing.T) {
	for _, keep := range []time.Duration{time.Hour, 3 * time.Hour} {
		t.Run(keep.String(), func(t *testing.T) {
			h := topHistory{keep: keep}
			now := time.Unix(1e9, 0)
			for i := range 100 {
				lists := TopLists{Since: now, Queries: 1, Names: []TopEntry{{Of: "frequent.test.", Queries: 5}}}
				for j := range maxWindowKeys - 1 {
					lists.Names = append(lists.Names, TopEntry{Of: fmt.Sprint(i, ".", j), Queries: 1})
				}
				now = now.Add(shortWindow)
				h.add(lists)
				h.expire(now)

				for _, w := range append(h.windows(time.Hour, now), h.long...) {
					require.LessOrEqual(t, now.Sub(w.Since), keep)
					require.LessOrEqual(t, len(w.Names), maxWindowKeys)
				}
			}

			hour := CombineTopLists(h.windows(time.Hour, now), 1)
			assert.EqualValues(t, 12, hour.Queries)
			assert.Len(t, h.short, 12)
			assert.Equal(t, TopEntry{Of: "frequent.test.", Queries: 60}, hour.Names[0])

			week := CombineTopLists(h.windows(168*time.Hour, now), 1)
			age := now.Sub(week.Since)
			assert.Greater(t, age, keep-time.Hour)
			assert.Equal(t, uint64(age/shortWindow), week.Queries)
			assert.Equal(t, 5*week.Queries, week.Names[0].Queries)
		})
	}
}

func TestTopCountsAreScaledByTheSample(t *testing.T) {
	r := TopRecorder{sample: 10, sampled: 3, current: newTopCounters()}
	r.current.names["\x01a\x00"] = 3
	r.current.clients["192.0.2.1"] = 2

	got := r.currentLists()

	assert.EqualValues(t, 30, got.Queries)
	assert.Equal(t, TopEntry{Of: "a.", Queries: 30}, got.Names[0])
	assert.Equal(t, TopEntry{Of: "192.0.2.1", Queries: 20}, got.Clients[0])
}
