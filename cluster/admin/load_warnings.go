package admin

import (
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// maxChecked is the maximum number of records in a file that is checked as a whole. The check needs
// about 50 MB.
const maxChecked = 100_000

// reportFindings emits the warnings about a file: those of the full check, or those of the parser
// and of nameChecker.
func (r *loadRun) reportFindings(f *readFile) {
	omitted := 0
	if r.Check && r.IfAbsent && f.summary.Records <= maxChecked { // read did not check these files
		if report, err := zonefile.Check(f.source.Path, f.source.options(r.Lenient)); err == nil {
			f.report = &report
		}
	}
	if f.report != nil {
		for _, finding := range f.report.Findings {
			r.Warn(zonefile.Warning{File: finding.File, Line: finding.Line, Column: finding.Column, What: finding.What})
		}
		omitted = f.report.More
	} else {
		for _, w := range f.warnings {
			r.Warn(w)
		}
		omitted = f.summary.Warnings - len(f.warnings)
	}
	if omitted > 0 {
		r.Warn(zonefile.Warning{File: f.source.Path, What: fmt.Sprintf("and %d more", omitted)})
	}
	if f.report == nil {
		f.names.report(r.Warn, r.Lenient && f.summary.Form != zonefile.Ancestor)
	}
}

// checkSOA refuses a file without an SOA record if it would replace an existing zone. Files in the
// original format may lack the SOA record, which is then generated.
func (r *loadRun) checkSOA(src Source, sum zonefile.Summary) error {
	for _, apex := range sum.Apexes {
		delete(r.synthesizedSOA, apex.Lower())
	}
	if r.IfAbsent {
		return nil // existing zones are not replaced
	}
	for _, rr := range sum.Synthesized {
		if rr.Type != record.TypeSOA {
			continue
		}
		apex := rr.Owner.Lower()
		if r.versionOf(apex).Exists {
			return NoSOA(src.Path, rr.Owner)
		}
		r.synthesizedSOA[apex] = true
	}
	return nil
}

// NoSOA returns the error for a file that would replace a zone, but contains only some of its
// records.
func NoSOA(path string, apex record.Name) error {
	return fmt.Errorf("%s: no SOA record: the file would replace the whole zone %s; to add its records, use: eider record add -f %s", path, apex, path)
}
