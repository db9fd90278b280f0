package zoneload

import (
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

// maxChecked is the maximum number of records in a file that is checked as a whole. The check needs
// about 50 MB.
const maxChecked = 100_000

// runFullCheck sets f.report if the file gets the full check and has not had it yet.
func (r *Reader) runFullCheck(f *parsedFile) {
	if !r.Check || f.report != nil || f.summary.Records > maxChecked {
		return
	}

	// If the file has been removed since, the warnings of the first pass remain.
	if report, err := zonefile.Check(f.source.Path, r.options(f.source)); err == nil {
		f.report = &report
	}
}

// reportFindings emits the warnings about a file: those of the full check, which include the
// parser's, or those of the parser and of nameChecker.
func (r *Reader) reportFindings(f *parsedFile) {
	if r.Warn == nil {
		return
	}
	if r.Part {
		r.reportParserWarnings(f)
		for _, w := range f.names.warnings {
			if r.Check && w.Code == zonefile.CodeLikelyMistake {
				r.reportFinding(w.Finding)
			}
		}
		return
	}

	r.runFullCheck(f)
	if f.report != nil {
		for _, finding := range f.report.Findings {
			r.reportFinding(finding)
		}
		r.reportOmitted(f, f.report.More)
		return
	}

	r.reportParserWarnings(f)
	reportsCNAMEs := r.Lenient && f.summary.Form != zonefile.Legacy
	for _, w := range f.names.warnings {
		if reportsCNAMEs || !w.isAboutCNAME {
			r.reportFinding(w.Finding)
		}
	}
	if f.names.omitted > 0 {
		r.warn(zonefile.Warning{File: f.source.name(), What: fmt.Sprintf("%d more warnings of this kind", f.names.omitted)})
	}
}

func (r *Reader) reportFinding(f zonefile.Finding) {
	isReportedForChange := f.Fatal || f.IsInZoneShow || f.Name != ""
	if !r.ForDifference || !isReportedForChange {
		r.warn(zonefile.Warning{File: f.File, Line: f.Line, Column: f.Column, What: f.What, Code: f.Code})
	}
}

func (r *Reader) reportParserWarnings(f *parsedFile) {
	for _, w := range f.warnings {
		r.warn(w)
	}
	r.reportOmitted(f, f.omitted)
}

func (r *Reader) reportOmitted(f *parsedFile, count int) {
	if count > 0 {
		r.warn(zonefile.Warning{File: f.source.name(), What: phrase.AndMore("", count)})
	}
}

func (r *Reader) warn(w zonefile.Warning) {
	if r.Warn != nil {
		r.Warn(w)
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
		apex := rr.Name.Lower()
		if r.versionOf(apex).Exists {
			return NoSOA(src.Path, rr.Name)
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
	apex record.Name // empty before the SOA record, except in a part of a zone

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
	zonefile.Finding
	isAboutCNAME bool // a CNAME is next to other data
}

// maxNameWarnings is the maximum number of these warnings per file.
const maxNameWarnings = 100

func (c *nameChecker) add(rr zonefile.RR) {
	if !rr.Name.Equal(c.owner) {
		c.owner = rr.Name
		c.cname = false
		c.otherData = false
		c.cnameReported = false
		c.count = 0
	}

	if rr.Type != c.lastType {
		c.lastType = rr.Type
		c.count = 0
	}
	c.count++
	if c.count == zonefile.MaxRecordsPerType+1 && rr.Type != record.TypeRRSIG {
		c.warn(rr, zonefile.TooManyRecords(rr.Name, rr.Type))
	}

	if f := interop.CheckPowerDNS(rr.Name, rr.Type, rr.Data); f != nil {
		c.warn(rr, f.Error())
	}

	if rr.Type == record.TypeSOA {
		c.apex = rr.Name
	}
	if c.apex != "" {
		if mistake := zonefile.LikelyMistake(c.apex, rr.Name, rr.Type, rr.Data, nil); mistake != "" {
			finding := findingAt(rr, mistake)
			finding.Code = zonefile.CodeLikelyMistake
			finding.Name = rr.Name
			c.collect(nameWarning{Finding: finding})
		}
	}

	switch rr.Type {
	case record.TypeCNAME:
		c.cname = true
	case record.TypeRRSIG, record.TypeNSEC, record.TypeNSEC3: // allowed next to a CNAME (RFC 4034 section 4)
	default:
		c.otherData = true
	}
	if c.cname && c.otherData && !c.cnameReported {
		c.cnameReported = true
		c.warnAboutCNAME(rr)
	}
}

func (c *nameChecker) warn(rr zonefile.RR, message string) {
	c.collect(nameWarning{Finding: findingAt(rr, message)})
}

func (c *nameChecker) warnAboutCNAME(rr zonefile.RR) {
	message := fmt.Sprintf("%s has a CNAME and other data; both are stored", rr.Name)
	c.collect(nameWarning{Finding: findingAt(rr, message), isAboutCNAME: true})
}

func findingAt(rr zonefile.RR, message string) zonefile.Finding {
	return zonefile.Finding{File: rr.File, Line: rr.Line, Column: rr.Column, What: message}
}

func (c *nameChecker) collect(warning nameWarning) {
	if len(c.warnings) == maxNameWarnings {
		c.omitted++
		return
	}
	c.warnings = append(c.warnings, warning)
}
