package draft

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// sort sorts the records of each owner, and then merges the sorted runs. A zone transfer usually
// has one or two runs.
func (c *Content) sort() {
	if c.sorted {
		return
	}
	c.sorted = true
	var ends []int // of the runs
	for start, end := 0, 0; start < len(c.entries); start = end {
		for end < len(c.entries) && c.entries[end].name == c.entries[start].name {
			end++
		}
		slices.SortFunc(c.entries[start:end], func(a, b entry) int { return c.compare(&a, &b) })
		if start > 0 && c.compare(&c.entries[start-1], &c.entries[start]) > 0 {
			ends = append(ends, start)
		}
	}
	if len(ends) > 0 {
		c.mergeRuns(0, append(ends, len(c.entries)), nil)
	}
}

// mergeRuns merges consecutive runs, the first of which begins at start. It returns scratch for
// reuse.
func (c *Content) mergeRuns(start int, ends []int, scratch []entry) []entry {
	half := len(ends) / 2
	if half == 0 {
		return scratch
	}
	middle := ends[half-1]
	end := ends[len(ends)-1]
	scratch = c.mergeRuns(middle, ends[half:], c.mergeRuns(start, ends[:half], scratch))
	scratch = append(scratch[:0], c.entries[middle:end]...)
	for left, right := middle-1, len(scratch)-1; right >= 0; {
		end--
		if left >= start && c.compare(&c.entries[left], &scratch[right]) > 0 {
			c.entries[end] = c.entries[left]
			left--
		} else {
			c.entries[end] = scratch[right]
			right--
		}
	}
	return scratch
}

// compare orders records by name, type and data. Signatures follow the records of their RRset.
func (c *Content) compare(a, b *entry) int {
	if a.name != b.name {
		if order := bytes.Compare(c.key(a), c.key(b)); order != 0 {
			return order
		}
	}
	switch {
	case a.t != b.t:
		return cmp.Compare(a.t, b.t)
	case a.sig && !b.sig:
		return 1
	case b.sig && !a.sig:
		return -1
	}
	if order := record.CompareRData(a.dataType(), c.data(a), c.data(b)); order != 0 {
		return order
	}
	return bytes.Compare(c.data(a), c.data(b))
}
