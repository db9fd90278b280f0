package store

// Former names of exported identifiers, for other programs.

// Maker is the former name of AddressSource.
//
// Deprecated: Use AddressSource.
type Maker = AddressSource

// Gone is the former name of CachedTTLs.
//
// Deprecated: Use CachedTTLs.
type Gone = CachedTTLs

// Kept is the former name of JournalEntry.
//
// Deprecated: Use JournalEntry.
type Kept = JournalEntry

// Past is the former name of ZoneVersion.
//
// Deprecated: Use ZoneVersion.
type Past = ZoneVersion

// Trial is the former name of Previewed.
//
// Deprecated: Use Previewed.
type Trial = Previewed

// Rehearsal is the former name of Preview.
//
// Deprecated: Use Preview.
type Rehearsal = Preview

// Plan is the former name of PreviewedEntry.
//
// Deprecated: Use PreviewedEntry.
type Plan = PreviewedEntry

// PlannedZone is the former name of PreviewedZone.
//
// Deprecated: Use PreviewedZone.
type PlannedZone = PreviewedZone

// Plan is the former name of PreviewEntry.
//
// Deprecated: Use PreviewEntry.
func (s *Store) Plan(changes [][]byte, time int64) (*PreviewedEntry, error) {
	return s.PreviewEntry(changes, time)
}

// MaxTakenInto is the former name of MaxReusedNames.
//
// Deprecated: Use MaxReusedNames.
const MaxTakenInto = MaxReusedNames

// Look is the former name of Inspect.
//
// Deprecated: Use Inspect.
func Look(path string) (FileInfo, error) { return Inspect(path) }

// Witness is the former name of LogPosition.
//
// Deprecated: Use LogPosition.
type Witness = LogPosition

// Facts is the former name of FileInfo.
//
// Deprecated: Use FileInfo.
type Facts = FileInfo
