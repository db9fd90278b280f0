package view

import (
	"errors"
	"iter"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
)

var errNoPreview = errors.New("changes cannot be previewed on this node")

// Fallback completes another program's implementation of a released interface, which has only some
// methods of Reader. A struct that embeds both gets the other methods from an empty store. Eider's
// own views never need it.
type Fallback struct{ Reader }

// NewFallback returns a Fallback whose ZonesAfter selects from zones, which may be nil.
func NewFallback(zones iter.Seq[record.Zone]) Fallback {
	return Fallback{emptyView{EmptyState(0).newView(), zones}}
}

// emptyView reports that a result is unknown where that of an empty store would mislead.
type emptyView struct {
	*View
	zones iter.Seq[record.Zone]
}

func (emptyView) Totals() (Totals, bool)                { return Totals{}, false }
func (emptyView) Since(uint64) ([]JournalEntry, bool)   { return nil, false }
func (emptyView) Preview(int64) (*apply.Preview, error) { return nil, errNoPreview }

func (emptyView) PreviewChange(record.Change, int64) (apply.Previewed, error) {
	return apply.Previewed{}, errNoPreview
}

func (v emptyView) ZonesAfter(apex record.Name) iter.Seq[record.Zone] {
	return func(yield func(record.Zone) bool) {
		if v.zones != nil {
			v.zones(func(z record.Zone) bool {
				return (apex != "" && string(z.Apex.Key()) <= string(apex.Key())) || yield(z)
			})
		}
	}
}
