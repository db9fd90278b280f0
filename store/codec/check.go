package codec

import (
	"encoding/binary"
	"fmt"

	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// Check returns an error that wraps file.ErrDamaged if a value is invalid for its key.
func Check(key, val []byte) error {
	var ok bool
	switch space := key[0]; {
	case layout.HoldsSet(space):
		_, _, _, ok = layout.SplitSet(key)
		if err := record.Set(val).Check(); err != nil {
			return fmt.Errorf("%w: key %x: %w", file.ErrDamaged, key, err)
		}
	case space == layout.InView:
		_, _, _, _, ok = layout.SplitInView(key)
		ok = ok && record.Set(val).Check() == nil
	case space == layout.Observation:
		_, err := record.DecodeObservation(val)
		ok = err == nil
	case space == layout.Note:
		_, _, _, ok = layout.SplitSet(key)
		if _, err := record.DecodeNote(val); err != nil {
			return fmt.Errorf("%w: key %x: %w", file.ErrDamaged, key, err)
		}
	case space == layout.Claim:
		_, _, _, ok = layout.SplitSet(key)
		list, _ := record.DecodeClaims(val)
		ok = ok && len(list) > 0
	case space == layout.Conflict:
		_, ok = record.DecodeConflict(val)
	case space == layout.Context && len(key) > 1:
		_, ok = record.DecodeSecurityContext(val)
		if key[1] != layout.ContextByName {
			ok = len(val) > 1 && val[0] == layout.Context
		}
	case space == layout.Event:
		_, ok = journal.DecodeEvent(val)
		if len(key) != layout.EventKeyLen {
			ok = len(key) <= 2 && len(val) == 8
		}
	case space == layout.Lease:
		_, _, _, _, ok = layout.SplitLease(key)
		ok = ok && record.Name(val).Valid()
	case space == layout.Zone:
		_, ok = DecodeZone(val)
	case space == layout.Load:
		_, ok = DecodeLoad(val)
		ok = ok && len(key) == 1+len(record.LoadID{})
	case space == layout.Meta:
		_, ok = DecodeCounters(val)
	case space == layout.Tombstone:
		_, ok = DecodeTombstone(val)
	case space == layout.Request:
		_, _, ok = SplitRequest(val)
		ok = ok && len(key) == 1+8
	case space == layout.Journal:
		_, ok = journal.DecodeHead(val)
		if len(key) != layout.IDLen {
			ok = len(key) == layout.IDLen+8 && len(val) >= journal.HeaderSize
		}
	case space == layout.AttributeJournal:
		_, ok = journal.DecodeAttributeHead(val)
		if len(key) != layout.IDLen {
			ok = len(key) == layout.IDLen+8 && len(val) >= journal.HeaderSize
		}
	case space == layout.Archive:
		ok = len(val) == 8
		if len(key) != layout.IDLen {
			ok = len(key) == layout.IDLen+8 && len(val) >= journal.HeaderSize
		}
	case space == layout.Setting:
		ok = len(key) == SettingKeyLen && len(val) > 0 &&
			len(val) <= record.MaxSettingSize(record.Setting(binary.BigEndian.Uint16(key[1:])))
	case space == layout.ZoneSetting:
		ok = isValidZoneSetting(key, val)
	case space == layout.Order:
		ok = len(key) == 1+8 && len(val) == 4
	case space == layout.Kept:
		_, ok = DecodeRetained(val)
		ok = ok && len(key) >= 1+1+4
	case space == layout.KeptAge:
		_, ok = DecodeRetainedTotal(val)
		if len(key) != 1 {
			ok = len(key) == 1+8+4
		}
	}

	if !ok {
		return fmt.Errorf("%w: key %x holds no valid value", file.ErrDamaged, key)
	}
	return nil
}

// isValidZoneSetting reports whether key ends with a zero byte and the number of a setting, and
// whether val has a valid length for that setting.
func isValidZoneSetting(key, val []byte) bool {
	if len(key) < zoneSettingKeyLen || key[len(key)-3] != 0 {
		return false
	}
	setting := record.ZoneSetting(binary.BigEndian.Uint16(key[len(key)-2:]))
	return len(val) > 0 && len(val) <= MaxZoneSetting(setting)
}

// ContentInUse returns the IDs under which zones, loads and retained versions store their records
// and comments.
func ContentInUse(root *tree.Node) map[uint32]bool {
	r := scan.Reader{Root: root}
	used := map[uint32]bool{}
	for _, space := range [3]byte{layout.Zone, layout.Load, layout.Kept} {
		for _, val := range r.Prefix([]byte{space}) {
			used[layout.ZoneID(val)] = true // all values start with the id
			if space == layout.Kept {
				retained, _ := DecodeRetained(val)
				used[retained.NotesID()] = true
			}
		}
	}
	for key, val := range r.Prefix([]byte{layout.ZoneSetting}) {
		if _, n, _ := SplitZoneSettingKey(key); n == record.ZoneNotes {
			used[NotesID(val)] = true
		}
	}
	return used
}

// maxSigningState leaves room for the cached versions of all keys that a zone can have, in bytes.
const maxSigningState = 4 * record.MaxSetting

// MaxZoneSetting returns the maximum size of a zone setting in bytes, from feature level 9 on.
func MaxZoneSetting(n record.ZoneSetting) int {
	if n == record.ZoneSigning {
		return maxSigningState
	}
	return record.MaxSetting
}
