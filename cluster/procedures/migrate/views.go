package migrate

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// viewTask is the import state of one view.
type viewTask struct {
	record.ClientView
	exists bool
}

func sortedPrefixes(list []netip.Prefix) []netip.Prefix {
	return slices.SortedFunc(slices.Values(list), netip.Prefix.Compare)
}

func (v *viewTask) String() string {
	return strings.Join(append([]string{v.Name}, v.Clients()...), " ")
}

// compareViews compares the views of the plan with those of the cluster, and blocks the import if clients
// would get the wrong records.
func (im *Importer) compareViews(ctx context.Context) error {
	if len(im.Plan.Views) == 0 {
		return nil
	}
	var existing []zoneconfig.CountedClientView
	if im.Node != nil {
		var err error
		if existing, err = client.RouteViews.Call(ctx, im.Node, nil, client.NoBody{}); err != nil {
			return err
		}
	}

	for _, v := range im.Plan.Views {
		v.Keys = slices.DeleteFunc(slices.Clone(v.Keys), im.isConflictingViewKey)
		at := slices.IndexFunc(existing, func(other zoneconfig.CountedClientView) bool { return other.Name == v.Name })
		im.views = append(im.views, viewTask{ClientView: v, exists: at >= 0})
		if at >= 0 {
			im.blocker = cmp.Or(im.blocker, im.checkSameClients(v, existing[at].ClientView), im.checkSameKeys(v, existing[at].ClientView))
			continue
		}

		for _, other := range existing {
			im.blocker = cmp.Or(im.blocker, im.checkSeparate(v, other))
		}
	}
	return nil
}

// checkSameClients returns an error if a new zone has records for a view that has other clients in the cluster.
func (im *Importer) checkSameClients(v, existing record.ClientView) error {
	isSame := slices.Equal(sortedPrefixes(existing.Prefixes), sortedPrefixes(v.Prefixes)) &&
		slices.Equal(slices.Sorted(slices.Values(existing.Locations())), slices.Sorted(slices.Values(v.Locations())))
	if isSame || !im.addsRecordsTo(v.Name) {
		return nil
	}

	return fmt.Errorf("view %s exists in the cluster with different clients, and new zones have records for it; "+
		"give it the same clients with `eider view set` or in the configuration, or rename it there", v.Name)
}

// isConflictingViewKey reports whether an element of record.ClientView.Keys names a key that has another
// secret in the cluster. It would give the view to the wrong clients.
func (im *Importer) isConflictingViewKey(text string) bool {
	key, _ := record.ParseViewKey(text)
	return im.conflictingKey(key.Name) != nil
}

// checkSameKeys returns an error if an existing view lacks keys, so that their queries would get another
// version of a new zone. Without such a zone, it adds a remark.
func (im *Importer) checkSameKeys(v, existing record.ClientView) error {
	missing := slices.DeleteFunc(slices.Clone(v.Keys), func(key string) bool { return slices.Contains(existing.Keys, key) })
	if len(missing) == 0 {
		return nil
	}

	existing.Keys = slices.Concat(existing.Keys, missing)
	command := suggest.Command("eider view set %v %v", v.Name, existing.Clients())
	if slices.ContainsFunc(im.Plan.Views, func(other record.ClientView) bool { return im.addsRecordsTo(other.Name) }) {
		return fmt.Errorf("view %s exists in the cluster without the keys that select it, and new zones differ by view; "+
			"add missing keys with `eider key add`, and run `%s`", v.Name, command)
	}

	im.Plan.NotImported(plan.Location{File: "the cluster"}, "`"+command+"`, unless you have removed them",
		"the existing view %s lacks keys that select it on the old server", v.Name)
	return nil
}

