package journal

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

// Event is the effect of one change on a setting of the cluster or of a zone.
type Event struct {
	Index       uint64 // of the log entry
	Time        int64  // Unix nanoseconds
	Attribution record.Attribution
	Zone        record.Name // empty: a setting of the cluster
	Setting     record.Setting
	Before      string // the value without its secrets; empty: none
	After       string
	NewSecret   bool // a secret in the value was replaced
}

// eventHeaderSize is the size in bytes of the index, the time, the setting and NewSecret.
const eventHeaderSize = 8 + 8 + 2 + 1

func (e *Event) texts() [3]*string { return [...]*string{(*string)(&e.Zone), &e.Before, &e.After} }

// Append appends the encoding of e.
func (e *Event) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, e.Index)
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Time))
	dst = append(binary.BigEndian.AppendUint16(dst, uint16(e.Setting)), 0)
	if e.NewSecret {
		dst[len(dst)-1] = 1
	}
	for _, text := range e.texts() {
		dst = append(binary.AppendUvarint(dst, uint64(len(*text))), *text...)
	}
	return e.Attribution.Append(dst)
}

// DecodeEvent is the inverse of Event.Append.
func DecodeEvent(b []byte) (e Event, ok bool) {
	if len(b) < eventHeaderSize {
		return e, false
	}

	e.Index = binary.BigEndian.Uint64(b)
	e.Time = int64(binary.BigEndian.Uint64(b[8:]))
	e.Setting = record.Setting(binary.BigEndian.Uint16(b[16:]))
	e.NewSecret = b[18] != 0
	b = b[eventHeaderSize:]

	for _, text := range e.texts() {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return e, false
		}
		*text = string(b[n : n+int(size)])
		b = b[n+int(size):]
	}

	e.Attribution, b, ok = record.CutAttribution(b)
	if !ok || len(b) > 0 {
		return e, false
	}
	return e, e.Zone == "" || e.Zone.Valid()
}
