package zonefile

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/interop"
)

// MaxFindings is the maximum number of findings in a Report.
const MaxFindings = 1000

// MaxRecordsPerType is the default of max-records-per-type in BIND since 2024. BIND refuses to load
// or transfer a zone with a larger RRset.
const MaxRecordsPerType = 100

// TooManyRecords returns the warning for an RRset with more than MaxRecordsPerType records.
func TooManyRecords(owner record.Name, t record.Type) string {
	return fmt.Sprintf("%s has more than %d %s records; BIND rejects the zone unless its max-records-per-type is raised",
		owner, MaxRecordsPerType, TypeString(t))
}

// Finding is an error or warning reported by Check.
type Finding struct {
	Fatal        bool // an error, not a warning
	Loads        bool // the zone can be loaded despite the error, but resolvers may not find a name server
	IsInZoneShow bool // `eider zone show` and the response to a change report the same cause in their own words
	File         string
	Line, Column int
	What         string

	Code string      // one of the Code constants, or empty
	Name record.Name // of the record, for a finding with one of the codes below
}

// The values of Finding.Code. They never change.
const (
	CodeTargetIsAlias     = "target_is_alias"    // an NS, MX or SRV record points to a CNAME record
	CodeTargetMissing     = "target_missing"     // an MX or SRV record points to a name of the zone without an address
	CodeGlueMissing       = "glue_missing"       // a name server within a child zone has no address
	CodeDelegationInvalid = "delegation_invalid" // a wildcard has NS records, or a name has DS records without them
	CodeSOATimers         = "soa_timers"         // the zone would expire too early on secondaries
	CodeLikelyMistake     = "likely_mistake"     // see LikelyMistake
)

func (f Finding) String() string {
	kind := "warning: "
	if f.Fatal {
		kind = "error: "
	}
	return formatPosition(f.File, f.Line, f.Column) + kind + f.What
}

// Report is the result of Check. Findings are in file order.
type Report struct {
	Summary  Summary
	Findings []Finding
	More     int // number of findings omitted after MaxFindings
}

// Errors returns the number of fatal findings.
func (r *Report) Errors() (n int) {
	for _, f := range r.Findings {
		if f.Fatal {
			n++
		}
	}
	return n
}

// Check reads a zone file into memory and checks the zone as a whole, including the rules of the
// state machine. It continues after invalid records, so that one run finds all problems. These are
// in the Report; the error is for failures to access the file. With Options.Lenient, problems that
// a lenient load accepts are warnings.
func Check(path string, o Options) (Report, error) { return CheckEach(path, o, nil) }

// CheckEach is like Check, but also calls emit for each record. After fatal findings, the records
// may differ from those of ReadFile. An error from emit stops the check.
func CheckEach(path string, o Options, emit func(RR) error) (Report, error) {
	c := NewChecker(o)
	o.skipCNAMECheck = true
	o.onError = func(e *Error) bool {
		c.addError(e)
		return c.report.More == 0
	}
	o.Warn = c.addWarning

	sum, err := ReadFile(path, o, func(rr RR) error {
		c.Add(rr)
		if emit == nil {
			return nil
		}
		return emit(rr)
	})
	c.report.Summary = sum
	c.lenient = c.lenient || sum.Form == Legacy // legacy files are always loaded leniently
	if e, ok := errors.AsType[*Error](err); ok {
		c.addError(e)
		err = nil
	}
	if err != nil {
		return c.report, err
	}

	return c.finish(), nil
}

// Checker groups the records of a file by owner and checks them. A caller that reads the file
// anyway can use it in place of Check.
type Checker struct {
	lenient bool
	report  Report
	added   [][]RR                // in chunks of at most recordsPerChunk
	nodes   map[record.Name]*node // by lower-case name; set by groupByName
	order   []*node               // the same nodes, in the order of their first records
}

// NewChecker returns a Checker for a file that is read with these options.
func NewChecker(o Options) *Checker {
	return &Checker{lenient: o.Lenient, added: [][]RR{nil}}
}

// Add keeps a record in memory.
func (c *Checker) Add(rr RR) {
	// A record of a view replaces the other records for that view, so it cannot conflict with them.
	if rr.Type == record.TypeView {
		return
	}

	if len(c.added[len(c.added)-1]) == recordsPerChunk {
		c.added = append(c.added, make([]RR, 0, recordsPerChunk))
	}
	last := &c.added[len(c.added)-1]
	*last = append(*last, rr)
}

