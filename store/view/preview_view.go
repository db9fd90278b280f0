package view

import (
	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/names"
)

// OfPreview returns a view of the state after the changes of a preview so far. It has no index of
// names, and is not meant for queries.
func OfPreview(p *apply.Preview) *View {
	root, entries, at := p.State()
	indexer, _ := names.Later(root)
	state := State{Index: at.Index, Root: root, Entries: entries, Names: indexer.Freeze(), Level: at.Level}
	return state.newView()
}
