package zonefile

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// LineOptions configure the parsing of a single line.
type LineOptions struct {
	Origin     record.Name       // for @ and relative names; if empty, all names are absolute
	DefaultTTL uint32            // in seconds; 0 means the constant DefaultTTL
	Warn       func(what string) // called for converted IDNs and suspicious texts; may be nil
}

func (o LineOptions) warn(rd *rdataParser) {
	if o.Warn != nil && rd.converted.count > 0 {
		o.Warn(rd.converted.String())
	}
	for i := range rd.warnings {
		if o.Warn != nil {
			o.Warn(rd.warnings[i].String())
		}
	}
}

// MaxLine is the maximum length of a line for ParseRR and ParseTarget, in bytes.
const MaxLine = MaxRecordText

const (
	exampleRecord = "www.example.org 3600 A 192.0.2.1"
	exampleTarget = "www.example.org A 192.0.2.1"
)

// ParseRR parses a record on a single line:
//
//	owner [ttl] [class] type rdata
//
// Unless o.Origin is set, all names are absolute, with or without a final dot. The rdata may be a
// JSON list, in which the name of an MX may come first, as in ["mail.example.org.", 5], and an SOA
// may omit its last numbers. An unquoted TXT is a single string up to the end of the line. Other
// rdata may have parentheses, as in a master file.
//
// Outside quotes and JSON lists, a ; or a # at the start of a word starts a comment; in an unquoted
// TXT, only after white space. Errors are of type *Error, without file and line.
func ParseRR(s string, o LineOptions) (RR, error) {
	p := lineParser{text: []byte(s)}
	p.rdata.origin = o.Origin
	p.rdata.absolute = o.Origin == ""
	rr, err := p.parseRR(o)
	if err != nil {
		return RR{}, err
	}
	o.warn(&p.rdata)
	if o.Warn != nil && p.ownerHasAt && bytes.ContainsRune([]byte(rr.Name), viewSeparator) { // not a final .@
		o.Warn(misplacedViewNote(rr.Name))
	}
	return rr, nil
}

func misplacedViewNote(owner record.Name) string {
	return fmt.Sprintf("the @ is part of the name %s; to select a view, put it at the end, as in www.example.org@office", owner)
}

// Target is the argument of a REMOVE line: a record, an RRset or all records of a name.
type Target struct {
	Name    record.Name
	HasType bool
	Type    record.Type // 0 means all types
	HasData bool
	Data    []byte // uncompressed rdata; nil means the whole RRset
}

// ParseTarget parses
//
//	owner [[ttl] [class] type [rdata]]
//
// with the syntax of ParseRR. TTL and class are ignored, so that records can be pasted. The type
// ANY, like an omitted type, means all types.
func ParseTarget(s string) (Target, error) { return LineOptions{}.ParseTarget(s) }

// ParseTarget is like the function ParseTarget, but uses the options.
func (o LineOptions) ParseTarget(s string) (Target, error) {
	p := lineParser{text: []byte(s)}
	p.rdata.origin = o.Origin
	p.rdata.absolute = o.Origin == ""
	t, err := p.parseTarget()
	if err != nil {
		return Target{}, err
	}
	o.warn(&p.rdata)
	return t, nil
}

// lineParser parses a record on a single line, or one of the legacy format. Unlike masterReader, it
// uses no tokenizer but reads token by token, since tokenization depends on the type: an unquoted
// TXT extends to the end of the line.
type lineParser struct {
	text           []byte       // the line
	pos            int          // index of the next byte to read
	commentAt      int          // index of the comment that ended the line, or 0
	line           int          // for messages
	view           string       // empty for all clients
	ownerHasAt     bool         // the owner contains an @, which may be a misplaced view
	onInteropError func(*Error) // if set, records that secondaries reject are passed to it instead of failing
	legacy         bool         // legacy format: an unquoted TXT has no comment, and any SOA may be incomplete
	isSuggestion   bool         // the line was made by explainMissingType, which must not recurse
	rdata          rdataParser
}

func (p *lineParser) parseRR(o LineOptions) (RR, *Error) {
	owner, err := p.parseOwner(exampleRecord)
	if err != nil {
		return RR{}, err
	}
	h, err := p.parseHeader(exampleRecord)
	if err != nil {
		return RR{}, err
	}

	tokens, err := p.rdataTokens(h.typ)
	if err != nil {
		return RR{}, err
	}
	if p.legacy && h.typ == record.TypeSOA {
		tokens = completeSOA(tokens)
	}
	data, err := p.rdata.parse(h.typ, h.typeToken, tokens)
	if err != nil {
		return RR{}, err
	}
	if err := p.rdata.checkInterop(owner, h.typ, h.typeToken); err != nil {
		if p.onInteropError == nil {
			return RR{}, err
		}
		p.onInteropError(err)
	}

	data = record.WithServerName(owner, h.typ, data)
	rr := RR{Name: owner, Type: h.typ, TTL: h.ttl, HasTTL: h.hasTTL, Data: append([]byte{}, data...), Line: p.line, Column: 1}
	if !h.hasTTL {
		rr.TTL = cmp.Or(o.DefaultTTL, DefaultTTL)
	}
	if p.view != "" {
		rr.Type, rr.Data, err = wrapInView(p.view, &h, rr.TTL, data)
	} else if v, ok := record.SplitInView(data); h.typ == record.TypeView && ok { // the TTL is in the rdata
		rr.TTL = v.TTL
		rr.HasTTL = true
	}
	return rr, err
}

