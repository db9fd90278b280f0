// Package zoneset provides immutable sets of content IDs, which the query path reads without locks.
package zoneset

import (
	"maps"
	"math/bits"
)

// pageSize is the number of IDs in a page. IDs are assigned in sequence, so a set has few pages.
const pageSize = 1 << 14

type page [pageSize / 64]uint64

// Set is an immutable set of values of record.Zone.ID. The zero value is empty.
type Set struct {
	pages map[uint32]*page
	count int
}

// Len returns the number of IDs.
func (s Set) Len() int { return s.count }

// Has reports whether the set contains an ID. It does not allocate.
func (s Set) Has(id uint32) bool {
	p := s.pages[id/pageSize]
	return p != nil && p[id%pageSize/64]&(1<<(id%64)) != 0
}

// With returns the set with or without an ID. It copies one page, and shares the others.
func (s Set) With(id uint32, isMember bool) Set {
	if s.Has(id) == isMember {
		return s
	}
	next := Set{pages: map[uint32]*page{}, count: s.count - 1}
	p := new(page)
	if isMember {
		next.count = s.count + 1
	}
	maps.Copy(next.pages, s.pages)
	if old := s.pages[id/pageSize]; old != nil {
		*p = *old
	}
	p[id%pageSize/64] ^= 1 << (id % 64)
	next.pages[id/pageSize] = p
	if *p == (page{}) {
		delete(next.pages, id/pageSize)
	}
	return next
}

// Map returns all IDs.
func (s Set) Map() map[uint32]struct{} {
	ids := make(map[uint32]struct{}, s.count)
	for number, p := range s.pages {
		for i, word := range p {
			for ; word != 0; word &= word - 1 {
				ids[number*pageSize+uint32(i*64+bits.TrailingZeros64(word))] = struct{}{}
			}
		}
	}
	return ids
}
