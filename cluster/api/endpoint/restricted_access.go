package endpoint

import (
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A caller of the role callers.Rules is restricted: access rules determine what it may do. It reads
// through a restrictedView, and checkPermission checks each of its changes. The view has five filters:
//   - It contains only the visible zones: those for which the caller has an access rule (this file).
//   - Where the caller is limited, it contains only the caller's own records (limited_access.go).
//   - Where the caller has only narrow rules, it contains only their names (narrow_access.go).
//   - It omits automatic PTR records that point into closed zones (closed_names.go).
//   - It omits the addresses that ALIAS records copy from closed zones (closed_addresses.go).

// IsRestricted reports whether access rules determine what the caller may see and change.
func (c *Call) IsRestricted() bool { return c.Caller.Role == callers.Rules }

// AccessIdentity returns the caller in the form that access rules match.
func (c *Call) AccessIdentity() access.Client {
	return access.Client{
		Token: c.Caller.Token, User: c.Caller.User, Groups: c.Caller.Groups, TLS: c.R.TLS != nil,
		From: fairshare.OriginOf(c.R.Context()).RuleAddr,
	}
}

// Restrict returns the part of a view that the caller may see. The result shares its data with view,
// so closing one closes both.
func (c *Call) Restrict(view store.Reader) store.Reader {
	if !c.IsRestricted() {
		return view
	}

	rules := c.Rules(view)
	identity := c.AccessIdentity()
	return &restrictedView{
		all: view, rules: rules, identity: identity, formerZones: map[record.Name]history.FormerZone{},
		isVisible: func(apex record.Name) bool { return rules.Allows(identity, access.Update, apex, "", 0) },
		writerIn:  func(apex record.Name) record.Writer { return rules.Writer(identity, apex) },

		hasClosedZones: sync.OnceValue(func() bool { return rules.HasZonesClosedTo(identity) }),
		formerTargets:  map[record.Name]aliasTargets{},
	}
}

// restrictedView only contains the zones for which the caller has an access rule. Other zones and
// deleted zones do not exist in it. A name in an invisible child zone belongs to the parent zone.
type restrictedView struct {
	all        store.Reader // not embedded, so that each new method needs a decision (restricted_reads.go)
	rules      *access.Snapshot
	identity   access.Client
	isVisible  func(apex record.Name) bool
	writerIn   func(apex record.Name) record.Writer // the limit to own records (limited_access.go)
	onlyName   record.Name                          // see AtName; empty: all names
	hasWriters bool                                 // see WithWriters

	formerZones map[record.Name]history.FormerZone // see formerZoneOf

	hasClosedZones func() bool                  // whether any zone is closed to the caller
	formerTargets  map[record.Name]aliasTargets // see formerTargetsOf
}

// ZoneOf returns the closest visible zone that contains a name.
func (v *restrictedView) ZoneOf(name record.Name) (record.Zone, bool) {
	for {
		z, ok := v.all.ZoneOf(name)
		if !ok || v.isVisible(z.Apex) {
			return z, ok
		}
		if z.Apex == record.Root {
			return record.Zone{}, false
		}
		name = z.Apex.Parent()
	}
}

func (v *restrictedView) FindZone(apex record.Name) (record.Zone, bool) {
	return record.ZoneAt(v, apex)
}

func (v *restrictedView) Zones() iter.Seq[record.Zone] { return v.visibleZones(v.all.Zones()) }

// ZonesAfter returns the zones after an apex.
func (v *restrictedView) ZonesAfter(apex record.Name) iter.Seq[record.Zone] {
	return v.visibleZones(v.all.ZonesAfter(apex))
}

func (v *restrictedView) visibleZones(zones iter.Seq[record.Zone]) iter.Seq[record.Zone] {
	return func(yield func(record.Zone) bool) {
		for z := range zones {
			if v.isVisible(z.Apex) && !yield(z) {
				return
			}
		}
	}
}

// Retained iterates over the retained versions of zones that the caller may see.
func (v *restrictedView) Retained() iter.Seq[store.ZoneVersion] {
	return func(yield func(store.ZoneVersion) bool) {
		for zv := range v.all.Retained() {
			zv.By = VisibilityOf(v).Text(zv.By)
			isReadable := v.isVisible(zv.Apex) && !IsNarrow(v, zv.Apex) && !IsOfFormerZone(v, zv.Apex, zv.Index)
			if isReadable && !yield(zv) {
				return
			}
		}
	}
}

// RetainedOf returns the retained versions of a zone that the caller may see, oldest first.
func (v *restrictedView) RetainedOf(apex record.Name) []store.ZoneVersion {
	if !v.isVisible(apex) || IsNarrow(v, apex) {
		return nil
	}
	versions := slices.DeleteFunc(v.all.RetainedOf(apex), func(zv store.ZoneVersion) bool { return IsOfFormerZone(v, apex, zv.Index) })
	for i := range versions {
		versions[i].By = VisibilityOf(v).Text(versions[i].By)
	}
	return versions
}

// Recent returns the last changes of a zone, or of all zones.
func (v *restrictedView) Recent(apex record.Name) iter.Seq[store.JournalEntry] {
	return func(yield func(store.JournalEntry) bool) {
		for e := range v.all.Recent(apex) {
			if !IsChangeVisible(v, e.Zone, e.Attribution.Owner) || IsOfFormerZone(v, e.Zone, e.Index) {
				continue
			}
			e.Attribution = VisibilityOf(v).Attribution(e.Zone, e.Attribution)
			e.By = e.Attribution.String()
			if !yield(e) {
				return
			}
		}
	}
}

// IsZoneVisible reports whether the view may reveal the existence of a zone.
func IsZoneVisible(view store.Reader, apex record.Name) bool {
	v, restricted := view.(*restrictedView)
	return !restricted || v.isVisible(apex)
}

// visibleEntries returns the entries of the caller's change that the view may reveal. It modifies
// entries in place.
func visibleEntries(view store.Reader, entries []history.ChangeEntry) []history.ChangeEntry {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return entries
	}

	entries = slices.DeleteFunc(entries, func(e history.ChangeEntry) bool {
		apex, err := record.ParseName(e.Zone)
		return err != nil || !isOwnerVisible(view, apex, e.OwnerID)
	})

	for i := range entries {
		entries[i].Repeated = nil // findings name no records to such a caller
		hideOtherNames(view, &entries[i])
		HideOthersAttributes(view, &entries[i])
		VisibilityOf(view).Entry(&entries[i])
		v.hideClosedPTRs(&entries[i], false)
		v.hideClosedAddresses(&entries[i], !entries[i].Partial)
	}
	return entries
}

