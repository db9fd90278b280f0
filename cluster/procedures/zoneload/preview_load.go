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
	"github.com/eider-dns/eider/zonefile"
)

// PreviewLoad returns the error with which an empty cluster would refuse a zone file. It assumes that
// the views of the file exist. It needs no node, and holds the zones of the file in memory.
func PreviewLoad(ctx context.Context, src Source, lenient bool) error {
	run := newPreviewRun(apply.NewEmptyPreview(), lenient)
	return run.preview(ctx, run.read(ctx, src, false))
}

// Examined is the result of ExamineFile. If Report has errors, the other fields are empty.
type Examined struct {
	Report   zonefile.Report    // of CheckFile
	Refusal  error              // of PreviewLoad
	Findings []diagnose.Finding // about the loaded zones; they have no line
}

// ExamineFile is CheckFile and PreviewLoad in one pass over a file, for zones with the guard g.
func ExamineFile(ctx context.Context, src Source, lenient bool, g *record.Guard) (out Examined, err error) {
	state := apply.NewEmptyPreview()
	run := newPreviewRun(state, lenient)
	if len(g.Keeps) > 0 { // GuardViolations reports missing records
		run.Settings = func(apex record.Name) []record.Op {
			set := record.SetZoneSettingOp(apex, record.ZoneGuard, g.Encode())
			return []record.Op{set, record.OverrideAllOp()}
		}
	}

	f := new(readFile)
	f.parsedFile, err = run.reader.check(src, run.collect(ctx, f, false))
	defer f.records.close()
	out.Report = *f.report
	if err != nil || out.Report.Errors() > 0 {
		return out, err
	}

	if out.Report.More > 0 { // an omitted finding may be an error of the parser
		f = run.read(ctx, src, false)
	}
	if out.Refusal = run.preview(ctx, f); out.Refusal != nil {
		return out, nil
	}

	view := store.ViewOfPreview(state)
	defer view.Close()
	for zone := range view.Zones() {
		inZone, _ := diagnose.Examine(view, zone.Apex, diagnose.InFile, time.Now())
		out.Findings = append(out.Findings, inZone...)
	}
	return out, nil
}

func newPreviewRun(state *apply.Preview, lenient bool) *loadRun {
	loader := Loader{Proposer: &emptyCluster{state: state}, Lenient: lenient, Strict: true}
	return loader.newRun(func(Loaded) {})
}

// preview loads a single file, and releases its records.
func (r *loadRun) preview(ctx context.Context, f *readFile) error {
	defer f.records.close()

	err := r.loadFile(ctx, f)
	if err == nil {
		err = r.zones.Flush(ctx)
	}
	if errors.Is(err, ErrRefused) {
		return fmt.Errorf("%s: %w", f.source.Path, err)
	}
	return err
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
