package zonefile

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// SvcParamKeys that other parameters depend on (RFC 9460 section 14.3.2).
const (
	keyMandatory     = 0
	keyALPN          = 1
	keyNoDefaultALPN = 2
)

// svcParam describes a SvcParam. read appends its value to dst, or returns what it expected. It is
// nil for keys without a value.
type svcParam struct {
	key  uint16
	read func(dst, value []byte) (_ []byte, expected string)
}

var svcParams = map[string]svcParam{
	"mandatory": {keyMandatory, paramText}, "alpn": {keyALPN, paramProtocols}, "no-default-alpn": {keyNoDefaultALPN, nil},
	"port": {3, paramPort}, "ipv4hint": {4, paramIPv4}, "ech": {5, paramBase64}, "ipv6hint": {6, paramIPv6},
	"dohpath": {7, paramText}, "ohttp": {8, nil}, "tls-supported-groups": {9, paramGroups},
}

// lookupParam returns the SvcParam for a name or keyNNNNN (RFC 9460 section 2.1).
func lookupParam(name string) (p svcParam, ok bool) {
	name = strings.ToLower(name)
	if p, ok = svcParams[name]; ok {
		return p, true
	}
	digits, isKey := strings.CutPrefix(name, "key")
	v, ok := parseNumber([]byte(digits), math.MaxUint16-1)
	hasLeadingZero := len(digits) > 1 && digits[0] == '0'
	return svcParam{uint16(v), paramText}, ok && isKey && !hasLeadingZero
}

// parsedParam is a SvcParam with its value in wire form.
type parsedParam struct {
	key   uint16
	at    token
	value []byte
}

// readParams reads SvcParams in any order (RFC 9460 appendix A).
func readParams(r *rdataParser, what string, tokens []token) (int, *Error) {
	params := make([]parsedParam, len(tokens))
	for i, at := range tokens {
		var err *Error
		if params[i], err = parseParam(at, what); err != nil {
			return 0, err
		}
	}

	slices.SortStableFunc(params, func(a, b parsedParam) int { return cmp.Compare(a.key, b.key) })
	for i, p := range params {
		if i > 0 && p.key == params[i-1].key {
			return 0, p.at.errorf("expected each parameter once, got %s again", p.at)
		}
		if len(p.value) > math.MaxUint16 {
			return 0, p.at.errorf("expected a parameter of at most %d bytes", math.MaxUint16)
		}
		r.wire = binary.BigEndian.AppendUint16(r.wire, p.key)
		r.wire = binary.BigEndian.AppendUint16(r.wire, uint16(len(p.value)))
		r.wire = append(r.wire, p.value...)
	}

	if err := checkRequiredParams(params); err != nil {
		return 0, err
	}
	return len(tokens), nil
}

// parseParam parses one SvcParam: key or key=value.
func parseParam(at token, what string) (parsedParam, *Error) {
	name, value, _ := bytes.Cut(at.text, []byte("="))
	p, ok := lookupParam(string(name))
	if !ok || at.quoted {
		return parsedParam{}, at.expected(what + ", or by its number as key65000=value")
	}
	text, err := paramValue(at, value)
	if err != nil {
		return parsedParam{}, err
	}

	if p.read == nil {
		if len(text) > 0 {
			return parsedParam{}, at.errorf("expected %s without a value, got %s", name, at)
		}
		return parsedParam{key: p.key, at: at}, nil
	}

	if strings.EqualFold(string(name), "mandatory") {
		p.read = paramKeys // not in the table, to avoid an initialization cycle
	}
	wireValue, expected := p.read(nil, text)
	if expected != "" {
		return parsedParam{}, at.errorf("expected %s, got %s", expected, at)
	}
	if !validParamValue(p.key, wireValue) {
		return parsedParam{}, at.errorf("expected a value in wire format after keyNNNNN, or the parameter's name, got %s", at)
	}
	return parsedParam{key: p.key, at: at, value: wireValue}, nil
}

// checkRequiredParams checks that the parameters that others require are present. params must be
// sorted by key and not be empty.
func checkRequiredParams(params []parsedParam) *Error {
	indexOf := func(key uint16) int {
		return slices.IndexFunc(params, func(p parsedParam) bool { return p.key == key })
	}

	if first := params[0]; first.key == keyMandatory {
		for keys := first.value; len(keys) > 1; keys = keys[2:] {
			if indexOf(binary.BigEndian.Uint16(keys)) < 0 {
				return first.at.errorf("expected all parameters listed in mandatory, got %s", first.at)
			}
		}
	}

	if i := indexOf(keyNoDefaultALPN); i >= 0 && indexOf(keyALPN) < 0 {
		return params[i].at.errorf("expected alpn=... together with no-default-alpn")
	}
	return nil
}

