package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/record"
)

// zoneState is the state of a zone or an open load in the current change. Its content is the set of
// records stored under id.
//
// The id never changes. An op that replaces the whole zone ends this state (fate) and appends
// another one, so a change may have several states with one apex. At most one of them is live.
type zoneState struct {
	id      uint32
	apex    record.Name
	apexKey []byte

	// serial is the serial before the change, until finish assigns the next one. New content has
	// its new serial from the start, and a deleted zone that of its tombstone.
	serial uint32

	origin contentOrigin
	fate   zoneFate

	// appeared means that no zone had this apex before the change.
	appeared bool

	// Ops record what they have done in these fields. They do not check its consequences, since a
	// later op may repair them. finish does, for live zones.
	writes   writeKinds
	pending  finishTasks
	signing  signingTransition
	external externalVersion

	effect zoneEffect
	known  knownFacts

	previous       previousContent // only if isNew
	restoredSerial uint32          // only for contentRestored: the serial that the version had
	lenient        bool            // only for contentLoaded: the load had record.OpLenient
	withCopies     *btree.Node     // only for contentLoaded: see withdrawCopies
	loadID         record.LoadID   // only for contentLoading
	loadInfo       codec.Load      // only for contentLoading; finish writes it back
}

// contentOrigin is the origin of the content of a zoneState. It never changes, and decides how
// finish derives the diff.
type contentOrigin uint8

const (
	// contentExisting has the journal of the zone, and its diff follows from the undo log. This
	// includes the last deleted version of a zone when it is restored.
	contentExisting contentOrigin = iota
	// contentLoading belongs to an open load. It is invisible and may be incomplete, so it has no
	// serial and no diff, and rules for whole zones do not apply yet.
	contentLoading

	// The others are new content, whose diff is a comparison with the previous content.
	contentCreated  // by OpZoneCreate, or by OpZoneEnsure after a deletion
	contentInvented // by OpZoneEnsure, for a zone that has never existed
	contentLoaded   // by OpLoadCommit
	contentRestored // from a retained version
)

// zoneFate records whether a zoneState has ended. An ended state never becomes current again. It
// stays in changeState.zones, since the result and the signer need it.
type zoneFate uint8

const (
	zoneCurrent zoneFate = iota
	// zoneRemoved is a deleted zone or a closed load.
	zoneRemoved
	// zoneSuperseded was replaced, or deleted and created again. The result lists its successor.
	zoneSuperseded
)

// previousContent is the content that new content follows. It is never one that the same change has
// created, since that was not visible.
type previousContent struct {
	id     uint32 // its journal continues in the new content; 0: none is stored
	serial uint32 // the last one of the zone, which a tombstone provides even if id is 0

	// wasCurrent means that the content was served until this change. It stays in the tree so that
	// owners and guards can be checked against it, and continueJournal then drops or retains it.
	// Otherwise it is the retained version of a deleted zone, in which nothing is protected.
	wasCurrent bool
}

// writeKinds is the set of the kinds of writes that ops have attempted in a zone. Ops of the signer
// set none, which exempts them from the rules for owners and secondary zones.
type writeKinds uint8

const (
	// clientRecords are refused in a secondary zone, and subject to owners.
	clientRecords writeKinds = 1 << iota
	// clientAttributes are allowed in any zone, and subject to owners.
	clientAttributes
	// primaryRecords come from a transfer. They are refused in a primary zone, and ignore owners.
	primaryRecords
)

// has reports whether w contains any of the kinds.
func (w writeKinds) has(kinds writeKinds) bool { return w&kinds != 0 }

// finishTasks is the set of steps that ops have requested for the end of the change.
type finishTasks uint8

const (
	checkApexNS   finishTasks = 1 << iota // the NS RRset of the apex was removed, and must have been added again
	checkNewGuard                         // a guard was set, which must hold even if nothing was removed
	raiseSerial                           // even if no RRset has changed
	updateDigest                          // the setting for the ZONEMD record has changed
	trimJournal                           // the limits of the journal were set
)

// has reports whether t contains any of the tasks.
func (t finishTasks) has(tasks finishTasks) bool { return t&tasks != 0 }

// signingTransition records where the signatures of a zone do not match its setting ZoneDNSSEC. A
// change that sets and removes the setting has both started and ended.
type signingTransition struct {
	started bool // existing signatures are not those of the cluster, and cannot be reused
	ended   bool // the signatures of the cluster remain until the signing change of this entry

	// signedRoot is the state in which restored content still has its signatures. It is nil if they
	// were not removed.
	signedRoot *btree.Node
}

// zoneEffect is the net effect of a change on a zone. It is complete only after finish.
type zoneEffect struct {
	newVersion    bool // the zone has another serial or content, or was deleted
	attributeDiff bool // the history has a diff with only attributes
}

// knownFacts caches searches of earlier ops. The zero value knows nothing and is always correct. A
// write that may contradict a fact must clear it, and so must reverting an op.
type knownFacts struct {
	noOrphans    bool   // there are no signatures without an RRset
	withoutDNAME []byte // the key of a name that has no DNAME record at or above it
}

func (z *zoneState) isLoad() bool { return z.origin == contentLoading }

// isNew reports whether this change has given the zone its content.
func (z *zoneState) isNew() bool { return z.origin >= contentCreated }

// isReplacedByLoad reports whether a load has replaced content that was served until this change.
func (z *zoneState) isReplacedByLoad() bool {
	return z.origin == contentLoaded && z.previous.wasCurrent && !z.isGone()
}

func (z *zoneState) isGone() bool { return z.fate != zoneCurrent }

// isLive reports whether queries would see the content if the change ended now.
func (z *zoneState) isLive() bool { return !z.isGone() && !z.isLoad() }

// endOp clears the requests for checks after an independent op, which is checked on its own.
func (z *zoneState) endOp() {
	z.writes &^= clientRecords
	z.pending &^= checkApexNS
}

func (z *zoneState) isApex(ownerKey []byte) bool { return bytes.Equal(z.apexKey, ownerKey) }

// isZoneData reports whether an RRset is the SOA, the NS or a DNSSEC RRset of the apex.
func (z *zoneState) isZoneData(name []byte, t record.Type) bool {
	if !z.isApex(name) {
		return false
	}
	return t == record.TypeSOA || t == record.TypeNS || record.MadeBySigning(t, true)
}

// isApexSOAOrNS reports whether an RRset is one of the two that every zone must have.
func (z *zoneState) isApexSOAOrNS(name []byte, t record.Type) bool {
	return z.isApex(name) && (t == record.TypeSOA || t == record.TypeNS)
}

// recordWrite records whether a change of z comes from its primary or from others.
func (z *zoneState) recordWrite(flags uint8) {
	if flags&record.OpTransferred != 0 {
		z.writes |= primaryRecords
	} else {
		z.writes |= clientRecords
	}
}
