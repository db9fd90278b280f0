package zonefile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/eider-dns/eider/store/record"
)

// legacyReader parses the format of distributed-dns: one record per line as in ParseRR, except that
// an unquoted TXT extends to the end of the line. An indented line is trimmed and appended to the
// previous one. Lines that start with # or ; are comments.
//
// The format has no explicit zones. Each SOA owner is an apex, and zones are synthesized for all
// other records. This is only possible at the end of the file, so all owners are kept in memory.
type legacyReader struct {
	opts   Options
	emit   func(RR) error
	sum    Summary
	parser lineParser
	owners map[record.Name]*ownerInfo // by lower-case name
	order  []*ownerInfo               // in order of appearance
}

// ownerInfo summarizes the records of an owner. A line number is 0 if there is no such record.
type ownerInfo struct {
	name      record.Name // in the case of its first occurrence
	line      int         // of the first record
	cnameLine int
	otherLine int // of the first record that conflicts with a CNAME
	soaLine   int
	hasNS     bool
	warned    bool // a CNAME with other data was reported
	soaData   []byte
	soaTTL    uint32
}

// readLegacy is Read for the legacy format.
func readLegacy(br *bufio.Reader, o Options, emit func(RR) error) (Summary, error) {
	r := &legacyReader{opts: o, emit: emit, sum: Summary{Form: Legacy}, owners: map[record.Name]*ownerInfo{}}
	r.parser.rdata.absolute = true
	r.parser.legacy = true
	if o.Lenient {
		r.parser.onInteropError = func(e *Error) { r.warn(e.Line, e.What) }
	}

	err := r.read(&lineReader{br: br})
	if err == nil {
		r.warnAboutRData()
		err = r.finish()
	}

	if e, ok := errors.AsType[*Error](err); ok && e.File == "" {
		e.File = o.Name
	}
	return r.sum, err
}

// warnAboutRData reports the warnings that the parser has collected for the whole file.
func (r *legacyReader) warnAboutRData() {
	rdata := &r.parser.rdata
	if rdata.converted.count > 0 {
		r.warn(0, rdata.converted.String())
	}
	for i := range rdata.warnings {
		r.warn(rdata.warnings[i].at.line, rdata.warnings[i].String())
	}
}

// read joins continuation lines and parses each record.
func (r *legacyReader) read(in *lineReader) error {
	var text []byte // of the current record
	start := 0      // its first line, or 0
	comment := 0    // number of the previous line if it is a comment, otherwise 0
	flush := func() error {
		if start == 0 {
			return nil
		}
		err := r.parseRecord(text, start)
		start = 0
		return r.tolerate(err)
	}

	for {
		line, err := in.next()
		if errors.Is(err, io.EOF) {
			return flush()
		}
		if err != nil {
			return err
		}

		stripped := bytes.TrimSpace(line)
		switch {
		case len(stripped) == 0:
			err = flush()
			comment = 0
		case line[0] == '#' || line[0] == ';':
			err = flush()
			comment = in.line
		case line[0] != ' ' && line[0] != '\t':
			err = flush()
			text = append(text[:0], line...)
			start = in.line
			comment = 0
		case comment != 0:
			r.warn(in.line, fmt.Sprintf("this line is ignored: it is indented, so it continues a comment (line %d)", comment))
		case start == 0:
			err = r.tolerate(&Error{
				Line:   in.line,
				Column: 1,
				What:   "expected a record in column 1, got an indented line with no record to continue",
			})
		case len(text)+len(stripped) > MaxRecordText:
			err = &Error{Line: in.line, Column: 1, What: fmt.Sprintf("expected the end of the record within %d bytes", MaxRecordText)}
		default:
			text = append(text, stripped...)
		}
		if err != nil {
			return err
		}
	}
}

