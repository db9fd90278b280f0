package zonefile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/interop"
)

// rdataParser converts rdata tokens to uncompressed wire form, preserving case. A type is described
// in one of two ways:
//
//   - The most common types are lists of *fields* (fieldsOf). A field has one of a few kinds, so
//     the same list serves for parsing and for formatting.
//   - The others are lists of *parts* (partsByType). A part has its own function, which only parses.
//
// Any type may also be written in the generic form, as in A \# 4 c0000201.
//
// A parser is reused for all records of a file. Each record overwrites wire and generic, whereas
// converted and warnings accumulate until the caller reports them.
type rdataParser struct {
	origin    record.Name    // for relative names; may be empty
	absolute  bool           // names are absolute even without a final dot
	wire      []byte         // rdata of the last record
	scratch   []byte         // result of concat
	converted convertedNames // names that were converted to their xn-- form
	warnings  textWarnings
	generic   bool // the last record was in the generic form of RFC 3597

	dottedIsAbsolute bool        // only names with a single label are relative
	onName           func(token) // is called for each name in rdata; may be nil
}

// appendTarget appends a name to the rdata, and reports whether it was converted to its xn-- form.
func (r *rdataParser) appendTarget(name token, what string) (converted bool, err *Error) {
	if r.onName != nil {
		r.onName(name)
	}

	dependsOnDots := r.dottedIsAbsolute && !endsWithOrigin(name)
	isAbsolute := r.absolute || (dependsOnDots && len(splitLabels(fullStops.Replace(string(name.text)))) > 1)
	r.wire, converted, err = scanName(r.wire, name, r.origin, isAbsolute, what)
	return converted, err
}

// fieldKind is the data type of an rdata field.
type fieldKind uint8

const (
	kindName fieldKind = iota
	kindIPv4
	kindIPv6
	kindU16
	kindU32
	kindTime    // seconds, units allowed
	kindStrings // all remaining tokens, as character-strings
)

type field struct {
	kind  fieldKind
	label string // for forms
	what  string // for errors: "expected ..."
}

// partKind returns Part.Kind for a field of this kind.
func (k fieldKind) partKind() string {
	switch k {
	case kindU16, kindU32, kindTime:
		return numberKind
	case kindStrings:
		return textKind
	}
	return wordKind
}

// Fields of the most common types.
var (
	fieldsA     = []field{{kindIPv4, "IPv4 address", "an IPv4 address"}}
	fieldsAAAA  = []field{{kindIPv6, "IPv6 address", "an IPv6 address"}}
	fieldsNS    = []field{{kindName, "Name server", "the name of a name server"}}
	fieldsName  = []field{{kindName, "Name", "a name"}}
	fieldsMX    = []field{{kindU16, "Preference", "a preference from 0 to 65535"}, {kindName, "Mail server", "the name of a mail server"}}
	fieldsTexts = []field{{kindStrings, "Text", "a text"}}
	fieldsSRV   = []field{
		{kindU16, "Priority", "a priority from 0 to 65535"},
		{kindU16, "Weight", "a weight from 0 to 65535"},
		{kindU16, "Port", "a port from 0 to 65535"},
		{kindName, "Server", "the name of a server"},
	}
	fieldsSOA = []field{
		{kindName, "Primary name server", "the name of the primary name server"},
		{kindName, "Mailbox", "the mailbox as a name"},
		{kindU32, "Serial", "a serial from 0 to 4294967295"},
		{kindTime, "Refresh time", "the refresh time in seconds or as 2h"},
		{kindTime, "Retry time", "the retry time in seconds or as 15m"},
		{kindTime, "Expire time", "the expire time in seconds or as 2w"},
		{kindTime, "Negative TTL", "the negative TTL in seconds or as 5m"},
	}
)

// fieldsOf returns the fields of a common type, and nil for any other.
func fieldsOf(t record.Type) []field {
	switch t {
	case record.TypeA:
		return fieldsA
	case record.TypeAAAA:
		return fieldsAAAA
	case record.TypeNS:
		return fieldsNS
	case record.TypeCNAME, record.TypePTR, record.TypeDNAME, record.TypeAlias:
		return fieldsName
	case record.TypeMX:
		return fieldsMX
	case record.TypeTXT, typeSPF:
		return fieldsTexts
	case record.TypeSRV:
		return fieldsSRV
	case record.TypeSOA:
		return fieldsSOA
	}
	return nil
}

// hasStrings reports whether the data of a type is a list of texts, as for TXT.
func hasStrings(t record.Type) bool { return t == record.TypeTXT || t == typeSPF }

