package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// refuseRemovedHosts adds the changes to refused that replace a zone by a file, and would remove hosts
// of a view without overriding owners.
func (w *writePath) refuseRemovedHosts(ctx context.Context, to destination, changes []record.Change, refused refusals) {
	if !operator.IsZoneFile(ctx) {
		return
	}
	view := to.view()
	defer view.Close()

	var rules access.HostRules
	var hasRules bool
	for i := range changes {
		zone, ok := zoneLosingViews(view, &changes[i])
		if _, isRefused := refused[i]; isRefused || !ok {
			continue
		}
		if !hasRules {
			rules = access.HostRulesIn(view)
			hasRules = true
		}

		violations := w.findRemovedHosts(ctx, view, zone, rules.Of(zone.Apex), changes[:i+1])
		refused.addViolations(to, i, &changes[i], violations)
	}
}

// zoneLosingViews returns the zone from which a change may remove records of views.
func zoneLosingViews(view *store.View, c *record.Change) (zone record.Zone, ok bool) {
	for i := range c.Ops {
		op := &c.Ops[i]
		switch {
		case op.Kind == record.OpLoadCommit:
			zone, ok = view.FindZone(op.Name)
		case op.Kind.ChangesRecords() && op.Type == record.TypeView:
			zone, ok = view.FindZone(op.Zone)
		default:
			continue
		}

		if ok {
			for range view.InViewsOf(zone) {
				return zone, true
			}
		}
		break // a file has one zone
	}
	return zone, false
}

// findRemovedHosts returns a violation for each name whose hosts the last of some changes removes.
func (w *writePath) findRemovedHosts(
	ctx context.Context, view *store.View, zone record.Zone, rules access.HostRules, changes []record.Change,
) (violations []store.Violation) {
	if len(rules) == 0 {
		return nil
	}
	after, err := w.previewReplacement(ctx, view, changes)
	if err != nil { // the changes fail for the same reason
		return nil
	}
	replaced, _ := after.FindZone(zone.Apex)

	var last record.Name
	for name, data := range view.InViewsOf(zone) {
		v, _ := record.SplitInView(data)
		if name == last || !rules.Covers(name, v.View, v.Type) || hasWrittenRecords(after, replaced, name) {
			continue
		}

		last = name
		violations = append(violations, store.Violation{
			Kind: record.OverrideOwners, Zone: zone.Apex, Name: name, Type: record.TypeView,
			Reason: fmt.Sprintf("cannot remove %s from view %s: a DHCP server may have registered this host, and the file lacks it; "+
				"keep the hosts with `eider zone sync`, or remove them with --force=owner", name, v.View),
		})
	}
	return violations
}

// previewReplacement returns the state after the last of some changes and the earlier parts of its load.
// It ignores preconditions, owners and guards, which the state machine checks.
func (w *writePath) previewReplacement(ctx context.Context, view *store.View, changes []record.Change) (*store.View, error) {
	preview, err := view.Preview(w.clock.Time().UnixNano())
	if err != nil {
		return nil, err
	}

	last := changes[len(changes)-1]
	load := last.Ops[0].Load
	steps := slices.DeleteFunc(slices.Clone(changes[:len(changes)-1]), func(c record.Change) bool {
		return len(c.Ops) == 0 || !c.Ops[0].Kind.IsLoad() || c.Ops[0].Load != load
	})

	last.ID = record.RequestID{}
	last.Pre = nil
	last.Ops = slices.DeleteFunc(slices.Clone(last.Ops), func(op record.Op) bool { return op.Kind.Marker() })
	last.Ops = append(last.Ops, record.OverrideAllOp())
	if _, err := preview.Propose(ctx, append(steps, last)); err != nil {
		return nil, err
	}
	return store.ViewOfPreview(preview), nil
}

// hasWrittenRecords reports whether a zone serves a record at a name that the cluster does not generate.
func hasWrittenRecords(view *store.View, zone record.Zone, name record.Name) bool {
	classes := draft.ClassesIn(view, zone.Apex)
	for set := range view.RRsets(zone.ID, name) {
		if !set.Name.Equal(name) {
			break
		}
		if len(classes.GeneratedOf(&set)) < len(set.Data) {
			return true
		}
	}
	return false
}

// addViolations refuses the change c, which has the index i, if it violates owners without overriding
// them. A dry run lists the violations in either case.
func (r refusals) addViolations(to destination, i int, c *record.Change, violations []store.Violation) {
	if lister, ok := to.proposer.(interface{ AddViolation(store.Violation) }); ok {
		for _, v := range violations {
			lister.AddViolation(v)
		}
	}
	if len(violations) > 0 && c.Overrides()&record.OverrideOwners == 0 {
		r[i] = record.Result{Status: record.Refused, Cause: record.CauseGuard, Reason: violations[0].Reason}
	}
}
