package zoneload

import (
	"context"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// FileZone is a zone that was read from a file.
type FileZone struct {
	Path    string
	Apex    record.Name // as written
	Content *draft.Content
	Lenient bool // due to Loader.Lenient or the format of the file

	IsTransfer bool // see Traits

	marked *[]zonefile.RR // a pointer keeps the type comparable
}

// Marked returns the records that a dump marks with an owner or a lease. Files with marks have one zone.
func (z *FileZone) Marked() []zonefile.RR {
	if z.marked == nil {
		return nil
	}
	return *z.marked
}

// Read validates sources like Load, but passes their zones to each instead of proposing them. For an
// invalid file, each gets the error. Files must have an SOA record. Read stops at the first error
// of each.
func (l *Loader) Read(ctx context.Context, sources []Source, each func(FileZone, error) error) error {
	run := l.newRun(nil)
	run.reader.NeedsSOA = true
	return run.forEachFile(ctx, sources, func(f *readFile) error {
		zones, err := run.zonesOf(f)
		if err != nil {
			return each(FileZone{Path: f.source.Path}, err)
		}
		for _, z := range zones {
			if err := each(z, nil); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

// zonesOf returns the zones of a file, and reports its warnings.
func (r *loadRun) zonesOf(f *readFile) ([]FileZone, error) {
	src := f.source
	sum := f.summary
	if f.err != nil {
		return nil, f.err
	}

	lenient := r.Lenient || sum.Form == zonefile.Legacy
	if err := errors.Join(r.reader.checkDigests(f.parsedFile), f.loadErrors(lenient)); err != nil {
		return nil, err
	}
	r.reader.reportFindings(f.parsedFile)

	zones := make([]FileZone, len(sum.Apexes))
	contents := map[record.Name]*draft.Content{}
	for i, apex := range sum.Apexes {
		zones[i] = FileZone{src.Path, apex, draft.New(apex, draft.Bounds{}), lenient, f.traits().IsTransfer, &f.marked}
		contents[apex.Lower()] = zones[i].Content
	}

	err := f.records.each(src.Path, r.reader.options(src), func(rr draft.Record) error {
		for name := rr.Name.Lower(); ; name = name.Parent() {
			if content, ok := contents[name]; ok {
				return content.Add(rr.Name, rr.Type, rr.TTL, rr.Data)
			}
			if name == record.Root {
				return fmt.Errorf("%s is outside the zones of this file", rr.Name)
			}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", src.Path, err)
	}

	for i := range zones {
		if err := zones[i].Content.Check(); err != nil {
			return nil, fmt.Errorf("%s: %w", src.Path, err)
		}
	}
	return zones, nil
}

// loadErrors returns the findings of the full check for which the cluster would refuse the file.
func (f *readFile) loadErrors(lenient bool) error {
	if f.report == nil || lenient {
		return nil
	}
	var errs []error
	for _, finding := range f.report.Findings {
		if finding.Fatal && !finding.Loads {
			errs = append(errs, errors.New(finding.String()))
		}
	}
	return errors.Join(errs...)
}
