package apply

import (
	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/tree"
)

// State returns the state after the changes so far: an immutable root, its number of entries, and
// the position in the log. Later changes do not affect it.
func (r *Preview) State() (root *tree.Node, entries int, at file.Meta) {
	return r.m.tree.Freeze(), r.m.tree.Entries, r.at
}
