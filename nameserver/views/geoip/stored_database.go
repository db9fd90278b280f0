package geoip

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// The packed database is split into parts, which are stored in cluster settings. There are two
// slots for it, so that a new database can be written next to the current one in many changes, and
// then replace it in a single change.

// Settings provides the values of cluster settings, as a view of the store does.
type Settings interface {
	Setting(id record.Setting) []byte
}

// StoredInfo is the value of record.SettingMap, which describes the stored database.
type StoredInfo struct {
	Place  int    `json:"place"`            // the slot that contains the parts: 0 or 1
	Parts  int    `json:"parts"`            // number of parts; 0: no database
	Sum    string `json:"sum"`              // SHA-256 of the packed database in hexadecimal
	Coming string `json:"coming,omitempty"` // token of the import in progress
}

// ReadStoredInfo returns the description of the stored database.
func ReadStoredInfo(s Settings) (info StoredInfo) {
	if json.Unmarshal(s.Setting(record.SettingMap), &info) != nil {
		return StoredInfo{}
	}

	hasValidSlot := info.Place == 0 || info.Place == 1
	hasValidParts := info.Parts >= 0 && info.Parts <= record.MaxMapParts
	if !hasValidSlot || !hasValidParts {
		return StoredInfo{}
	}
	return info
}

// partSetting returns the setting that contains a part.
func partSetting(slot, i int) record.Setting {
	return record.SettingMapParts + record.Setting(slot*record.MaxMapParts+i)
}

// LoadPacked returns the packed database of a cluster, or nil if there is none.
func LoadPacked(s Settings) ([]byte, error) {
	k := ReadStoredInfo(s)
	if k.Parts == 0 {
		return nil, nil
	}
	packed := make([]byte, 0, k.Parts*record.MaxSetting)
	for i := range k.Parts {
		packed = append(packed, s.Setting(partSetting(k.Place, i))...)
	}
	if sum(packed) != k.Sum {
		return nil, fmt.Errorf("%w: the stored data has changed; import the database again", ErrInvalidMap)
	}
	return packed, nil
}

// Load returns the database of a cluster, or nil if none is stored.
func Load(s Settings) (*Map, error) {
	packed, err := LoadPacked(s)
	if packed == nil || err != nil {
		return nil, err
	}
	return Read(packed)
}

func sum(packed []byte) string {
	b := sha256.Sum256(packed)
	return hex.EncodeToString(b[:])
}

// partsPerEntry is the number of parts that fit into a log entry.
const partsPerEntry = record.MaxEntry/record.MaxSetting - 1

// ErrSuperseded is returned by Replace if another import started later.
var ErrSuperseded = errors.New("another GeoIP database is being imported")

// Replace replaces the stored database with a packed one, or removes it if packed is nil. It calls
// set to change record.SettingMap from a previous value, and parts to write settings on the
// condition that record.SettingMap has the value while. token must be unique.
func Replace(
	packed []byte, token string, s Settings, set func(previous, next []byte) error, parts func(while []byte, ops []record.Op) error,
) error {
	if n := (len(packed) + record.MaxSetting - 1) / record.MaxSetting; n > record.MaxMapParts {
		return fmt.Errorf("the database is too large: %d bytes, the limit is %d; use one that contains countries only",
			len(packed), record.MaxMapParts*record.MaxSetting)
	}

	// The token claims the free slot: the remaining changes of an earlier import now fail.
	previous := slices.Clone(s.Setting(record.SettingMap))
	current := ReadStoredInfo(s)
	current.Coming = token
	inProgress, err := json.Marshal(current)
	if err != nil {
		return err
	}
	if err := set(previous, inProgress); err != nil {
		return err
	}

	next := StoredInfo{Place: 1 - current.Place, Sum: sum(packed)}
	var ops []record.Op
	for b := range slices.Chunk(packed, record.MaxSetting) {
		ops = append(ops, record.SetSettingOp(partSetting(next.Place, next.Parts), b))
		next.Parts++
	}
	for list := range slices.Chunk(ops, partsPerEntry) {
		if err := parts(inProgress, list); err != nil {
			return err
		}
	}

	var stored []byte
	if next.Parts > 0 {
		if stored, err = json.Marshal(next); err != nil {
			return err
		}
	}
	return set(inProgress, stored)
}

// UnusedParts returns the operations that delete unused parts.
func UnusedParts(s Settings) (ops []record.Op) {
	k := ReadStoredInfo(s)
	if k.Coming != "" {
		return nil
	}
	for i := range 2 * record.MaxMapParts {
		at := partSetting(0, i)
		if needed := i/record.MaxMapParts == k.Place && i%record.MaxMapParts < k.Parts; !needed && s.Setting(at) != nil {
			ops = append(ops, record.DeleteSettingOp(at))
		}
	}
	return ops
}
