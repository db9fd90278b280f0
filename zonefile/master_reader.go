package zonefile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// This file reads master files. An *entry* is a record or a directive: one line, or several within
// parentheses. The tokenizer splits off one entry at a time, and masterReader keeps what later
// entries inherit from earlier ones:
//
//	$ORIGIN example.org.    ; sets origin, which completes relative names
//	$TTL 1h                 ; sets fileTTL
//	www  300  A  192.0.2.1  ; sets owner and lastTTL
//	          A  192.0.2.2  ; indented, so it inherits the owner
//
// A record is parsed in three parts: the owner, the *header* (TTL, class and type) and the rdata.
// Tokens and parsed rdata point into buffers that the next entry overwrites, so emitted rdata is
// copied first (cloneRData). Records are emitted as they are read: an error later in the file does
// not take them back.

// masterReader parses a master file (RFC 1035 section 5) with $TTL (RFC 2308 section 4) and
// $GENERATE.
type masterReader struct {
	opts  Options
	emit  func(RR) error
	sum   Summary // the result of Read
	rdata rdataParser
	zone  zoneBounds

	origin      record.Name
	owner       record.Name // of the previous record, inherited by indented records
	view        string      // view of that owner; empty for all clients
	ownerText   []byte      // text of that owner under ownerOrigin, to avoid parsing it again; may be empty
	ownerOrigin record.Name
	omitsDots   bool // an earlier origin was fully qualified without its final dot

	fileTTL    uint32 // from $TTL or the SOA MINIMUM
	hasFileTTL bool
	lastTTL    uint32 // the last explicit TTL
	hasLastTTL bool

	cloudflare cloudflareExport // for warnAboutCloudflare
	routing    routingPolicies
	foreign    foreignServers

	ttls     rrsetTTLs
	roots    map[string]*os.Root // directories for $INCLUDE, opened on demand
	includes int                 // number of $INCLUDE directives so far
	expanded int                 // size of the text that $GENERATE has produced so far, in bytes
	name     []byte              // scratch space for an owner in wire form
	arena    []byte              // backing array for emitted rdata
}

// source is a file being read.
type source struct {
	name    string    // for messages
	dir     string    // base of relative paths in $INCLUDE
	depth   int       // number of $INCLUDE directives that lead to this file
	scanner tokenizer // holds the current entry
}

// addCommand returns the command that adds the records of a file, with the same origin.
func addCommand(o Options) string {
	file := cmp.Or(o.Name, "FILE")
	if o.Origin == "" {
		return suggest.Command("eider record add -f=%v", file)
	}
	return suggest.Command("eider record add -f=%v --zone=%v", file, o.Origin)
}

// readRFC1035 is Read for a master file.
func readRFC1035(br *bufio.Reader, o Options, emit func(RR) error) (Summary, error) {
	r := &masterReader{opts: o, emit: emit, origin: o.Origin, sum: Summary{Form: RFC1035}, roots: map[string]*os.Root{}}
	r.fileTTL = min(o.Before.TTL, record.MaxTTL)
	r.hasFileTTL = o.Before.TTL != 0
	r.lastTTL = min(o.Before.Last, record.MaxTTL)
	r.hasLastTTL = o.Before.Last != 0
	defer func() {
		for _, root := range r.roots {
			_ = root.Close() // read-only
		}
	}()

	src := &source{name: o.Name, dir: o.Dir, scanner: tokenizer{lines: lineReader{br: br}}}
	src.scanner.marks = newMarkReader(&o)
	if o.path != "" {
		src.dir = filepath.Dir(o.path)
	}
	if err := r.read(src); err != nil {
		return r.sum, err
	}
	r.sum.MayBeCut = src.scanner.transfer.mayBeCut()

	if err := r.settleForeignAddresses(src); err != nil {
		return r.sum, err
	}

	if r.rdata.converted.count > 0 {
		r.warn(src, token{}, "%s", &r.rdata.converted)
	}
	for i := range r.rdata.warnings {
		r.warn(src, r.rdata.warnings[i].at, "%s", &r.rdata.warnings[i])
	}
	r.warnAboutCloudflare()
	r.warnAboutProxied()
	if err := r.checkRoutingPolicies(); err != nil && !r.continuesAfter(src, err) {
		return r.sum, err
	}

	if o.Part {
		return r.sum, nil
	}
	if r.zone.apex == "" {
		err := errMissingSOA(o, src.scanner.lines.line)
		if o.onError == nil || !o.onError(err) {
			return r.sum, err
		}
		return r.sum, nil
	}
	r.sum.Apexes = []record.Name{r.zone.apex}
	return r.sum, nil
}

