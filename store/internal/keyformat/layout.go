// Package keyformat defines the keys of the ordered map that holds the replicated zones and settings.
//
// Names in keys sort in canonical order, so a zone, or a name with its descendants, is a range of
// keys. The package does not depend on how the map is stored or changed.
package keyformat

import (
	"bytes"
	"encoding/binary"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// The key spaces, identified by the first byte of a key. Names are encoded as record keys. Package
// apply writes the values, in the files named here.
const (
	Observation = 'a' // record.Subject -> record.Observation (observe.go)
	Setting     = 'c' // number -> value (setting.go)
	Tombstone   = 'd' // apex -> serial, original spelling and generation of a deleted zone
	ZoneSetting = 'e' // apex, 0x00, number -> value (zone_setting.go)
	Conflict    = 'f' // hash of the writer, name, 0x00, type -> record.Conflict (conflicts.go)
	Context     = 'g' // security contexts of GSS-TSIG, and their indexes
	Event       = 'h' // class, sequence -> journal.Event (events.go)
	Journal     = 'j' // zone id, sequence -> journal.Diff; zone id alone -> journal.Head
	Order       = 'k' // sequence -> zone id: the diffs of all zones, oldest first
	Load        = 'l' // load id -> codec.Load
	Meta        = 'm' // the counters
	Annotation  = 'n' // attributes ID, owner, 0x00, type -> record.Annotation (comments.go)
	Orphan      = 'o' // like RRset: signatures without their RRset (Count()==0)
	Source      = 'p' // like RRset: POOL, ALIAS and VIEW, hidden from queries, transfers and signing
	Request     = 'q' // sequence -> request id, result
	RRset       = 'r' // zone id, owner, 0x00, type -> record.Set
	NSEC        = 's' // like RRset: only NSEC, so that one seek finds the predecessor of a name
	NSEC3       = 't' // like RRset: only NSEC3
	// Zone id, owner, 0x00, view, 0x00, type -> record.Set: RRsets of views (client_views.go) and
	// weighted addresses (generated_addresses.go).
	InView      = 'u'
	Retained    = 'v' // apex, 0x00, zone id -> codec.Retained (retention.go)
	RetainedAge = 'w' // log index, zone id -> apex: retained versions, oldest first; no suffix -> their total size
	Ownership   = 'x' // attributes ID, owner, 0x00, type -> record.Ownerships (ownership.go)
	Lease       = 'y' // attributes ID, end of the first lease, owner, 0x00, type -> apex: an index of Ownership
	Zone        = 'z' // apex -> codec.Zone

	AttributeJournal = 'i' // like Journal: diffs without a serial; zone id alone -> journal.AttributeHead (attribute_journal.go)
	Archive          = 'b' // like Journal: diffs by users that it has dropped; zone id alone -> their size (journal_archive.go)
)

// OfContent lists the key spaces whose keys start with a content ID: those of zone data, comments
// and ownerships.
var OfContent = [...]byte{Archive, AttributeJournal, Journal, Annotation, Orphan, Source, RRset, NSEC, NSEC3, InView, Ownership, Lease}

// IsContent reports whether space is in OfContent.
func IsContent(space byte) bool {
	switch space {
	case Archive, AttributeJournal, Journal, Annotation, Orphan, Source, RRset, NSEC, NSEC3, InView, Ownership, Lease:
		return true
	}
	return false
}

// HoldsSet reports whether space holds RRsets that were written to zones.
func HoldsSet(space byte) bool {
	switch space {
	case Orphan, Source, RRset, NSEC, NSEC3:
		return true
	}
	return false
}

// Of returns the key space for RRsets of type t.
func Of(t record.Type) byte {
	switch t {
	case record.TypeNSEC:
		return NSEC
	case record.TypeNSEC3:
		return NSEC3
	case record.TypePool, record.TypeAlias, record.TypeView:
		return Source
	}
	return RRset
}

// IDLen is the length in bytes of a key space and a content ID.
const IDLen = 1 + 4

// MaxKey is the maximum length of a key in bytes.
const MaxKey = IDLen + record.MaxKey + 3 + record.MaxViewName + 1 + shareLen

// AppendID appends the key prefix of a content in a key space.
func AppendID(dst []byte, space byte, zone uint32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, space), zone)
}