// addsRecordsTo reports whether a new zone has a version of its own in a view.
func (im *Importer) addsRecordsTo(view string) bool {
	return slices.ContainsFunc(im.tasks, func(task task) bool {
		isCreated := (!task.exists || task.completesSigning) && task.err == nil
		return isCreated && slices.ContainsFunc(task.zone.InViews, func(in plan.InView) bool { return in.View == view })
	})
}

// checkSeparate returns an error if a new view and an existing one compete for clients. A client is in
// one view for all zones, so it would lose the records of the view with the shorter prefix.
func (im *Importer) checkSeparate(v record.ClientView, existing zoneconfig.CountedClientView) error {
	for _, location := range v.Locations() {
		if slices.Contains(existing.Locations(), location) {
			return viewConflict(location, existing.Name, v.Name)
		}
	}

	for _, key := range v.ViewKeys() {
		if existing.NamesKey(key.Name) && (!im.importsView(existing.Name) || slices.Contains(existing.Keys, key.String())) {
			return viewConflict(record.KeyWord+key.String(), existing.Name, v.Name)
		}
	}

	for _, added := range v.Prefixes {
		for _, present := range existing.Prefixes {
			if added == present {
				return viewConflict(added.String(), existing.Name, v.Name)
			}
			if !added.Overlaps(present) || im.importsView(existing.Name) {
				continue
			}

			losesRecords := existing.Names > 0
			if added.Bits() < present.Bits() {
				losesRecords = im.addsRecordsTo(v.Name)
			}
			if losesRecords {
				arguments := strings.Fields((&viewTask{ClientView: v}).String())
				return fmt.Errorf("%v of view %s overlaps %v of the existing view %s, and in all zones a client gets only the view of "+
					"the longer prefix; separate the networks, or accept that with `%s`, and repeat the import",
					added, v.Name, present, existing.Name, suggest.Command("eider view set %v", arguments))
			}
		}
	}
	return nil
}

func (im *Importer) importsView(name string) bool {
	return slices.ContainsFunc(im.Plan.Views, func(v record.ClientView) bool { return v.Name == name })
}

func viewConflict(clients, existing, imported string) error {
	return fmt.Errorf("clients in %s belong to the existing view %s and to the imported view %s; "+
		"run `eider view set` or `eider view remove` first",
		clients, existing, imported)
}

// checkViewUpdates removes the rules for updates into a view that the cluster would refuse, and reports
// the limits of the others. existing are the rules of the cluster.
func (im *Importer) checkViewUpdates(task *task, existing []access.Rule) {
	z := task.zone
	updatesView := func(r access.Rule) bool { return r.UpdatesView() }
	hasOwnKey := func(r access.Rule) bool {
		limitsKey := func(other access.Rule) bool { return other.Own && other.Key == r.Key }
		return r.UpdatesView() && r.Key != "" && slices.ContainsFunc(existing, limitsKey)
	}

	if task.keys != nil || (task.Signed && !z.Unsigned) {
		im.Plan.CloseUpdates(z, updatesView, "a separate zone for these names", "updates into a view are refused, since the zone is signed")
	}
	im.Plan.CloseUpdates(z, hasOwnKey, "another key", "updates into a view are refused for a key that has a rule with --own in the cluster")

	if slices.ContainsFunc(z.Rules, updatesView) {
		im.Plan.ZoneRemark(z, access.Update, plan.Remark{
			Code: "updates_limited", Instead: "a separate zone for the hosts of a view",
			What: "updates into a view cannot change the records that it shares with the default ones, or delete a name that has " +
				"default records",
		})
	}
}

// addViews creates the views. They must exist before their records.
func (im *Importer) addViews(ctx context.Context) error {
	for _, v := range im.views {
		if v.exists {
			continue
		}
		err := im.retry(ctx, func(ctx context.Context) error {
			_, err := client.RouteSetView.Call(ctx, im.Node, nil, v.ClientView)
			return err
		})
		if err != nil {
			return fmt.Errorf("view %s: %w", v.Name, err)
		}
		im.result.Views++
	}
	return nil
}
