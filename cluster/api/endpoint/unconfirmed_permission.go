package endpoint

import (
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// CallerForUnconfirmed returns the caller as which to confirm or undo a trial: a pending change, which is
// reverted unless it is confirmed in time. It returns an error unless the current access rules allow
// the reverse change. The Credential of the result requires that the rules still allow it when a
// change is applied. view must not be restricted.
func (c *Call) CallerForUnconfirmed(view store.Reader, id string, isUndo bool) (operator.Caller, error) {
	caller := c.Caller
	unconfirmed := history.UnconfirmedChanges(view)
	i := slices.IndexFunc(unconfirmed, func(change history.UnconfirmedChange) bool { return change.ID == id })
	if i < 0 {
		return caller, NotFoundf("%.20q: %v", id, admin.ErrNotUnconfirmed)
	}

	sets, err := c.unconfirmedRRsets(view, &unconfirmed[i], isUndo)
	if err != nil {
		return caller, err
	}
	check := func(rules *access.Snapshot) error {
		if err := c.checkUnconfirmedZones(rules, &unconfirmed[i]); err != nil {
			return err
		}
		return c.checkRRsets(rules, sets)
	}

	authenticate := caller.Credential
	caller.Credential = func() (pre []record.Precondition, err error) {
		if authenticate != nil {
			if pre, err = authenticate(); err != nil {
				return nil, err
			}
		}

		current, err := c.Admin.LocalView()
		if err != nil {
			return nil, err
		}
		defer current.Close()
		rules := c.Rules(current)
		if err := check(rules); err != nil {
			return nil, &operator.OutcomeError{Text: err.Error(), Kind: operator.ErrDemoted}
		}
		return append(pre, rules.Precondition()), nil
	}
	return caller, check(c.Rules(view))
}

// checkUnconfirmedZones returns an error unless the caller has an access rule for each zone of a
// pending change. A rule that limits the caller to its own records covers only changes made as their
// owner.
func (c *Call) checkUnconfirmedZones(rules *access.Snapshot, change *history.UnconfirmedChange) error {
	identity := c.AccessIdentity()
	for _, z := range change.Zones {
		apex, err := record.ParseName(z.Zone)
		if err != nil || !rules.Allows(identity, access.Update, apex, "", 0) {
			return Errorf(http.StatusForbidden, "no access rule allows %s to change %s; %s", c.Caller.Who, z.Zone, c.AdminContacts())
		}
		if w := rules.Writer(identity, apex); w.Limited && w.ID != change.Owner {
			return Errorf(http.StatusForbidden, "%s is now limited to its own records in %s; %s", c.Caller.Who, apex, c.AdminContacts())
		}
	}
	return nil
}

// unconfirmedRRsets returns the RRsets that the reverse of a pending change modifies. It returns an
// error if that has effects which no access rule can allow.
func (c *Call) unconfirmedRRsets(view store.Reader, change *history.UnconfirmedChange, isUndo bool) (sets []rrsetRef, err error) {
	plan, err := (&history.Restorer{View: view, Now: c.Admin.AgreedTime(), SettingName: zoneconfig.SettingKey}).UndoUnconfirmed(change)
	reverse := plan.Change
	if err != nil {
		if isUndo {
			return nil, ChangeError(c.VisibleUndoError(err))
		}
		reverse = record.Change{} // a change that cannot be undone yet can still be confirmed
	}

	hasSource := map[record.Name]bool{}
	for i := range reverse.Ops {
		op := &reverse.Ops[i]
		affectsWholeZone := op.Kind == record.OpZoneReturn || (op.Kind == record.OpAttributes && op.Type == 0)
		switch {
		case op.Kind.Marker(), op.Kind == record.OpTouch, history.EndsUnconfirmed(op):
			// These need no rule for an RRset.
		case affectsWholeZone && !isUndo:
			// A large change of records in a signed zone was applied as a load, which replaces the whole
			// zone, so its reverse affects the whole zone, too. Confirming does not apply the reverse, and
			// [Call.checkUnconfirmedZones] still requires a rule for the zone.
		case isRecordOp(op):
			sets = append(sets, rrsetsToAuthorize(view, op)...)
			if op.Type.IsAddressSource() {
				hasSource[op.Name.Lower()] = true
			}
		default:
			return nil,
				Errorf(http.StatusForbidden, "%s can only change records that access rules allow, but change %s affects a whole zone; %s",
					c.Caller.Who, change.ID, c.AdminContacts())
		}
	}

	// A POOL or ALIAS replaces the addresses of its name without a rule for their types.
	return slices.DeleteFunc(sets, func(set rrsetRef) bool { return set.t.Address() && hasSource[set.name.Lower()] }), nil
}
