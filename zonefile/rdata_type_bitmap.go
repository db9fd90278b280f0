package zonefile

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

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
		window, bits, size := list[i]>>8, [32]byte{}, 0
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
