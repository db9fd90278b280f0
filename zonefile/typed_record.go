package zonefile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// This file parses records as users type them into the forms of the web interface, for one zone.
// "Typed" refers to that, not to the type of a record. The syntax differs from that of zone files:
//
//   - An owner is relative unless it ends with a dot or with the name of the zone.
//   - A name in rdata is relative only if it has a single label.
//   - A semicolon that would cut off a text is part of the text, or an error.

// Fields is a record as it is typed into a form.
type Fields struct {
	Name, View, Type, TTL, Data string

	Parts []string // replaces Data: one value for each Part of the type, texts without quotes
}

// Typed is a record that a user has typed.
type Typed struct {
	Name     record.Name // empty if it is invalid
	View     string      // empty for all clients
	Type     record.Type
	TTL      uint32 // in seconds
	HasTTL   bool
	Data     []byte
	HasData  bool // Type and Data are valid
	Line     int  // in a text, from 1
	Explicit bool // the line has a TTL or a class
}

// Problem is an error or a warning about typed input.
type Problem struct {
	Field        string // of a form: name, view, type, ttl or data
	Part         int    // of data with several parts, from 1; otherwise 0
	Line, Column int    // from 1, the column in characters; 0 if unknown
	Text         string
}

// TypedParser parses typed records of one zone, and collects their problems.
type TypedParser struct {
	Zone             record.Name
	Errors, Warnings []Problem

	// ZoneOf, if set, finds the existing zone that contains a name.
	ZoneOf func(record.Name) (record.Zone, bool)

	lines []string // of the current input
	field string   // the current field; empty in a text
}

// ParseFields parses the fields of a form. Without a type, it ignores the data.
func (p *TypedParser) ParseFields(f Fields) (rr Typed) {
	if err := p.parseOwner(&rr, p.startField("name", f.Name)); err != nil {
		p.addError(err)
	}

	view := p.startField("view", strings.ToLower(f.View))
	switch name := string(view.text); {
	case name == "":
	case !record.ValidViewName(name):
		p.addError(view.expected("the name of a view, such as office"))
	case rr.View != "" && rr.View != name:
		p.addError(view.errorf("the name selects the view %s, but the view %s is chosen; remove @%[1]s from the name", rr.View, name))
	default:
		rr.View = name
	}

	if ttl := p.startField("ttl", f.TTL); len(ttl.text) > 0 {
		var err *Error
		rr.TTL, err = parseTTL(ttl)
		rr.HasTTL = err == nil
		p.addError(err)
	}

	typ := p.startField("type", f.Type)
	if len(typ.text) == 0 {
		return rr
	}
	if rr.View != "" && typ.is(record.NothingText) {
		rr.Type = record.Nothing
	} else {
		var err *Error
		if rr.Type, err = parseType(typ); err != nil {
			p.addError(err)
			return rr
		}
	}

	p.parseDataField(&rr, &f)
	return rr
}

// startField makes a field the current input, and returns its text as one word.
func (p *TypedParser) startField(name, text string) token {
	p.field = name
	p.lines = strings.Split(text, "\n")
	trimmed := strings.TrimSpace(text)
	return token{text: []byte(trimmed), line: 1, column: strings.Index(text, trimmed) + 1}
}

// parseOwner sets the owner and the view of rr.
func (p *TypedParser) parseOwner(rr *Typed, t token) *Error {
	if len(t.text) == 0 {
		t.text = []byte{viewSeparator}
	}
	if n, problem := scanWord(t.text); problem != "" || n < len(t.text) {
		return t.errorf("expected a name without spaces, semicolons and parentheses, got %s", t)
	}

	t, view := splitView(t)
	isApex := string(t.text) == "@"
	if relative, ok := strings.CutSuffix(string(t.text), ".@."); ok {
		return t.errorf("expected no dot after the @ that stands for the zone, got %s; write %s", t, relative)
	}
	if !isApex && hasViewSeparator(trimOriginLabel(t.text)) {
		return t.errorf(`expected a view only at the end of the name, as in www@office, got %s; write \@ for an @ in a name`, t)
	}

	// Try the name as an absolute one first, since it may end with the name of the zone.
	wire, _, err := scanName(nil, t, p.Zone, !isApex && !endsWithOrigin(t), "a name")
	if err != nil {
		return err
	}
	if absolute := record.Name(wire); !absolute.In(p.Zone) {
		if wire, _, err = scanName(nil, t, p.Zone, false, "a name"); err != nil {
			return err
		}
		if !record.Name(wire).In(p.Zone) {
			return t.errorf("%s is not in the zone %s; omit the final dot for a name in this zone", t.text, ReadableName(p.Zone))
		}
		if p.isOtherDomain(absolute) {
			p.addWarning(t, fmt.Sprintf("%s is not in this zone, so the name becomes %s", t.text, ReadableName(record.Name(wire))))
		}
	}

	rr.Name = record.Name(wire)
	rr.View = view
	return nil
}

