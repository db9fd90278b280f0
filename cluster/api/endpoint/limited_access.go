package endpoint

import (
	"bytes"
	"iter"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// This file handles limited callers. A caller is limited in a zone if an access rule confines it to
// the records that it owns there (record.Writer.Limited). API clients delete the records that they
// do not know, so the caller's view of that zone has only its own records, and the zone data: the
// SOA and the NS records of the apex.
//
// For example, www has the addresses 192.0.2.1, which the caller owns, and 192.0.2.2, which it does
// not. The caller reads only the first. Its precondition "www has 192.0.2.1" is rewritten to list
// both (widenPrecondition). Its change is marked (limitChange), so that the state machine, which
// enforces the limit, leaves the second address alone.
//
// The methods here also apply two other filters of a restrictedView:
//   - Narrow rules hide all names except those of the rules (narrow_access.go).
//   - Automatic PTR records and the addresses of ALIAS records are hidden if they come from a zone that
//     restricts queries (a *closed* zone), and that the caller may not read (closed_names.go,
//     closed_addresses.go).

// IsLimited reports whether the view contains only the caller's own records of a zone.
func IsLimited(view store.Reader, apex record.Name) bool {
	v, restricted := view.(*restrictedView)
	return restricted && v.writerIn(apex).Limited
}

// CheckUnlimited returns an error if the view has only a part of a zone (IsPartial). action
// describes the request that needs all records, and completes the message "cannot ...".
func (c *Call) CheckUnlimited(view store.Reader, apex record.Name, action string) error {
	if IsLimited(view, apex) {
		return Errorf(http.StatusForbidden, "cannot %s: %s is limited to its own records in %s", action, c.Caller.Who, apex)
	}
	if IsNarrow(view, apex) {
		return Errorf(http.StatusForbidden, "cannot %s: %s may read only its own names in %s", action, c.Caller.Who, apex)
	}
	return nil
}

// isZoneData reports whether an RRset is visible to all callers that see its zone.
func isZoneData(apex, name record.Name, t record.Type) bool {
	return (t == record.TypeSOA || t == record.TypeNS) && name.Equal(apex)
}

// IsAnswerOfOthers reports whether the caller is limited in the zone of a record in a DNS response,
// and owns neither that record nor a wildcard with its data.
func IsAnswerOfOthers(view store.Reader, name record.Name, t record.Type, data []byte) bool {
	zone, ok := record.ZoneFor(view, name, t)
	if !ok || !IsLimited(view, zone.Apex) || isZoneData(zone.Apex, name, t) {
		return false
	}

	isOwnAt := func(at record.Name) bool { return record.HasRData(t, draft.RRsetIn(view, zone.ID, at, t).Data, data) }
	if len(draft.RRsetIn(Unrestricted(view), zone.ID, name, t).Data) > 0 {
		return !isOwnAt(name)
	}

	for at := name; !at.Equal(zone.Apex); at = at.Parent() {
		if isOwnAt(at.Parent().Below("*")) {
			return false
		}
	}
	return true
}

// AtName returns a view for reading one name. Its iterators may end after that name: those of a
// limited caller would otherwise skip the records of others up to the end of the zone. The result
// shares its data with view, so closing one closes both.
func AtName(view store.Reader, name record.Name) store.Reader {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return view
	}

	bounded := *v
	bounded.onlyName = name
	return &bounded
}

// isPastEnd reports whether an iteration has left the one name to which AtName has bounded the view.
func (v *restrictedView) isPastEnd(name record.Name) bool {
	return v.onlyName != "" && !name.Equal(v.onlyName)
}

// RRsetsAt is RRsets for reading one name. draft.RRsetIn uses it.
func (v *restrictedView) RRsetsAt(zone uint32, name record.Name) iter.Seq[record.RRset] {
	return AtName(v, name).RRsets(zone, name)
}

// Candidates iterates over the RRsets for a search, and may omit those that a filter rejects. This
// implementation omits none, since the filter would see the RRsets that the caller may not read.
func (v *restrictedView) Candidates(z record.Zone, from record.Name, _ func([]byte, record.Type, record.Set) bool) iter.Seq[record.RRset] {
	return v.RRsets(z.ID, from)
}

