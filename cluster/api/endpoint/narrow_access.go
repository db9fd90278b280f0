package endpoint

import (
	"bytes"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A narrow rule (access.Rule.Narrow) also restricts what a token may read. A token that has only
// such rules for a zone sees the names of these rules, the SOA and the NS records of the apex. It
// sees neither the history, nor other authors of comments and owners of records, nor the keys and
// addresses of other servers.

// narrowNames returns the only names of a zone that the caller may read, or nil if there is no such limit.
func (v *restrictedView) narrowNames(apex record.Name) []record.Name {
	return v.rules.NarrowNames(v.identity, apex)
}

// IsNarrow reports whether the caller of a view has only narrow rules for a zone.
func IsNarrow(view store.Reader, apex record.Name) bool {
	v, restricted := view.(*restrictedView)
	return restricted && v.narrowNames(apex) != nil
}

// IsPartial reports whether a view has only the caller's own records of a zone, or only some names.
func IsPartial(view store.Reader, apex record.Name) bool {
	return IsLimited(view, apex) || IsNarrow(view, apex)
}

// isNameReadable reports whether narrow rules let the caller read a name of a visible zone.
func isNameReadable(view store.Reader, apex, name record.Name) bool {
	return !IsNarrow(view, apex) || slices.ContainsFunc(view.(*restrictedView).narrowNames(apex), name.Equal)
}

// IsRRsetReadable reports whether narrow rules let the caller read an RRset of a visible zone. Narrow
// rules hide NSEC records even at readable names, since these records reveal the next name.
func IsRRsetReadable(view store.Reader, apex, name record.Name, t record.Type) bool {
	if isZoneData(apex, name, t) {
		return true
	}
	return isNameReadable(view, apex, name) && (t != record.TypeNSEC || !IsNarrow(view, apex))
}

// hiddenOwner replaces the owners that narrow rules hide. operator.ParseOwner refuses it.
const hiddenOwner record.OwnerID = "other:hidden"

// WithWriters returns a view in which narrow rules hide no authors and owners. Use it to build ops
// that must preserve the authors and owners, and never for a response. The result shares its data
// with view.
func WithWriters(view store.Reader) store.Reader {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return view
	}

	out := *v
	out.hasWriters = true
	return &out
}

// visibleOwner returns the owner of a record in a zone as the caller may see it.
func (v *restrictedView) visibleOwner(apex record.Name, id record.OwnerID) record.OwnerID {
	if v.hasWriters || !(record.Ownership{Owner: id}).Excludes(v.identity.OwnerID()) || !IsNarrow(v, apex) {
		return id
	}
	return hiddenOwner
}

// visibleAuthors returns comments in a zone without the authors that narrow rules hide.
func (v *restrictedView) visibleAuthors(apex record.Name, list []record.Comment) []record.Comment {
	if v.hasWriters || len(list) == 0 || !IsNarrow(v, apex) {
		return list
	}

	list = slices.Clone(list)
	for i, c := range list {
		isInternal := strings.HasPrefix(c.Account, "\x00") // see record.Annotation.UserComments
		if !isInternal && c.Account != operator.TokenCaller.Author(v.identity.Token) {
			list[i].Account = ""
		}
	}
	return list
}

// CheckReadable returns an error if narrow rules hide a name.
func (c *Call) CheckReadable(view store.Reader, apex, name record.Name) error {
	if !isNameReadable(view, apex, name) {
		return Errorf(http.StatusForbidden, "no access rule allows %s to read %s", c.Caller.Who, name)
	}
	return nil
}

// checkConditionReadable refuses a precondition whose outcome would reveal the records of another name.
func (c *Call) checkConditionReadable(view store.Reader, pre *record.Precondition) error {
	switch pre.Kind {
	case record.PreZoneExists, record.PreZoneAbsent, record.PreSerialIs, record.PreNamesUnchanged,
		record.PreSettingIs, record.PreZoneSettingIs:
		return nil
	}
	if isZoneData(pre.Zone, pre.Name, pre.Type) {
		return nil
	}
	return c.CheckReadable(view, pre.Zone, pre.Name)
}

