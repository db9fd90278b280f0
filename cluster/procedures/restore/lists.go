package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// savedLists returns the lists of a step from which the restore takes entries.
func (cs *clusterSteps) savedLists(step settinglist.RestoreStep) (lists []*settinglist.Kind) {
	for kind := range settinglist.Kinds() {
		if isListOfGrants(kind) && !cs.restoresGrants() {
			continue
		}
		if kind.Restore == step && len(maps.Collect(kind.Values(cs.view))) > 0 {
			lists = append(lists, kind)
		}
	}
	return lists
}

// isListOfGrants reports whether a list has entries that end when an operator locks a client out.
func isListOfGrants(kind *settinglist.Kind) bool {
	lists := []record.Setting{record.SettingKeys, record.SettingRules, record.SettingKeytab, record.SettingConnection}
	return slices.Contains(lists, kind.First)
}

// replacesViews reports whether the views and the GeoIP database of the backup replace those of the
// cluster. That can give clients the records of a view from which they were removed.
func (insp *inspection) replacesViews() bool {
	return insp.isWhole && (!insp.isOwnBackup || insp.opts.Exact)
}

// addsOnlyMissing reports whether the restore leaves the existing entries of a list alone.
func (insp *inspection) addsOnlyMissing(kind *settinglist.Kind) bool {
	if kind.First == record.SettingView {
		return !insp.replacesViews()
	}
	return kind.Restore == settinglist.WithCredentials || (isListOfGrants(kind) && !insp.opts.Exact)
}

// selectedViews shows the settings of the backup with only some of its views.
type selectedViews struct {
	saved  *store.View
	isUsed map[string]bool
}

// Setting implements settinglist.Reader.
func (s selectedViews) Setting(id record.Setting) []byte {
	value := s.saved.Setting(id)
	if id < record.SettingView || id >= record.SettingView+record.MaxViews {
		return value
	}
	if v, ok := record.DecodeClientView(value); !ok || !s.isUsed[v.Name] {
		return nil
	}
	return value
}

// selectedSettings returns the settings from which lists are restored. A restore without grants omits
// the views for which its zones have no records.
func (insp *inspection) selectedSettings() settinglist.Reader {
	if insp.restoresGrants() {
		return insp.view
	}
	return selectedViews{insp.view, insp.usedViews()}
}

// checkRemovedViews returns an error if the zones need views that the cluster has removed since its backup.
// With its clients, such a view lets them back in. Without them, they would see the names that it hides.
func (insp *inspection) checkRemovedViews(current *store.View) error {
	if !insp.isOwnBackup || insp.restoresGrants() || insp.opts.Force {
		return nil
	}

	missing := insp.usedViews()
	for _, v := range zoneconfig.ClientViews(current) {
		delete(missing, v.Name)
	}
	if len(missing) == 0 {
		return nil
	}

	names := slices.Sorted(maps.Keys(missing))
	return fmt.Errorf("nothing was changed: the zones have records for views that were removed since the backup: %s; "+
		"add --force to bring them back with their former clients, or first define their clients: %s",
		strings.Join(names, " "), suggest.Command("eider view set %v PREFIX", names[0]))
}

// usedViews returns the names of the views for which the selected zones have records.
func (s *source) usedViews() map[string]bool {
	names := map[string]bool{}
	for _, zone := range s.zones {
		for set := range s.view.RRsets(zone.ID, "") {
			if set.Type != record.TypeView {
				continue
			}
			for _, data := range set.Data {
				inView, _ := record.SplitInView(data) // the store has validated it
				names[inView.View] = true
			}
		}
	}
	return names
}

// restoreLists restores the lists of a step.
func (cs *clusterSteps) restoreLists(ctx context.Context, step settinglist.RestoreStep) error {
	for _, kind := range cs.savedLists(step) {
		var failures []error
		err := cs.applyPlan(ctx, kind.Plural, func(current *store.View) ([]record.Change, error) {
			plan := kind.PlanRestore(current, cs.selectedSettings(), cs.addsOnlyMissing(kind))
			if cs.isTest { // they concern a cluster that stays
				plan.Warnings = nil
			}
			for _, warning := range plan.Warnings {
				cs.out.Noticef("restore: warning: %s", warning)
			}
			failures = plan.Errors
			return plan.Changes, nil
		})
		if err != nil {
			failures = append(failures, err)
		}
		if len(failures) > 0 && step == settinglist.BeforeZones {
			return failures[0]
		}
		for _, err := range failures {
			cs.failures++
			cs.out.Noticef("restore: %v", err)
		}
	}
	return nil
}

// restoreClusterSettings restores the values of `eider config set`.
func (cs *clusterSteps) restoreClusterSettings(ctx context.Context) error {
	return cs.applyPlan(ctx, replicated.Plural, func(current *store.View) ([]record.Change, error) {
		change, err := replicated.Restore(current, cs.view, cs.opts.Exact)
		if len(change.Ops) == 0 {
			return nil, err
		}
		return []record.Change{change}, err
	})
}

// restoreGeoIP restores the GeoIP database. If views stay, it only adds a missing one that the zones need.
func (cs *clusterSteps) restoreGeoIP(ctx context.Context) error {
	packed, err := geoip.LoadPacked(cs.view)
	if err != nil || packed == nil {
		return err
	}
	if !cs.restoresGrants() {
		isUsed := cs.usedViews()
		needsGeoIP := func(v record.ClientView) bool { return isUsed[v.Name] && len(v.Locations()) > 0 }
		if !slices.ContainsFunc(zoneconfig.ClientViews(cs.view), needsGeoIP) {
			return nil
		}
	}

	return cs.retryWithoutLeader(ctx, func() error {
		if !cs.replacesViews() {
			has, err := cs.node.HasGeoIP(ctx)
			if has || err != nil {
				return err
			}
		}
		cs.changedMore = true
		_, err := client.RouteSetGeoIP.Call(ctx, cs.node, nil, packed)
		return err
	})
}
