package apply

import (
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// State returns the state after the changes so far: an immutable root, its number of entries, and
// the position in the log. Later changes do not affect it.
func (r *Preview) State() (root *tree.Node, entries int, at file.Meta) {
	if r.m.counters != codec.ReadCounters(scan.Reader{Root: r.m.tree.Root}) { // a preview of this state needs them
		r.m.tree.Put(codec.CountersKey, r.m.counters.Append(nil))
	}
	return r.m.tree.Freeze(), r.m.tree.Entries, r.at
}
