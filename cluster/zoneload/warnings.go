package zoneload

import (
	"fmt"

	"github.com/eider-dns/eider/store/phrase"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/wire"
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
		r.Warn(zonefile.Warning{File: f.source.Path, What: phrase.AndMore("", omitted)})
	}
	if f.report == nil {
		f.names.report(r.Warn, r.Lenient && f.summary.Form != zonefile.Legacy)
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
	return fmt.Errorf("%s: no SOA record: the file would replace the whole zone %s; to add its records, use: %s",
		path, apex, suggest.Command("eider record add -f=%v", path))
}

// nameChecker warns about names that other servers reject: a CNAME next to other data, which a
// lenient load accepts, too many records of a type for BIND, and records that PowerDNS refuses. It
// compares only consecutive records with the same owner, so it needs no memory. `zone check` finds
// all cases.
type nameChecker struct {
	path string
	next func(zonefile.RR) error
	apex record.Name // empty before the SOA record

	owner            record.Name
	cname, otherData bool
	cnameReported    bool
	lastType         record.Type // type of the previous record
	count            int         // number of consecutive records of that type

	warnings []nameWarning
	omitted  int
}

// nameWarning is a warning of a nameChecker.
type nameWarning struct {
	zonefile.Warning
	isAboutCNAME bool // a CNAME is next to other data
}

// maxNameWarnings is the maximum number of these warnings per file.
const maxNameWarnings = 100

func (w *nameChecker) add(rr zonefile.RR) error {
	if !rr.Owner.Equal(w.owner) {
		w.owner = rr.Owner
		w.cname = false
		w.otherData = false
		w.cnameReported = false
		w.count = 0
	}

	if rr.Type != w.lastType {
		w.lastType = rr.Type
		w.count = 0
	}
	w.count++
	if w.count == zonefile.MaxRecordsPerType+1 && rr.Type != record.TypeRRSIG {
		w.warn(rr, zonefile.TooManyRecords(rr.Owner, rr.Type))
	}

	if f := wire.CheckPowerDNS(rr.Owner, rr.Type, rr.Data); f != nil {
		w.warn(rr, f.Error())
	}

	if rr.Type == record.TypeSOA {
		w.apex = rr.Owner
	}
	if w.apex != "" {
		if mistake := zonefile.LikelyMistake(w.apex, rr.Owner, rr.Type, rr.Data, nil); mistake != "" {
			w.warn(rr, mistake)
		}
	}

	switch rr.Type {
	case record.TypeCNAME:
		w.cname = true
	case record.TypeRRSIG, record.TypeNSEC, record.TypeNSEC3: // allowed next to a CNAME (RFC 4034 section 4)
	default:
		w.otherData = true
	}
	if w.cname && w.otherData && !w.cnameReported {
		w.cnameReported = true
		w.warnAboutCNAME(rr)
	}
	return w.next(rr)
}

func (w *nameChecker) warn(rr zonefile.RR, message string) {
	w.collect(nameWarning{Warning: w.warningAt(rr, message)})
}

func (w *nameChecker) warnAboutCNAME(rr zonefile.RR) {
	message := fmt.Sprintf("%s has a CNAME and other data; both are stored", rr.Owner)
	w.collect(nameWarning{Warning: w.warningAt(rr, message), isAboutCNAME: true})
}

func (w *nameChecker) warningAt(rr zonefile.RR, message string) zonefile.Warning {
	return zonefile.Warning{File: w.path, Line: rr.Line, Column: rr.Column, What: message}
}

func (w *nameChecker) collect(warning nameWarning) {
	if len(w.warnings) == maxNameWarnings {
		w.omitted++
		return
	}
	w.warnings = append(w.warnings, warning)
}

// report emits the warnings. Warnings about CNAMEs are included only if cnames is set.
func (w *nameChecker) report(warn func(zonefile.Warning), cnames bool) {
	for _, f := range w.warnings {
		if cnames || !f.isAboutCNAME {
			warn(f.Warning)
		}
	}
	if w.omitted > 0 {
		warn(zonefile.Warning{File: w.path, What: fmt.Sprintf("%d more warnings of this kind", w.omitted)})
	}
}