// apexOf returns the apex of a zone, or "" if it does not exist.
func (v *restrictedView) apexOf(zone uint32) record.Name {
	for soa := range v.all.RRsets(zone, "") { // without a start name, the SOA comes first
		return soa.Name
	}
	return ""
}

// RRsets iterates over the visible RRsets of a zone, starting at the name from, which may be empty.
// A limited caller gets no signatures.
func (v *restrictedView) RRsets(zone uint32, from record.Name) iter.Seq[record.RRset] {
	apex := v.apexOf(zone)
	sets := WithoutClosedNames(v, apex, v.readableRRsets(zone, apex, from))
	if apex == "" || !v.writerIn(apex).Limited {
		return sets
	}

	return func(yield func(record.RRset) bool) {
		id := v.writerIn(apex).ID
		for set := range sets {
			if v.isPastEnd(set.Name) {
				return
			}

			set.Sigs = nil
			if !isZoneData(apex, set.Name, set.Type) && !v.isGeneratedFor(id, apex, &set) {
				set.Data = ownedBy(id, v.all.OwnershipsOf(apex, set.Name, set.Type), set.Type, set.Data)
			}
			if len(set.Data) > 0 && !yield(set) {
				return
			}
		}
	}
}

// ownedBy returns the records in data that belong to an owner.
func ownedBy(id record.OwnerID, ownerships record.Ownerships, t record.Type, data [][]byte) (own [][]byte) {
	for _, d := range data {
		if ownerships.Of(t, d).Owner == id {
			own = append(own, d)
		}
	}
	return own
}

// isGeneratedFor reports whether a POOL or ALIAS of an owner generates an RRset.
func (v *restrictedView) isGeneratedFor(id record.OwnerID, apex record.Name, set *record.RRset) bool {
	return set.Type.Address() && (v.ownsAny(id, apex, set.Name, record.TypePool) || v.ownsAny(id, apex, set.Name, record.TypeAlias))
}

// ownsAny reports whether at least one record of an RRset belongs to the owner id.
func (v *restrictedView) ownsAny(id record.OwnerID, apex, name record.Name, t record.Type) bool {
	return len(v.all.OwnershipsOf(apex, name, t).OwnedBy(id)) > 0
}

// visibleComments returns the comments and disabled records of an RRset that the caller sees. A
// limited caller sees its own disabled records. It sees the comments only if it owns all records of
// the RRset, including the disabled ones.
func (v *restrictedView) visibleComments(apex, name record.Name, t record.Type, comments record.Annotation) record.Annotation {
	if !comments.Empty() && !isNameReadable(v, apex, name) {
		return record.Annotation{}
	}
	comments.Comments = v.visibleAuthors(apex, comments.Comments)

	w := v.writerIn(apex)
	if !w.Limited || comments.Empty() {
		return comments
	}

	if isZoneData(apex, name, t) {
		return record.Annotation{}
	}
	ownerships := v.all.OwnershipsOf(apex, name, t)
	if len(ownerships.OwnedBy(w.ID)) == 0 {
		return record.Annotation{}
	}

	zone, _ := record.ZoneAt(v, apex)
	all := slices.Concat(draft.RRsetIn(v.all, zone.ID, name, t).Data, comments.Disabled)
	if len(ownedBy(w.ID, ownerships, t, all)) < len(all) {
		comments.Comments = nil
	}
	comments.Disabled = ownedBy(w.ID, ownerships, t, comments.Disabled)
	return comments
}

// AnnotationOf returns the visible comments and disabled records of an RRset.
func (v *restrictedView) AnnotationOf(apex, name record.Name, t record.Type) record.Annotation {
	return v.visibleComments(apex, name, t, v.all.AnnotationOf(apex, name, t))
}

// Annotations iterates over the visible comments and disabled records of a zone.
func (v *restrictedView) Annotations(apex, from record.Name) iter.Seq[store.AnnotatedSet] {
	return func(yield func(store.AnnotatedSet) bool) {
		read := func(from record.Name) iter.Seq[store.AnnotatedSet] { return v.all.Annotations(apex, from) }
		for set := range atNames(v.narrowNames(apex), from, read, func(set store.AnnotatedSet) record.Name { return set.Name }) {
			if v.isPastEnd(set.Name) {
				return
			}

			set.Annotation = v.visibleComments(apex, set.Name, set.Type, set.Annotation)
			if !set.Annotation.Empty() && !yield(set) {
				return
			}
		}
	}
}

