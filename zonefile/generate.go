package zonefile

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
)

// generate expands a $GENERATE directive with the syntax of BIND:
//
//	$GENERATE 1-254 host-$ A 192.0.2.$
//	$GENERATE 0-30/2 ${1,3,d} PTR host-${1,3,d}.example.org.
//	$GENERATE 1-9 rack-$ TXT "\"rack $\""
//
// Quotes around the whole rdata are removed before it is parsed. $ is the iterator and \$ a dollar
// sign. ${offset,width,base} is the iterator plus offset, zero-padded to width, in base d, o, x, X,
// n or N. The last two are reversed nibbles separated by dots, for ip6.arpa.
func (r *masterReader) generate(src *source, at token, args []token) error {
	if len(args) < 4 {
		return at.errorf("expected a range, an owner, a type and rdata after $GENERATE, got %d words; "+
			"for example: $GENERATE 1-254 host-$ A 192.0.2.$",
			len(args))
	}

	start, stop, step, ok := parseRange(string(args[0].text))
	if !ok {
		return args[0].expected("a range such as 1-254 or 0-100/2")
	}
	if (stop-start)/step >= MaxGenerate {
		return args[0].errorf("expected a range of at most %d records, got %s", MaxGenerate, args[0])
	}

	pattern := slices.Clone(args[1:])
	isQuoted := hasQuotedRData(pattern)
	if isQuoted {
		last := &pattern[len(pattern)-1]
		last.text = bytes.ReplaceAll(last.text, []byte(`\"`), []byte(`"`))
	}

	expanded := make([]token, len(pattern))
	var text []byte
	var inner tokenizer // splits quoted rdata
	for n := start; n <= stop; n += step {
		text = text[:0]
		for i, t := range pattern {
			begin := len(text)
			var parseErr *Error
			text, parseErr = expand(text, t, n)
			if parseErr != nil {
				return parseErr
			}
			t.text = text[begin:len(text):len(text)]
			expanded[i] = t
		}

		r.expanded += len(text) + len(pattern) // with a separator after each word
		if r.opts.ForChange && r.expanded > MaxGeneratedForChange {
			return at.errorf("$GENERATE produces more records than fit into a change; load them from a zone file with `eider zone load`")
		}

		tokens := expanded
		if isQuoted {
			last := expanded[len(expanded)-1]
			if parseErr := inner.unquote(last); parseErr != nil {
				return parseErr
			}
			tokens = append(expanded[:len(expanded)-1:len(expanded)-1], inner.tokens...)
		}

		r.ownerText = r.ownerText[:0] // disables the fast path of readOwner
		if err := r.parseRR(src, tokens, false); err != nil {
			return err
		}
	}
	return nil
}

// hasQuotedRData reports whether the rdata of a $GENERATE pattern is a single quoted string.
func hasQuotedRData(pattern []token) bool {
	var h header
	last := len(pattern) - 1
	for i := 1; i < last; i++ {
		if done, err := h.parseToken(pattern[i]); err != nil || done {
			return err == nil && i == last-1 && pattern[last].quoted
		}
	}
	return false
}

// unquote splits the text of t into tok.tokens, which all get the position of t.
func (tok *tokenizer) unquote(t token) *Error {
	tok.tokens = tok.tokens[:0]
	tok.text = tok.text[:0]
	var open token
	depth, err := tok.split(t.text, 0, &open)
	if err != nil || depth > 0 {
		return t.expected("rdata with all its quotes and parentheses closed")
	}
	for i := range tok.tokens {
		tok.tokens[i].line = t.line
		tok.tokens[i].column = t.column
	}
	return nil
}

// parseRange parses START-STOP[/STEP].
func parseRange(s string) (start, stop, step int64, ok bool) {
	step = 1
	s, stepText, found := strings.Cut(s, "/")
	if found {
		v, ok := parseNumber([]byte(stepText), 1<<31-1)
		if !ok || v == 0 {
			return 0, 0, 0, false
		}
		step = int64(v)
	}

	from, to, found := strings.Cut(s, "-")
	first, firstOK := parseNumber([]byte(from), 1<<31-1)
	last, lastOK := parseNumber([]byte(to), 1<<31-1)
	hasBounds := found && firstOK && lastOK
	return int64(first), int64(last), step, hasBounds && first <= last
}

// maxWidth is the maximum width in ${offset,width,base}. No name is longer.
const maxWidth = 255

// expand appends the text of t with n substituted for the iterator.
func expand(dst []byte, t token, n int64) ([]byte, *Error) {
	s := t.text
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '\\' && i+1 < len(s) && s[i+1] == '$':
			dst = append(dst, '$')
			i++
		case s[i] == '\\' && i+1 < len(s):
			dst = append(dst, s[i], s[i+1])
			i++
		case s[i] == '$' && i+1 < len(s) && s[i+1] == '$': // BIND's older syntax for \$
			dst = append(dst, '$')
			i++
		case s[i] != '$':
			dst = append(dst, s[i])
		case i+1 < len(s) && s[i+1] == '{':
			closing := bytes.IndexByte(s[i:], '}')
			if closing < 0 {
				return dst, t.expected("a } to close the ${")
			}
			var ok bool
			if dst, ok = appendModified(dst, string(s[i+2:i+closing]), n); !ok {
				return dst, t.expected("${offset,width,base} with a base of d, o, x, X, n or N")
			}
			i += closing
		default:
			dst = strconv.AppendInt(dst, n, 10)
		}
	}
	return dst, nil
}

// appendModified appends n as specified by offset,width,base.
func appendModified(dst []byte, spec string, n int64) ([]byte, bool) {
	parts := strings.Split(spec, ",")
	offset, err := strconv.ParseInt(parts[0], 10, 32)
	if err != nil || len(parts) > 3 || n+offset < 0 {
		return dst, false
	}

	width := uint64(0)
	base := "d"
	if len(parts) > 1 {
		var ok bool
		if width, ok = parseNumber([]byte(parts[1]), maxWidth); !ok {
			return dst, false
		}
	}
	if len(parts) > 2 {
		base = parts[2]
	}

	n += offset
	digits := ""
	switch base {
	case "d":
		digits = strconv.FormatInt(n, 10)
	case "o":
		digits = strconv.FormatInt(n, 8)
	case "x", "n":
		digits = strconv.FormatInt(n, 16)
	case "X", "N":
		digits = strings.ToUpper(strconv.FormatInt(n, 16))
	default:
		return dst, false
	}

	if base == "n" || base == "N" {
		return appendNibbles(dst, digits, int(width)), true
	}
	for i := len(digits); i < int(width); i++ {
		dst = append(dst, '0')
	}
	return append(dst, digits...), true
}

// appendNibbles appends digits in reverse order, separated by dots and padded with zeros. Both
// digits and dots count toward width, so an even width ends with a dot.
func appendNibbles(dst []byte, digits string, width int) []byte {
	for i := len(digits) - 1; i >= 0 || width > 0; i-- {
		digit := byte('0')
		if i >= 0 {
			digit = digits[i]
		}
		dst = append(dst, digit)
		width--
		if i > 0 || width > 0 {
			dst = append(dst, '.')
			width--
		}
	}
	return dst
}
