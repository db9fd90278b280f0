package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// A DHCP server registers its clients, the *hosts*, by DNS UPDATE. A zone file usually lacks them,
// so replacing a zone by its file would remove them. The write path therefore previews such a
// replacement, and refuses it if it *harms* a host: if it removes or changes its records. A change
// that overrides owners passes.

// maxNamedHosts is the maximum number of hosts that a refusal names. A dry run lists more.
const maxNamedHosts = 50

// harmedHost is a host that a file would remove or change.
type harmedHost struct {
	name   record.Name
	record record.InView // one of its records that the file affects
}

func (h harmedHost) String() string {
	if h.record.View == "" {
		return h.name.WithoutDot()
	}
	return h.name.WithoutDot() + "@" + h.record.View
}

// refuseRemovedHosts adds the changes to refused that replace a zone by a file, and would remove or change
// DHCP hosts without overriding owners.
func (w *writePath) refuseRemovedHosts(ctx context.Context, to destination, changes []record.Change, refused refusals) {
	if !operator.InputOf(ctx).IsZoneFile {
		return
	}
	view := to.view()
	defer view.Close()

	var finder *hosts.Finder // reads all rules, which most parts of a load do not need
	for i := range changes {
		zone, ok := replacedZone(view, &changes[i])
		if _, isRefused := refused[i]; isRefused || !ok {
			continue
		}
		if finder == nil {
			finder = hosts.In(view)
		}

		harmed := w.findHarmedHosts(ctx, view, finder, zone, changes[:i+1])
		if len(harmed) == 0 {
			continue
		}

		listViolations(to, hostViolations(view, zone, &changes[i], harmed))
		if commitsLoad(&changes[i]) && changes[i].Marked(record.OpConfirm) {
			refused[i] = record.Result{Status: record.Refused, Cause: record.CauseGuard, Reason: cannotUndoHosts}
		}
		refused.addUnlessOverridden(i, &changes[i], describeHarmedHosts(harmed))
	}
}

// cannotUndoHosts refuses a load whose automatic undo would report success, and yet leave the harm.
const cannotUndoHosts = "the load removes or changes DHCP hosts, which its undo would not bring back; " +
	"keep them with `eider zone sync`, or repeat it without a confirmation timeout"

func commitsLoad(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind == record.OpLoadCommit })
}

// replacedZone returns the existing zone whose records a change writes. A file has one zone.
func replacedZone(view *store.View, c *record.Change) (zone record.Zone, ok bool) {
	for i := range c.Ops {
		switch op := &c.Ops[i]; {
		case op.Kind == record.OpLoadCommit:
			return view.FindZone(op.Name)
		case op.Kind.ChangesRecords():
			return view.FindZone(op.Zone)
		}
	}
	return zone, false
}

// findHarmedHosts returns the hosts that the last of some changes removes or changes.
func (w *writePath) findHarmedHosts(
	ctx context.Context, view *store.View, finder *hosts.Finder, zone record.Zone, changes []record.Change,
) (harmed []harmedHost) {
	z := finder.Current(zone.Apex)
	if !z.MayHaveHosts() {
		return nil
	}

	names := namesAtRisk(view, finder, zone, &changes[len(changes)-1])
	if len(names) == 0 {
		return nil
	}

	preview, err := w.previewReplacement(ctx, view, changes)
	if err != nil { // the changes fail for the same reason
		return nil
	}
	replaced, _ := preview.FindZone(zone.Apex)

	for _, name := range names {
		before := hosts.WrittenAt(view, zone, name)
		after := hosts.WrittenAt(preview, replaced, name)
		for _, r := range z.Harmed(name, before, after) {
			harmed = append(harmed, harmedHost{name, r})
		}
	}
	return harmed
}

// namesAtRisk returns the names that a change writes, and at which the zone may have hosts. Only a load
// needs a search of the whole zone.
func namesAtRisk(view *store.View, finder *hosts.Finder, zone record.Zone, c *record.Change) (names []record.Name) {
	z := finder.Current(zone.Apex)
	isKnown := map[record.Name]bool{}
	consider := func(name record.Name) {
		if isKnown[name.Lower()] {
			return
		}
		isKnown[name.Lower()] = true

		if len(z.Harmed(name, hosts.WrittenAt(view, zone, name), nil)) > 0 { // nil stands for the loss of all records of the name
			names = append(names, name)
		}
	}

	if commitsLoad(c) {
		for name := range z.Candidates(view.RRsets(zone.ID, "")) {
			consider(name)
		}
		return names
	}

	for i := range c.Ops {
		if op := &c.Ops[i]; op.Kind.ChangesRecords() {
			consider(op.Name)
		}
	}
	return names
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

// hostViolations returns the violations that a dry run lists for some hosts. It omits those of
// other owners, which the state machine lists.
func hostViolations(view *store.View, zone record.Zone, c *record.Change, harmed []harmedHost) (violations []store.Violation) {
	writer, _ := c.Writer() // the state machine refuses an invalid marker
	for _, h := range harmed {
		v := store.Violation{
			Kind: record.OverrideOwners, Zone: zone.Apex, Name: h.name, Type: record.TypeView, Reason: describeHarmedHosts([]harmedHost{h}),
		}
		if h.record.View == "" {
			ownership := view.OwnershipsOf(zone.Apex, h.name, h.record.Type).Of(h.record.Type, h.record.RData)
			if ownership.Excludes(writer.ID) {
				continue
			}
			v.Type = h.record.Type
			v.Owner = ownership.Owner
		}
		violations = append(violations, v)
	}
	return violations
}

func describeHarmedHosts(harmed []harmedHost) string {
	var names []string
	for _, h := range harmed {
		names = append(names, h.String())
	}
	return fmt.Sprintf("cannot remove or change %s that a DHCP server may have registered: %s; "+
		"keep the hosts with `eider zone sync`, or replace them with --force=owner",
		phrase.Count(len(names), "host"), phrase.ListFirst(names, maxNamedHosts, ", "))
}

// listViolations passes violations of owners to a dry run, which lists them even if the change overrides them.
func listViolations(to destination, violations []store.Violation) {
	if lister, ok := to.proposer.(interface{ AddViolation(store.Violation) }); ok {
		for _, v := range violations {
			lister.AddViolation(v)
		}
	}
}

// addUnlessOverridden refuses the change c, which has the index i, unless it overrides owners.
func (r refusals) addUnlessOverridden(i int, c *record.Change, reason string) {
	if c.Overrides()&record.OverrideOwners == 0 {
		r[i] = record.Result{Status: record.Refused, Cause: record.CauseGuard, Reason: reason}
	}
}
