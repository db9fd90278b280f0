package zonefile

import (
	"encoding/binary"
	"strings"
)

// parseDecimal parses a number with up to places fractional digits and scales it by 10^places.
func parseDecimal(text string, places int) (v int64, ok bool) {
	rest, negative := strings.CutPrefix(text, "-")
	whole, fraction, _ := strings.Cut(rest, ".")
	if whole == "" || len(whole) > 10 || len(fraction) > places {
		return 0, false
	}
	for _, c := range whole + fraction + strings.Repeat("0", places-len(fraction)) {
		if c < '0' || c > '9' {
			return 0, false
		}
		v = v*10 + int64(c-'0')
	}
	if negative {
		v = -v
	}
	return v, true
}

// Wire values of the equator and prime meridian, and of altitude 0 (RFC 1876 section 2).
const (
	zeroAngle    = 1 << 31
	zeroAltitude = 100_000_00 // centimeters
)

// readLOC reads the rdata of a LOC (RFC 1876 section 3): latitude and longitude in degrees with
// optional minutes and seconds, the altitude in meters, and optional size and precisions.
func readLOC(r *rdataParser, what string, tokens []token) (int, *Error) {
	latitude, n, err := parseAngle(tokens, 90, "N", "S", what)
	if err != nil {
		return 0, err
	}

	const aLongitude = "a longitude such as 4 53 32.000 E"
	if n == len(tokens) {
		return 0, missingToken(tokens, aLongitude)
	}
	longitude, m, err := parseAngle(tokens[n:], 180, "E", "W", aLongitude)
	if err != nil {
		return 0, err
	}
	n += m

	if n == len(tokens) {
		return 0, missingToken(tokens, "an altitude in meters such as 10m")
	}
	height, ok := parseDecimal(trimMeters(tokens[n]), 2)
	if !ok || height < -zeroAltitude || height > 1<<32-1-zeroAltitude {
		return 0, tokens[n].expected("an altitude in meters such as 10m or -2.50m")
	}
	n++

	sizes := [3]byte{0x12, 0x16, 0x13} // the defaults as parsePrecision encodes them: 1 m, 10 km and 10 m
	for i := range sizes {
		if n == len(tokens) {
			break
		}
		if sizes[i], ok = parsePrecision(tokens[n]); !ok {
			return 0, tokens[n].expected("a size or precision in meters up to 90000000m")
		}
		n++
	}

	r.wire = append(append(r.wire, 0), sizes[:]...) // after the version, which is 0
	r.wire = binary.BigEndian.AppendUint32(r.wire, latitude)
	r.wire = binary.BigEndian.AppendUint32(r.wire, longitude)
	r.wire = binary.BigEndian.AppendUint32(r.wire, uint32(height+zeroAltitude))
	return n, nil
}

func trimMeters(t token) string {
	s := string(t.text)
	if n := len(s) - 1; n > 0 && (s[n] == 'm' || s[n] == 'M') {
		return s[:n]
	}
	return s
}

// parseAngle parses degrees, optional minutes and seconds, and a direction, as in 52 22 23.000 N. It
// returns the wire value: zeroAngle plus or minus the angle in thousandths of an arc second.
func parseAngle(tokens []token, maxDegrees int64, positive, negative, what string) (v uint32, consumed int, err *Error) {
	sum := int64(0)
	unit := int64(60 * 60 * 1000) // value of 1 in the current token, in thousandths of an arc second
	for i, at := range tokens {
		if i > 0 && (at.is(positive) || at.is(negative)) {
			if sum > maxDegrees*60*60*1000 {
				return 0, 0, tokens[0].errorf("expected at most %d degrees, got more", maxDegrees)
			}
			if at.is(negative) {
				sum = -sum
			}
			return uint32(zeroAngle + sum), i + 1, nil
		}

		places := 0
		limit := int64(60) // exclusive; for minutes
		switch i {
		case 0: // degrees
			limit = maxDegrees + 1
		case 2: // seconds, which parseDecimal returns in thousandths
			places = 3
			limit = 60 * 1000
		case 3:
			return 0, 0, at.expected(positive + " or " + negative)
		}
		part, ok := parseDecimal(string(at.text), places)
		isInRange := ok && part >= 0 && part < limit
		if !isInRange || at.text[0] == '-' {
			return 0, 0, at.expected(what)
		}

		if i == 2 {
			unit = 1
		}
		sum += part * unit
		unit /= 60
	}
	return 0, 0, missingToken(tokens, what)
}

// parsePrecision encodes a length in centimeters as a digit and a power of ten. Like BIND, it drops
// further digits.
func parsePrecision(at token) (encoded byte, ok bool) {
	v, ok := parseDecimal(trimMeters(at), 2)
	if !ok || v < 0 || v > 90_000_000_00 {
		return 0, false
	}
	exponent := byte(0)
	for ; v > 9; v /= 10 {
		exponent++
	}
	return byte(v)<<4 | exponent, true
}