// parse parses rdata of type t. head is the type token, which gives errors a position if there are no
// other tokens. The result is valid until the next call.
func (r *rdataParser) parse(t record.Type, head token, tokens []token) ([]byte, *Error) {
	r.wire = r.wire[:0]
	r.generic = len(tokens) > 0 && !tokens[0].quoted && string(tokens[0].text) == `\#`

	var err *Error
	switch layout := fieldsOf(t); {
	case t == record.Nothing:
		isEmptyGeneric := r.generic && len(tokens) == 2 && string(tokens[1].text) == "0"
		if len(tokens) > 0 && !isEmptyGeneric {
			return nil, tokens[0].errorf("expected the end of the record after %s, got %s", record.NothingText, tokens[0])
		}
		return r.wire, nil
	case r.generic:
		err = r.parseGeneric(t, tokens)
	case t == record.TypePool:
		err = r.parsePool(head, tokens)
	case t == record.TypeView:
		err = r.parseView(head, tokens)
	case layout != nil:
		err = r.parseFields(t, layout, head, tokens)
	default:
		err = r.parseParts(t, head, tokens)
	}
	if err != nil {
		return nil, err
	}

	if err := record.CheckRData(t, r.wire); err != nil {
		at := head
		if len(tokens) > 0 {
			at = tokens[0]
		}
		return nil, &Error{
			Line: at.line, Column: at.column, Err: err,
			What: fmt.Sprintf("expected rdata such as %s: %v", example(t), err),
		}
	}
	return r.wire, nil
}

// endOf returns the position after the last token.
func endOf(head token, tokens []token) token {
	last := head
	if len(tokens) > 0 {
		last = tokens[len(tokens)-1]
	}
	return token{line: last.line, column: last.column + len(last.text)}
}

// extraToken returns the error for a token after the end of the rdata.
func extraToken(t record.Type, at token) *Error {
	return at.errorf("expected the end of the record, got %s; for example: %s", at, example(t))
}

// parseParts parses the types in partsByType.
func (r *rdataParser) parseParts(t record.Type, head token, tokens []token) *Error {
	layout, ok := partsByType[uint16(t)]
	if !ok {
		at := endOf(head, tokens)
		if len(tokens) > 0 {
			at = tokens[0]
		}
		return at.expected(`\# and the rdata in hexadecimal, as ` + TypeString(t) + ` has no text form (RFC 3597): \# 4 0a000001`)
	}

	rest := tokens
	for _, p := range layout {
		if len(rest) == 0 {
			if p.optional {
				continue
			}
			return endOf(head, tokens).errorf("expected %s, got the end of the record; for example: %s", p.what, example(t))
		}
		n, err := p.read(r, p.what, rest)
		if err != nil {
			return err
		}
		rest = rest[n:]
	}

	if len(rest) > 0 {
		return extraToken(t, rest[0])
	}
	return nil
}

// parseFields parses the types of fieldsOf. head is the type token.
func (r *rdataParser) parseFields(t record.Type, layout []field, head token, tokens []token) (err *Error) {
	for i, f := range layout {
		if i >= len(tokens) {
			return endOf(head, tokens).errorf("expected %s, got the end of the record; for example: %s", f.what, example(t))
		}

		at := tokens[i]
		switch f.kind {
		case kindName:
			start := len(r.wire)
			converted, err := r.appendTarget(at, f.what)
			if err != nil {
				return err
			}
			if converted {
				r.converted.add(at, r.wire[start:])
			}
		case kindStrings:
			r.warnings.checkTexts(tokens[i:])
			for _, at := range tokens[i:] {
				if r.wire, err = appendString(r.wire, at); err != nil {
					return err
				}
			}
			return nil
		default:
			if err := r.appendValue(f, at); err != nil {
				return err
			}
		}
	}

	if len(tokens) > len(layout) {
		return extraToken(t, tokens[len(layout)])
	}
	return nil
}

// appendValue appends an address or a number.
func (r *rdataParser) appendValue(f field, at token) *Error {
	switch f.kind {
	case kindIPv4:
		ip, ok := parseIPv4(at.text)
		if !ok {
			return at.expected(f.what)
		}
		r.wire = append(r.wire, ip[:]...)
	case kindIPv6:
		ip, ok := parseIPv6(at.text)
		if !ok {
			return at.expected(f.what)
		}
		r.wire = append(r.wire, ip[:]...)
	case kindU16:
		v, ok := parseNumber(at.text, math.MaxUint16)
		if !ok {
			return at.expected(f.what)
		}
		r.wire = binary.BigEndian.AppendUint16(r.wire, uint16(v))
	case kindU32:
		v, ok := parseNumber(at.text, math.MaxUint32)
		if !ok {
			return at.expected(f.what)
		}
		r.wire = binary.BigEndian.AppendUint32(r.wire, uint32(v))
	case kindTime:
		v, ok := parseDuration(at.text)
		if !ok || v > math.MaxUint32 {
			return at.expected(f.what)
		}
		r.wire = binary.BigEndian.AppendUint32(r.wire, uint32(v))
	}
	return nil
}

