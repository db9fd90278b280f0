package record

import "fmt"

// MaxPointers is the number of compression pointers that a reader follows in one name: one for each label that
// it can have. Without a limit, a chain of pointers to pointers would make a message slow to read.
const MaxPointers = MaxName / 2

// AppendExpanded appends the rdata of type t at msg[at:end] with its names decompressed (RFC 1035
// section 4.1.4, RFC 3597 section 4). It only checks what decompression needs; CanonicalRData
// checks the rest.
func AppendExpanded(dst []byte, t Type, msg []byte, at, end int) ([]byte, error) {
	if at < 0 || end > len(msg) || at > end {
		return dst, fmt.Errorf("%w: %s is truncated", ErrRData, t)
	}

	for _, f := range t.layout() {
		n := 0
		switch f {
		case fieldName, fieldNameCase:
			var err error
			if dst, n, err = AppendExpandedName(dst, msg[:end], at); err != nil {
				return dst, fmt.Errorf("%w: %s: %w", ErrRData, t, err)
			}
			at = n
			continue
		case fieldString:
			if at >= end {
				return dst, fmt.Errorf("%w: %s is truncated", ErrRData, t)
			}
			n = 1 + int(msg[at])
		case fieldRest:
			n = end - at
		default:
			n = int(f - fieldOctets)
		}

		if at+n > end {
			return dst, fmt.Errorf("%w: %s is truncated", ErrRData, t)
		}
		dst = append(dst, msg[at:at+n]...)
		at += n
	}
	return append(dst, msg[at:end]...), nil
}

// AppendExpandedName appends the decompressed name at msg[at:] and returns the offset of its end in
// msg. Pointers must point backwards, which prevents loops (RFC 1035 section 4.1.4: "a prior
// occurrence").
func AppendExpandedName(dst, msg []byte, at int) (out []byte, end int, err error) {
	start := len(dst)
	limit := at // the next pointer must point before this offset
	pointers := 0

	// The name ends in msg after its first pointer, or after the root label if it has none. end is 0
	// until one of them is found.
	for {
		if at >= len(msg) {
			return dst, 0, fmt.Errorf("%w: truncated", ErrName)
		}
		n := int(msg[at])
		switch {
		case n == 0:
			dst = append(dst, 0)
			if end == 0 {
				end = at + 1
			}
			if len(dst)-start > MaxName {
				return dst, 0, fmt.Errorf("%w: longer than %d bytes", ErrName, MaxName)
			}
			return dst, end, nil
		case n <= MaxLabel:
			if at+1+n > len(msg) || len(dst)-start+1+n >= MaxName {
				return dst, 0, fmt.Errorf("%w: truncated, or longer than %d bytes", ErrName, MaxName)
			}
			dst = append(dst, msg[at:at+1+n]...)
			at += 1 + n
		case n >= 0xc0 && at+1 < len(msg): // a pointer: two set bits, and an offset of 14 bits
			to := (n&0x3f)<<8 | int(msg[at+1])
			if end == 0 {
				end = at + 2
			}
			if to >= limit {
				return dst, 0, fmt.Errorf("%w: compression pointer does not point backwards", ErrName)
			}
			if pointers++; pointers > MaxPointers {
				return dst, 0, fmt.Errorf("%w: more than %d compression pointers", ErrName, MaxPointers)
			}
			at = to
			limit = to
		default:
			return dst, 0, fmt.Errorf("%w: label type %#02x", ErrName, n&0xc0)
		}
	}
}
