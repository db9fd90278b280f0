package codec

import (
	"encoding/binary"
	"fmt"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// Check returns an error that wraps dbfile.ErrDamaged if a value is invalid for its key.
func Check(key, val []byte) error {
	var ok bool
	switch space := key[0]; {
	case keyformat.HoldsSet(space):
		_, _, _, ok = keyformat.SplitSet(key)
		if err := record.Set(val).Check(); err != nil {
			return fmt.Errorf("%w: key %x: %w", dbfile.ErrDamaged, key, err)
		}
	case space == keyformat.InView:
		_, _, _, _, ok = keyformat.SplitInView(key)
		ok = ok && record.Set(val).Check() == nil
	case space == keyformat.Observation:
		_, err := record.DecodeObservation(val)
		ok = err == nil
	case space == keyformat.Annotation:
		_, _, _, ok = keyformat.SplitSet(key)
		if _, err := record.DecodeAnnotation(val); err != nil {
			return fmt.Errorf("%w: key %x: %w", dbfile.ErrDamaged, key, err)
		}
	case space == keyformat.Ownership:
		_, _, _, ok = keyformat.SplitSet(key)
		list, _ := record.DecodeOwnerships(val)
		ok = ok && len(list) > 0
	case space == keyformat.Conflict:
		_, ok = record.DecodeConflict(val)
	case space == keyformat.Context && len(key) > 1:
		_, ok = record.DecodeSecurityContext(val)
		if key[1] != keyformat.ContextByName {
			ok = len(val) > 1 && val[0] == keyformat.Context
		}
	case space == keyformat.Event:
		_, ok = journal.DecodeEvent(val)
		if len(key) != keyformat.EventKeyLen {
			ok = len(key) <= 2 && len(val) == 8
		}
	case space == keyformat.Lease:
		_, _, _, _, ok = keyformat.SplitLease(key)
		ok = ok && record.Name(val).Valid()
	case space == keyformat.Zone:
		_, ok = DecodeZone(val)
	case space == keyformat.Load:
		_, ok = DecodeLoad(val)
		ok = ok && len(key) == 1+len(record.LoadID{})
	case space == keyformat.Meta:
		_, ok = DecodeCounters(val)
	case space == keyformat.Tombstone:
		_, ok = DecodeTombstone(val)
	case space == keyformat.Request:
		_, _, ok = SplitRequest(val)
		ok = ok && len(key) == 1+8
	case space == keyformat.Journal:
		_, ok = journal.DecodeHead(val)
		if len(key) != keyformat.IDLen {
			ok = len(key) == keyformat.IDLen+8 && len(val) >= journal.HeaderSize
		}
	case space == keyformat.AttributeJournal:
		_, ok = journal.DecodeAttributeHead(val)
		if len(key) != keyformat.IDLen {
			ok = len(key) == keyformat.IDLen+8 && len(val) >= journal.HeaderSize
		}
	case space == keyformat.Archive:
		ok = len(val) == 8
		if len(key) != keyformat.IDLen {
			ok = len(key) == keyformat.IDLen+8 && len(val) >= journal.HeaderSize
		}
	case space == keyformat.Setting:
		ok = len(key) == SettingKeyLen && len(val) > 0 &&
			len(val) <= record.MaxSettingSize(record.Setting(binary.BigEndian.Uint16(key[1:])))
	case space == keyformat.ZoneSetting:
		ok = isValidZoneSetting(key, val)
	case space == keyformat.Order:
		ok = len(key) == 1+8 && len(val) == 4
	case space == keyformat.Retained:
		_, ok = DecodeRetained(val)
		ok = ok && len(key) >= 1+1+4
	case space == keyformat.RetainedAge:
		_, ok = DecodeRetainedTotal(val)
		if len(key) != 1 {
			ok = len(key) == 1+8+4
		}
	}

	if !ok {
		return fmt.Errorf("%w: key %x holds no valid value", dbfile.ErrDamaged, key)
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
func ContentInUse(root *btree.Node) map[uint32]bool {
	r := scan.Reader{Root: root}
	used := map[uint32]bool{}
	for _, space := range [3]byte{keyformat.Zone, keyformat.Load, keyformat.Retained} {
		for _, val := range r.Prefix([]byte{space}) {
			used[keyformat.ZoneID(val)] = true // all values start with the id
			if space == keyformat.Retained {
				retained, _ := DecodeRetained(val)
				used[retained.AttributesID()] = true
			}
		}
	}
	for key, val := range r.Prefix([]byte{keyformat.ZoneSetting}) {
		if _, n, _ := SplitZoneSettingKey(key); n == record.ZoneAttributesID {
			used[AttributesID(val)] = true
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