// isOtherDomain reports whether a relative name was probably meant as this absolute name. A public
// suffix is not enough: names such as api.dev and db.app are common within a zone.
func (p *TypedParser) isOtherDomain(name record.Name) bool {
	top, hasParent := topLevelDomain(name)
	if !hasParent {
		return false
	}
	own, _ := topLevelDomain(p.Zone)
	isCommon := top == "com" || top == "net" || top == "org"
	if top == own || isCommon {
		return true
	}

	if p.ZoneOf == nil {
		return false
	}
	zone, exists := p.ZoneOf(name)
	if !exists {
		return false
	}
	_, hasParent = topLevelDomain(zone.Apex)
	return hasParent
}

// topLevelDomain returns the last label of a name, and whether the name has further labels.
func topLevelDomain(name record.Name) (label string, isBelow bool) {
	text := strings.TrimSuffix(name.Lower().String(), ".")
	dot := strings.LastIndexByte(text, '.')
	return text[dot+1:], dot >= 0
}

// parseDataField parses the data of a form, which may have several lines.
func (p *TypedParser) parseDataField(rr *Typed, f *Fields) {
	parts := partsOf(rr.Type)
	data := f.Data
	if f.Parts != nil {
		var missing int
		data, missing = joinParts(rr.Type, f.Parts)
		if missing >= 0 && p.isValidStart(rr.Type, data) {
			p.Errors = append(p.Errors, Problem{Field: "data", Part: missing + 1, Text: "expected " + parts[missing].What})
			return
		}
	}

	whole := p.startField("data", data)
	var tokens []token
	var err *Error
	if isPlainText(rr.Type, whole.text) {
		tokens = []token{p.plainText(whole)}
	} else {
		var comments []lineComment
		if tokens, comments, err = splitData(data); err == nil {
			p.warnAboutComments(comments)
		}
	}

	if err == nil {
		tokens = convertMailbox(rr.Type, tokens)
		err = p.parseData(rr, token{line: 1, column: 1}, tokens)
	}
	if err == nil {
		return
	}

	p.addError(err)
	if len(parts) > 1 {
		p.Errors[len(p.Errors)-1].Part = min(wordsBefore(tokens, err)+1, len(parts))
	}
}

// isValidStart reports whether the words of incomplete rdata have no error.
func (p *TypedParser) isValidStart(t record.Type, data string) bool {
	tokens, _, err := splitData(data)
	if err != nil {
		return false
	}
	parser := rdataParser{origin: p.Zone, dottedIsAbsolute: true}
	_, err = parser.parse(t, token{line: 1, column: 1}, tokens)
	return err == nil || wordsBefore(tokens, err) == len(tokens)
}

// plainText returns a text as one string. Line breaks become spaces, which SPF requires and DKIM
// and DMARC ignore.
func (p *TypedParser) plainText(t token) token {
	t.raw = true
	if bytes.ContainsAny(t.text, "\r\n") {
		lines := strings.FieldsFunc(string(t.text), func(c rune) bool { return c == '\r' || c == '\n' })
		for i := range lines {
			lines[i] = strings.TrimSpace(lines[i])
		}
		t.text = []byte(strings.Join(lines, " "))
		p.addWarning(t, "the line breaks of the text become spaces")
	}
	return t
}

func newTextTokenizer(text string) *tokenizer {
	return &tokenizer{lines: lineReader{br: bufio.NewReaderSize(strings.NewReader(text), len(text))}}
}

