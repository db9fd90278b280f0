package journal

import (
	"bytes"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// Comparison computes the diff between two versions of a zone, given by their zone IDs, in a tree
// that is not written to.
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
	old := names.SetIn(c.PreviousRoot, c.PreviousID, apexKey, record.TypeSOA)
	val := names.SetIn(c.Root, c.CurrentID, apexKey, record.TypeSOA)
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
	full := func() bool { return len(c.Diff.Removed)+len(c.Diff.Added) > c.MaxBytes }
	for p := range scan.Pairs(c.PreviousRoot, c.PreviousID, c.Root, c.CurrentID, space) {
		c.MaxRRsets--
		if c.MaxRRsets < 0 || full() {
			return false
		}
		switch {
		case space == soa[0] && bytes.Equal(p.Key[layout.IDLen:], soa[layout.IDLen:]): // it was added first
		case p.Had && p.Has && p.New.EqualFold(p.Old):
			continue
		default:
			c.Diff.AddRRset(p.Key, p.Old, p.New, p.Had, p.Has)
		}
		if c.Differs != nil {
			c.Differs(p.Key)
		}
	}
	return !full()
}
