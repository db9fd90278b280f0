package record

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
)

// Nodes detect that they have diverged by comparing hashes of what they have applied. They are
// rarely at the same index, so the log is divided into sections ("stretches") of 256 indexes, and
// each node keeps a point for each of its recent sections.
//
// For example, a node at index 700 has points at 256 and 512, and an open section from 513 on. A node
// at index 900 also has a point at 768. The two are compared at 256 and 512.
//
// The state machine hashes an entry itself: Begin returns the hash so far, and Add stores the new one.

const (
	// ChainStretch is the number of log indexes in one section of a Chain. Nodes apply entries at
	// different speeds, so they are compared at the ends of sections.
	ChainStretch = 256
	// ChainPoints is the number of section ends that are stored. Two nodes can be compared while
	// they are within 16,384 entries.
	ChainPoints = 64
)

// Chain is a running hash over the applied entries and their results. It is equal on all nodes that
// applied the same entries to the same state, regardless of batching. Copies are independent.
type Chain struct {
	Since uint64 // a multiple of ChainStretch; entries up to this index are not covered
	Index uint64 // index of the last covered entry
	Open  uint64 // running hash of the current section
	Sum   uint64 // hash over all earlier sections
	count uint64 // total number of points; ring holds the newest
	ring  [ChainPoints]ChainPoint
}

// ChainPoint is the state of a Chain at the end of a section.
type ChainPoint struct {
	Index   uint64 // a multiple of ChainStretch
	Stretch uint64 // hash over the entries of this section
	Sum     uint64 // hash over all sections after Chain.Since
}

// NewChain returns a chain for a state at index, which may come from a release without chains. It
// starts at the next section end, so that nodes that start at about the same time can be compared.
func NewChain(index uint64) Chain {
	return Chain{Since: sectionEnd(index)}
}

func sectionEnd(index uint64) uint64 { return (index + ChainStretch - 1) / ChainStretch * ChainStretch }

// Begin must be called before Add. It closes the current section if index is beyond it, and returns
// the running hash. ok is false if the entry precedes the start of the chain.
func (c *Chain) Begin(index uint64) (open uint64, ok bool) {
	if index <= c.Since {
		return 0, false
	}
	if end := sectionEnd(c.Index); c.Index > 0 && index > end {
		c.closeSection(end)
	}
	return c.Open, true
}

// closeSection adds the current section to Sum, and stores its point.
func (c *Chain) closeSection(end uint64) {
	var b [3 * 8]byte
	binary.BigEndian.PutUint64(b[:], c.Sum)
	binary.BigEndian.PutUint64(b[8:], end)
	binary.BigEndian.PutUint64(b[16:], c.Open)
	sum := sha256.Sum256(b[:])
	c.Sum = binary.BigEndian.Uint64(sum[:])

	c.ring[c.count%ChainPoints] = ChainPoint{Index: end, Stretch: c.Open, Sum: c.Sum}
	c.count++
	c.Open = 0
}

// Add adds the entry at index. open is the hash over the result of Begin and the entry.
func (c *Chain) Add(index, open uint64) {
	c.Index = index
	c.Open = open
}

// Points returns the stored points, oldest first.
func (c *Chain) Points() []ChainPoint {
	n := min(c.count, ChainPoints)
	out := make([]ChainPoint, 0, n)
	for i := c.count - n; i < c.count; i++ {
		out = append(out, c.ring[i%ChainPoints])
	}
	return out
}

// Agreement is the result of comparing the chains of two nodes.
type Agreement int

// Results of Compare. NotComparable means that the chains have no index in common.
const (
	NotComparable Agreement = iota
	Agree
	Differ
)

// Compare compares two chains at their common indexes. If they differ, it returns the first such
// index: the nodes diverged at or before it.
func (c *Chain) Compare(o *Chain) (Agreement, uint64) {
	// Sums cover everything after Since. With different starts, only single sections are comparable.
	sameStart := c.Since == o.Since

	agreement, index := comparePoints(c.Points(), o.Points(), sameStart)
	if agreement == Differ {
		return Differ, index
	}

	// The open sections are only comparable if they end with the same entry.
	if c.Index != o.Index || c.Index == 0 {
		return agreement, 0
	}
	if c.Open != o.Open || (sameStart && c.Sum != o.Sum) {
		return Differ, c.Index
	}
	return Agree, 0
}

// comparePoints is Compare for two sorted lists of points.
func comparePoints(own, others []ChainPoint, compareSums bool) (Agreement, uint64) {
	agreement := NotComparable
	for _, point := range own {
		for len(others) > 0 && others[0].Index < point.Index {
			others = others[1:]
		}
		if len(others) == 0 {
			break
		}

		other := others[0]
		if other.Index != point.Index {
			continue
		}
		if point.Stretch != other.Stretch || (compareSums && point.Sum != other.Sum) {
			return Differ, point.Index
		}
		agreement = Agree
	}
	return agreement, 0
}

// chainVersion is the first byte of an encoded Chain.
const chainVersion = 1

const (
	chainHeaderSize = 1 + 5*8
	chainPointSize  = 3 * 8
)

// AppendBinary appends the encoded chain.
func (c *Chain) AppendBinary(dst []byte) ([]byte, error) {
	dst = append(dst, chainVersion)
	for _, v := range [...]uint64{c.Since, c.Index, c.Open, c.Sum, c.count} {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	for _, p := range c.Points() {
		for _, v := range [...]uint64{p.Index, p.Stretch, p.Sum} {
			dst = binary.BigEndian.AppendUint64(dst, v)
		}
	}
	return dst, nil
}

// DecodeChain is the inverse of AppendBinary.
func DecodeChain(b []byte) (c Chain, err error) {
	if len(b) < chainHeaderSize || b[0] != chainVersion {
		return c, errors.New("hash chain is truncated or has an unsupported version")
	}

	for i, p := range [...]*uint64{&c.Since, &c.Index, &c.Open, &c.Sum, &c.count} {
		*p = binary.BigEndian.Uint64(b[1+8*i:])
	}
	b = b[chainHeaderSize:]

	n := min(c.count, ChainPoints)
	if uint64(len(b)) != n*chainPointSize {
		return Chain{}, errors.New("hash chain has the wrong number of points")
	}

	for i := c.count - n; i < c.count; i++ {
		p := &c.ring[i%ChainPoints]
		p.Index = binary.BigEndian.Uint64(b)
		p.Stretch = binary.BigEndian.Uint64(b[8:])
		p.Sum = binary.BigEndian.Uint64(b[16:])
		b = b[chainPointSize:]
	}
	return c, nil
}
