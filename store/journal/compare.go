package journal

import (
	"bytes"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// Comparison compares two contents of a zone in a root that is not written to.
type Comparison struct {
	Root                  *tree.Node
	PreviousRoot          *tree.Node // contains the previous content; nil: root does
	PreviousID, CurrentID uint32
	Differs               func(key []byte) // called for each different RRset; may be nil
	MaxBytes              int              // maximum size of the diff in bytes
	MaxRRsets             int              // maximum number of RRsets to compare; Run counts it down
	Diff                  *Writer
}

// Run generates the diff. It returns false if a limit is exceeded.
func (c *Comparison) Run(apexKey []byte) bool {
	if c.PreviousRoot == nil {
		c.PreviousRoot = c.Root
	}
	soa := layout.AppendSet(nil, layout.RRset, c.CurrentID, apexKey, record.TypeSOA)
	old, val := names.SetIn(c.PreviousRoot, c.PreviousID, apexKey, record.TypeSOA), names.SetIn(c.Root, c.CurrentID, apexKey, record.TypeSOA)
	c.Diff.AddRRset(soa, old, val, old != nil, val != nil)
	for _, space := range layout.OfContent {
		if layout.HoldsSet(space) && !c.compareSpace(space, soa) {
			return false
		}
	}
	return true
}

// compareSpace compares the RRsets of one key space. It returns false if a limit is exceeded.
func (c *Comparison) compareSpace(space byte, soa []byte) bool {
	previousPrefix, prefix := layout.AppendID(nil, space, c.PreviousID), layout.AppendID(nil, space, c.CurrentID)
	var previous, current tree.Cursor
	hasPrevious := previous.Seek(c.PreviousRoot, previousPrefix) && previous.HasPrefix(previousPrefix)
	hasCurrent := current.Seek(c.Root, prefix) && current.HasPrefix(prefix)
	var previousKey, currentKey []byte
	for hasPrevious || hasCurrent {
		if c.MaxRRsets--; c.MaxRRsets < 0 || len(c.Diff.Removed)+len(c.Diff.Added) > c.MaxBytes {
			return false
		}
		if hasPrevious {
			previousKey = previous.AppendKey(previousKey[:0])
		}
		if hasCurrent {
			currentKey = current.AppendKey(currentKey[:0])
		}
		order := CompareKeys(hasPrevious, hasCurrent, previousKey, currentKey)
		key := currentKey
		if order < 0 {
			key = previousKey
		}
		switch {
		case space == soa[0] && bytes.Equal(key[layout.IDLen:], soa[layout.IDLen:]): // it was added first
		case order < 0:
			c.Diff.AddRRset(previousKey, previous.Val(), nil, true, false)
		case order > 0:
			c.Diff.AddRRset(currentKey, nil, current.Val(), false, true)
		case !record.Set(current.Val()).Alike(previous.Val()):
			c.Diff.AddRRset(currentKey, previous.Val(), current.Val(), true, true)
		default:
			key = nil
		}
		if key != nil && c.Differs != nil {
			c.Differs(key)
		}
		if order <= 0 {
			hasPrevious = previous.Next() && previous.HasPrefix(previousPrefix)
		}
		if order >= 0 {
			hasCurrent = current.Next() && current.HasPrefix(prefix)
		}
	}
	return len(c.Diff.Removed)+len(c.Diff.Added) <= c.MaxBytes
}

// CompareKeys compares the current keys of two contents without their ids. A content without
// further keys sorts last.
func CompareKeys(hasPrevious, hasCurrent bool, previousKey, currentKey []byte) int {
	switch {
	case !hasCurrent:
		return -1
	case !hasPrevious:
		return 1
	}
	return bytes.Compare(previousKey[layout.IDLen:], currentKey[layout.IDLen:])
}