// AppendSet appends the key of an RRset; name is a record key.
func AppendSet(dst []byte, space byte, zone uint32, name []byte, t record.Type) []byte {
	return record.AppendTypeKey(append(AppendID(dst, space, zone), name...), t)
}

// AppendInView appends the key prefix of the RRsets of a view at a name; the type follows it. If
// view is empty, it appends the prefix for all views.
func AppendInView(dst []byte, zone uint32, name []byte, view string) []byte {
	dst = append(append(AppendID(dst, InView, zone), name...), 0)
	if view == "" {
		return dst
	}
	return append(append(dst, view...), 0)
}

// SplitInView parses a key in InView.
func SplitInView(key []byte) (zone uint32, name []byte, view string, t record.Type, ok bool) {
	if len(key) < IDLen+4 || key[len(key)-3] != 0 {
		return 0, nil, "", 0, false
	}
	rest := key[IDLen : len(key)-3]
	at := bytes.LastIndexByte(rest, 0) // view names contain no zero byte
	if at < 0 {
		return 0, nil, "", 0, false
	}
	return binary.BigEndian.Uint32(key[1:]), rest[:at:at], string(rest[at+1:]), record.Type(binary.BigEndian.Uint16(key[len(key)-2:])), true
}

// TypeInView returns the type in an InView key, if the key belongs to view. It does not allocate.
func TypeInView(key []byte, view string) (t record.Type, ok bool) {
	end := len(key) - 3 // the byte before the type
	from := end - len(view)
	if from <= IDLen || key[from-1] != 0 || string(key[from:end]) != view {
		return 0, false
	}
	return record.Type(binary.BigEndian.Uint16(key[end+1:])), true
}

// AppendLease appends the key of an RRset in Lease; expires is in Unix seconds.
func AppendLease(dst []byte, id uint32, expires int64, name []byte, t record.Type) []byte {
	dst = binary.BigEndian.AppendUint64(AppendID(dst, Lease, id), uint64(expires))
	return record.AppendTypeKey(append(dst, name...), t)
}

// SplitLease is the inverse of AppendLease.
func SplitLease(key []byte) (id uint32, expires int64, name []byte, t record.Type, ok bool) {
	id, rest, t, ok := SplitSet(key)
	if !ok || len(rest) < 8 {
		return 0, 0, nil, 0, false
	}
	return id, int64(binary.BigEndian.Uint64(rest)), rest[8:], t, true
}

// AppendSeq appends the key of a sequence number.
func AppendSeq(dst []byte, space byte, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, space), seq)
}

// AppendJournal appends the key of a diff in the journal of a zone.
func AppendJournal(dst []byte, zone uint32, seq uint64) []byte {
	return AppendDiff(dst, Journal, zone, seq)
}

// AppendDiff is AppendJournal for Journal, AttributeJournal or Archive.
func AppendDiff(dst []byte, space byte, zone uint32, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(AppendID(dst, space, zone), seq)
}

// SplitSet is the inverse of AppendSet.
func SplitSet(key []byte) (zone uint32, name []byte, t record.Type, ok bool) {
	if len(key) < IDLen+3 {
		return 0, nil, 0, false
	}
	n := len(key) - 3
	return binary.BigEndian.Uint32(key[1:]), key[IDLen:n:n], record.Type(binary.BigEndian.Uint16(key[n+1:])), key[n] == 0
}

// ZoneID returns the content ID from a value in the Zone space.
func ZoneID(v []byte) uint32 { return binary.BigEndian.Uint32(v) }

// The classes of events. Each has its own limit, so that neither a change of many zones nor a user
// who keeps changing a password displaces the events about access.
const (
	ClusterEvents byte = iota
	ZoneEvents
	UserEvents
	EventClasses // their number
)

