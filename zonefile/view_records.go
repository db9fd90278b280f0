package zonefile

import (
	"bytes"
	"strconv"

	"github.com/eider-dns/eider/store/record"
)

// A record for the clients of a view is written with the view after its owner, as in www@office. It
// is stored as the rdata of a VIEW record (record.InView). A literal @ in a name is written \@.

// Interfaces that identify RRsets by name and type use the explicit form: `www VIEW office 3600 A
// 10.0.0.10`.

// parseView parses the rdata of a VIEW record in the explicit form.
func (r *rdataParser) parseView(head token, tokens []token) *Error {
	missing := func(what string) *Error {
		return endOf(head, tokens).errorf("expected %s, got the end of the record; for example: %s", what, example(record.TypeView))
	}
	if len(tokens) == 0 {
		return missing("the name of a view")
	}
	v := record.InView{View: string(bytes.ToLower(tokens[0].text)), TTL: DefaultTTL}
	if !record.ValidViewName(v.View) {
		return tokens[0].expected("the name of a view, such as office")
	}

	h := header{inView: true}
	rest, hasType, err := h.parse(tokens[1:])
	if err != nil {
		return err
	}
	if !hasType {
		return missing("a type")
	}
	if h.hasTTL {
		v.TTL = h.ttl
	}

	data, err := r.parse(h.typ, h.typeToken, rest)
	if err != nil {
		return err
	}
	v.Type = h.typ
	v.RData = bytes.Clone(data)
	r.wire = v.AppendBinary(r.wire[:0])
	return nil
}

// viewSeparator separates an owner from a view.
const viewSeparator = '@'

// splitView splits owner@view. view is empty if there is none. An omitted owner means the origin.
func splitView(t token) (owner token, view string) {
	at := bytes.LastIndexByte(t.text, viewSeparator)
	isEscaped := at > 0 && t.text[at-1] == '\\'
	hasView := at >= 0 && at < len(t.text)-1 && !isEscaped
	if t.quoted || !hasView {
		return t, ""
	}
	name := string(bytes.ToLower(t.text[at+1:]))
	if !record.ValidViewName(name) {
		return t, ""
	}

	t.text = t.text[:at]
	if at == 0 {
		t.text = []byte{viewSeparator}
	}
	return t, name
}

// hasViewSeparator reports whether text contains an unescaped @.
func hasViewSeparator(text []byte) bool {
	for i, c := range text {
		if c == viewSeparator && (i == 0 || text[i-1] != '\\') {
			return true
		}
	}
	return false
}

// wrapInView returns the type and rdata under which a record of a view is stored.
func wrapInView(view string, h *header, ttl uint32, data []byte) (record.Type, []byte, *Error) {
	if h.typ != record.Nothing {
		if err := record.CheckViewType(h.typ); err != nil {
			return 0, nil, h.typeToken.errorf("%v", err)
		}
	}
	v := record.InView{View: view, Type: h.typ, TTL: ttl, RData: data}
	return record.TypeView, v.RDataOf(), nil
}

// appendInView appends a VIEW record in the form owner@view.
func appendInView(dst []byte, owner record.Name, data []byte) ([]byte, bool) {
	v, ok := record.SplitInView(data)
	if !ok {
		return dst, false
	}
	dst = append(append(appendNameText(dst, owner), viewSeparator), v.View...)
	dst = append(dst, '\t')
	dst = append(strconv.AppendUint(dst, uint64(v.TTL), 10), "\tIN\t"...)
	return appendTyped(dst, '\t', &v), true
}

// appendTyped appends the type and rdata of v.
func appendTyped(dst []byte, separator byte, v *record.InView) []byte {
	if v.Type == record.Nothing {
		return append(dst, record.NothingText...)
	}
	return AppendRData(append(append(dst, TypeString(v.Type)...), separator), v.Type, v.RData)
}
