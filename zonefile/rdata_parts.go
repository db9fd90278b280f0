package zonefile

import (
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// Most functions in this file implement part.read: they get the remaining tokens of the record, which
// are at least one, append to r.wire, and return the number of tokens that they have consumed. what
// describes the part for error messages.

func readName(r *rdataParser, what string, tokens []token) (_ int, err *Error) {
	_, err = r.appendTarget(tokens[0], what)
	return 1, err
}

func readNames(r *rdataParser, what string, tokens []token) (int, *Error) {
	for i := range tokens {
		if _, err := readName(r, what, tokens[i:]); err != nil {
			return i, err
		}
	}
	return len(tokens), nil
}

// readNumber reads a decimal number that fits into size bytes.
func readNumber(r *rdataParser, what string, at token, size int) (int, *Error) {
	v, ok := parseNumber(at.text, 1<<(8*size)-1)
	if !ok || at.quoted {
		return 0, at.expected(what)
	}
	for size--; size >= 0; size-- {
		r.wire = append(r.wire, byte(v>>(8*size)))
	}
	return 1, nil
}

func readU8(r *rdataParser, what string, tokens []token) (int, *Error) {
	return readNumber(r, what, tokens[0], 1)
}

func readU16(r *rdataParser, what string, tokens []token) (int, *Error) {
	return readNumber(r, what, tokens[0], 2)
}

func readU32(r *rdataParser, what string, tokens []token) (int, *Error) {
	return readNumber(r, what, tokens[0], 4)
}

func readIPv4(r *rdataParser, what string, tokens []token) (int, *Error) {
	return 1, r.appendValue(field{kind: kindIPv4, what: what}, tokens[0])
}

func readTTL(r *rdataParser, what string, tokens []token) (int, *Error) {
	return 1, r.appendValue(field{kind: kindTime, what: what}, tokens[0])
}

// readTime reads a signature time: YYYYMMDDHHmmSS in UTC, or Unix seconds (RFC 4034 section 3.2).
// It wraps around at 2^32.
func readTime(r *rdataParser, what string, tokens []token) (int, *Error) {
	const layout = "20060102150405"
	at := tokens[0]
	if len(at.text) != len(layout) {
		return readNumber(r, what, at, 4)
	}
	t, err := time.Parse(layout, string(at.text))
	if err != nil {
		return 0, at.expected(what)
	}
	r.wire = binary.BigEndian.AppendUint32(r.wire, uint32(t.Unix()))
	return 1, nil
}

// readMnemonic returns a reader for one of the upper-case names or an 8-bit number.
func readMnemonic(names map[string]uint8) func(*rdataParser, string, []token) (int, *Error) {
	return func(r *rdataParser, what string, tokens []token) (int, *Error) {
		if v, ok := names[strings.ToUpper(string(tokens[0].text))]; ok {
			r.wire = append(r.wire, v)
			return 1, nil
		}
		return readNumber(r, what, tokens[0], 1)
	}
}

var (
	readAlgorithm   = readMnemonic(algorithms())
	readDigestType  = readMnemonic(map[string]uint8{"SHA-1": 1, "SHA1": 1, "SHA-256": 2, "SHA256": 2, "GOST": 3, "SHA-384": 4, "SHA384": 4})
	readHash        = readMnemonic(map[string]uint8{"SHA-1": 1})
	readScheme      = readMnemonic(map[string]uint8{"NOTIFY": 1})
	readKeyProtocol = readMnemonic(map[string]uint8{"NONE": 0, "TLS": 1, "EMAIL": 2, "DNSSEC": 3, "IPSEC": 4, "ALL": 255})
)

// algorithms returns the DNSSEC algorithm numbers by the mnemonics of RFC 4034 and BIND.
func algorithms() map[string]uint8 {
	out := map[string]uint8{"ECC": 4, "NSEC3DSA": 6, "NSEC3RSASHA1": 7, "ECCGOST": 12}
	for name, v := range dns.StringToAlgorithm {
		out[strings.ToUpper(name)] = v
	}
	return out
}

// certTypes are the certificate types of RFC 4398 section 2.1.
var certTypes = map[string]uint16{
	"PKIX": 1, "SPKI": 2, "PGP": 3, "IPKIX": 4, "ISPKI": 5, "IPGP": 6, "ACPKIX": 7, "IACPKIX": 8, "URI": 253, "OID": 254,
}

func readCertType(r *rdataParser, what string, tokens []token) (int, *Error) {
	if v, ok := certTypes[strings.ToUpper(string(tokens[0].text))]; ok {
		r.wire = binary.BigEndian.AppendUint16(r.wire, v)
		return 1, nil
	}
	return readU16(r, what, tokens)
}

// keyFlags are the named flags of RFC 2535 section 3.1.2, which may be combined with |.
var keyFlags = map[string]uint16{
	"NOCONF": 0x4000, "NOAUTH": 0x8000, "NOKEY": 0xc000, "EXTEND": 0x1000, "USER": 0, "ZONE": 0x100, "HOST": 0x200,
	"NTYP3": 0x300, "KSK": 1, "REVOKE": 0x80,
}

func readKeyFlags(r *rdataParser, what string, tokens []token) (int, *Error) {
	flags := uint16(0)
	for name := range strings.SplitSeq(strings.ToUpper(string(tokens[0].text)), "|") {
		v, ok := keyFlags[name]
		if !ok {
			return readU16(r, what, tokens)
		}
		flags |= v
	}
	r.wire = binary.BigEndian.AppendUint16(r.wire, flags)
	return 1, nil
}

// readType reads the mnemonic of a type, or its number.
func readType(r *rdataParser, what string, tokens []token) (int, *Error) {
	t, ok := lookupType(tokens[0].text)
	if !ok {
		return readU16(r, what, tokens)
	}
	r.wire = binary.BigEndian.AppendUint16(r.wire, uint16(t))
	return 1, nil
}

// readString reads one character-string (RFC 1035 section 3.3).
func readString(r *rdataParser, what string, tokens []token) (_ int, err *Error) {
	r.warnings.check(tokens[0])
	start := len(r.wire)
	if r.wire, err = appendString(r.wire, tokens[0]); err != nil {
		return 0, err
	}
	if len(r.wire)-start > 1+math.MaxUint8 {
		return 0, tokens[0].errorf("expected %s of at most %d bytes, got more", what, math.MaxUint8)
	}
	return 1, nil
}

func readStrings(r *rdataParser, _ string, tokens []token) (_ int, err *Error) {
	for i := range tokens {
		r.warnings.check(tokens[i])
		if r.wire, err = appendString(r.wire, tokens[i]); err != nil {
			return i, err
		}
	}
	return len(tokens), nil
}

// readText reads a text without a length prefix, which extends to the end of the rdata.
func readText(r *rdataParser, _ string, tokens []token) (_ int, err *Error) {
	r.warnings.check(tokens[0])
	r.wire, err = appendUnescaped(r.wire, tokens[0])
	return 1, err
}

func readTag(r *rdataParser, what string, tokens []token) (int, *Error) {
	for _, c := range tokens[0].text {
		if !isDigit(c) && !isLetter(c) {
			return 0, tokens[0].expected(what)
		}
	}
	return readString(r, what, tokens)
}

// concat returns the concatenated text of tokens. It is valid until the next call.
func (r *rdataParser) concat(tokens []token) []byte {
	r.scratch = r.scratch[:0]
	for _, t := range tokens {
		r.scratch = append(r.scratch, t.text...)
	}
	return r.scratch
}

func readHex(r *rdataParser, what string, tokens []token) (int, *Error) {
	wire, err := hex.AppendDecode(r.wire, r.concat(tokens))
	if err != nil {
		return 0, encodingError(tokens, what, hexChars)
	}
	r.wire = wire
	return len(tokens), nil
}

// encodingError returns the error for invalid hexadecimal or base64 text. It points to the first
// token with an invalid character, if any.
func encodingError(tokens []token, what, digits string) *Error {
	for _, t := range tokens {
		if strings.Trim(string(t.text), digits) != "" {
			return t.expected(what)
		}
	}
	if len(tokens) == 1 {
		return tokens[0].errorf("expected %s, got %s, which has an invalid length or padding", what, tokens[0])
	}
	return tokens[0].errorf("expected %s, got %d words starting with %s, which together have an invalid length or padding",
		what, len(tokens), tokens[0])
}

const (
	hexChars    = "0123456789abcdefABCDEF"
	base64Chars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="
)

func readBase64(r *rdataParser, what string, tokens []token) (int, *Error) {
	wire, err := base64.StdEncoding.Strict().AppendDecode(r.wire, r.concat(tokens))
	if err != nil {
		return 0, encodingError(tokens, what, base64Chars)
	}
	r.wire = wire
	return len(tokens), nil
}

func readBase64OrNone(r *rdataParser, what string, tokens []token) (int, *Error) {
	if string(tokens[0].text) == "-" {
		return 1, nil
	}
	return readBase64(r, what, tokens)
}

// readBase32 reads a hash and prefixes it with its length (RFC 5155 section 3.3).
func readBase32(r *rdataParser, what string, tokens []token) (int, *Error) {
	at := tokens[0]
	hash, err := base32.HexEncoding.WithPadding(base32.NoPadding).DecodeString(strings.ToUpper(string(at.text)))
	if err != nil || len(hash) == 0 || len(hash) > math.MaxUint8 {
		return 0, at.expected(what)
	}
	r.wire = append(append(r.wire, byte(len(hash))), hash...)
	return 1, nil
}

func readSalt(r *rdataParser, what string, tokens []token) (int, *Error) {
	at := tokens[0]
	if string(at.text) == "-" {
		r.wire = append(r.wire, 0)
		return 1, nil
	}
	salt, err := hex.DecodeString(string(at.text))
	if err != nil || len(salt) > math.MaxUint8 {
		return 0, at.expected(what)
	}
	r.wire = append(append(r.wire, byte(len(salt))), salt...)
	return 1, nil
}

// readNodeID reads 4 groups of up to 4 hexadecimal digits (RFC 6742 section 2.1.2).
func readNodeID(r *rdataParser, what string, tokens []token) (int, *Error) {
	groups := strings.Split(string(tokens[0].text), ":")
	if len(groups) != 4 {
		return 0, tokens[0].expected(what)
	}
	for _, g := range groups {
		v, err := strconv.ParseUint(g, 16, 16)
		if err != nil || len(g) > 4 {
			return 0, tokens[0].expected(what)
		}
		r.wire = binary.BigEndian.AppendUint16(r.wire, uint16(v))
	}
	return 1, nil
}

func readEUI48(r *rdataParser, what string, tokens []token) (int, *Error) {
	return readEUI(r, what, tokens[0], 6)
}

func readEUI64(r *rdataParser, what string, tokens []token) (int, *Error) {
	return readEUI(r, what, tokens[0], 8)
}

// readEUI reads size pairs of hexadecimal digits, separated by hyphens (RFC 7043).
func readEUI(r *rdataParser, what string, at token, size int) (int, *Error) {
	pairs := strings.Split(string(at.text), "-")
	if len(pairs) != size {
		return 0, at.expected(what)
	}
	for _, pair := range pairs {
		v, err := hex.DecodeString(pair)
		if err != nil || len(v) != 1 {
			return 0, at.expected(what)
		}
		r.wire = append(r.wire, v[0])
	}
	return 1, nil
}

// parseTypeList parses a list of types and returns it sorted and without duplicates.
func parseTypeList(what string, tokens []token) ([]record.Type, *Error) {
	out := make([]record.Type, len(tokens))
	for i, at := range tokens {
		t, ok := lookupType(at.text)
		if !ok || t == 0 || at.quoted {
			return nil, at.expected(what)
		}
		out[i] = t
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// readTypes reads a list of types as a bitmap in windows of 256 (RFC 4034 section 4.1.2).
func readTypes(r *rdataParser, what string, tokens []token) (int, *Error) {
	list, err := parseTypeList(what, tokens)
	for i := 0; i < len(list); {
		window := list[i] >> 8
		bits := [32]byte{}
		size := 0
		for ; i < len(list) && list[i]>>8 == window; i++ {
			low := byte(list[i])
			size = int(low/8) + 1
			bits[low/8] |= 0x80 >> (low % 8)
		}
		r.wire = append(append(r.wire, byte(window), byte(size)), bits[:size]...)
	}
	return len(tokens), err
}

// readNXTTypes reads the type bitmap of an NXT, which is limited to types below 128 (RFC 2535
// section 5.2).
func readNXTTypes(r *rdataParser, what string, tokens []token) (int, *Error) {
	list, err := parseTypeList(what, tokens)
	if err != nil {
		return 0, err
	}
	last := list[len(list)-1]
	if last >= 128 {
		return 0, tokens[0].errorf("expected types below 128 in an NXT, got %s", TypeString(last))
	}
	start := len(r.wire)
	r.wire = append(r.wire, make([]byte, last/8+1)...)
	for _, t := range list {
		r.wire[start+int(t/8)] |= 0x80 >> (t % 8)
	}
	return len(tokens), nil
}
