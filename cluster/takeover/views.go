package takeover

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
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
	words := []string{v.Name}
	for _, p := range v.Prefixes {
		words = append(words, p.String())
	}
	return strings.Join(words, " ")
}

// compareViews compares the views of the plan with those of the cluster. An existing view of the
// same name with other clients blocks the import, since it would expose records to them.
func (t *Importer) compareViews(ctx context.Context) error {
	if len(t.Plan.Views) == 0 {
		return nil
	}
	var existing []zoneconfig.CountedView
	if t.Node != nil {
		level, err := t.Node.FeatureLevel(ctx)
		if err != nil {
			return err
		}
		if level < record.ViewsLevel {
			t.blocker = fmt.Errorf("views need feature level %d, and the cluster is at %d; "+
				"upgrade all nodes, then run `eider cluster upgrade finish`",
				record.ViewsLevel, max(level, 1))
		} else if existing, err = client.RouteViews.Call(ctx, t.Node, nil, client.NoBody{}); err != nil {
			return err
		}
	}
	for _, v := range t.Plan.Views {
		task := viewTask{ClientView: v}
		for _, other := range existing {
			switch {
			case other.Name != v.Name:
				for _, p := range v.Prefixes {
					if slices.Contains(other.Prefixes, p) {
						t.blocker = viewConflict(p.String(), other.Name, v.Name)
					} else if slices.ContainsFunc(other.Prefixes, p.Overlaps) && !t.importsView(other.Name) {
						t.Plan.Difference(plan.Location{File: "the cluster"}, "`eider view set`, to separate the networks",
							"%v of view %s overlaps the existing view %s; in all zones, a client gets only the view of the longer prefix",
							p, v.Name, other.Name)
					}
				}
				for _, p := range v.Locations() {
					if slices.Contains(other.Locations(), p) {
						t.blocker = viewConflict(p, other.Name, v.Name)
					}
				}
			case slices.Equal(sortedPrefixes(other.Prefixes), sortedPrefixes(v.Prefixes)) &&
				slices.Equal(slices.Sorted(slices.Values(other.Locations())), slices.Sorted(slices.Values(v.Locations()))):
				task.exists = true
			default:
				t.blocker = fmt.Errorf("view %s exists in the cluster with different clients; "+
					"run `%s` first, or rename the view in the configuration", v.Name, suggest.Command("eider view remove %v", v.Name))
			}
		}
		t.views = append(t.views, task)
	}
	return nil
}

func (t *Importer) importsView(name string) bool {
	return slices.ContainsFunc(t.Plan.Views, func(v record.ClientView) bool { return v.Name == name })
}

func viewConflict(clients, existing, imported string) error {
	return fmt.Errorf("clients in %s belong to the existing view %s and to the imported view %s; "+
		"run `eider view set` or `eider view remove` first",
		clients, existing, imported)
}

// addViews creates the views. They must exist before their records.
func (t *Importer) addViews(ctx context.Context) error {
	for _, v := range t.views {
		if v.exists {
			continue
		}
		err := t.retry(ctx, func(ctx context.Context) error {
			_, err := client.RouteSetView.Call(ctx, t.Node, nil, v.ClientView)
			return err
		})
		if err != nil {
			return fmt.Errorf("view %s: %w", v.Name, err)
		}
		t.result.Views++
	}
	return nil
}
