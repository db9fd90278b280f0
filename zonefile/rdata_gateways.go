package zonefile

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"math"
	"net/netip"
)

// missingToken returns the error for a record that ends too early.
func missingToken(tokens []token, what string) *Error {
	return endOf(token{}, tokens).errorf("expected %s, got the end of the record", what)
}

// readGateway reads the type, the algorithm and the gateway of an IPSECKEY (RFC 4025 section 3.1).
func readGateway(r *rdataParser, what string, tokens []token) (int, *Error) {
	if len(tokens) < 3 {
		return 0, missingToken(tokens, "a gateway type, an algorithm and a gateway")
	}
	if _, err := readU8(r, what, tokens); err != nil {
		return 0, err
	}
	kind := r.wire[len(r.wire)-1]
	if _, err := readU8(r, "an algorithm from 0 to 255", tokens[1:]); err != nil {
		return 0, err
	}
	return 3, r.gateway(kind, tokens[2])
}

// readRelay reads the D bit, the type and the relay of an AMTRELAY (RFC 8777 section 4.3.1).
func readRelay(r *rdataParser, what string, tokens []token) (int, *Error) {
	if len(tokens) < 3 {
		return 0, missingToken(tokens, "0 or 1 for discovery, a relay type and a relay")
	}
	discovery, ok := parseNumber(tokens[0].text, 1)
	if !ok {
		return 0, tokens[0].expected(what)
	}
	kind, ok := parseNumber(tokens[1].text, 3)
	if !ok {
		return 0, tokens[1].expected("a relay type from 0 to 3")
	}
	r.wire = append(r.wire, byte(discovery<<7|kind))
	return 3, r.gateway(byte(kind), tokens[2])
}

// gateway appends the gateway for a gateway type: nothing for 0, an IPv4 address for 1, an IPv6
// address for 2, and a name for 3.
func (r *rdataParser) gateway(kind byte, at token) (err *Error) {
	switch kind {
	case 0:
		if string(at.text) != "." {
			return at.expected("a dot for no gateway")
		}
		return nil
	case 1:
		return r.appendValue(fieldsA[0], at)
	case 2:
		return r.appendValue(fieldsAAAA[0], at)
	case 3:
		_, err = r.appendTarget(at, "the name of a gateway")
		return err
	}
	return at.errorf("expected a gateway of type 0 to 3, got one of type %d", kind)
}

// readHIP reads the algorithm, host identity tag and public key of a HIP record (RFC 8005 section
// 5).
func readHIP(r *rdataParser, what string, tokens []token) (int, *Error) {
	if len(tokens) < 3 {
		return 0, missingToken(tokens, "an algorithm, a host identity tag in hexadecimal digits and a key in base64")
	}

	algorithm, ok := parseNumber(tokens[0].text, math.MaxUint8)
	if !ok {
		return 0, tokens[0].expected(what)
	}
	tag, err := hex.DecodeString(string(tokens[1].text))
	if err != nil || len(tag) == 0 || len(tag) > math.MaxUint8 {
		return 0, tokens[1].expected("a host identity tag in hexadecimal digits")
	}
	key, err := base64.StdEncoding.Strict().DecodeString(string(tokens[2].text))
	if err != nil || len(key) == 0 || len(key) > math.MaxUint16 {
		return 0, tokens[2].expected("a key in base64, without white space")
	}

	r.wire = append(r.wire, byte(len(tag)), byte(algorithm))
	r.wire = binary.BigEndian.AppendUint16(r.wire, uint16(len(key)))
	r.wire = append(append(r.wire, tag...), key...)
	return 3, nil
}

// readPrefixes reads the address prefixes of an APL: [!]FAMILY:ADDRESS/LENGTH (RFC 3123 section 5).
func readPrefixes(r *rdataParser, what string, tokens []token) (int, *Error) {
	for _, at := range tokens {
		text := at.text
		negation := byte(0)
		if len(text) > 0 && text[0] == '!' {
			text = text[1:]
			negation = 0x80
		}

		hasFamily := bytes.HasPrefix(text, []byte("1:")) || bytes.HasPrefix(text, []byte("2:")) // IPv4 or IPv6
		if !hasFamily {
			return 0, at.expected(what)
		}
		p, err := netip.ParsePrefix(string(text[2:]))
		if err != nil || p.Addr().Is4() != (text[0] == '1') {
			return 0, at.expected(what)
		}

		// The wire form omits trailing zero bytes (RFC 3123 section 4).
		address := p.Addr().AsSlice()
		for len(address) > 0 && address[len(address)-1] == 0 {
			address = address[:len(address)-1]
		}
		r.wire = append(r.wire, 0, text[0]-'0', byte(p.Bits()), negation|byte(len(address)))
		r.wire = append(r.wire, address...)
	}
	return len(tokens), nil
}