// tolerate passes an error within a record to Options.onError. It returns nil if parsing continues.
func (r *legacyReader) tolerate(err error) error {
	var e *Error
	if err == nil || r.opts.onError == nil || !errors.As(err, &e) {
		return err
	}
	if e.File == "" {
		e.File = r.opts.Name
	}
	if r.opts.onError(e) {
		return nil
	}
	return err
}

// parseRecord parses the joined lines of a record that begins in the line start, and emits it.
func (r *legacyReader) parseRecord(text []byte, start int) error {
	r.parser.text = text
	r.parser.pos = 0
	r.parser.line = start
	if text[0] == '$' {
		return &Error{
			Line: start, Column: 1,
			What: fmt.Sprintf("expected a record, got %q; "+
				"directives are only valid in RFC 1035 zone files, whose comments start with a semicolon",
				text[:min(len(text), maxShown)]),
		}
	}

	rr, err := r.parser.parseRR(LineOptions{DefaultTTL: min(r.opts.DefaultTTL, record.MaxTTL)})
	if err != nil {
		return err
	}
	rr.File = r.opts.Name

	skip, parseErr := r.trackOwner(&rr)
	if parseErr != nil {
		return parseErr
	}
	if skip {
		return nil
	}

	r.sum.Records++
	return r.emit(rr)
}

// completeSOA appends default values to an SOA that has both names and at most four of its five
// numbers.
func completeSOA(tokens []token) []token {
	if len(tokens) < 2 || len(tokens) > 6 || string(tokens[0].text) == `\#` {
		return tokens
	}
	last := tokens[len(tokens)-1]
	for _, v := range soaNumbers[len(tokens)-2:] {
		tokens = append(tokens, token{text: strconv.AppendUint(nil, uint64(v), 10), line: last.line, column: last.column})
	}
	return tokens
}

// trackOwner updates the ownerInfo of a record and rejects a second SOA. A CNAME with other data
// only causes a warning, since the samples of distributed-dns have one and its users query that
// data.
func (r *legacyReader) trackOwner(rr *RR) (skip bool, parseErr *Error) {
	at := token{line: rr.Line, column: rr.Column}
	key := rr.Name.Lower()
	info := r.owners[key]
	if info == nil {
		if len(r.owners) == MaxOwners {
			return false, at.errorf("expected at most %d owners in the legacy format; RFC 1035 zone files have no limit", MaxOwners)
		}
		info = &ownerInfo{name: rr.Name, line: rr.Line}
		r.owners[key] = info
		r.order = append(r.order, info)
	}

	switch rr.Type {
	case record.TypeSOA:
		if info.soaLine != 0 {
			if record.EqualRData(rr.Type, info.soaData, rr.Data) {
				return true, nil
			}
			return false, at.errorf("expected one SOA for %s, got a second one that differs from line %d", rr.Name, info.soaLine)
		}
		info.soaLine = rr.Line
		info.soaData = rr.Data
		info.soaTTL = rr.TTL
	case record.TypeNS:
		info.hasNS = true
	}

	switch rr.Type {
	case record.TypeCNAME:
		info.cnameLine = rr.Line
	case record.TypeRRSIG, record.TypeNSEC: // may coexist with a CNAME (RFC 4035 section 2.5)
	default:
		if info.otherLine == 0 {
			info.otherLine = rr.Line
		}
	}

	hasConflict := info.cnameLine != 0 && info.otherLine != 0
	if !hasConflict || info.warned || r.opts.skipCNAMECheck {
		return false, nil
	}
	info.warned = true
	r.warn(rr.Line,
		fmt.Sprintf("%s has a CNAME in line %d and other data in line %d (RFC 1034 section 3.6.2); the legacy format keeps both",
			rr.Name, info.cnameLine, info.otherLine))
	return false, nil
}

