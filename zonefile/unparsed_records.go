package zonefile

import (
	"errors"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Unread is a record of a zone file that cannot be parsed.
type Unread struct {
	*Error
	Name   record.Name // empty if it cannot be parsed
	Origin record.Name // the origin of relative names
	TTL    uint32      // seconds
	Words  []string    // the type and the rdata as written in the file, including quotes
}

// Describe returns the name and type of the record, as far as they can be parsed.
func (u *Unread) Describe() string {
	switch {
	case u.Name != "" && len(u.Words) > 0:
		return u.Name.String() + " " + u.Words[0]
	case len(u.Words) > 0:
		return strings.Join(u.Words, " ")
	}
	return "at this position"
}

// reportUnread passes a record that cannot be parsed to Options.Unread. It returns errors that
// affect more than this record: those of emit, files, directives, parentheses and the SOA record.
func (r *masterReader) reportUnread(src *source, err error) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || !e.isRecoverable() {
		return err
	}

	tokens := src.scanner.tokens
	indented := src.scanner.indented
	directive := !indented && len(tokens) > 0 && tokens[0].isDirective()
	if directive && !tokens[0].is("$GENERATE") {
		return err
	}

	if e.File == "" {
		e.File = src.name
	}
	u := Unread{Error: e, Origin: r.origin}
	if directive {
		u.Words = wordsOf(tokens)
		return r.opts.Unread(u)
	}

	if len(tokens) == 0 {
		if !indented {
			r.forgetOwner()
		}
		return r.opts.Unread(u)
	}
	if !indented {
		if r.readOwner(tokens[0]) != nil {
			r.forgetOwner()
		}
		tokens = tokens[1:]
	}
	u.Name = r.owner

	// Skip the TTL and class. The words of the record start with its type, which may be unknown.
	h := header{inView: r.view != ""}
	for ; len(tokens) > 0; tokens = tokens[1:] {
		if done, parseErr := h.parseToken(tokens[0]); done || parseErr != nil {
			break
		}
	}
	if h.typ == record.TypeSOA && r.zone.apex == "" {
		return err
	}

	u.TTL = r.ttlOf(h, nil)
	u.Words = wordsOf(tokens)
	return r.opts.Unread(u)
}

// wordsOf returns tokens as written in the file.
func wordsOf(tokens []token) (words []string) {
	for _, t := range tokens {
		if t.quoted {
			words = append(words, `"`+string(t.text)+`"`)
		} else {
			words = append(words, string(t.text))
		}
	}
	return words
}
