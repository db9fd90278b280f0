package zonefile

import (
	"bytes"
	"context"
	"encoding/hex"
	"math"
	"net"
	"strings"
)

// readX25 reads a PSDN address (RFC 1183 section 3.1).
func readX25(r *rdataParser, what string, tokens []token) (int, *Error) {
	if text := string(tokens[0].text); len(text) < 4 || strings.Trim(text, "0123456789") != "" {
		return 0, tokens[0].expected(what)
	}
	return readString(r, what, tokens)
}

// protocols lists the protocols that have service names.
var protocols = map[string]byte{"TCP": 6, "UDP": 17}

// readServices reads the protocol and the services of a WKS as a bitmap (RFC 1035 section 3.4.2).
func readServices(r *rdataParser, what string, tokens []token) (int, *Error) {
	name := strings.ToUpper(string(tokens[0].text))
	protocol, ok := protocols[name]
	if !ok {
		v, isNumber := parseNumber(tokens[0].text, math.MaxUint8)
		protocol = byte(v)
		if !isNumber {
			return 0, tokens[0].expected(what)
		}
	}
	r.wire = append(r.wire, protocol)

	start := len(r.wire)
	for _, at := range tokens[1:] {
		port, ok := parseNumber(at.text, math.MaxUint16)
		if !ok {
			network := "tcp"
			if protocol == protocols["UDP"] {
				network = "udp"
			}
			v, err := net.DefaultResolver.LookupPort(context.Background(), network, strings.ToLower(string(at.text)))
			port = uint64(v)
			if err != nil {
				return 0, at.expected("a service such as smtp, or a port number")
			}
		}

		if missing := start + int(port/8) + 1 - len(r.wire); missing > 0 {
			r.wire = append(r.wire, make([]byte, missing)...)
		}
		r.wire[start+int(port/8)] |= 0x80 >> (port % 8)
	}
	return len(tokens), nil
}

// readNSAP reads 0x and hexadecimal digits with optional dots (RFC 1706 section 7).
func readNSAP(r *rdataParser, what string, tokens []token) (int, *Error) {
	text := tokens[0].text
	hasPrefix := bytes.HasPrefix(text, []byte("0x")) || bytes.HasPrefix(text, []byte("0X"))
	if len(text) < 4 || !hasPrefix {
		return 0, tokens[0].expected(what)
	}

	wire, err := hex.AppendDecode(r.wire, bytes.ReplaceAll(text[2:], []byte("."), nil))
	if err != nil {
		return 0, tokens[0].expected(what)
	}
	r.wire = wire
	return 1, nil
}

// readATMA reads an E.164 number (+ and digits) or an AESA (hexadecimal digits), with optional
// dots. The wire form starts with the format: 1 for E.164, and 0 for an AESA.
func readATMA(r *rdataParser, what string, tokens []token) (int, *Error) {
	text := bytes.ReplaceAll(tokens[0].text, []byte("."), nil)
	if digits, ok := bytes.CutPrefix(text, []byte("+")); ok {
		if len(digits) == 0 || strings.Trim(string(digits), "0123456789") != "" {
			return 0, tokens[0].expected(what)
		}
		r.wire = append(append(r.wire, 1), digits...)
		return 1, nil
	}

	wire, err := hex.AppendDecode(append(r.wire, 0), text)
	if err != nil || len(text) == 0 {
		return 0, tokens[0].expected(what)
	}
	r.wire = wire
	return 1, nil
}

// readA6 reads the prefix length, address suffix and prefix name (RFC 2874 section 3.1.1).
func readA6(r *rdataParser, what string, tokens []token) (_ int, parseErr *Error) {
	bits, ok := parseNumber(tokens[0].text, 128)
	if !ok {
		return 0, tokens[0].expected(what)
	}
	r.wire = append(r.wire, byte(bits))

	consumed := 1
	if bits < 128 {
		if len(tokens) == consumed {
			return 0, missingToken(tokens, "an IPv6 address")
		}
		address, ok := parseIPv6(tokens[consumed].text)
		if !ok {
			return 0, tokens[consumed].expected("an IPv6 address")
		}
		first := int(bits / 8)
		address[first] &= 0xff >> (bits % 8)
		r.wire = append(r.wire, address[first:]...)
		consumed++
	}

	if bits > 0 {
		if len(tokens) == consumed {
			return 0, missingToken(tokens, "the name of the prefix")
		}
		name := tokens[consumed]
		_, parseErr = r.appendTarget(name, "the name of the prefix")
		if parseErr != nil {
			return 0, parseErr
		}
		consumed++
	}
	return consumed, nil
}
