package zonefile

import (
	"bytes"
	"errors"

	"github.com/eider-dns/eider/store/record"
)

// ParseRData parses rdata in zone file syntax on a single line. Names must end with a dot and texts
// must be quoted; comments and parentheses are not allowed. The caller owns the result, which is
// canonical. Errors are of type *Error, with a column in text. Use wire.Check to find out whether
// secondaries accept the record.
func ParseRData(t record.Type, text string) ([]byte, error) {
	p := lineParser{s: []byte(text)}
	head := token{column: 1}
	if len(p.s) > MaxLine {
		return nil, head.errorf("expected at most %d bytes of rdata text", MaxLine)
	}
	if i := bytes.IndexAny(p.s, "\r\n\x00"); i >= 0 {
		return nil, &Error{Column: i + 1, What: "expected one line of text"}
	}
	var tokens []token
	for {
		for p.i < len(p.s) && (p.s[p.i] == ' ' || p.s[p.i] == '\t') {
			p.i++
		}
		if p.i < len(p.s) && p.s[p.i] == ';' {
			return nil, token{column: p.i + 1}.errorf("expected a value, got a comment; put a text that contains a semicolon in quotes")
		}
		if p.i < len(p.s) && p.s[p.i] == '#' { // not a comment here
			n, problem := scanWord(p.s[p.i:])
			if problem != "" {
				return nil, token{column: p.i + 1}.errorf("%s", problem)
			}
			tokens = append(tokens, token{text: p.s[p.i : p.i+n], column: p.i + 1})
			p.i += n
			continue
		}
		tok, ok, err := p.next()
		if err != nil {
			return nil, err
		}
		if !ok {
			break
		}
		if (t == record.TypeTXT || t == typeSPF) && !tok.quoted && !isGeneric(p.s) {
			return nil, tok.errorf(`expected a quoted text, for example "v=spf1 -all", got %s`, tok)
		}
		tokens = append(tokens, tok)
	}
	data, err := p.rdata.parse(t, head, tokens)
	if err != nil && errors.Is(err, errNoOrigin) {
		err = &Error{Column: err.Column, What: "expected a name that ends in a dot", Err: err}
	}
	if err != nil {
		return nil, err
	}
	return bytes.Clone(data), nil
}