// recordsPerChunk limits the slices of added records, since a single one would often be copied.
const recordsPerChunk = 1024

// groupByName builds the nodes. It runs after the last record, so that the map need not grow.
func (c *Checker) groupByName() {
	count := (len(c.added)-1)*recordsPerChunk + len(c.added[len(c.added)-1])
	c.nodes = make(map[record.Name]*node, count)

	for _, chunk := range c.added {
		for i := range chunk {
			key := chunk[i].Name.Lower()
			if n := c.nodes[key]; n != nil {
				n.rrs = append(n.rrs, chunk[i])
				continue
			}

			n := &node{owner: key, rrs: chunk[i : i+1 : i+1]}
			c.nodes[key] = n
			c.order = append(c.order, n)
		}
	}
	c.added = nil
}

// Report returns what Check reports about a file in the form RFC1035 that Read has accepted, given
// the result and all warnings of that call.
func (c *Checker) Report(sum Summary, warnings []Warning) Report {
	c.report.Summary = sum
	for _, w := range warnings {
		c.addWarning(w)
	}
	return c.finish()
}

func (c *Checker) addWarning(w Warning) {
	c.addFinding(Finding{File: w.File, Line: w.Line, Column: w.Column, What: w.What, Code: w.Code})
}

// finish checks the collected records, and sorts the findings by their position.
func (c *Checker) finish() Report {
	c.checkZones()
	slices.SortStableFunc(c.report.Findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return c.report
}

// node holds the records of one owner.
type node struct {
	owner record.Name // lower case
	apex  record.Name // of its zone, lower case
	rrs   []RR
}

// first returns the first record of type t, or nil. n may be nil.
func (n *node) first(t record.Type) *RR {
	if n == nil {
		return nil
	}
	for i := range n.rrs {
		if n.rrs[i].Type == t {
			return &n.rrs[i]
		}
	}
	return nil
}

func (n *node) hasAddress() bool {
	hasRecord := n.first(record.TypeA) != nil || n.first(record.TypeAAAA) != nil
	return hasRecord || n.hasAddressSource()
}

func (n *node) hasAddressSource() bool {
	return n.first(record.TypePool) != nil || n.first(record.TypeAlias) != nil
}

func (c *Checker) addError(e *Error) {
	c.addFinding(Finding{Fatal: true, File: e.File, Line: e.Line, Column: e.Column, What: e.What})
}

func (c *Checker) addFinding(f Finding) {
	if len(c.report.Findings) == MaxFindings {
		c.report.More++
		return
	}
	c.report.Findings = append(c.report.Findings, f)
}

// reportf adds a finding at the position of rr: an error if fatal is set, and otherwise a warning.
func (c *Checker) reportf(fatal bool, rr *RR, format string, args ...any) {
	c.reportAs(Finding{Fatal: fatal}, rr, format, args...)
}

// reportAs adds the position and the text to a finding that has only flags and a code.
func (c *Checker) reportAs(f Finding, rr *RR, format string, args ...any) {
	f.File = rr.File
	f.Line = rr.Line
	f.Column = rr.Column
	f.What = fmt.Sprintf(format, args...)
	if f.Code != "" {
		f.Name = rr.Name
	}
	c.addFinding(f)
}

// inLine refers to the line of another record in a message. It is empty if there is no file.
func inLine(line int) string {
	if line == 0 {
		return ""
	}
	return fmt.Sprintf(" in line %d", line)
}

// checkZones checks each name in the context of its zone.
func (c *Checker) checkZones() {
	c.groupByName()
	for _, n := range c.order {
		if apex, ok := c.report.Summary.ApexOf(n.owner); ok {
			n.apex = apex.Lower()
		}
	}

	for _, apex := range c.report.Summary.Apexes {
		n := c.nodes[apex.Lower()]
		if soa := n.first(record.TypeSOA); soa != nil {
			c.checkSOA(n, soa)
		}
	}

	for _, n := range c.order {
		if n.apex == "" {
			continue // the missing SOA is already reported
		}
		c.checkRRsets(n)
		c.checkLimits(n)
		c.checkCNAME(n)
		c.checkOcclusion(n)
		c.checkTargets(n)
	}
}

func (c *Checker) checkSOA(n *node, soa *RR) {
	if n.first(record.TypeNS) == nil {
		c.reportf(true, soa, "the zone %s has no NS record at its apex", soa.Name)
	}
	if v, ok := record.ParseSOA(soa.Data); ok && v.Expire < v.Refresh+v.Retry {
		c.reportAs(Finding{Code: CodeSOATimers}, soa, "the SOA expire time (%d s) is less than refresh plus retry (%d s); "+
			"the zone would expire too early on secondaries (RFC 1912 section 2.2)",
			v.Expire, v.Refresh+v.Retry)
	}
}

// checkRRsets reports differing TTLs within an RRset (RFC 2181 section 5.2), duplicates and
// suspicious records. RRSIGs form one RRset per covered type.
func (c *Checker) checkRRsets(n *node) {
	type set struct{ t, covered record.Type }
	firsts := map[set]*RR{}
	reported := map[set]bool{} // RRsets whose differing TTLs were reported
	seen := map[string]int{}   // line of each record, by its type and canonical rdata
	counts := map[set]int{}

	for i := range n.rrs {
		rr := &n.rrs[i]
		s := set{t: rr.Type}
		if rr.Type == record.TypeRRSIG {
			s.covered = record.Covered(rr.Data)
		}
		if f := firsts[s]; f == nil {
			firsts[s] = rr
		} else if f.TTL != rr.TTL && !reported[s] {
			reported[s] = true
			c.reportf(false, rr, "the %s records of %s have different TTLs, %d here and %d%s; "+
				"an RRset must have a single TTL (RFC 2181 section 5.2)",
				TypeString(rr.Type), rr.Name, rr.TTL, f.TTL, inLine(f.Line))
		}

		if f := interop.CheckPowerDNS(rr.Name, rr.Type, rr.Data); f != nil {
			c.reportf(false, rr, "%v", f)
		}
		if mistake := c.mistake(n, rr); mistake != "" {
			c.reportAs(Finding{Code: CodeLikelyMistake}, rr, "%s", mistake)
		}

		if len(n.rrs) == 1 { // most names
			return
		}

		counts[s]++
		if counts[s] == MaxRecordsPerType+1 {
			c.reportf(false, rr, "%s", TooManyRecords(rr.Name, rr.Type))
		}

		key := string(append([]byte{byte(rr.Type >> 8), byte(rr.Type)}, record.Canonical(rr.Type, rr.Data)...))
		if line, ok := seen[key]; ok {
			c.reportf(false, rr, "duplicate of the record%s", inLine(line))
		} else {
			seen[key] = rr.Line
		}
	}
}

// mistake returns a description of a likely mistake in a record, or an empty string.
func (c *Checker) mistake(n *node, rr *RR) string {
	return LikelyMistake(n.apex, rr.Name, rr.Type, rr.Data, func(name record.Name) bool {
		name = name.Lower()
		if c.nodes[name] != nil || c.cutOf(name, n.apex) != nil {
			return true
		}

		// A wildcard at the apex matches any name, even a misspelled one.
		wildcard := c.wildcard(name, n.apex)
		return wildcard != nil && wildcard.owner.Parent() != n.apex
	})
}

// checkCNAME reports a CNAME with other data, and multiple CNAME or DNAME records.
func (c *Checker) checkCNAME(n *node) {
	for _, t := range [2]record.Type{record.TypeCNAME, record.TypeDNAME} {
		first := n.first(t)
		for i := range n.rrs {
			if rr := &n.rrs[i]; rr.Type == t && !record.EqualRData(t, rr.Data, first.Data) {
				c.reportf(!c.lenient, rr, "%s already has a %s%s; only one is allowed (RFC 2181 section 10.1)",
					rr.Name, TypeString(t), inLine(first.Line))
			}
		}
	}

	cname := n.first(record.TypeCNAME)
	if cname == nil {
		return
	}
	for i := range n.rrs {
		switch rr := &n.rrs[i]; rr.Type {
		case record.TypeCNAME, record.TypeRRSIG, record.TypeNSEC:
		default:
			advice := ""
			if rr.Name.Equal(n.apex) {
				advice = "; at the apex, use an ALIAS record instead of the CNAME"
			}
			c.reportf(!c.lenient, rr, "%s has a CNAME%s, so it cannot have a record of type %s (RFC 1034 section 3.6.2)%s",
				rr.Name, inLine(cname.Line), TypeString(rr.Type), advice)
			return
		}
	}
}

// dnameAbove returns the DNAME record at the closest ancestor of n that has one, up to the apex.
func (c *Checker) dnameAbove(n *node) *RR {
	for name := n.owner; name != n.apex; {
		name = name.Parent()
		if rr := c.nodes[name].first(record.TypeDNAME); rr != nil {
			return rr
		}
	}
	return nil
}

// checkOcclusion reports data that is occluded by a zone cut or DNAME, and misplaced NS and DS
// records.
func (c *Checker) checkOcclusion(n *node) {
	rr := &n.rrs[0]
	if dname := c.dnameAbove(n); dname != nil {
		c.reportf(!c.lenient, rr, "%s is below the DNAME of %s%s, so it cannot have records (RFC 6672 section 2.4)",
			rr.Name, dname.Name, inLine(dname.Line))
		return
	}

	atCut := n.owner != n.apex && n.first(record.TypeNS) != nil
	if atCut && n.owner.Wildcard() {
		c.reportAs(Finding{Code: CodeDelegationInvalid}, n.first(record.TypeNS),
			"the behavior of a wildcard delegation is undefined (RFC 4592 section 4.2)")
	}
	switch ds := n.first(record.TypeDS); {
	case ds == nil || atCut:
	case n.owner == n.apex:
		c.reportf(!c.lenient, ds, "%s has a DS record at its apex; move it to the parent zone (RFC 4035 section 2.4)", ds.Name)
	default:
		c.reportAs(Finding{Code: CodeDelegationInvalid}, ds, "%s has a DS record but is not a delegation (RFC 4034 section 5)", ds.Name)
	}

	if dname := n.first(record.TypeDNAME); dname != nil && atCut {
		c.reportf(!c.lenient, dname, "%s is a zone cut, so it cannot have a DNAME (RFC 6672 section 2.3)", dname.Name)
		return
	}

	// Report only the first occluded record of the name.
	cut := c.cutOf(n.owner.Parent(), n.apex)
	for i := range n.rrs {
		rr := &n.rrs[i]
		switch rr.Type {
		case record.TypeA, record.TypeAAAA, record.TypeRRSIG, record.TypeNSEC, record.TypeNSEC3:
			continue // glue and DNSSEC records
		case record.TypeNS, record.TypeDS:
			if cut == nil {
				continue
			}
		}

		hidden := Finding{IsInZoneShow: true}
		if cut != nil {
			c.reportAs(hidden, rr, "the %s of %s is occluded by the zone cut %s%s; it is never served",
				TypeString(rr.Type), rr.Name, cut.Name, inLine(cut.Line))
			return
		}
		if atCut {
			c.reportAs(hidden, rr, "%s is a zone cut, so its %s belongs in the child zone and is never served",
				rr.Name, TypeString(rr.Type))
			return
		}
	}
}

// checkTargets checks the in-zone targets of NS, MX and SRV records.
func (c *Checker) checkTargets(n *node) {
	for i := range n.rrs {
		rr := &n.rrs[i]
		switch rr.Type {
		case record.TypeNS, record.TypeMX, record.TypeSRV:
		default:
			continue
		}

		name, _, err := record.NameFromWire(rr.Data[record.TargetOffset(rr.Type):])
		name = name.Lower()
		apex, ok := c.report.Summary.ApexOf(name)
		isInSameZone := ok && apex.Lower() == n.apex
		if err != nil || !isInSameZone || name == record.Root {
			continue
		}
		c.checkTarget(n, rr, name)
	}
}

// checkTarget checks that name, the target of the record rr at n, has an address and is no alias.
func (c *Checker) checkTarget(n *node, rr *RR, name record.Name) {
	isNS := rr.Type == record.TypeNS
	target := c.nodes[name]
	if target == nil {
		target = c.wildcard(name, n.apex)
	}

	if target.first(record.TypeCNAME) != nil {
		c.reportAs(Finding{Fatal: isNS, Code: CodeTargetIsAlias}, rr,
			"the %s of %s points to %s, which is a CNAME; the target must have A or AAAA records (RFC 2181 section 10.3)",
			TypeString(rr.Type), rr.Name, name)
		return
	}

	// Unless the load is lenient, the state machine refuses it.
	isServerOfZone := isNS && n.owner == n.apex
	if c.lenient && isServerOfZone && c.nodes[name].hasAddressSource() {
		c.reportf(false, rr,
			"the name server %s has a POOL or an ALIAS, which generates changing addresses; give it A and AAAA records", name)
	}
	if target != nil && target.hasAddress() {
		return
	}

	needsGlue := n.owner != n.apex && name.In(n.owner)
	noAddress := Finding{Fatal: true, Loads: true, IsInZoneShow: n.owner == n.apex}
	switch cut := c.cutOf(name, n.apex); {
	case isNS && needsGlue:
		noAddress.Code = CodeGlueMissing
		c.reportAs(noAddress, rr, "the zone cut %s has no glue: its name server %s is in the child zone and has no A or AAAA in this zone",
			rr.Name, name)
	case cut != nil:
		c.reportf(false, rr, "%s is below the zone cut %s%s and has no A or AAAA in this zone", name, cut.Name, inLine(cut.Line))
	case isNS:
		c.reportAs(noAddress, rr, "the name server %s of %s is in this zone and has no A or AAAA", name, rr.Name)
	case c.mistake(n, rr) == "": // otherwise the mistake is reported
		c.reportAs(Finding{Code: CodeTargetMissing}, rr, "the %s of %s points to %s, which has no A or AAAA",
			TypeString(rr.Type), rr.Name, name)
	}
}

// cutOf returns an NS record of the closest zone cut at or above name and below apex, or nil.
func (c *Checker) cutOf(name, apex record.Name) *RR {
	for ; len(name) > len(apex); name = name.Parent() {
		if rr := c.nodes[name].first(record.TypeNS); rr != nil {
			return rr
		}
	}
	return nil
}

// wildcard returns the source of synthesis for name (RFC 4592 section 3.3.1). It ignores empty
// non-terminals, so it may return a wildcard that does not match.
func (c *Checker) wildcard(name, apex record.Name) *node {
	for name != apex && name != record.Root {
		name = name.Parent()
		if w := c.nodes[child("*", name)]; w != nil {
			return w
		}
		if c.nodes[name] != nil {
			return nil
		}
	}
	return nil
}

// ContentFindings runs the checks of Check on the RRsets of a zone. The findings are in the order of
// sets, and may have duplicates.
func ContentFindings(apex record.Name, sets iter.Seq[record.RRset]) []Finding {
	c := NewChecker(Options{})
	c.report.Summary.Apexes = []record.Name{apex}
	for set := range sets {
		for _, data := range set.Data {
			c.Add(RR{Name: set.Name, Type: set.Type, TTL: set.TTL, Data: data})
		}
	}
	c.checkZones()
	return c.report.Findings
}

// checkLimits reports a name with more types, and RRsets with more records or bytes, than the state
// machine accepts. Duplicates do not count, and signatures belong to the RRset that they cover.
func (c *Checker) checkLimits(n *node) {
	bytes := record.MessageBase
	for i := range n.rrs {
		bytes += record.MessageRecord + len(n.rrs[i].Data)
	}
	if len(n.rrs) <= record.MaxNameTypes && bytes <= record.MaxMessage {
		return // most names
	}

	type usage struct {
		records, signatures, bytes int
		reported                   bool
	}
	type recordID struct {
		t    record.Type
		data string
	}
	sets := map[record.Type]usage{}
	seen := map[recordID]bool{}
	types := 0

	for i := range n.rrs {
		rr := &n.rrs[i]
		id := recordID{rr.Type, string(record.Canonical(rr.Type, rr.Data))}
		if seen[id] {
			continue
		}
		seen[id] = true

		t := rr.Type
		if t == record.TypeRRSIG {
			t = record.Covered(rr.Data)
		}
		u := sets[t]
		u.bytes += record.MessageRecord + len(rr.Data)
		if rr.Type == record.TypeRRSIG {
			u.signatures++
		} else {
			u.records++
		}

		isFirstRecord := u.records == 1 && rr.Type == t
		if isFirstRecord && t != record.TypeNSEC && t != record.TypeNSEC3 {
			types++
			if types == record.MaxNameTypes+1 {
				c.reportf(!c.lenient, rr, "%s has more than %d record types, which is the limit for a name", rr.Name, record.MaxNameTypes)
			}
		}

		switch {
		case u.reported:
		case max(u.records, u.signatures) > record.MaxSetRecords:
			u.reported = true
			c.reportf(!c.lenient, rr, "%s has more than %d %s records, which is the limit for an RRset",
				rr.Name, record.MaxSetRecords, TypeString(rr.Type))
		case record.MessageBase+u.bytes > record.MaxMessage:
			u.reported = true
			c.reportf(!c.lenient, rr, "the %s records of %s do not fit in a DNS message of %d bytes",
				TypeString(t), rr.Name, record.MaxMessage)
		}
		sets[t] = u
	}
}
