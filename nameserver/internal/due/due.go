// Package due orders items by the time at which they are due.
package due

import (
	"container/heap"
	"time"
)

// Item is a value that is in at most one Queue. It must not be copied while it is.
type Item[T any] struct {
	Value T

	at    time.Time
	queue *Queue[T]
	index int
	order uint64 // items of equal time leave in the order of their arrival
}

// Time returns the time of the last Set.
func (it *Item[T]) Time() time.Time { return it.at }

// Remove removes the item from its queue, if it is in one.
func (it *Item[T]) Remove() {
	if it.queue != nil {
		heap.Remove(&it.queue.items, it.index)
		it.queue = nil
	}
}

// Queue contains items, the earliest first. The zero value is empty. It is not safe for concurrent use.
type Queue[T any] struct {
	items itemHeap[T]
	added uint64
}

// Set adds an item, or changes its time. It leaves any other queue.
func (q *Queue[T]) Set(it *Item[T], at time.Time) {
	it.Remove()
	q.added++
	it.at = at
	it.queue = q
	it.order = q.added
	heap.Push(&q.items, it)
}

// First returns the earliest item, or nil.
func (q *Queue[T]) First() *Item[T] {
	if len(q.items) == 0 {
		return nil
	}
	return q.items[0]
}

// Due returns the earliest item unless it is after now, else nil. The item stays in the queue.
func (q *Queue[T]) Due(now time.Time) *Item[T] {
	if first := q.First(); first != nil && !first.at.After(now) {
		return first
	}
	return nil
}

// itemHeap implements heap.Interface.
type itemHeap[T any] []*Item[T]

func (h itemHeap[T]) Len() int { return len(h) }

func (h itemHeap[T]) Less(i, k int) bool {
	order := h[i].at.Compare(h[k].at)
	return order < 0 || (order == 0 && h[i].order < h[k].order)
}

func (h itemHeap[T]) Swap(i, k int) {
	h[i], h[k] = h[k], h[i]
	h[i].index = i
	h[k].index = k
}

func (h *itemHeap[T]) Push(x any) {
	it := x.(*Item[T])
	it.index = len(*h)
	*h = append(*h, it)
}

func (h *itemHeap[T]) Pop() any {
	last := len(*h) - 1
	it := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return it
}