func (p *lineParser) parseTarget() (t Target, err *Error) {
	if t.Name, err = p.parseOwner(exampleTarget); err != nil {
		return t, err
	}

	p.skipSpace()
	if p.pos == len(p.text) {
		return t.inView(p.view, 0), nil
	}

	t.HasType = true
	if p.consumeAny() {
		t.HasType = false
		return t.inView(p.view, 0), p.expectEndAfterAny()
	}

	h, err := p.parseHeader(exampleTarget)
	if err != nil {
		return t, err
	}
	t.Type = h.typ

	rest := bytes.TrimLeft(p.text[p.pos:], " \t")
	looksLikeComment := len(rest) > 0 && (rest[0] == '#' || rest[0] == ';')
	if h.typ == record.TypeTXT && looksLikeComment {
		at := token{text: rest, line: p.line, column: len(p.text) - len(rest) + 1}
		return t,
			at.errorf("expected a text in quotes, or nothing for all TXT records of the name, got %s, which may be a text or a comment", at)
	}
	p.skipSpace()
	if p.pos == len(p.text) {
		return t.inView(p.view, h.ttlOr(DefaultTTL)), nil
	}

	tokens, err := p.rdataTokens(h.typ)
	if err != nil {
		return t, err
	}
	data, err := p.rdata.parse(h.typ, h.typeToken, tokens)
	if err != nil {
		return t, err
	}
	t.HasData = true
	t.Data = append([]byte{}, record.WithServerName(t.Name, h.typ, data)...)
	return t.inView(p.view, h.ttlOr(DefaultTTL)), nil
}

// inView converts a target in a view to the corresponding VIEW records.
func (t Target) inView(view string, ttl uint32) Target {
	if view == "" {
		return t
	}
	v := record.InView{View: view, Type: t.Type, TTL: ttl, RData: t.Data}
	if !t.HasType {
		v.Type = record.AllInView
	}

	t.HasType = true
	t.Type = record.TypeView
	t.HasData = true
	t.Data = v.RDataOf()
	return t
}

// consumeAny skips the next word if it is ANY, and reports whether it was.
func (p *lineParser) consumeAny() bool {
	if n, problem := scanWord(p.text[p.pos:]); problem == "" && equalFold(p.text[p.pos:p.pos+n], "ANY") {
		p.pos += n
		return true
	}
	return false
}

func (p *lineParser) expectEndAfterAny() *Error {
	p.skipSpace()
	if p.pos == len(p.text) {
		return nil
	}
	at := token{text: p.text[p.pos:], line: p.line, column: p.pos + 1}
	return at.errorf("expected the end of the line after ANY, got %s", at)
}

func (p *lineParser) parseOwner(example string) (record.Name, *Error) {
	if len(p.text) > MaxLine {
		return "", &Error{Line: p.line, Column: MaxLine, What: fmt.Sprintf("expected a line of at most %d bytes", MaxLine)}
	}
	if i := bytes.IndexAny(p.text, "\n\x00"); i >= 0 && !p.legacy {
		return "", &Error{Line: p.line, Column: i + 1, What: "expected one line of text"}
	}

	t, ok, err := p.next()
	if err != nil {
		return "", err
	}
	if !ok {
		return "", t.errorf("expected an owner name, got nothing; for example: %s", example)
	}
	if !p.legacy {
		t, p.view = splitView(t)
		isPlainOwner := p.view == "" && !t.quoted
		p.ownerHasAt = isPlainOwner && len(t.text) > 1 && hasViewSeparator(t.text)
	}

	name, converted, err := scanName(nil, t, p.rdata.origin, p.rdata.absolute, "an owner name")
	if err != nil {
		return "", err
	}
	if converted {
		p.rdata.converted.add(t, name)
	}
	return record.Name(name), nil
}

func (p *lineParser) parseHeader(example string) (h header, err *Error) {
	h.inView = p.view != ""
	for {
		t, ok, err := p.next()
		if err != nil {
			return h, err
		}
		if !ok {
			return h, t.errorf("expected a type, got the end of the line; for example: %s", example)
		}

		done, err := h.parseToken(t)
		if err != nil {
			return h, cmp.Or(p.explainMissingType(t), err)
		}
		if done {
			return h, nil
		}
	}
}

// skipSpace advances to the next word, or to the end of the line if a comment follows.
func (p *lineParser) skipSpace() {
	for p.pos < len(p.text) {
		switch p.text[p.pos] {
		case ' ', '\t', '\r':
			p.pos++
			continue
		case ';', '#':
			p.commentAt = p.pos
			p.pos = len(p.text)
		}
		return
	}
}

