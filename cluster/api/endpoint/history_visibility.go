package endpoint

import (
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// VisibilityOf returns the filter for descriptions of changes that the view may reveal.
func VisibilityOf(view operator.Reader) history.Visibility {
	if _, restricted := view.(*restrictedView); !restricted {
		return nil
	}
	return func(zone record.Name, owner record.OwnerID) bool { return IsChangeVisible(view, zone, owner) }
}

// visibleOmissions returns the part of c.Omissions that the caller may see. view is the current
// state, or nil if the node has none.
func (c *Call) visibleOmissions(view operator.Reader) history.Omissions {
	if view == nil && c.IsRestricted() {
		return history.Visibility(func(record.Name, record.OwnerID) bool { return false }).Omissions(c.Omissions)
	}
	return VisibilityOf(c.Restrict(view)).Omissions(c.Omissions)
}

// VisibleUndoError returns the error of an undo without the changes that the caller may not see.
func (c *Call) VisibleUndoError(err error) error {
	if err == nil || !c.IsRestricted() {
		return err
	}
	view := c.Backend.Here()
	if view == nil {
		return operator.ErrNoData
	}
	defer view.Close()
	return VisibilityOf(c.Restrict(view)).Error(err)
}