// warnAboutComments warns that the comments after the words of a record are dropped.
func (p *TypedParser) warnAboutComments(comments []lineComment) {
	for i := range comments {
		if at := comments[i].at; len(bytes.Trim(at.text, "; \t\r\n")) > 0 {
			p.addWarning(at, fmt.Sprintf("a semicolon outside quotes starts a comment, which is not saved: %s", at))
		}
	}
}

// splitData returns the words of rdata in zone file syntax, and the comments after them.
func splitData(data string) (tokens []token, comments []lineComment, _ *Error) {
	for scanner := newTextTokenizer(data); ; scanner.text = nil { // the tokens keep their memory
		err := scanner.next()
		if syntaxErr, ok := errors.AsType[*Error](err); ok {
			return tokens, comments, syntaxErr
		}
		if err != nil {
			return tokens, comments, nil
		}
		tokens = append(tokens, scanner.tokens...)
		comments = append(comments, scanner.comments...)
		if err := cutTextError(scanner.comments, 0); err != nil {
			return tokens[:len(tokens)-1], comments, err
		}
	}
}

// wordsBefore returns the number of words that start before the position of an error.
func wordsBefore(tokens []token, err *Error) (n int) {
	for _, t := range tokens {
		if t.line < err.Line || (t.line == err.Line && t.column < err.Column) {
			n++
		}
	}
	return n
}

// parseData sets the data of rr, whose other fields are known.
func (p *TypedParser) parseData(rr *Typed, head token, tokens []token) *Error {
	parser := rdataParser{origin: p.Zone, dottedIsAbsolute: true}
	data, err := parser.parse(rr.Type, head, tokens)
	if err != nil {
		return err
	}

	if rr.Name != "" {
		if err := parser.checkInterop(rr.Name, rr.Type, head); err != nil {
			return err
		}
		data = record.WithServerName(rr.Name, rr.Type, data)
	}
	if rr.View != "" {
		if _, _, err := wrapInView(rr.View, &header{typ: rr.Type, typeToken: head}, rr.TTL, data); err != nil {
			return err
		}
	}

	rr.Data = data
	rr.HasData = true
	for i := range parser.warnings {
		p.addWarning(parser.warnings[i].at, parser.warnings[i].String())
	}
	if rr.Name == "" {
		return nil
	}
	for _, warning := range [...]string{LikelyMistake(p.Zone, rr.Name, rr.Type, data, nil), MailWarning(rr.Name, rr.Type, data)} {
		if warning != "" {
			p.addWarning(head, warning)
		}
	}
	return nil
}

// ParseText parses records in zone file syntax, without directives, and returns the valid ones. A
// record has a TTL only if its line states one. It stops after MaxFindings errors.
func (p *TypedParser) ParseText(text string) (records []Typed) {
	p.field = ""
	p.lines = strings.Split(text, "\n")

	type rrsetID struct {
		owner record.Name
		view  string
		t     record.Type
	}
	withTTL := map[rrsetID]Typed{} // the first record of each RRset that states a TTL
	previous := Typed{Name: p.Zone}
	for scanner := newTextTokenizer(text); len(p.Errors) < MaxFindings; {
		var err *Error
		if scanErr := scanner.next(); errors.Is(scanErr, io.EOF) {
			break
		} else if errors.As(scanErr, &err) {
			p.addError(err)
			continue
		}

		rr, err := p.parseLine(scanner, &previous)
		id := rrsetID{rr.Name.Lower(), rr.View, rr.Type}
		first, known := withTTL[id]
		switch {
		case err != nil:
			p.addError(err)
			continue
		case rr.HasTTL && known && first.TTL != rr.TTL:
			p.addError(scanner.tokens[0].errorf("expected the TTL %d as in line %d, got %d; the records of an RRset share one TTL",
				first.TTL, first.Line, rr.TTL))
			continue
		case rr.HasTTL && !known:
			withTTL[id] = rr
		}
		records = append(records, rr)
	}
	return records
}