// validParamValue reports whether a value in wire form is valid for its key. Values of keyNNNNN are
// not checked otherwise.
func validParamValue(key uint16, value []byte) bool {
	switch key {
	case keyMandatory:
		for ; len(value) > 3; value = value[2:] {
			if bytes.Compare(value[:2], value[2:4]) >= 0 {
				return false
			}
		}
		return len(value) == 2 && value[0]|value[1] != 0
	case keyALPN:
		for len(value) > 0 && value[0] > 0 && int(value[0]) < len(value) {
			value = value[1+int(value[0]):]
			if len(value) == 0 {
				return true
			}
		}
		return false
	case 2, 8: // no-default-alpn, ohttp
		return len(value) == 0
	case 3: // port
		return len(value) == 2
	case 4: // ipv4hint
		return len(value) > 0 && len(value)%4 == 0
	case 6: // ipv6hint
		return len(value) > 0 && len(value)%16 == 0
	}
	return true
}

// paramValue returns the value after the = without quotes and escapes.
func paramValue(at token, value []byte) ([]byte, *Error) {
	if at.raw {
		return value, nil
	}
	inner := at
	inner.text = value
	if len(value) > 0 && value[0] == '"' {
		if n, problem := scanQuoted(value[1:]); problem != "" || n+2 != len(value) {
			return nil, at.errorf("expected white space after the closing quote, got %s", at)
		}
		inner.text = value[1 : len(value)-1]
	}
	return appendUnescaped(nil, inner)
}

// splitValueList splits a comma-separated list with the escapes \, and \\ (RFC 9460 appendix A.1).
// Empty items are invalid.
func splitValueList(value []byte) (out [][]byte, ok bool) {
	item := []byte{}
	for i := 0; i < len(value); i++ {
		switch c := value[i]; c {
		case '\\':
			i++
			if i == len(value) || (value[i] != ',' && value[i] != '\\') {
				return nil, false
			}
			item = append(item, value[i])
		case ',':
			if len(item) == 0 {
				return nil, false
			}
			out = append(out, item)
			item = []byte{}
		default:
			item = append(item, c)
		}
	}
	return append(out, item), len(item) > 0
}

// The following functions implement svcParam.read.

func paramText(dst, value []byte) ([]byte, string) { return append(dst, value...), "" }

func paramProtocols(dst, value []byte) ([]byte, string) {
	list, ok := splitValueList(value)
	for _, item := range list {
		ok = ok && len(item) <= math.MaxUint8
		dst = append(append(dst, byte(len(item))), item...)
	}
	if !ok {
		return nil, "alpn= and protocols such as h2,h3"
	}
	return dst, ""
}

func paramPort(dst, value []byte) ([]byte, string) {
	v, ok := parseNumber(value, math.MaxUint16)
	if !ok {
		return nil, "port= and a number from 0 to 65535"
	}
	return binary.BigEndian.AppendUint16(dst, uint16(v)), ""
}

func paramBase64(dst, value []byte) ([]byte, string) {
	out, err := base64.StdEncoding.Strict().AppendDecode(dst, value)
	if err != nil || len(value) == 0 {
		return nil, "ech= and base64"
	}
	return out, ""
}

func paramIPv4(dst, value []byte) ([]byte, string) {
	for item := range bytes.SplitSeq(value, []byte(",")) {
		ip, ok := parseIPv4(item)
		if !ok {
			return nil, "ipv4hint= and comma-separated IPv4 addresses"
		}
		dst = append(dst, ip[:]...)
	}
	return dst, ""
}

func paramIPv6(dst, value []byte) ([]byte, string) {
	for item := range bytes.SplitSeq(value, []byte(",")) {
		ip, ok := parseIPv6(item)
		if !ok {
			return nil, "ipv6hint= and comma-separated IPv6 addresses"
		}
		dst = append(dst, ip[:]...)
	}
	return dst, ""
}

// paramKeys reads the value of mandatory and sorts its keys.
func paramKeys(dst, value []byte) ([]byte, string) {
	var keys []uint16
	for item := range strings.SplitSeq(string(value), ",") {
		p, ok := lookupParam(item)
		if !ok || p.key == keyMandatory || slices.Contains(keys, p.key) {
			return nil, "mandatory= and comma-separated names of other parameters, without duplicates"
		}
		keys = append(keys, p.key)
	}
	slices.Sort(keys)
	for _, key := range keys {
		dst = binary.BigEndian.AppendUint16(dst, key)
	}
	return dst, ""
}

func paramGroups(dst, value []byte) ([]byte, string) {
	for item := range bytes.SplitSeq(value, []byte(",")) {
		v, ok := parseNumber(item, math.MaxUint16)
		if !ok {
			return nil, "tls-supported-groups= and comma-separated numbers"
		}
		dst = binary.BigEndian.AppendUint16(dst, uint16(v))
	}
	return dst, ""
}
