package record

import "math/bits"

// DepthSet is a set of label counts, excluding the root label. All counts from 63 on share one bit,
// so a set may have false positives, but no false negatives.
type DepthSet uint64

// AnyDepth contains all label counts.
const AnyDepth = ^DepthSet(0)

const maxDepthBit = 63

// Add adds a label count.
func (d *DepthSet) Add(labels int) { *d |= 1 << min(labels, maxDepthBit) }

// Has reports whether the label count may have been added.
func (d DepthSet) Has(labels int) bool { return d>>min(labels, maxDepthBit)&1 != 0 }

// Deepest returns an upper bound of the label counts in the set, or -1 if it is empty.
func (d DepthSet) Deepest() int {
	if d>>maxDepthBit != 0 {
		return MaxName / 2
	}
	return bits.Len64(uint64(d)) - 1
}

// Depths holds the label counts of the names in a zone that affect the resolution of other names,
// so that a query can skip the other depths. It may include names that no longer exist.
type Depths struct {
	Cuts      DepthSet // names with NS, including the apex
	DNAMEs    DepthSet // names with DNAME
	Wildcards DepthSet // names whose first label is "*"
}

// AnyDepths is used for zones whose depths are unknown.
var AnyDepths = Depths{AnyDepth, AnyDepth, AnyDepth}
