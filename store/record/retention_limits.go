package record

import (
	"encoding/binary"
	"fmt"
)

// KeptBounds limits the retention of deleted and replaced content. It is the value of SettingKept.
// The oldest content is dropped first.
type KeptBounds struct {
	Age    uint32 // seconds, measured by the times of log entries; 0: nothing is retained
	Octets uint64 // total size of keys and values, which are held in memory
}

// DefaultKept is the default retention: 30 days, and room for about five million small RRsets.
var DefaultKept = KeptBounds{Age: 30 * 24 * 3600, Octets: 256 << 20}

const keptBoundsSize = 4 + 8

// Append appends the value of the setting.
func (b KeptBounds) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, b.Age), b.Octets)
}

// DecodeKeptBounds is the inverse of Append. An empty value means DefaultKept.
func DecodeKeptBounds(value []byte) (KeptBounds, error) {
	if len(value) == 0 {
		return DefaultKept, nil
	}
	if len(value) != keptBoundsSize {
		return DefaultKept, fmt.Errorf("%w: retention limits have %d bytes", ErrEncoding, len(value))
	}
	return KeptBounds{Age: binary.BigEndian.Uint32(value), Octets: binary.BigEndian.Uint64(value[4:])}, nil
}