// parseLine parses the current record of a text. previous has the owner that indented lines
// inherit.
func (p *TypedParser) parseLine(scanner *tokenizer, previous *Typed) (rr Typed, _ *Error) {
	first := scanner.tokens[0]
	rest := scanner.tokens
	if !scanner.indented {
		if bytes.HasPrefix(first.text, []byte("$")) {
			return rr, first.errorf("expected a record, got the directive %s; remove the line, or import the text as a zone file", first)
		}
		if err := p.parseOwner(previous, first); err != nil {
			return rr, err
		}
		rest = rest[1:]
	}

	h := header{inView: previous.View != ""}
	rest, hasType, err := h.parse(rest)
	if err != nil {
		return rr, err
	}
	if !hasType {
		return rr, endOf(first, scanner.tokens).errorf("expected a type, got the end of the record; for example: www 5m A 192.0.2.1")
	}

	rr = Typed{Name: previous.Name, View: previous.View, Type: h.typ, TTL: h.ttl, HasTTL: h.hasTTL}
	rr.Line = first.line
	rr.Explicit = h.hasTTL || h.hasClass

	// A plain text is the rest of the line after the type, as it was typed.
	line := p.lines[h.typeToken.line-1]
	text := strings.TrimSpace(line[endOf(h.typeToken, nil).column-1:])
	isOnOneLine := len(rest) > 0 && rest[len(rest)-1].line == first.line
	isPlain := isOnOneLine && isPlainText(h.typ, []byte(text)) && text[0] != '('
	switch {
	case isPlain && (strings.Contains(text, " ;") || strings.Contains(text, "\t;")):
		return rr, rest[0].errorf("a semicolon after a space may be part of the text or start a comment; put the text in quotes")
	case isPlain:
		rest = []token{{text: []byte(text), raw: true, line: rest[0].line, column: rest[0].column}}
	case isTextType(h.typ) || h.typ == record.TypePool:
		if err := cutTextError(scanner.comments, len(scanner.tokens)-len(rest)); err != nil {
			return rr, err
		}
	}

	if !isPlain {
		p.warnAboutComments(scanner.comments)
	}
	err = p.parseData(&rr, h.typeToken, rest)
	return rr, err
}

func (p *TypedParser) addError(err *Error) {
	if err != nil {
		p.Errors = append(p.Errors, p.problemAt(err.Line, err.Column, err.What))
	}
}

func (p *TypedParser) addWarning(at token, text string) {
	if len(p.Warnings) < MaxFindings {
		p.Warnings = append(p.Warnings, p.problemAt(at.line, at.column, text))
	}
}

// problemAt returns a problem of the current input. column is in bytes.
func (p *TypedParser) problemAt(line, column int, text string) Problem {
	if line > 0 && line <= len(p.lines) && column > 0 {
		before := p.lines[line-1]
		column = utf8.RuneCountInString(before[:min(column-1, len(before))]) + 1
	}
	return Problem{Field: p.field, Line: line, Column: column, Text: text}
}

// mailboxPositions has the index of the mailbox among the fields of a type.
var mailboxPositions = map[record.Type]int{record.TypeSOA: 1, record.Type(dns.TypeRP): 0}

// convertMailbox replaces an e-mail address in the data of a form by its domain name. It also
// accepts "Name <address>", as mail programs copy it.
func convertMailbox(t record.Type, tokens []token) []token {
	i, ok := mailboxPositions[t]
	if !ok || i >= len(tokens) || tokens[i].is("@") {
		return tokens
	}

	if nameWords := slices.IndexFunc(tokens[i:], isBracketedAddress); nameWords >= 0 {
		tokens = slices.Delete(tokens, i, i+nameWords)
		tokens[i].text = bytes.Trim(tokens[i].text, "<>")
	}
	tokens[i].text = []byte(MailboxName(string(tokens[i].text)))
	return tokens
}

func isBracketedAddress(t token) bool {
	text := string(t.text)
	return strings.HasPrefix(text, "<") && strings.Contains(text, "@") && strings.HasSuffix(text, ">")
}

// MailboxName converts an e-mail address to a name whose first label is the local part (RFC 1035
// section 8). Text without an unescaped @ is a name already.
func MailboxName(text string) string {
	var local strings.Builder
	escaped := false
	for i := range len(text) {
		switch {
		case escaped:
		case text[i] == '@':
			return local.String() + "." + text[i+1:]
		case text[i] == '.':
			local.WriteByte('\\')
		}
		local.WriteByte(text[i])
		escaped = !escaped && text[i] == '\\'
	}
	return text
}
