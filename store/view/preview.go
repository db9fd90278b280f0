package view

import (
	"errors"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// ErrNotLoaded means that the state is not in memory yet.
var ErrNotLoaded = errors.New("the store is not loaded yet")

// Preview returns a new preview. now is the time for all of its changes, as for PreviewChange.
func (v *View) Preview(now int64) (*apply.Preview, error) {
	if v.data.File != nil {
		return nil, ErrNotLoaded
	}
	return apply.NewPreview(v.data.Root, v.entries, v.index, v.level, now), nil
}

// PreviewChange applies a change like Apply and discards the new state. now is the current time in
// Unix nanoseconds, which serials may depend on. For a known request id, it returns the stored
// result. It returns ErrNotLoaded before the store is loaded.
func (v *View) PreviewChange(c record.Change, now int64) (apply.Previewed, error) {
	pv, err := v.Preview(now)
	if err != nil {
		return apply.Previewed{}, err
	}
	return apply.PreviewChange(pv, c)
}

// OfPreview returns a view of the state after the changes of a preview so far. It has no index of
// names, and is not meant for queries.
func OfPreview(p *apply.Preview) *View {
	root, entries, at := p.State()
	indexer, _ := nameindex.Later(root)
	state := State{Index: at.Index, Root: root, Entries: entries, Names: indexer.Freeze(), Level: at.Level}
	return state.newView()
}