// next returns the next token. At the end of the line, t has only a position and ok is false.
func (p *lineParser) next() (t token, ok bool, err *Error) {
	p.skipSpace()
	return p.scanToken()
}

// scanToken is like next, but skips neither white space nor a comment.
func (p *lineParser) scanToken() (t token, ok bool, err *Error) {
	t = token{line: p.line, column: p.pos + 1}
	if p.pos == len(p.text) {
		return t, false, nil
	}

	switch rest := p.text[p.pos:]; rest[0] {
	case '(', ')':
		return t, false, t.errorf("expected a record on one line without parentheses, got %q", rest[0])
	case '"':
		n, problem := scanQuoted(rest[1:])
		if problem != "" {
			return t, false, t.errorf("%s", problem)
		}
		t.text = rest[1 : 1+n]
		t.quoted = true
		p.pos += n + 2
	default:
		n, problem := scanWord(rest)
		if problem != "" {
			return t, false, t.errorf("%s", problem)
		}
		t.text = rest[:n]
		p.pos += n
	}
	return t, true, nil
}

// parenthesesNote is for data that may also be prose: ("old" server).
const parenthesesNote = "the parentheses and quotes are read as in a zone file, and are not part of the text; " +
	`to keep them, quote the whole text, and write \" for each quote in it`

// rdataTokens tokenizes the rdata, which is a JSON list, an unquoted TXT or a sequence of words.
func (p *lineParser) rdataTokens(t record.Type) ([]token, *Error) {
	for p.pos < len(p.text) && (isBlank(p.text[p.pos]) || p.text[p.pos] == '\r') {
		p.pos++
	}
	rest := p.text[p.pos:]
	if len(rest) > 0 && rest[0] == '[' {
		return p.jsonListTokens(t)
	}

	if isPlainText(t, rest) {
		text := token{text: p.restOfLine(rest), raw: true, line: p.line, column: p.pos + 1}
		switch {
		case len(text.text) == 0:
			return nil, nil
		case bytes.Contains(text.text, replacementChar):
			return nil, text.errorf("%s", msgDamaged)
		}
		return []token{text}, nil
	}

	var tokens []token
	p.commentAt = 0
	open := 0 // number of open parentheses
	for {
		open = p.skipParentheses(open)
		next, ok, err := p.next()
		if err == nil && ok {
			tokens = append(tokens, next)
			continue
		}
		if err == nil && open > 0 {
			return nil, next.errorf("expected a ), got the end of the line; write the whole record on one line")
		}

		isWord := func(t token) bool { return !t.quoted }
		if hasStrings(t) && bytes.HasPrefix(rest, []byte("(")) && slices.ContainsFunc(tokens, isWord) {
			p.rdata.warnings.add("parentheses", parenthesesNote, tokens[0])
		}

		// The line has ended. Warn if it did so at a semicolon that was meant as part of a text.
		endsAtSemicolon := p.commentAt > 0 && p.text[p.commentAt] == ';'
		if n := len(tokens); endsAtSemicolon && n > 0 && isTextType(t) {
			if c := newComment(p.text, p.commentAt, p.line, tokens[n-1], n-1); c.cutsText() {
				p.rdata.warnings.add("comment", c.warning(), c.at)
			}
		}
		return tokens, err
	}
}

// skipParentheses advances to the next word of rdata, or to a parenthesis that closes none. It returns
// the new number of open ones.
func (p *lineParser) skipParentheses(open int) int {
	for p.skipSpace(); p.pos < len(p.text); p.skipSpace() {
		switch c := p.text[p.pos]; {
		case c == '(':
			open++
		case c == ')' && open > 0:
			open--
		default:
			return open
		}
		p.pos++
	}
	return open
}

// jsonListTokens tokenizes rdata that is a JSON list, which must end the line.
func (p *lineParser) jsonListTokens(t record.Type) ([]token, *Error) {
	tokens, n, err := parseJSONList(p.text[p.pos:], t, token{line: p.line, column: p.pos + 1})
	if err != nil {
		return nil, err
	}
	p.pos += n

	extra, ok, err := p.next()
	if err != nil {
		return nil, err
	}
	if ok {
		return nil, extra.errorf("expected the end of the line after the JSON list, got %s", extra)
	}

	if t == record.TypeSOA {
		tokens = completeSOA(tokens)
	}
	return tokens, nil
}

// restOfLine returns the text of an unquoted TXT without trailing white space and, except in the
// legacy format, without a comment.
func (p *lineParser) restOfLine(rest []byte) []byte {
	if !p.legacy {
		for i, c := range rest {
			isCommentSign := c == ';' || c == '#'
			if isCommentSign && (i == 0 || isBlank(rest[i-1])) {
				if i > 0 {
					p.rdata.warnings.add("comment",
						fmt.Sprintf("the text ends before the %c, which starts a comment; in quotes it is part of the text", c),
						token{line: p.line, column: p.pos + i + 1})
				}
				p.commentAt = p.pos + i
				rest = rest[:i]
				break
			}
		}
	}
	return bytes.TrimRight(rest, " \t\r\n")
}