// OwnershipsOf returns the owners and leases of the visible records of an RRset.
func (v *restrictedView) OwnershipsOf(apex, name record.Name, t record.Type) record.Ownerships {
	ownerships := v.all.OwnershipsOf(apex, name, t)
	if len(ownerships) > 0 && !isNameReadable(v, apex, name) {
		return nil
	}
	return v.visibleOwnerships(apex, v.writerIn(apex), t, ownerships)
}

// Ownerships iterates over the owners and leases of the visible records of a zone.
func (v *restrictedView) Ownerships(apex, from record.Name) iter.Seq[store.OwnedSet] {
	return func(yield func(store.OwnedSet) bool) {
		w := v.writerIn(apex)
		read := func(from record.Name) iter.Seq[store.OwnedSet] { return v.all.Ownerships(apex, from) }
		for set := range atNames(v.narrowNames(apex), from, read, func(set store.OwnedSet) record.Name { return set.Name }) {
			set.Ownerships = v.visibleOwnerships(apex, w, set.Type, set.Ownerships)
			if len(set.Ownerships) > 0 && !yield(set) {
				return
			}
		}
	}
}

// visibleOwnerships removes the ownerships of hidden records from list, and replaces the owners that
// narrow rules hide. It modifies list in place. w is the caller's writer in the zone.
func (v *restrictedView) visibleOwnerships(apex record.Name, w record.Writer, t record.Type, list record.Ownerships) record.Ownerships {
	list = slices.DeleteFunc(list, func(c record.Ownership) bool { return (w.Limited && c.Owner != w.ID) || v.isClosedOwnership(t, c) })
	for i := range list {
		list[i].Owner = v.visibleOwner(apex, list[i].Owner)
	}
	return list
}

// IsChangeVisible reports whether the view may reveal a change of a zone. owner is the owner as which
// the change was made, according to the journal. Limited callers see only their own changes. Callers
// with only narrow rules for the zone see none.
func IsChangeVisible(view store.Reader, apex record.Name, owner record.OwnerID) bool {
	return isOwnerVisible(view, apex, owner) && !IsNarrow(view, apex)
}

// isOwnerVisible is like IsChangeVisible, but ignores narrow rules.
func isOwnerVisible(view store.Reader, apex record.Name, owner record.OwnerID) bool {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return true
	}

	w := v.writerIn(apex)

	// Releases before 0.5.0 have stored the owner inside the author text, which may shorten
	// it. Encoding and decoding the caller's ID yields that form.
	_, truncated := record.CutOwner(record.OwnerBy("", w.ID))
	isOwn := owner == w.ID || owner == truncated
	return v.isVisible(apex) && (!w.Limited || isOwn)
}

// ZoneLine returns the list entry of a zone. It counts only the visible RRsets, and names no author
// if the view has only a part of the zone.
func (c *Call) ZoneLine(view store.Reader, z record.Zone) admin.ZoneLine {
	line := c.Admin.ZoneLine(Unrestricted(view), z)
	line.By = VisibilityOf(view).Text(line.By)

	if IsNarrow(view, z.Apex) {
		line.By = ""
		line.RRsets = 0
		for range view.RRsets(z.ID, "") {
			line.RRsets++
		}
	} else if IsLimited(view, z.Apex) {
		line.By = ""
		line.RRsets = 2 // SOA and NS
		for range view.Ownerships(z.Apex, "") {
			line.RRsets++
		}
	}
	return line
}