// atNames iterates over the items that belong to one of names, in canonical order. It skips names
// before from, which may be empty. read iterates over the zone from a name on, and nameOf returns
// the name of an item. If names is nil, the result is read(from).
func atNames[T any](names []record.Name, from record.Name, read func(record.Name) iter.Seq[T], nameOf func(T) record.Name) iter.Seq[T] {
	if names == nil {
		return read(from)
	}

	compare := func(a, b record.Name) int { return bytes.Compare(a.Key(), b.Key()) }
	names = slices.CompactFunc(slices.SortedFunc(slices.Values(names), compare), record.Name.Equal)

	return func(yield func(T) bool) {
		for _, name := range names {
			if from != "" && compare(name, from) < 0 {
				continue
			}
			for item := range read(name) {
				if !nameOf(item).Equal(name) {
					break
				}
				if !yield(item) {
					return
				}
			}
		}
	}
}

// readableRRsets iterates over the RRsets of a zone that narrow rules do not hide.
func (v *restrictedView) readableRRsets(zone uint32, apex, from record.Name) iter.Seq[record.RRset] {
	names := v.narrowNames(apex)
	if names == nil {
		return v.all.RRsets(zone, from)
	}

	read := func(name record.Name) iter.Seq[record.RRset] {
		if name.Equal(apex) {
			name = from // without a name, the SOA comes first
		}
		return v.all.RRsets(zone, name)
	}

	return func(yield func(record.RRset) bool) {
		for set := range atNames(append(names, apex), from, read, func(set record.RRset) record.Name { return set.Name }) {
			if IsRRsetReadable(v, apex, set.Name, set.Type) && !yield(set) {
				return
			}
		}
	}
}

// Get returns an RRset, or nil if it does not exist or narrow rules hide it. It ignores the limit to
// own records, so handlers call CheckUnlimited before they reveal the result.
func (v *restrictedView) Get(zone uint32, key []byte, t record.Type) record.Set {
	set := v.all.Get(zone, key, t)
	if set == nil || v.identity.Token == "" {
		return set
	}

	name, _ := record.NameFromKey(key)
	if !IsRRsetReadable(v, v.apexOf(zone), name, t) {
		return nil
	}
	return set
}

// hideOtherNames removes the records that narrow rules hide from a change of the caller.
func hideOtherNames(view store.Reader, e *history.ChangeEntry) {
	apex, _ := record.ParseName(e.Zone) // was formatted from a name
	if !IsNarrow(view, apex) {
		return
	}

	isHidden := func(owner, typeName string) bool {
		name, err := record.ParseName(owner)
		t, _ := record.ParseType(typeName)
		return err != nil || !IsRRsetReadable(view, apex, name, t)
	}
	e.Warnings = nil // they name the records that refer to a changed one
	e.Changes = slices.DeleteFunc(e.Changes, func(l history.DiffLine) bool { return isHidden(l.Name, l.Type) })
	e.Attributes = slices.DeleteFunc(e.Attributes, func(l history.AttributeLine) bool { return isHidden(l.Name, l.Type) })

	v := view.(*restrictedView)
	for i := range e.Changes {
		e.Changes[i].OwnerID = v.visibleOwner(apex, e.Changes[i].OwnerID)
	}
	for i := range e.Attributes {
		e.Attributes[i].OwnerID = v.visibleOwner(apex, e.Attributes[i].OwnerID)
	}
}

// hidesOverrides reports whether the caller may not learn the owners and guards that refuse its change.
// A guard names the user who has set it.
func (c *Call) hidesOverrides(view store.Reader) bool {
	v, restricted := view.(*restrictedView)
	return restricted && v.rules.IsNarrow(c.Caller.Token)
}