// HideOthersAttributes removes the comments and the records of others from a change of a limited
// caller. Comments of others go with its last record.
func HideOthersAttributes(view store.Reader, e *history.ChangeEntry) {
	if apex, _ := record.ParseName(e.Zone); IsLimited(view, apex) {
		e.Attributes = slices.DeleteFunc(e.Attributes, func(l history.AttributeLine) bool { return l.OwnerID != e.OwnerID })
	}
}

// Unrestricted returns the complete view behind a restrictedView.
func Unrestricted(view store.Reader) store.Reader {
	if v, ok := view.(*restrictedView); ok {
		return v.all
	}
	return view
}

// checkPermission returns an error unless access rules allow the entire change. It modifies the
// change of a restricted caller: it sets the zones of ops and preconditions, adds a precondition
// that the rules are still the same when the change is applied, and limits the change to the records
// of the caller if the rules require it.
func (c *Call) checkPermission(change *record.Change) error {
	if !c.IsRestricted() {
		return nil
	}

	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	restricted := view.(*restrictedView)
	rules := restricted.rules

	for i := range change.Pre {
		if err := checkPrecondition(view, &change.Pre[i]); err != nil {
			return err
		}
	}

	for i := range change.Ops {
		op := &change.Ops[i]
		if op.Kind.Marker() && op.Kind != record.OpOverride { // any change may be pending; operator.Authorize checks the owner
			continue
		}
		if !isRecordOp(op) {
			return Errorf(http.StatusForbidden, "%s can only change records that access rules allow; %s", c.Caller.Who, c.AdminContacts())
		}

		if op.Zone == "" {
			if op.Zone, err = ZoneContaining(view, op.Name, op.Type); err != nil {
				return err
			}
		} else if _, ok := record.ZoneAt(view, op.Zone); !ok {
			return ZoneNotFound(op.Zone)
		}
		err := c.checkRRsets(rules, rrsetsToAuthorize(Unrestricted(view), op))
		if err != nil && !c.isSkippedAlias(restricted, op) {
			return err
		}
	}

	for i := range change.Pre {
		if err := c.checkConditionReadable(view, &change.Pre[i]); err != nil {
			return err
		}
	}

	change.Pre = append(change.Pre, rules.Precondition())
	return c.limitChange(restricted, change)
}

// checkPrecondition returns an error if a precondition refers to an invisible zone. If a precondition
// on a name has no zone, it sets the zone.
func checkPrecondition(view store.Reader, pre *record.Precondition) error {
	if pre.Kind == record.PreSerialIs || pre.Kind == record.PreNamesUnchanged { // Name is the apex
		if _, ok := record.ZoneAt(view, pre.Name); !ok {
			return ZoneNotFound(pre.Name)
		}
		return nil
	}

	if pre.Zone != "" {
		if _, ok := record.ZoneAt(view, pre.Zone); !ok {
			return ZoneNotFound(pre.Zone)
		}
		return nil
	}

	var err error
	pre.Zone, err = ZoneContaining(view, pre.Name, pre.Type)
	return err
}

// maxAdminContacts is the maximum number of administrators in an error message.
const maxAdminContacts = 3

// AdminContacts returns a sentence that names who can grant permissions.
func (c *Call) AdminContacts() string {
	var names []string
	if c.seesAdministrators() {
		names = c.Admin.Administrators(maxAdminContacts)
	}
	return strings.Join(append(names, "the operator of the nodes"), " or ") + " can grant the permission"
}

// seesAdministrators reports whether the caller may learn their names. A token with only narrow rules may not.
func (c *Call) seesAdministrators() bool {
	if c.Caller.Token == "" {
		return true
	}

	view, err := c.Admin.LocalView()
	if err != nil {
		return false
	}
	defer view.Close()
	return !c.Rules(view).IsNarrow(c.Caller.Token)
}

// ZoneContaining returns the apex of the zone that contains an RRset.
func ZoneContaining(view store.Reader, owner record.Name, t record.Type) (record.Name, error) {
	z, ok := record.ZoneFor(view, owner, t)
	if !ok {
		return "", NotFoundf("no zone contains %s", owner)
	}
	return z.Apex, nil
}