// limitChange marks a change as that of a limited writer if the caller is limited in its zones, and
// widens its preconditions. It modifies change in place. One mark applies to the whole change, so a
// change is refused if the caller is limited in only some of its zones.
//
// The field Zone of the ops and preconditions must be set, as checkPermission does.
func (c *Call) limitChange(view *restrictedView, change *record.Change) error {
	var limit record.Writer
	var limitedZone, unlimitedZone record.Name // one zone of each kind; empty: the change has none
	var grants []record.Grant                  // the terms of the access rules for each op in a limited zone
	identity := c.AccessIdentity()

	var leading []record.Op
	if len(c.leases) > 0 {
		leading = c.leases.leadingOps(change.Ops)
		change.Ops = slices.Concat(leading, c.leases.separate(view, change.Ops))
	}

	for i := range change.Ops {
		op := &change.Ops[i]
		if op.Kind.Marker() {
			continue
		}

		switch w := view.writerIn(op.Zone); {
		case !w.Limited:
			unlimitedZone = op.Zone
		case op.Type == record.TypeView:
			return c.CheckUnlimited(view, op.Zone, "change records of views") // fails, since the caller is limited
		default:
			limit = w
			limitedZone = op.Zone
			grant := view.rules.Grant(identity, op.Zone, op.Name, op.Type)
			grant.Denied = !view.rules.Allows(identity, access.Update, op.Zone, op.Name, op.Type)
			if i < len(leading) {
				grant.Leases = nil
			} else if seconds := c.leases.of(op); seconds != 0 {
				grant.Leases = append(grant.Leases, record.LeaseLimit{Type: op.Type, Seconds: seconds})
			}
			grants = append(grants, grant)
		}
	}

	// This precedes the return for unlimited callers, since automatic PTR records may be hidden from
	// them, too.
	for i := range change.Pre {
		view.widenPrecondition(&change.Pre[i])
	}

	requested, _ := change.Writer() // the owner and lease that the request asks for; zero: none
	switch {
	case limitedZone == "":
		return nil
	case unlimitedZone != "":
		return Invalidf("%s is limited to its own records in %s, but not in %s; change these zones in separate requests",
			c.Caller.Who, limitedZone, unlimitedZone)
	case requested.ID != "" && requested.ID != operator.OwnerSelf && requested.ID != limit.ID:
		return c.CheckUnlimited(view, limitedZone, "choose an owner")
	}

	limit.Lease = requested.Lease
	limit.Grants = record.EncodeGrants(grants)
	change.SetWriter(limit)
	return nil
}

// isSkippedAlias reports whether an op that no rule allows is still submitted (Call.SkipsAliases).
// The state machine then skips the ops of that name as a conflict, and applies the others.
func (c *Call) isSkippedAlias(view *restrictedView, op *record.Op) bool {
	if !c.SkipsAliases || op.Type != record.TypeAlias {
		return false
	}

	return view.writerIn(op.Zone).Limited && view.rules.AllowsName(c.AccessIdentity(), op.Zone, op.Name)
}

// widenPrecondition replaces a precondition that holds for the visible records of an RRset with one
// for all its records, since the state machine compares all of them. A precondition that does not
// match the visible records stays as it is.
func (v *restrictedView) widenPrecondition(pre *record.Precondition) {
	comparesRRset := pre.Kind == record.PreRRsetEquals || pre.Kind == record.PreRRsetAndTTL || pre.Kind == record.PreRRsetAbsent
	if !comparesRRset || (!v.writerIn(pre.Zone).Limited && !HasClosedNames(v, pre.Zone, pre.Name, pre.Type)) {
		return
	}

	zone, _ := record.ZoneAt(v, pre.Zone)
	all := draft.RRsetIn(v.all, zone.ID, pre.Name, pre.Type).Data
	visible := ownedBy(v.writerIn(zone.Apex).ID, v.OwnershipsOf(zone.Apex, pre.Name, pre.Type), pre.Type, all)
	if !v.writerIn(zone.Apex).Limited { // only automatic PTR records are hidden
		visible = draft.RRsetIn(v, zone.ID, pre.Name, pre.Type).Data
	}
	if len(all) == 0 || isZoneData(zone.Apex, pre.Name, pre.Type) || !sameRecords(pre.Type, visible, pre.Data) {
		return
	}

	pre.Data = nil
	if pre.Kind == record.PreRRsetAbsent {
		pre.Kind = record.PreRRsetEquals
	}
	for _, data := range all {
		pre.Data = append(pre.Data, bytes.Clone(data)) // the change outlives the view
	}
}
