package zoneload

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// adaptToZone changes the records of a file for the zone that it replaces: it completes a transfer, and
// skips the records of a dump whose leases have ended. It returns the effect of the marks.
func (r *loadRun) adaptToZone(ctx context.Context, f *readFile) (*MarkPlan, error) {
	traits := f.traits()
	apex := f.summary.Apexes[0] // only the legacy format has several, and it has no marks or transfers

	if traits.IsTransfer && r.Current != nil && !r.IfAbsent {
		if err := r.completeTransfer(ctx, f, apex); err != nil {
			return nil, err
		}
	}
	if !traits.HasMarks() || r.PlanMarks == nil {
		return &MarkPlan{}, nil
	}

	plan, err := r.PlanMarks(ctx, apex, &traits)
	if err != nil {
		return nil, err
	}
	f.records.skipped = &plan.Ended
	return plan, nil
}

// completeTransfer replaces the records of f by the result of CompleteTransfer, if the zone needs that.
func (r *loadRun) completeTransfer(ctx context.Context, f *readFile, apex record.Name) error {
	current, generated, err := r.Current(ctx, apex)
	if err != nil || current == nil {
		return err
	}

	transfer := draft.New(apex, draft.Bounds{})
	err = f.records.each(f.source.Path, r.reader.options(f.source), func(rr draft.Record) error {
		return transfer.Add(rr.Name, rr.Type, rr.TTL, rr.Data)
	})
	if err != nil {
		return err
	}

	completed, err := CompleteTransfer(current, transfer, generated, func(format string, a ...any) {
		r.reader.warn(zonefile.Warning{File: f.source.Path, What: fmt.Sprintf(format, a...)})
	})
	if err != nil {
		return err
	}

	f.records.close()
	f.records = &recordBuffer{completed: completed}
	return nil
}

// reportMarks reports the warnings about the marks of a file that was loaded.
func (r *loadRun) reportMarks(src Source, marks *MarkPlan) {
	for _, text := range marks.Warnings {
		r.reader.warn(zonefile.Warning{File: src.Path, What: text})
	}
}
