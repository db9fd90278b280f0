package powerdns

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// formatContent formats record data exactly as PowerDNS does. Terraform and PowerDNS-Admin compare
// the texts and would report any difference as a change.
func formatContent(t record.Type, data []byte) string {
	text := zonefile.FormatRData(t, data)
	if strings.HasPrefix(text, `\#`) { // the generic form of RFC 3597
		return text
	}

	switch zonefile.TypeString(t) {
	case "DS", "CDS", "DLV", "TA", "SSHFP":
		if i := strings.LastIndexByte(text, ' '); i >= 0 { // the last word is the digest
			return text[:i] + strings.ToLower(text[i:])
		}
	case "SOA", "NS", "CNAME", "DNAME", "PTR", "MX", "SRV", "RP":
		return unescapeChars(text, "@$") // the other characters separate words
	case "NID":
		return strings.ToUpper(text)
	case "CERT":
		// Type (2 bytes), key tag (2), algorithm (1) and certificate; type and algorithm become numbers.
		if words := strings.Fields(text); len(words) == 4 && len(data) >= 5 {
			return fmt.Sprintf("%d %s %d %s", binary.BigEndian.Uint16(data), words[1], data[4], words[3])
		}
	case "LOC":
		if len(data) == locSize {
			return formatLOC(data)
		}
	case "SVCB", "HTTPS":
		return unquoteSvcParams(text)
	}
	return text
}

// locSize is the length of LOC data of version 0 in bytes.
const locSize = 16

// formatLOC formats LOC data of version 0 (RFC 1876 section 2) with all fields. The layout is:
//
//	0      version
//	1      size
//	2, 3   horizontal and vertical precision
//	4-7    latitude
//	8-11   longitude
//	12-15  altitude
func formatLOC(data []byte) string {
	// Angles are in thousandths of a second of arc. 1<<31 is the equator or the prime meridian.
	const second, minute, degree = 1000, 60 * 1000, 60 * 60 * 1000
	angle := func(b []byte, positive, negative string) string {
		v := int64(binary.BigEndian.Uint32(b)) - 1<<31
		side := positive
		if v < 0 {
			v = -v
			side = negative
		}
		return fmt.Sprintf("%d %d %d.%03d %s", v/degree, v/minute%60, v/second%60, v%second, side)
	}

	// Size and precisions are in centimeters: the upper four bits times ten to the power of the lower four.
	meters := func(b byte) string { return fmt.Sprintf("%.2fm", float64(b>>4)*math.Pow10(int(b&15))/100) }

	// The altitude is in centimeters, from a base 100,000 m below the reference spheroid.
	height := float64(int64(binary.BigEndian.Uint32(data[12:]))-100000_00) / 100

	return fmt.Sprintf("%s %s %.2fm %s %s %s",
		angle(data[4:], "N", "S"), angle(data[8:], "E", "W"), height, meters(data[1]), meters(data[2]), meters(data[3]))
}

// unquoteSvcParams removes the quotes of the SVCB parameters (RFC 9460 section 2.1) that PowerDNS
// writes without quotes. Spaces in values are escaped, so each word is either a parameter, or part
// of a value that contains a backslash.
func unquoteSvcParams(text string) string {
	words := strings.Split(text, " ")
	for i, word := range words {
		key, value, _ := strings.Cut(word, "=")
		isQuoted := len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"'
		if !isQuoted || strings.Contains(value, `\`) {
			continue
		}

		switch key {
		case "no-default-alpn":
			words[i] = key
		case "mandatory", "alpn", "port", "ipv4hint", "ipv6hint":
			words[i] = key + "=" + value[1:len(value)-1]
		}
	}
	return strings.Join(words, " ")
}

// formatName formats a name as PowerDNS does, without the escapes that only zone files need.
func formatName(n record.Name) string { return unescapeChars(n.String(), `";()@$`) }

// unescapeChars removes the backslash before the given characters.
func unescapeChars(text, chars string) string {
	if strings.IndexByte(text, '\\') < 0 {
		return text
	}

	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) {
			i++
			if strings.IndexByte(chars, text[i]) < 0 {
				b.WriteByte('\\')
			}
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// formatZoneID returns the PowerDNS ID of a zone, which endpoint.ParseZoneID accepts.
func formatZoneID(apex record.Name) string {
	text := formatName(apex)
	if apex == record.Root {
		return "=2E" // URLs cannot end in the path segment "."
	}

	var b strings.Builder
	for i := range len(text) {
		switch c := text[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '.', c == '-':
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "=%02X", c)
		}
	}
	return b.String()
}
