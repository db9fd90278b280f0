package due

import (
	"slices"
	"testing"
	"time"
)

func TestItemsLeaveByTimeThenByArrival(t *testing.T) {
	var q, other Queue[int]
	items := make([]Item[int], 6)
	for i, second := range []int64{3, 1, 1, 2, 9, 1} {
		items[i].Value = i
		q.Set(&items[i], time.Unix(second, 0))
	}
	q.Set(&items[0], time.Unix(0, 0))
	other.Set(&items[5], time.Unix(1, 0))
	var got []int
	for it := q.Due(time.Unix(5, 0)); it != nil; it = q.Due(time.Unix(5, 0)) {
		got = append(got, it.Value)
		it.Remove()
	}
	if !slices.Equal(got, []int{0, 1, 2, 3}) || q.First() != &items[4] || other.First() != &items[5] {
		t.Errorf("got %v, then %+v and %+v", got, q.First(), other.First())
	}
}
