package countries

import (
	"github.com/eider-dns/eider/store/record"
)

// ErrNoMap is the former name of ErrInvalidMap.
//
// Deprecated: use ErrInvalidMap.
var ErrNoMap = ErrInvalidMap

// Kept is the former name of StoredInfo.
//
// Deprecated: use StoredInfo.
type Kept = StoredInfo

// KeptIn is the former name of ReadStoredInfo.
//
// Deprecated: use ReadStoredInfo.
func KeptIn(s Settings) Kept { return ReadStoredInfo(s) }

// PackedIn is the former name of LoadPacked.
//
// Deprecated: use LoadPacked.
func PackedIn(s Settings) ([]byte, error) { return LoadPacked(s) }

// In is the former name of Load.
//
// Deprecated: use Load.
func In(s Settings) (*Map, error) { return Load(s) }

// ErrAnother is the former name of ErrSuperseded.
//
// Deprecated: use ErrSuperseded.
var ErrAnother = ErrSuperseded

// Bring is the former name of Replace.
//
// Deprecated: use Replace.
func Bring(
	packed []byte, token string, s Settings, set func(previous []byte, next []byte) error, parts func(while []byte, ops []record.Op) error,
) error {
	return Replace(packed, token, s, set, parts)
}

// Leftovers is the former name of UnusedParts.
//
// Deprecated: use UnusedParts.
func Leftovers(s Settings) []record.Op { return UnusedParts(s) }

// Place is the former name of Location.
//
// Deprecated: Use Location.
type Place = Location

// Places is the former name of Locations.
//
// Deprecated: Use Locations.
func (m *Map) Places() []Location { return m.Locations() }

// Packed is the former name of IsPacked.
//
// Deprecated: Use IsPacked.
func Packed(b []byte) bool { return IsPacked(b) }