// errMissingSOA returns the error for a file that ends in lastLine without an SOA record.
func errMissingSOA(o Options, lastLine int) *Error {
	return &Error{
		File: o.Name, Line: max(1, lastLine), Column: 1,
		What: fmt.Sprintf("expected an SOA record before the end of the file, got none; for example: @ IN %s; "+
			"to add records to an existing zone, run: %s",
			example(record.TypeSOA), addCommand(o)),
	}
}

// read parses a file and the files that it includes.
func (r *masterReader) read(src *source) error {
	for {
		err := src.scanner.next()
		if errors.Is(err, io.EOF) {
			if failure := src.scanner.transfer.checkEnd(); failure != nil && !r.continuesAfter(src, failure) {
				return failure
			}
			return nil
		}

		if err == nil {
			err = r.parseEntry(src, src.scanner.tokens, src.scanner.indented)
			src.scanner.canSkipEntry = true // the entry was read completely, so it can be skipped as well
		}
		if err != nil {
			src.scanner.transfer.addHint(err, src.scanner.text)
		}
		if err != nil && r.opts.Unread != nil && src.scanner.canSkipEntry {
			err = r.reportUnread(src, err)
		}

		if err != nil && !r.continuesAfter(src, err) {
			return err
		}
	}
}

// continuesAfter sets the file of an error and passes it to Options.onError. It reports whether
// reading continues.
func (r *masterReader) continuesAfter(src *source, err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return false // from emit
	}
	if e.File == "" {
		e.File = src.name
	}
	return r.opts.onError != nil && e.isRecoverable() && r.opts.onError(e)
}

// parseEntry parses a record or a directive.
func (r *masterReader) parseEntry(src *source, tokens []token, indented bool) error {
	first := tokens[0]
	if first.isDirective() || first.is("@") {
		src.scanner.transfer.hasDirective = true
	}

	if err := src.scanner.marks.startEntry(src.scanner.comments); err != nil {
		return err
	}

	if !indented && first.isDirective() && !src.scanner.hasLocalPrefix {
		src.scanner.marks.above.endRRset()
		return r.parseDirective(src, first, tokens[1:])
	}
	return r.parseRR(src, tokens, indented)
}

// parseRR parses a record and emits it.
func (r *masterReader) parseRR(src *source, tokens []token, indented bool) error {
	first := tokens[0]
	afterOwner := tokens
	if !indented {
		afterOwner = tokens[1:]
		if err := r.readRecordOwner(first, afterOwner); err != nil {
			return err
		}
	} else if r.owner == "" {
		return first.errorf("expected an owner name in column 1, got an indented line with no previous owner to inherit")
	}

	h := header{inView: r.view != ""}
	rest, hasType, err := h.parse(afterOwner)
	switch {
	case err != nil && isTSIG(rest):
		return nil
	case err != nil && bytes.HasPrefix(first.text, []byte("#")):
		return first.errorf("expected a record or a comment, which starts with ; in this format, got %s", first)
	case err != nil:
		return err
	case !hasType:
		return endOf(first, afterOwner).errorf("expected a type, got the end of the record; for example: www 3600 IN A 192.0.2.1")
	}

	if src.scanner.hasLocalPrefix && !h.typ.Local() && r.view == "" {
		return h.typeToken.errorf("expected POOL, ALIAS or a record of a view in a line that starts with ;$, got %s; "+
			"for a comment, insert a space after the semicolon",
			h.typeToken)
	}
	r.applyCloudflareConventions(src, first, &h)

	data, err := r.readRData(src, &h, rest)
	if err != nil {
		return err
	}

	rr := RR{Name: r.owner, Type: h.typ, HasTTL: h.hasTTL, File: src.name, Line: first.line, Column: first.column}
	rr.TTL = r.ttlOf(h, data)
	if r.view != "" {
		rr.Type, data, err = wrapInView(r.view, &h, rr.TTL, data)
		if err != nil {
			return err
		}
	}
	rr.Mark = src.scanner.marks.next(rr.Name, rr.Type, data)

	if r.opts.Part {
		rr.HasTTL = r.hasFileTTL || r.hasLastTTL
		if rr.HasTTL && rr.Type != record.TypeView {
			r.checkTTL(src, &rr)
		}
		return r.emitRecord(src, &rr, data)
	}
	return r.emitInZone(src, &rr, h.typ, data)
}

