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
	"github.com/eider-dns/eider/store/suggest"
)

// masterReader parses a master file (RFC 1035 section 5) with $TTL (RFC 2308 section 4) and
// $GENERATE.
type masterReader struct {
	opts  Options
	emit  func(RR) error
	sum   Summary
	rdata rdataParser
	zone  zoneBounds

	origin      record.Name
	owner       record.Name // of the previous record, inherited by indented records
	view        string      // view of that owner; empty for all clients
	ownerText   []byte      // text of that owner under ownerOrigin, to avoid parsing it again; may be empty
	ownerOrigin record.Name
	omitsDots   bool // an earlier origin was fully qualified without its final dot

	fileTTL, lastTTL       uint32 // from $TTL or the SOA MINIMUM; the last explicit TTL
	hasFileTTL, hasLastTTL bool

	cloudflare cloudflareExport

	ttls     rrsetTTLs
	roots    map[string]*os.Root // directories for $INCLUDE, opened on demand
	includes int
	name     []byte // scratch
	arena    []byte // backing array for emitted rdata
}

// source is a file being read.
type source struct {
	name    string // for messages
	dir     string
	depth   int
	scanner tokenizer
}

// addCommand returns the command that adds the records of a file, with the same origin.
func addCommand(o Options) string {
	file := cmp.Or(o.Name, "FILE")
	if o.Origin == "" {
		return suggest.Command("eider record add -f=%v", file)
	}
	return suggest.Command("eider record add -f=%v --zone=%v", file, o.Origin)
}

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
	if o.path != "" {
		src.dir = filepath.Dir(o.path)
	}
	if err := r.read(src); err != nil {
		return r.sum, err
	}
	if r.rdata.converted.count > 0 {
		r.warn(src, token{}, "%s", &r.rdata.converted)
	}
	for i := range r.rdata.warnings {
		r.warn(src, r.rdata.warnings[i].at, "%s", &r.rdata.warnings[i])
	}
	r.warnAboutCloudflare()
	if o.Part {
		return r.sum, nil
	}
	if r.zone.apex == "" {
		err := &Error{
			File: o.Name, Line: max(1, src.scanner.lines.line), Column: 1,
			What: fmt.Sprintf("expected an SOA record before the end of the file, got none; for example: @ IN %s; "+
				"to add records to an existing zone, run: %s",
				example(record.TypeSOA), addCommand(o)),
		}
		if o.onError == nil || !o.onError(err) {
			return r.sum, err
		}
		return r.sum, nil
	}
	r.sum.Apexes = []record.Name{r.zone.apex}
	return r.sum, nil
}

// read parses a file and the files that it includes.
func (r *masterReader) read(src *source) error {
	for {
		err := src.scanner.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = r.parseEntry(src, src.scanner.tokens, src.scanner.indented)
			src.scanner.singleLine = true
		}
		if err != nil && r.opts.Unread != nil && src.scanner.singleLine {
			err = r.reportUnread(src, err)
		}
		if err == nil {
			continue
		}
		var e *Error
		if !errors.As(err, &e) {
			return err // from emit
		}
		if e.File == "" {
			e.File = src.name
		}
		if r.opts.onError == nil || (e.Err != nil && !errors.Is(e.Err, record.ErrRData)) || !r.opts.onError(e) {
			return err
		}
	}
}

// parseEntry parses a record or a directive.
func (r *masterReader) parseEntry(src *source, tokens []token, indented bool) error {
	first := tokens[0]
	if !indented && !first.quoted && len(first.text) > 1 && first.text[0] == '$' && !src.scanner.local {
		src.scanner.marks = rrsetMarks{}
		return r.parseDirective(src, first, tokens[1:])
	}
	return r.parseRR(src, tokens, indented)
}

