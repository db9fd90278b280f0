package record

// A write travels as a [Change]: preconditions, and ops (op.go) that are applied together. The
// leader packs encoded changes into an [Entry] of the Raft log. Each node applies the entry, and
// computes the same [Result] (result.go) for each change.

// PreKind is the kind of a Precondition.
type PreKind uint8

// The kinds of preconditions: the five of RFC 2136 section 2.4, followed by those of Eider.
const (
	PreRRsetExists    PreKind = iota + 1 // Name/Type exists with any data
	PreRRsetEquals                       // Name/Type holds exactly Data
	PreRRsetAbsent                       // Name/Type does not exist
	PreNameExists                        // Name owns some data
	PreNameAbsent                        // Name owns no data
	PreZoneExists                        // Name is the apex of a zone
	PreZoneAbsent                        // Name is not the apex of a zone
	PreSerialIs                          // the zone with apex Name has serial Serial, or has only been re-signed since
	PreSettingIs                         // the setting Type has the single value in Data, or is unset if Data is empty
	PreZoneSettingIs                     // the same for a setting of the zone with apex Name
	PreRRsetAndTTL                       // like PreRRsetEquals, and its TTL is Serial; the serial of an SOA is ignored
	PreNamesUnchanged                    // see NamesUnchanged
	PreRRsetDigest                       // Data holds the RRsetDigest of Name/Type, without generated addresses
	// PreInView makes the change a DNS UPDATE of the view in Data, in the unsigned zone with apex
	// Name. The later preconditions see what its clients see. Each op adds or removes one VIEW
	// record.
	PreInView
	preKinds
)

// Precondition must hold before any op of its change is applied.
type Precondition struct {
	Kind   PreKind
	Zone   Name
	Name   Name
	Type   Type
	Serial uint32
	Data   [][]byte
}

// Change is a list of ops that are applied in order and atomically, if all preconditions hold.
type Change struct {
	ID          RequestID
	By          string // the author, as returned by Author; stored with the diffs
	Pre         []Precondition
	Ops         []Op
	Independent bool // the ops succeed or fail independently (independent_ops.go)

	Reason string // text about the change in UTF-8, for the history
	Undoes string // the change that this one undoes: an Unconfirmed.ID (UndoReason) or a ChangeRef
	Partly bool   // with Undoes: some of its effects remain

	Details string // with Undoes: see Attribution; it requires UndoLevel

	// Level is the feature level that the change requires, if that is 7 or higher. Otherwise it is
	// 0. Code that adds a value which earlier levels do not support sets it.
	Level uint16
}

// SignedBy is the author of signing changes. A signing change follows the other changes of its log
// entry and re-signs a zone that they modified. Its first precondition is PreSerialIs with the
// resulting serial, all its ops are OpSign or have OpSigner, and it does not change the serial. An
// entry may have several per zone. If one is refused, or a modified signed zone has none, all
// changes of the entry that modify the zone are refused (CauseSigning).
const SignedBy = "dnssec"

// Limits of a change.
const (
	// MaxChange is the maximum size of an encoded Change in bytes.
	MaxChange = 256 << 10
	// MaxEntry is the size in bytes up to which a log entry is filled. Only a single larger change
	// exceeds it, since large entries delay heartbeats.
	MaxEntry = 64 << 10
	// MaxOps is the maximum number of ops, and of preconditions, in one change.
	MaxOps = 65535
)

// Entry is a log entry: a batch of independent changes.
type Entry struct {
	Cluster [16]byte // cluster ID
	Time    int64    // the agreed time when it was proposed, Unix nanoseconds
	Level   uint16   // feature level needed to apply it
	Changes [][]byte // encoded changes
}