// readRecordOwner sets the current owner from the first token of a record. It adds the final dot
// that the owner of an SOA record may lack.
func (r *masterReader) readRecordOwner(owner token, afterOwner []token) *Error {
	err := r.readOwner(owner)
	if isSOA(afterOwner) && r.isUndottedApex(owner, err) {
		return r.readOwner(token{text: append(slices.Clone(owner.text), '.'), line: owner.line, column: owner.column})
	}
	return err
}

// readRData parses and checks the rdata of the current record. The result is valid until the next
// call.
func (r *masterReader) readRData(src *source, h *header, tokens []token) ([]byte, *Error) {
	data, err := r.rdata.parseAt(h.typ, h.typeToken, tokens, r.origin)
	if err != nil {
		return nil, err
	}
	r.cloudflare.detect(src, h.typ, data)
	r.routing.detect(src)

	if err := r.rdata.checkInterop(r.owner, h.typ, h.typeToken); err != nil {
		if !r.opts.Lenient {
			return nil, err
		}
		r.warn(src, h.typeToken, "%s", err.What)
	}

	// A semicolon that was meant as part of an unquoted text starts a comment.
	rdataAt := len(src.scanner.tokens) - len(tokens)
	if r.opts.WholeTexts && isTextType(h.typ) {
		if err := cutTextError(src.scanner.comments, rdataAt); err != nil {
			return nil, err
		}
	}
	if len(src.scanner.comments) > 0 {
		r.warnTruncatedText(src, h.typ, rdataAt)
	}

	return record.WithServerName(r.owner, h.typ, data), nil
}

// emitInZone applies the rules for a file with a whole zone to a record, and emits it with data as
// its rdata. writtenType is the type in the file, which differs from rr.Type for a record of a view.
func (r *masterReader) emitInZone(src *source, rr *RR, writtenType record.Type, data []byte) error {
	at := token{line: rr.Line, column: rr.Column}
	if rr.Type == record.TypeView {
		rr.TTL = 0 // the TTL is in the rdata
	}

	isRepeatedSOA, err := r.zone.check(rr, data)
	if err != nil {
		if r.skipForeignAddress(rr, err) {
			return nil
		}
		if !r.opts.Lenient || writtenType == record.TypeSOA {
			return err
		}
		r.warn(src, at, "%s; it is skipped", err.What)
		return nil
	}
	r.sum.EndsWithSOA = isRepeatedSOA
	if isRepeatedSOA {
		src.scanner.transfer.addRecord(rr)
		return nil
	}
	if writtenType == record.TypeSOA && r.origin == "" {
		r.origin = r.owner
	}
	if rr.Type == record.TypeNS {
		r.foreign.addServer(r.zone.apex, record.Name(data))
	}

	rr.TTL = r.checkTTL(src, rr)
	return r.emitRecord(src, rr, data)
}