func (r *masterReader) parseRR(src *source, tokens []token, indented bool) error {
	first := tokens[0]
	rest := tokens
	if !indented {
		rest = tokens[1:]
		err := r.readOwner(first)
		if !r.opts.Part && isSOA(rest) && r.undottedApex(first, err) {
			err = r.readOwner(token{text: append(slices.Clone(first.text), '.'), line: first.line, column: first.column})
		}
		if err != nil {
			return err
		}
	} else if r.owner == "" {
		return first.errorf("expected an owner name in column 1, got an indented line with no previous owner to inherit")
	}
	h := header{inView: r.view != ""}
	hasClass := false
	i := 0
	for {
		if i == len(rest) {
			return endOf(first, rest).errorf("expected a type, got the end of the record; for example: www 3600 IN A 192.0.2.1")
		}
		done, err := h.parseToken(rest[i], &hasClass)
		if err != nil {
			if pseudoTSIG(rest[i:]) {
				return nil
			}
			if len(first.text) > 0 && first.text[0] == '#' {
				return first.errorf("expected a record or a comment, which starts with ; in this format, got %s", first)
			}
			return err
		}
		i++
		if done {
			break
		}
	}
	if src.scanner.local && !h.typ.Local() && r.view == "" {
		return h.typeToken.errorf("expected POOL, ALIAS or a record of a view in a line that starts with ;$, got %s; "+
			"for a comment, insert a space after the semicolon",
			h.typeToken)
	}
	r.applyCloudflareConventions(src, first, &h)
	data, parseErr := r.rdata.parseAt(h.typ, h.typeToken, rest[i:], r.origin)
	if parseErr != nil {
		return parseErr
	}
	r.cloudflare.detect(h.typ, data, src.scanner.comments)
	if parseErr := r.rdata.checkInterop(r.owner, h.typ, h.typeToken); parseErr != nil {
		if !r.opts.Lenient {
			return parseErr
		}
		r.warn(src, h.typeToken, "%s", parseErr.What)
	}
	if r.opts.WholeTexts && isTextType(h.typ) {
		if err := cutTextError(src.scanner.comments, len(src.scanner.tokens)-len(rest[i:])); err != nil {
			return err
		}
	}
	if len(src.scanner.comments) > 0 {
		r.warnTruncatedText(src, h.typ, len(src.scanner.tokens)-len(rest[i:]))
	}
	data = record.WithServerName(r.owner, h.typ, data)
	rr := RR{Owner: r.owner, Type: h.typ, HasTTL: h.hasTTL, File: src.name, Line: first.line, Column: first.column}
	rr.TTL = r.ttlOf(h, data)
	if r.view != "" {
		rr.Type, data, parseErr = wrapInView(r.view, &h, rr.TTL, data)
		if parseErr != nil {
			return parseErr
		}
	}
	rr.Mark = src.scanner.marks.next(rr.Owner, rr.Type, data)
	if rr.Type == record.TypeView && !r.opts.Part {
		rr.TTL = 0 // the TTL is in the rdata
	}
	if r.opts.Part {
		rr.HasTTL = r.hasFileTTL || r.hasLastTTL
		rr.Data = r.cloneRData(data)
		r.sum.Records++
		return r.emit(rr)
	}
	skip, parseErr := r.zone.check(&rr, data)
	if parseErr != nil {
		if !r.opts.Lenient || h.typ == record.TypeSOA {
			return parseErr
		}
		r.warn(src, first, "%s; it is skipped", parseErr.What)
		return nil
	}
	if skip {
		return nil
	}
	if h.typ == record.TypeSOA && r.origin == "" {
		r.origin = r.owner
	}
	if ttl := r.ttls.ttl(&rr); ttl != rr.TTL {
		r.warn(src, first, "the %s records of %s have different TTLs, %d here and %d before; "+
			"the first TTL applies to the whole RRset (RFC 2181 section 5.2)",
			TypeString(rr.Type), rr.Owner, rr.TTL, ttl)
		rr.TTL = ttl
	}
	rr.Data = r.cloneRData(data)
	if rr.Type.IsAddressSource() {
		r.sum.sources.add(&rr, src.scanner.local)
	}
	r.sum.Records++
	return r.emit(rr)
}

// pseudoTSIG reports whether a record is a TSIG, which dig -y prints after a zone transfer: KEY 0
// ANY TSIG ... (RFC 8945 section 4.2).
func pseudoTSIG(rest []token) bool { return len(rest) > 1 && rest[0].is("ANY") && rest[1].is("TSIG") }

// parseAt is like parse, with names relative to origin.
func (r *rdataParser) parseAt(t record.Type, head token, tokens []token, origin record.Name) ([]byte, *Error) {
	r.origin = origin
	return r.parse(t, head, tokens)
}

// readOwner sets the current owner. It has a fast path for a repeated owner.
func (r *masterReader) readOwner(t token) *Error {
	if r.ownerOrigin == r.origin && len(r.ownerText) > 0 && string(r.ownerText) == string(t.text) && !t.quoted {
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
	r.view = view
	r.ownerText = append(r.ownerText[:0], original.text...)
	r.ownerOrigin = r.origin
	return nil
}

// undottedApex reports whether the owner of an SOA record is a fully qualified name without its
// final dot, as in all exports of Cloudflare. This is the case if there is no origin, or if the
// origin would occur twice. A name with a single label may be relative to an origin. err is the
// error of readOwner.
func (r *masterReader) undottedApex(t token, err *Error) bool {
	if t.quoted || len(t.text) == 0 || t.text[len(t.text)-1] == '.' {
		return false
	}
	if err != nil {
		return errors.Is(err, errNoOrigin) && bytes.IndexByte(t.text, '.') > 0
	}
	return r.origin.Labels() > 1 && r.owner.Equal(r.origin[:len(r.origin)-1]+r.origin)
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
	r.sum.Warnings++
	if r.opts.Warn != nil {
		r.opts.Warn(Warning{File: src.name, Line: at.line, Column: at.column, What: fmt.Sprintf(format, args...)})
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
	written, _ := appendName(nil, t, record.Root, false, what) // valid, since it is no longer
	name := record.Name(completed)
	absolute := record.Name(written)
	given := r.opts.Origin
	beforeSOA := r.zone.apex == ""
	switch {
	case name == absolute, name == r.origin, given == "", given == record.Root:
	case absolute.In(given) && (beforeSOA || r.omitsDots):
		r.omitsDots = true
		r.warn(src, t, "the origin %s has no final dot; it is read as %s instead of %s", t, absolute, name)
		return absolute, nil
	case beforeSOA && !r.opts.Part && r.origin == given && absolute.Labels() > 1:
		r.warn(src, t, "the origin %s has no final dot, so it is %s; if the zone is %s, add the dot", t, name, absolute)
	}
	return name, nil
}