// finish determines the zones and emits their missing SOA and NS records.
func (r *legacyReader) finish() error {
	synthesized := map[record.Name]bool{}
	for _, info := range r.order {
		_, isInZone := r.zoneOf(info.name)
		if isInZone {
			if info.soaLine != 0 {
				r.addApex(info)
			}
			continue
		}

		apex := registrableDomain(info.name)
		if synthesized[apex.Lower()] {
			continue
		}
		synthesized[apex.Lower()] = true
		if err := r.synthesizeZone(apex, info); err != nil {
			return err
		}
	}

	for _, rr := range r.sum.Synthesized {
		r.sum.Records++
		if err := r.emit(rr); err != nil {
			return err
		}
	}
	return nil
}

// addApex adds the zone of an owner with an SOA record, and an NS record if it has none.
func (r *legacyReader) addApex(info *ownerInfo) {
	r.sum.Apexes = append(r.sum.Apexes, info.name)
	if info.hasNS {
		return
	}

	mname, _, _ := record.NameFromWire(info.soaData)
	r.warn(info.soaLine, fmt.Sprintf("the zone %s has no NS record; added NS %s, the primary name server in its SOA", info.name, mname))
	r.synthesize(RR{Name: info.name, Type: record.TypeNS, TTL: info.soaTTL, Data: []byte(mname), Line: info.soaLine})
}

// zoneOf returns the closest SOA owner at or above name.
func (r *legacyReader) zoneOf(name record.Name) (record.Name, bool) {
	for n := name.Lower(); ; n = n.Parent() {
		if info := r.owners[n]; info != nil && info.soaLine != 0 {
			return info.name, true
		}
		if n == record.Root {
			return "", false
		}
	}
}

// synthesizeZone creates a zone for an owner outside all zones of the file.
func (r *legacyReader) synthesizeZone(apex record.Name, info *ownerInfo) error {
	soa := DefaultSOA(apex, "", "")
	ns := DefaultNS(apex)
	if soa == nil || ns == nil {
		return &Error{
			Line:   info.line,
			Column: 1,
			What:   fmt.Sprintf("expected an SOA for %s, since the name is too long for a default SOA", apex),
		}
	}

	r.warn(info.line,
		fmt.Sprintf("%s is outside all zones of this file; added the zone %s with a default SOA and NS ns1.%s", info.name, apex, apex))
	r.sum.Apexes = append(r.sum.Apexes, apex)
	r.synthesize(RR{Name: apex, Type: record.TypeSOA, Data: soa, Line: info.line})
	if apexInfo := r.owners[apex.Lower()]; apexInfo == nil || !apexInfo.hasNS {
		r.synthesize(RR{Name: apex, Type: record.TypeNS, Data: ns, Line: info.line})
	}
	return nil
}

func (r *legacyReader) synthesize(rr RR) {
	rr.File = r.opts.Name
	rr.Column = 1
	rr.TTL = cmp.Or(rr.TTL, min(r.opts.DefaultTTL, record.MaxTTL), DefaultTTL)
	r.sum.Synthesized = append(r.sum.Synthesized, rr)
}

func (r *legacyReader) warn(line int, what string) {
	r.sum.Warnings++
	if r.opts.Warn != nil {
		r.opts.Warn(Warning{File: r.opts.Name, Line: line, Column: 1, What: what})
	}
}

// registrableDomain returns the name at or above n that is one label below a public suffix. If n is
// a public suffix, it returns n.
func registrableDomain(n record.Name) record.Name {
	var labels []string // those after the last label that contains a dot
	for m := n; m != record.Root; m = m.Parent() {
		label := string(m[1 : 1+m[0]])
		if strings.Contains(label, ".") { // not a host name, so not in the list
			labels = nil
		} else {
			labels = append(labels, strings.ToLower(label))
		}
	}

	want := 2 // label count of the result
	if registered, err := publicsuffix.EffectiveTLDPlusOne(strings.Join(labels, ".")); err == nil {
		want = strings.Count(registered, ".") + 1
	} else if len(labels) == n.Labels() {
		return n // it is a public suffix
	}
	for n.Labels() > want {
		n = n.Parent()
	}
	return n
}
