package due

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestItemsLeaveByTimeThenByArrival(t *testing.T) {
	var q, other Queue[int]
	items := make([]Item[int], 6)
	for i, second := range []int64{3, 1, 1, 2, 9, 1} {
		items[i].Value = i
		q.Set(&items[i], time.Unix(second, 0))
	}

	q.Set(&items[0], time.Unix(0, 0))     // moves it to the front
	other.Set(&items[5], time.Unix(1, 0)) // takes it out of q

	var got []int
	for it := q.Due(time.Unix(5, 0)); it != nil; it = q.Due(time.Unix(5, 0)) {
		got = append(got, it.Value)
		it.Remove()
	}

	assert.Equal(t, []int{0, 1, 2, 3}, got)
	assert.Same(t, &items[4], q.First())
	assert.Same(t, &items[5], other.First())
}
