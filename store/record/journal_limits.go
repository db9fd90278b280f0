package record

import (
	"encoding/binary"
	"fmt"
)

// JournalBounds limits the history of a zone. Zero fields are unset.
type JournalBounds struct {
	Count uint32 // diffs
	Age   uint32 // seconds, measured by the times of log entries
	Bytes uint32 // total size of the diffs
}

// The largest limits that a zone may set. Journals are held in memory, so their total size is also
// limited (store.MaxJournal).
const (
	MaxJournalCount = 100_000
	MaxJournalAge   = 10 * 366 * 24 * 3600
	MaxJournalBytes = 64 << 20
)

// Check returns an error if a limit is too large.
func (b JournalBounds) Check() error {
	switch {
	case b.Count > MaxJournalCount:
		return NewReason(ReasonJournalCount, b.Count, MaxJournalCount)
	case b.Age > MaxJournalAge:
		return NewReason(ReasonJournalAge, b.Age, MaxJournalAge)
	case b.Bytes > MaxJournalBytes:
		return NewReason(ReasonJournalBytes, b.Bytes, MaxJournalBytes)
	}
	return nil
}

const journalBoundsSize = 3 * 4

// Append appends the value of the setting ZoneJournal.
func (b JournalBounds) Append(dst []byte) []byte {
	for _, n := range [3]uint32{b.Count, b.Age, b.Bytes} {
		dst = binary.BigEndian.AppendUint32(dst, n)
	}
	return dst
}

// DecodeJournalBounds is the inverse of Append. An empty value sets no limits.
func DecodeJournalBounds(value []byte) (b JournalBounds, err error) {
	if len(value) == 0 {
		return b, nil
	}
	if len(value) != journalBoundsSize {
		return b, NewReason(ReasonJournalSize, len(value))
	}
	b = JournalBounds{binary.BigEndian.Uint32(value), binary.BigEndian.Uint32(value[4:]), binary.BigEndian.Uint32(value[8:])}
	if err := b.Check(); err != nil {
		return JournalBounds{}, err
	}
	return b, nil
}

// RetentionBounds limits the retention of deleted and replaced content. It is the value of SettingRetention.
// The oldest content is dropped first.
type RetentionBounds struct {
	Age    uint32 // seconds, measured by the times of log entries; 0: nothing is retained
	Octets uint64 // total size of keys and values, which are held in memory
}

// DefaultRetention is the default retention: 30 days, and room for about five million small RRsets.
var DefaultRetention = RetentionBounds{Age: 30 * 24 * 3600, Octets: 256 << 20}

const retentionBoundsSize = 4 + 8

// Append appends the value of the setting.
func (b RetentionBounds) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, b.Age), b.Octets)
}

// DecodeRetentionBounds is the inverse of Append. An empty value means DefaultRetention.
func DecodeRetentionBounds(value []byte) (RetentionBounds, error) {
	if len(value) == 0 {
		return DefaultRetention, nil
	}
	if len(value) != retentionBoundsSize {
		return DefaultRetention, fmt.Errorf("%w: retention limits have %d bytes", ErrEncoding, len(value))
	}
	return RetentionBounds{Age: binary.BigEndian.Uint32(value), Octets: binary.BigEndian.Uint64(value[4:])}, nil
}
