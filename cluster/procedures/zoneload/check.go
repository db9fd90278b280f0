package zoneload

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// CheckFile checks a whole zone file and reports all findings. It returns an error if the file
// cannot be read or contains the wrong zone.
func CheckFile(src Source, lenient bool) (zonefile.Report, error) {
	reader := Reader{Lenient: lenient}
	file, err := reader.check(src, nil)
	return *file.report, err
}

// check is parse, the full check and the check of digests, for a file that fits into memory. Errors
// in the text are only in the report.
func (r *Reader) check(src Source, emit func(zonefile.RR) error) (file *parsedFile, err error) {
	var report zonefile.Report
	file = &parsedFile{source: src, report: &report}
	report, err = zonefile.CheckEach(src.Path, r.options(src), file.observe(emit))
	file.summary = report.Summary
	if err != nil || report.Errors() > 0 {
		return file, err
	}
	if err := r.checkApexes(file); err != nil {
		return file, err
	}

	found, err := r.verifyDigests(file)
	for _, f := range found {
		report.Findings = append(report.Findings, zonefile.Finding{
			Fatal:  f.mismatch && !r.Lenient,
			File:   f.record.File,
			Line:   f.record.Line,
			Column: f.record.Column,
			What:   f.err.Error(),
		})
	}
	return file, err
}

// ReadSource reads a zone file record by record in bounded memory. It returns the error that would
// prevent loading it.
func ReadSource(src Source, lenient bool) error {
	reader := Reader{Lenient: lenient}
	return reader.Read(src, nil)
}

// EachRecord passes each record of a zone file to emit, with the apex of its zone. It reads the
// file twice, since the zones are known only at the end.
func EachRecord(src Source, emit func(apex record.Name, rr zonefile.RR) error) error {
	reader := Reader{Lenient: true}
	file, err := reader.parse(src, nil)
	if err != nil {
		return err
	}
	_, err = zonefile.ReadFile(src.Path, reader.options(src), func(rr zonefile.RR) error {
		apex, ok := file.summary.ApexOf(rr.Name)
		if !ok {
			return nil // loading skips it, too
		}
		return emit(apex, rr)
	})
	return err
}

// GuardViolations returns the conditions of a guard that the zones of a file violate. It cannot
// check limits on removals, which depend on the existing zones.
func GuardViolations(src Source, g *record.Guard) (violations []string, err error) {
	type place struct {
		apex record.Name
		rule int
	}
	satisfied := make(map[place]bool)
	var apexes []record.Name
	err = EachRecord(src, func(apex record.Name, rr zonefile.RR) error {
		if rr.Type == record.TypeSOA {
			apexes = append(apexes, apex)
		}
		for i := range g.Keeps {
			if r := &g.Keeps[i]; slices.Contains(r.Types, rr.Type) && rr.Name.Equal(r.Under(apex)) {
				satisfied[place{apex, i}] = true
			}
		}
		return nil
	})
	for _, apex := range apexes {
		for i := range g.Keeps {
			if !satisfied[place{apex, i}] {
				violations = append(violations, fmt.Sprintf("%s has no records for the guard condition %q", apex, g.Keeps[i].Text))
			}
		}
	}
	return violations, err
}
