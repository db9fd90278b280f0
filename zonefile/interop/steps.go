package interop

import (
	"encoding/binary"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// fixed matches any n bytes.
func fixed(n int, what string) step {
	return func(b []byte) ([]byte, *Error) {
		if len(b) < n {
			return nil, malformed("%s of %d bytes, got %d", what, n, len(b))
		}
		return b[n:], nil
	}
}

// remainder matches the rest of the rdata, which must have at least minLen bytes.
func remainder(minLen int, what string) step {
	return func(b []byte) ([]byte, *Error) {
		if len(b) < minLen {
			return nil, malformed("%s of at least %d bytes, got %d", what, minLen, len(b))
		}
		return nil, nil
	}
}

// name matches a domain name.
func name(what string) step {
	return func(b []byte) ([]byte, *Error) {
		_, n, err := record.NameFromWire(b)
		if err != nil {
			return nil, malformed("%s as a name, got one that is truncated, compressed or too long", what)
		}
		return b[n:], nil
	}
}

// text matches a character-string for which valid, unless nil, returns true.
func text(what string, valid func(s []byte) bool) step {
	return func(b []byte) ([]byte, *Error) {
		if len(b) == 0 || len(b) < 1+int(b[0]) {
			return nil, malformed("%s, got a truncated one", what)
		}

		s := b[1 : 1+int(b[0])]
		if valid != nil && !valid(s) {
			return nil, expected("%s, got %q", what, s)
		}
		return b[1+len(s):], nil
	}
}

// texts matches one or more character-strings up to the end of the rdata. A limit of 0 means any
// number.
func texts(limit int) step {
	one := text("a text", nil)
	return func(b []byte) (_ []byte, f *Error) {
		n := 0
		for ; len(b) > 0 || n == 0; n++ {
			b, f = one(b)
			if f != nil {
				return nil, f
			}
		}

		if limit > 0 && n > limit {
			return nil, expected("at most %d texts, got %d", limit, n)
		}
		return nil, nil
	}
}

// optional matches s or the end of the rdata.
func optional(s step) step {
	return func(b []byte) ([]byte, *Error) {
		if len(b) == 0 {
			return nil, nil
		}
		return s(b)
	}
}

// digest matches a digest type and a digest. sizes has the lengths for known types; other digests
// need at least minLen bytes.
func digest(sizes map[byte]int, minLen int) step {
	return func(b []byte) ([]byte, *Error) {
		switch {
		case len(b) < 2:
			return nil, malformed("a digest, got none")
		case sizes[b[0]] != 0 && len(b)-1 != sizes[b[0]]:
			return nil, expected("a digest of %d bytes for digest type %d, got %d", sizes[b[0]], b[0], len(b)-1)
		case len(b)-1 < minLen:
			return nil, expected("a digest of at least %d bytes, got %d", minLen, len(b)-1)
		}
		return nil, nil
	}
}

// typeBitmap matches a type bitmap (RFC 4034 section 4.1.2): ascending windows of 1 to 32 bytes
// without trailing zeros.
func typeBitmap(allowEmpty bool) step {
	return func(b []byte) ([]byte, *Error) {
		if len(b) == 0 && !allowEmpty {
			return nil, malformed("a type bitmap, got none")
		}

		// A window is number[1], length[1], bitmap[length]. last is the number of the previous one.
		for last := -1; len(b) > 0; {
			hasValidLength := len(b) >= 2 && b[1] >= 1 && b[1] <= 32
			if !hasValidLength || len(b) < 2+int(b[1]) {
				return nil, malformed("windows of 1 to 32 bytes in the type bitmap")
			}
			if int(b[0]) <= last {
				return nil, expected("type bitmap windows in ascending order, without duplicates")
			}
			if b[1+int(b[1])] == 0 {
				return nil, expected("type bitmap windows without trailing zeros")
			}
			last = int(b[0])
			b = b[2+int(b[1]):]
		}
		return nil, nil
	}
}

func isDigits(s []byte) bool { return strings.Trim(string(s), "0123456789") == "" }

// isAlphanumeric reports whether s is not empty and has only letters and digits.
func isAlphanumeric(s []byte) bool {
	for _, c := range s {
		isDigit := c >= '0' && c <= '9'
		isLetter := c|0x20 >= 'a' && c|0x20 <= 'z' // 0x20 converts a letter to lower case
		if !isDigit && !isLetter {
			return false
		}
	}
	return len(s) > 0
}

func u16(b []byte) uint16 { return binary.BigEndian.Uint16(b) }
