package zoneload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
)

// PreviewLoad returns the error with which an empty cluster would refuse a zone file. It assumes that
// the views of the file exist. It needs no node, and holds the zones of the file in memory.
func PreviewLoad(ctx context.Context, src Source, lenient bool) error {
	_, err := ExamineFile(ctx, src, lenient, &record.Guard{})
	return err
}

// ExamineFile is like PreviewLoad, and also returns the findings that CheckFile lacks, for zones with the guard g.
func ExamineFile(ctx context.Context, src Source, lenient bool, g *record.Guard) (found []diagnose.Finding, err error) {
	state := apply.NewEmptyPreview()
	loader := Loader{Proposer: &emptyCluster{state: state}, Lenient: lenient, Strict: true}
	if len(g.Keeps) > 0 { // GuardViolations reports missing records
		loader.Settings = func(apex record.Name) []record.Op {
			set := record.SetZoneSettingOp(apex, record.ZoneGuard, g.Encode())
			return []record.Op{set, record.OverrideAllOp()}
		}
	}
	err = loader.Load(ctx, []Source{src}, func(Loaded) {})
	if errors.Is(err, ErrRefused) {
		err = fmt.Errorf("%s: %w", src.Path, err)
	}
	if err != nil {
		return nil, err
	}
	view := store.ViewOfPreview(state)
	defer view.Close()
	for zone := range view.Zones() {
		inZone, _ := diagnose.Examine(view, zone.Apex, diagnose.InFile, time.Now())
		found = append(found, inZone...)
	}
	return found, nil
}

// emptyCluster is a Proposer that applies changes to a private state.
type emptyCluster struct {
	mu    sync.Mutex
	state *apply.Preview
	views []string // names of the defined views
}

func (c *emptyCluster) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range changes {
		for _, op := range changes[i].Ops {
			if err := c.defineViews(ctx, &op); err != nil {
				return nil, err
			}
		}
	}
	return c.state.Propose(ctx, changes)
}

// defineViews defines the views that an op refers to.
func (c *emptyCluster) defineViews(ctx context.Context, op *record.Op) error {
	if op.Type != record.TypeView {
		return nil
	}
	for _, data := range op.Data {
		v, ok := record.SplitInView(data)
		if !ok || slices.Contains(c.views, v.View) || len(c.views) == record.MaxViews {
			continue
		}
		value, err := json.Marshal(record.ClientView{Name: v.View})
		if err != nil {
			return err
		}
		define := record.SetSettingOp(record.SettingView+record.Setting(len(c.views)), value)
		if _, err := c.state.Propose(ctx, []record.Change{{Ops: []record.Op{define}}}); err != nil {
			return err
		}
		c.views = append(c.views, v.View)
	}
	return nil
}