// checkTTL returns the TTL of the RRset of a record, and warns if the record has another.
func (r *masterReader) checkTTL(src *source, rr *RR) uint32 {
	ttl := r.ttls.ttl(rr)
	if ttl != rr.TTL {
		at := token{line: rr.Line, column: rr.Column}
		r.warn(src, at, "the %s records of %s have different TTLs, %d here and %d before; "+
			"the first TTL applies to the whole RRset (RFC 2181 section 5.2)",
			TypeString(rr.Type), rr.Name, rr.TTL, ttl)
	}
	return ttl
}

// emitRecord emits a record with a copy of data as its rdata.
func (r *masterReader) emitRecord(src *source, rr *RR, data []byte) error {
	rr.Data = r.cloneRData(data)
	if rr.Type.IsAddressSource() {
		r.sum.sources.add(rr, src.scanner.hasLocalPrefix)
	}
	src.scanner.transfer.addRecord(rr)
	r.sum.Records++
	return r.emit(*rr)
}

// isTSIG reports whether a record is a TSIG, which dig -y prints after a zone transfer: KEY 0
// ANY TSIG ... (RFC 8945 section 4.2).
func isTSIG(rest []token) bool { return len(rest) > 1 && rest[0].is("ANY") && rest[1].is("TSIG") }

// parseAt is like parse, with names relative to origin.
func (r *rdataParser) parseAt(t record.Type, head token, tokens []token, origin record.Name) ([]byte, *Error) {
	r.origin = origin
	return r.parse(t, head, tokens)
}

// readOwner sets the current owner. It has a fast path for a repeated owner.
func (r *masterReader) readOwner(t token) *Error {
	hasSameText := len(r.ownerText) > 0 && string(r.ownerText) == string(t.text) && !t.quoted
	if hasSameText && r.ownerOrigin == r.origin {
		return nil
	}

	original := t
	t, view := splitView(t)
	name, converted, err := scanName(r.name[:0], t, r.origin, false, "an owner name")
	r.name = name
	if err != nil {
		return err
	}
	if converted {
		r.rdata.converted.add(t, name)
	}

	r.owner = record.Name(name)
	if text := trimOriginLabel(t.text); len(text) > 1 && hasViewSeparator(text) && !isServiceInstance(string(text)) {
		r.rdata.warnings.add("at", misplacedViewNote(r.owner), t)
	}

	r.view = view
	r.ownerText = append(r.ownerText[:0], original.text...)
	r.ownerOrigin = r.origin
	return nil
}

// forgetOwner ensures that indented records do not inherit the owner from before an invalid one.
func (r *masterReader) forgetOwner() {
	r.owner = ""
	r.ownerText = r.ownerText[:0]
}

// isUndottedApex reports whether the owner of an SOA record is a fully qualified name without its
// final dot, as in all exports of Cloudflare. This is the case if there is no origin, or if the
// origin would occur twice. A name with a single label may be relative to an origin. err is the
// error of readOwner.
func (r *masterReader) isUndottedApex(t token, err *Error) bool {
	if t.quoted || len(t.text) == 0 || t.text[len(t.text)-1] == '.' {
		return false
	}
	if err != nil {
		return errors.Is(err, errNoOrigin) && bytes.IndexByte(t.text, '.') > 0
	}
	return r.origin.Labels() > 1 && r.owner.Equal(r.origin[:len(r.origin)-1]+r.origin) // as in example.org.example.org.
}

// isSOA reports whether the tokens after an owner are an SOA record.
func isSOA(rest []token) bool {
	return slices.ContainsFunc(rest[:min(len(rest), 3)], func(t token) bool { return t.is("SOA") }) // after an optional TTL and class
}

// ttlOf returns the TTL of a record: its explicit TTL, or else $TTL, the previous explicit TTL (RFC
// 1035 section 5.1) or the default. An SOA without any of the first three gets its MINIMUM, which
// then acts as $TTL, as in BIND and Windows DNS (RFC 2308 section 4).
func (r *masterReader) ttlOf(h header, data []byte) uint32 {
	switch {
	case h.hasTTL:
		r.lastTTL = h.ttl
		r.hasLastTTL = true
		return h.ttl
	case r.hasFileTTL:
		return r.fileTTL
	case r.hasLastTTL:
		return r.lastTTL
	case h.typ == record.TypeSOA:
		soa, _ := record.ParseSOA(data)
		r.fileTTL = min(soa.Minimum, record.MaxTTL)
		r.hasFileTTL = true
		return r.fileTTL
	case r.opts.DefaultTTL != 0:
		return min(r.opts.DefaultTTL, record.MaxTTL)
	}
	return DefaultTTL
}