// EventKeyLen is the length in bytes of the key of an event. The shorter keys in Event hold numbers
// of 8 bytes: the space alone the last sequence number, and with a class the size of its events.
const EventKeyLen = 1 + 1 + 8

// EventKey returns the key of an event. The classes share one sequence.
func EventKey(class byte, seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{Event, class}, seq)
}

// EventSeq returns the sequence number in the key of an event, and 0 for a shorter key.
func EventSeq(key []byte) uint64 {
	if len(key) != EventKeyLen {
		return 0
	}
	return binary.BigEndian.Uint64(key[2:])
}

// The second byte of a key in Context. The value of an index is the key in ContextByName.
const (
	ContextByName      = 'n' // key name -> record.SecurityContext
	ContextByPrincipal = 'p' // principal, time of the token, token
	ContextByTime      = 't' // time of the token, token
)

// ContextKey returns the key of the security context with a key name.
func ContextKey(name record.Name) []byte { return name.AppendKey([]byte{Context, ContextByName}) }

// PrincipalContexts returns the key prefix of a principal in ContextByPrincipal.
func PrincipalContexts(c *record.SecurityContext) []byte {
	return append([]byte{Context, ContextByPrincipal}, c.Principal[:]...)
}

// ContextIndexKeys returns the keys of a context in ContextByPrincipal and ContextByTime.
func ContextIndexKeys(c *record.SecurityContext) (byPrincipal, byTime []byte) {
	token := append(binary.BigEndian.AppendUint64(nil, uint64(c.TokenTime)), c.Token[:]...)
	return append(PrincipalContexts(c), token...), append([]byte{Context, ContextByTime}, token...)
}

// Each address of a pool with weights is stored in InView under a pseudo-view. Its name consists of
// the real view (empty for all other clients), a mark that is invalid in view names, the weight and
// the seed. The addresses thus share a key prefix, and their keys contain all that is needed to
// choose one.

const (
	shareMark = '*'
	shareLen  = 1 + 2 + 8 // mark, weight and seed
	// shareBits are set in all bytes of the weight and seed, since a zero byte would end the view
	// name. The seed can spare these bits, and weights are below 1 << 14.
	shareBits = 0x8080808080808080
)

// ShareSeed returns a seed as it is stored in a key.
func ShareSeed(s record.Seed) record.Seed { return s | shareBits }

// ShareView returns the pseudo-view of a pool address.
func ShareView(view string, weight int, seed record.Seed) string {
	b := append(make([]byte, 0, len(view)+shareLen), view...)
	b = append(b, shareMark, byte(weight>>7)|0x80, byte(weight)|0x80)
	return string(binary.BigEndian.AppendUint64(b, uint64(ShareSeed(seed))))
}

// ViewOfShare returns the real view of a result of ShareView. ok is false for other names.
func ViewOfShare(view string) (of string, ok bool) {
	of, _, ok = strings.Cut(view, string(shareMark))
	return of, ok
}

// AppendShares appends the key prefix of the weighted addresses of a name in a view, or for all
// other clients if view is empty.
func AppendShares(dst []byte, zone uint32, name []byte, view string) []byte {
	return append(append(AppendInView(dst, zone, name, ""), view...), shareMark)
}

// SplitShare parses the end of the key of a weighted address.
func SplitShare(key []byte) (weight int, seed record.Seed, t record.Type) {
	end := len(key) - 3 // the byte before the type
	b := key[end-shareLen+1 : end]
	return int(b[0]&0x7f)<<7 | int(b[1]&0x7f), record.Seed(binary.BigEndian.Uint64(b[2:])),
		record.Type(binary.BigEndian.Uint16(key[end+1:]))
}

// IsShare reports whether a key in InView belongs to a weighted address.
func IsShare(key []byte) bool { return len(key) > IDLen+4 && key[len(key)-4]&0x80 != 0 }