// parseIPv4 parses dotted decimal. It rejects leading zeros, which some parsers treat as octal.
func parseIPv4(s []byte) (ip [4]byte, ok bool) {
	part := 0   // index of the current number in ip
	digits := 0 // of that number
	v := 0      // its value so far
	for _, c := range s {
		switch {
		case isDigit(c):
			if digits > 0 && v == 0 {
				return ip, false
			}
			v = v*10 + int(c-'0')
			digits++
			if v > 255 {
				return ip, false
			}
		case c == '.' && digits > 0 && part < 3:
			ip[part] = byte(v)
			part++
			digits = 0
			v = 0
		default:
			return ip, false
		}
	}

	ip[3] = byte(v)
	return ip, part == 3 && digits > 0
}

// parseIPv6 parses an IPv6 address without a zone.
func parseIPv6(s []byte) (ip [16]byte, ok bool) {
	addr, err := netip.ParseAddr(string(s))
	return addr.As16(), err == nil && addr.Is6() && addr.Zone() == ""
}

// parseGeneric parses \# LENGTH HEX (RFC 3597 section 5), which is valid for all types.
func (r *rdataParser) parseGeneric(t record.Type, tokens []token) *Error {
	if len(tokens) < 2 {
		return endOf(tokens[0], nil).
			errorf(`expected the length of the rdata in bytes, got the end of the record; for example: %s \# 4 0a000001`, TypeString(t))
	}
	length, ok := parseNumber(tokens[1].text, record.MaxRData)
	if !ok {
		return tokens[1].expected("the length of the rdata in bytes, from 0 to 65535")
	}

	for _, at := range tokens[2:] {
		if len(bytes.Trim(at.text, hexChars)) > 0 {
			return at.expected("hexadecimal digits")
		}
	}
	if n := len(r.concat(tokens[2:])); n != 2*int(length) {
		return tokens[1].errorf("expected %d hexadecimal digits after a length of %d, got %d", 2*length, length, n)
	}
	_, err := readHex(r, "hexadecimal digits", tokens[2:])
	return err
}

// ParseRData parses rdata in zone file syntax on a single line. Names must end with a dot and texts
// must be quoted; comments and parentheses are not allowed. The caller owns the result, which is
// canonical. Errors are of type *Error, with a column in text. Use interop.Check to find out whether
// secondaries accept the record.
func ParseRData(t record.Type, text string) ([]byte, error) {
	p := lineParser{text: []byte(text)}
	head := token{column: 1}
	if len(p.text) > MaxLine {
		return nil, head.errorf("expected at most %d bytes of rdata text", MaxLine)
	}
	if i := bytes.IndexAny(p.text, "\r\n\x00"); i >= 0 {
		return nil, &Error{Column: i + 1, What: "expected one line of text"}
	}

	var tokens []token
	for {
		for p.pos < len(p.text) && isBlank(p.text[p.pos]) {
			p.pos++
		}
		if p.pos < len(p.text) && p.text[p.pos] == ';' {
			return nil, token{column: p.pos + 1}.errorf("expected a value, got a comment; put a text that contains a semicolon in quotes")
		}

		tok, ok, err := p.scanToken() // a # starts no comment here
		if err != nil {
			return nil, err
		}
		if !ok {
			break
		}

		// A word such as #x needs no quotes, except after a quoted text, where it is meant as a comment.
		followsQuotes := len(tokens) > 0 && tokens[len(tokens)-1].quoted
		isHashWord := bytes.HasPrefix(tok.text, []byte("#")) && !followsQuotes
		needsQuotes := hasStrings(t) && !isGeneric(p.text) && !isHashWord
		if needsQuotes && !tok.quoted {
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

// Readable reports whether canonical rdata is valid for its type, so that it can be formatted as
// text. Types without a presentation format accept any rdata.
func Readable(t record.Type, data []byte) bool {
	if interop.CheckRData(t, data) == nil { // miekg/dns refuses some valid records, such as those with long lists
		return true
	}

	// miekg/dns misreads the D bit of AMTRELAY and parses NXT as NSEC
	if _, known := dns.TypeToRR[uint16(t)]; !known || t == typeAMTRELAY || t == record.Type(dns.TypeNXT) {
		return true
	}
	if len(data) == 0 {
		return t == typeNULL || t == typeAPL
	}
	h := dns.RR_Header{Name: ".", Rrtype: uint16(t), Class: dns.ClassINET, Rdlength: uint16(len(data))}
	_, end, err := dns.UnpackRRWithHeader(h, data, 0)
	return err == nil && end == len(data)
}

// checkInterop returns an error if secondaries would reject the record that was parsed last. It is
// not used for removals, so that such records can still be removed.
func (r *rdataParser) checkInterop(owner record.Name, t record.Type, head token) *Error {
	err := interop.CheckOwner(owner, t)
	mayBeInvalid := r.generic || fieldsOf(t) == nil || t == typeSPF // the text form of other types is always valid
	if err == nil && mayBeInvalid {
		err = interop.CheckRData(t, r.wire)
	}
	if err != nil {
		return &Error{Line: head.line, Column: head.column, What: err.Error(), Err: err}
	}
	return nil
}

const (
	typeSPF record.Type = 99
	typeA6  record.Type = 38
	typeDOA record.Type = 259
)