// Sizes of the blocks allocated for rdata, in bytes. The first one suffices for a small zone.
const (
	arenaSize  = 8 << 10
	arenaFirst = 256
)

// cloneRData returns a copy of data, allocated from the arena.
func (r *masterReader) cloneRData(data []byte) []byte {
	if len(data) > arenaSize/4 {
		return slices.Clone(data)
	}
	if len(data) > cap(r.arena)-len(r.arena) {
		r.arena = make([]byte, 0, min(max(4*cap(r.arena), arenaFirst, len(data)), arenaSize))
	}
	n := len(r.arena)
	r.arena = append(r.arena, data...)
	return r.arena[n:len(r.arena):len(r.arena)]
}

func (r *masterReader) warn(src *source, at token, format string, args ...any) {
	r.report(Warning{File: src.name, Line: at.line, Column: at.column, What: fmt.Sprintf(format, args...)})
}

func (r *masterReader) report(w Warning) {
	r.sum.Warnings++
	if r.opts.Warn != nil {
		r.opts.Warn(w)
	}
}

// parseDirective parses a line that starts with $.
func (r *masterReader) parseDirective(src *source, at token, args []token) error {
	switch {
	case at.is("$ORIGIN"):
		if len(args) != 1 {
			return at.errorf("expected one name after $ORIGIN, got %d words; for example: $ORIGIN example.org.", len(args))
		}
		name, err := r.parseOrigin(src, args[0])
		if err != nil {
			return err
		}
		r.origin = name
		return nil
	case at.is("$TTL"):
		if len(args) != 1 {
			return at.errorf("expected one TTL after $TTL, got %d words; for example: $TTL 1h", len(args))
		}
		v, err := parseTTL(args[0])
		if err != nil {
			return err
		}
		r.fileTTL = v
		r.hasFileTTL = true
		r.sum.TTL = v
		return nil
	case at.is("$DATE"): // timestamp in BIND dumps
		return nil
	case at.is("$INCLUDE"):
		return r.include(src, at, args)
	case at.is("$GENERATE"):
		return r.generate(src, at, args)
	}
	return at.expected("$ORIGIN, $TTL, $INCLUDE or $GENERATE")
}

// parseOrigin parses the origin of $ORIGIN or $INCLUDE. Before the SOA, a relative name that ends in
// Options.Origin only lacks its final dot, as in exports of Azure. So do later ones in such a file.
func (r *masterReader) parseOrigin(src *source, t token) (record.Name, *Error) {
	const what = "the name of an origin"
	completed, err := appendName(nil, t, r.origin, false, what)
	if err != nil {
		return "", err
	}

	// For $ORIGIN example.org after the origin example.org., name is example.org.example.org., as
	// RFC 1035 requires, and absolute is example.org.
	written, _ := appendName(nil, t, record.Root, false, what) // cannot fail: it is not longer than completed
	name := record.Name(completed)
	absolute := record.Name(written)
	given := r.opts.Origin
	beforeSOA := r.zone.apex == ""

	beforeSOAInGivenOrigin := beforeSOA && r.origin == given
	switch {
	case name == absolute, name == r.origin, given == "", given == record.Root: // no sign of a missing dot
	case absolute.In(given) && (beforeSOA || r.omitsDots):
		r.omitsDots = true
		r.warn(src, t, "the origin %s has no final dot; it is read as %s instead of %s", t, absolute, name)
		return absolute, nil
	case beforeSOAInGivenOrigin && !r.opts.Part && absolute.Labels() > 1:
		r.warn(src, t, "the origin %s has no final dot, so it is %s; if the zone is %s, add the dot", t, name, absolute)
	}
	return name, nil
}
