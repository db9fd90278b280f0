package endpoint

import (
	"iter"
	"net/http"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

var _ store.Reader = (*restrictedView)(nil)

// These methods are not filtered. Handlers pass only zones that they have found in the view, and
// call CheckUnlimited before they reveal records from the history.

func (v *restrictedView) Index() uint64                          { return v.all.Index() }
func (v *restrictedView) Resident() bool                         { return v.all.Resident() }
func (v *restrictedView) Digest() [32]byte                       { return v.all.Digest() }
func (v *restrictedView) Setting(id record.Setting) []byte       { return v.all.Setting(id) }
func (v *restrictedView) Close()                                 { v.all.Close() }
func (v *restrictedView) Zone(key []byte) (record.ZoneRef, bool) { return v.all.Zone(key) }
func (v *restrictedView) RetainedUntil(zv *store.ZoneVersion) time.Time {
	return v.all.RetainedUntil(zv)
}

func (v *restrictedView) History(apex record.Name) iter.Seq[store.Diff] { return v.all.History(apex) }

func (v *restrictedView) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	return v.all.ZoneSetting(apex, n)
}

func (v *restrictedView) Journal(apex record.Name, from uint32) (iter.Seq[store.Diff], bool) {
	return v.all.Journal(apex, from)
}

func (v *restrictedView) Difference(apex record.Name, from, to uint32) (store.Diff, bool) {
	return v.all.Difference(apex, from, to)
}

// These methods reveal nothing. A handler that needs one checks the caller's permission itself, and
// reads from Unrestricted.

func (*restrictedView) Totals() (store.Totals, bool)                         { return store.Totals{}, false }
func (*restrictedView) CountRRsets(uint32) (int, bool)                       { return 0, false }
func (*restrictedView) ServedAddresses(*record.Pool) []netip.Addr            { return nil }
func (*restrictedView) AttributesCompleteFrom(record.Zone) uint64            { return 0 }
func (*restrictedView) Since(uint64) ([]store.JournalEntry, bool)            { return nil, false }
func (*restrictedView) ChangeParts(uint64) ([]store.JournalEntry, bool)      { return nil, false }
func (*restrictedView) LastChange(record.Zone) (uint64, int64, bool)         { return 0, 0, false }
func (*restrictedView) Conflicts(time.Time) iter.Seq[record.Conflict]        { return none }
func (*restrictedView) SignedHistory(record.Name) iter.Seq[store.Diff]       { return none }
func (*restrictedView) InViews() iter.Seq2[record.Name, []byte]              { return none2 }
func (*restrictedView) InViewsOf(record.Zone) iter.Seq2[record.Name, []byte] { return none2 }
func (*restrictedView) Preview(int64) (*store.Preview, error)                { return nil, errRestrictedPreview }

func (*restrictedView) EachSet(uint32, func([]byte, record.Type, record.Set) bool)            {}
func (*restrictedView) EachInView(uint32, string, func([]byte, record.Type, record.Set) bool) {}
func (*restrictedView) AddressSourcesOf(record.Zone) iter.Seq[store.AddressSource]            { return none }

func (*restrictedView) AddressSourcesAt(record.Zone, record.Name) iter.Seq[store.AddressSource] {
	return none
}

func (*restrictedView) AttributesOf(record.Name, uint32) (store.VersionAttributes, bool) {
	return store.VersionAttributes{}, false
}

func (*restrictedView) ChangeBefore(uint64) (record.Zone, uint64, uint64, int64, bool) {
	return record.Zone{}, 0, 0, 0, false
}

func (*restrictedView) PreviewChange(record.Change, int64) (store.Previewed, error) {
	return store.Previewed{}, errRestrictedPreview
}

func (*restrictedView) LastDiff(record.Zone) (store.JournalEntry, bool) {
	return store.JournalEntry{}, false
}

func (*restrictedView) Observation(record.Subject) (record.Observation, bool) {
	return record.Observation{}, false
}

func (*restrictedView) DiffAt(record.Name, uint64, uint32) (store.Diff, bool) {
	return store.Diff{}, false
}

var errRestrictedPreview = Errorf(http.StatusForbidden, "changes cannot be previewed on a part of the zones")

func none[T any](func(T) bool)        {}
func none2[K, V any](func(K, V) bool) {}

// VisibilityOf returns the filter for descriptions of changes that the view may reveal.
func VisibilityOf(view store.Reader) history.Visibility {
	if _, restricted := view.(*restrictedView); !restricted {
		return nil
	}
	return func(zone record.Name, owner record.OwnerID) bool { return IsChangeVisible(view, zone, owner) }
}

// visibleOmissions returns the part of c.Omissions that the caller may see. view is the current
// state, or nil if the node has none.
func (c *Call) visibleOmissions(view store.Reader) history.Omissions {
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
	view, viewErr := c.Admin.LocalView()
	if viewErr != nil {
		return viewErr
	}
	defer view.Close()
	return VisibilityOf(c.Restrict(view)).Error(err)
}
