package message

import "encoding/binary"

const (
	// PaddingBlock is the block size to which padded replies are filled, in bytes (RFC 8467 section
	// 4.1).
	PaddingBlock = 468
	// PaddingHeader is the size of an empty Padding option in bytes.
	PaddingHeader = 4
)

var zeros [PaddingBlock]byte

// Pad adds padding to the OPT record at the end of a message, up to a multiple of PaddingBlock (RFC
// 8467 section 4.1). options is the size of its existing options, signature that of the TSIG record
// which will follow. If the option does not fit, the message is returned unchanged.
func Pad(b []byte, options, signature int) []byte {
	size := len(b) + PaddingHeader + signature
	fill := min((size+PaddingBlock-1)/PaddingBlock*PaddingBlock, MaxSize) - size
	if fill < 0 {
		return b
	}
	binary.BigEndian.PutUint16(b[len(b)-options-2:], uint16(options+PaddingHeader+fill))
	b = append(b, 0, OptionPadding, byte(fill>>8), byte(fill))
	return append(b, zeros[:fill]...)
}

// HasOption reports whether the rdata of an OPT record contains an EDNS option. It ignores
// everything after a malformed option.
func HasOption(b []byte, code uint16) bool {
	_, ok := FindOption(b, code)
	return ok
}

// FindOption is like HasOption, and also returns the data of the first such option.
func FindOption(b []byte, code uint16) (data []byte, ok bool) {
	for len(b) >= 4 {
		n := 4 + int(binary.BigEndian.Uint16(b[2:]))
		if n > len(b) {
			return nil, false
		}
		if binary.BigEndian.Uint16(b) == code {
			return b[4:n], true
		}
		b = b[n:]
	}
	return nil, false
}

// AppendOption appends an EDNS option to the rdata of an OPT record.
func AppendOption(b []byte, code uint16, data []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, code)
	return append(binary.BigEndian.AppendUint16(b, uint16(len(data))), data...)
}
