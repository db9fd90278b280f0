package record

import (
	"encoding/binary"
	"fmt"
)

// OpKind is the kind of an Op.
type OpKind uint8

// The kinds of ops. If Op.Zone is empty, an op applies to the closest zone that encloses Owner.
const (
	// OpAdd adds the records Data to the RRset Owner/Type. It sets the TTL of the whole RRset,
	// unless OpKeepTTL is set and the RRset exists. RRSIGs join the RRset they cover. An SOA
	// replaces the SOA.
	OpAdd OpKind = iota + 1
	// OpRemove removes the records Data from the RRset Owner/Type.
	OpRemove
	// OpRemoveRRset removes the RRset Owner/Type and its RRSIGs.
	OpRemoveRRset
	// OpRemoveName removes all RRsets of Owner, except SOA and NS at an apex.
	OpRemoveName
	// OpReplaceRRset replaces the records of the RRset Owner/Type with Data.
	OpReplaceRRset
	// OpZoneCreate creates an empty zone with apex Owner. Data holds the rdata of its SOA, followed
	// by that of its NS records. TTL applies to all of them.
	OpZoneCreate
	// OpZoneEnsure creates the zone with apex Zone like OpZoneCreate, unless a zone encloses Owner.
	OpZoneEnsure
	// OpZoneDelete deletes the zone with apex Owner. Its serial remains as a tombstone, and its
	// content is retained for a while (SettingKept).
	OpZoneDelete
	// OpLoadBegin opens the load Load for the zone with apex Owner. A load is invisible until
	// OpLoadCommit.
	OpLoadBegin
	// OpLoadAdd adds an RRset, or part of one, to the load Load.
	//
	// With OpSigner, Data replaces the RRset in the load, or its signatures if Type is RRSIG. Empty
	// Data removes the RRset, or only its signatures if the signer did not add it. RRSIG without
	// Data reuses the current signatures of the zone, for Count names starting at Owner.
	OpLoadAdd
	// OpLoadCommit replaces the whole zone with the load. OpIfAbsent on the OpLoadBegin is checked
	// again. A nonzero Count is the number of records sent; the commit is refused if a different
	// number arrived.
	OpLoadCommit
	// OpLoadAbort discards a load.
	OpLoadAbort
	// OpSetting sets the setting Type to the single value in Data, or deletes it if Data is empty.
	// The op has no zone and no owner.
	OpSetting
	// OpZoneSetting is like OpSetting for a setting of the zone with apex Owner. It does not change
	// the serial.
	OpZoneSetting
	// OpZoneUndelete restores the deleted zone with apex Owner and its settings. A nonzero Serial
	// selects the version by its last serial; the default is the one deleted last. The zone must
	// not exist.
	OpZoneUndelete
	// OpZoneReturn replaces the content of the zone with apex Owner with a retained version. Serial
	// is the last serial of that version.
	OpZoneReturn
	// OpNote stores comments and disabled records for the RRset Owner/Type, which need not exist
	// (see Note and NoteOp). It does not change the serial. Data[0], unless empty, replaces the
	// comments. The other elements are the rdata of records to disable, and TTL applies to them.
	// Without Type and Data, the op deletes all comments and disabled records of the zone with apex
	// Owner.
	OpNote
	// OpSign replaces all signatures of the RRset Owner/Type with the RRSIGs in Data, which may be
	// empty. It is only valid in signing changes (SignedBy).
	OpSign
	// OpTouch only advances the serial of the zone with apex Owner.
	OpTouch
	// OpZoneImport creates the zone with apex Owner and all its records (ImportZone), if the zone
	// has never existed. Otherwise it is refused, or ignored with OpIfAbsent. It is only valid in
	// changes with Each that have no other kind of op.
	OpZoneImport
	// OpLoadSets adds RRsets to the load Load of the zone with apex Owner. It equals one OpLoadAdd
	// per RRset, but is much cheaper if they are in canonical order. Data holds one ImportedSet per
	// RRset and may be empty.
	OpLoadSets
	// OpOverrule is a marker (OpKind.Marker) that overrides guards (ZoneGuard) and the owners of
	// records for the change. Only users may request it; the proposer enforces this. From feature
	// level 7 on, a nonzero TTL limits it to one Override.
	OpOverrule
	// OpConfirm is a marker that undoes the change unless it is confirmed in time (Confirm,
	// Trial).
	OpConfirm
	// OpObserve sets the Observation of an address or an ALIAS target (see Observe). It changes no
	// zone. Data holds the Subject, the expected value and the new value. An empty value means no
	// observation.
	OpObserve
	// OpRemake regenerates the addresses of Owner from its POOL or ALIAS and the current
	// observations (see Remake).
	OpRemake
	// OpWriter is a marker that sets the owner and the lease of the records that the change adds,
	// and may limit the change to the records of that owner (Writer).
	OpWriter
	// OpExpire removes the records of the RRset Owner/Type whose lease has ended (see Expire).
	OpExpire
	// OpAttributes replaces the Attributes of the RRset Owner/Type (SetAttributes). Without a Type,
	// it restores those of a retained version (ReturnAttributes). Both need OpRestoring; without
	// it, the op only sets the ownerships that it lists (SetClaim).
	OpAttributes
	// OpRestoring is a marker of an undo or a rollback: the records that the change adds get their
	// owners and leases from OpAttributes, not from the Writer.
	OpRestoring
	// OpContext stores a SecurityContext under the key name Owner. It changes no zone.
	OpContext
	// OpReencrypt replaces the ciphertext Data[0] with Data[1], which has the same length and plaintext.
	// TTL is a SealedPlace. If the ciphertext is no longer there, the op does nothing. It changes no
	// serial, version counter or history.
	OpReencrypt

	opKinds // one more than the last
)

var opNames = [opKinds]string{
	"", "ADD", "REMOVE", "REMOVE-RRSET", "REMOVE-NAME", "REPLACE",
	"ZONE-CREATE", "ZONE-ENSURE", "ZONE-DELETE", "LOAD-BEGIN", "LOAD-ADD", "LOAD-COMMIT", "LOAD-ABORT", "SETTING", "ZONE-SETTING",
	"ZONE-UNDELETE", "ZONE-RETURN", "NOTE", "SIGN", "TOUCH", "ZONE-IMPORT", "LOAD-SETS", "OVERRULE", "CONFIRM",
	"OBSERVE", "REMAKE", "WRITER", "EXPIRE", "ATTRIBUTES", "RESTORING", "CONTEXT", "REENCRYPT",
}

func (k OpKind) String() string {
	if k > 0 && k < opKinds {
		return opNames[k]
	}
	return fmt.Sprintf("op %d", k)
}

// Flags of an Op.
const (
	// OpKeepTTL applies the TTL only if the RRset does not exist yet.
	OpKeepTTL uint8 = 1 << iota
	// OpLenient accepts data that is normally refused (a CNAME with other data, too many records);
	// the sender has warned the user. On OpZoneDelete, it deletes the zone even if its parent may
	// have a DS record for it.
	OpLenient
	// OpIfAbsent, on OpZoneCreate and OpLoadBegin, makes the change UNCHANGED if the zone exists or
	// has a tombstone. It is used to import a zone file only once. On OpAdd, from AttributesLevel
	// on, the records keep their owners and leases, so that the op changes only the TTL.
	OpIfAbsent
	// OpUpdate, on OpAdd, OpRemove and OpRemoveRRset, selects the rules of DNS UPDATE (RFC 2136
	// section 3.4.2). Instead of being refused, the op is ignored or replaces the existing record
	// in these cases: a CNAME with other data, a second CNAME or DNAME, an SOA without a later
	// serial, and removal of the SOA or the last NS record.
	OpUpdate
	// OpPulled marks data that was transferred from the primary of a secondary zone
	// (ZoneSecondary). Secondary zones accept only such ops on their data, and other zones refuse
	// them. The serial is that of the primary: a change must increase it, a load may have any.
	// Records removed by OpRemove must exist.
	OpPulled
	// OpNoted, on OpAdd, OpRemove, OpRemoveRRset and OpReplaceRRset, extends the op to the Note of
	// the RRset. The given records are removed from the disabled ones. OpReplaceRRset removes all
	// disabled records, and OpRemoveRRset also the comments.
	OpNoted
	// OpSigner marks an op of the signer (ZoneDNSSEC). In a zone that the cluster signs, only the
	// signer writes NSEC, NSEC3, NSEC3PARAM, ZONEMD, the cluster's DNSKEY, CDS and CDNSKEY records,
	// and the settings ZoneSigning and ZoneKey.
	OpSigner

	// OpWhole, on OpReplaceRRset of VIEW records, replaces all VIEW records of the name. Without
	// it, only those of the views and types in Data are replaced (MergeInViews).
	OpWhole

	opFlags = OpKeepTTL | OpLenient | OpIfAbsent | OpUpdate | OpPulled | OpNoted | OpSigner | OpWhole
)

// SignedBy is the author of signing changes. A signing change follows the other changes of its log
// entry and re-signs a zone that they modified. Its first precondition is PreSerialIs with the
// resulting serial, all its ops are OpSign or have OpSigner, and it does not change the serial. An
// entry may have several per zone. If one is refused, or a modified signed zone has none, all
// changes of the entry that modify the zone are refused (CauseSigning).
const SignedBy = "dnssec"

// RequestID identifies a change. A change that is proposed again with the same ID is applied only
// once (cluster/internal/consensus/DESIGN.md). No result is stored for the zero ID.
type RequestID [16]byte

// A request that any client can replay byte for byte gets its ID from SenderID: a hash of the
// content, a tag, and the sender, or 0 if the sender is irrelevant. A request from sender 0 is a
// duplicate of any earlier one with that hash, and any request is a duplicate of an earlier one
// from sender 0. Requests of two different senders are distinct (RequestID.Equivalents).
const (
	senderOffset = 12
	senderTag    = 0x53
	anySender    = 0
	firstSender  = 1<<32 - 1 // in the ID that stores the result for the first sender
)

// SenderID returns the ID of a request with the given hash. sender is 0 for any sender, and must
// not be the largest uint32.
func SenderID(hash [senderOffset - 1]byte, sender uint32) (id RequestID) {
	copy(id[:], hash[:])
	id[senderOffset-1] = senderTag
	binary.BigEndian.PutUint32(id[senderOffset:], sender)
	return id
}

// Equivalents returns a second ID to look up, and a second ID to store the first result under.
// Either may be zero. One in 256 random IDs looks like a SenderID, which costs one more stored
// result.
func (id RequestID) Equivalents() (same, first RequestID) {
	if id[senderOffset-1] != senderTag {
		return RequestID{}, RequestID{}
	}

	sender := binary.BigEndian.Uint32(id[senderOffset:])
	if sender == anySender {
		return id.withSender(firstSender), RequestID{}
	}
	return id.withSender(anySender), id.withSender(firstSender)
}

// withSender returns a SenderID with another sender.
func (id RequestID) withSender(sender uint32) RequestID {
	binary.BigEndian.PutUint32(id[senderOffset:], sender)
	return id
}

// LoadID identifies a load. It is the RequestID of the change that opened it.
type LoadID = RequestID

// PreKind is the kind of a Precondition.
type PreKind uint8

// The kinds of preconditions: the five of RFC 2136 section 2.4, followed by those of Eider.
const (
	PreRRsetExists    PreKind = iota + 1 // Owner/Type exists with any data
	PreRRsetEquals                       // Owner/Type holds exactly Data
	PreRRsetAbsent                       // Owner/Type does not exist
	PreNameExists                        // Owner owns some data
	PreNameAbsent                        // Owner owns no data
	PreZoneExists                        // Owner is the apex of a zone
	PreZoneAbsent                        // Owner is not the apex of a zone
	PreSerialIs                          // the zone with apex Owner has serial Serial, or has only been re-signed since
	PreSettingIs                         // the setting Type has the single value in Data, or is unset if Data is empty
	PreZoneSettingIs                     // the same for a setting of the zone with apex Owner
	PreRRsetAndTTL                       // like PreRRsetEquals, and its TTL is Serial; the serial of an SOA is ignored
	PreNamesUnchanged                    // see NamesUnchanged
	PreRRsetDigest                       // Data holds the RRsetDigest of Owner/Type, without generated addresses
	preKinds
)

// Setting identifies a replicated value that belongs to no zone. Ops and preconditions carry it in
// Type. The numbers must never change.
type Setting = Type

// The settings.
const (
	// SettingCluster is the ID of the cluster that owns the state. The first entry sets it, and no
	// op may change it.
	SettingCluster Setting = 0
	// SettingCookies holds the secrets for DNS Cookies, as encoded by cluster/secrets.
	SettingCookies Setting = 1
	// SettingAccess is the version counter of TSIG keys and access rules. It serializes their
	// changes and lets readers detect them (nameserver/access).
	SettingAccess Setting = 2
	// SettingTokens is the version counter of tokens (cluster/tokens).
	SettingTokens Setting = 3
	// SettingLevel is the feature level that all nodes support, in two bytes. Package cluster
	// raises it.
	SettingLevel Setting = 4
	// SettingLeap is set to any new value after the end of the log was lost. The next serial of
	// each zone then skips those that may have been served, so that no serial identifies two
	// versions.
	SettingLeap Setting = 5
	// SettingKept holds the KeptBounds for deleted and replaced content.
	SettingKept Setting = 6
	// SettingUsers is the version counter of users (cluster/tokens).
	SettingUsers Setting = 7
	// SettingUpgrade describes an unfinished upgrade, as encoded by package cluster.
	SettingUpgrade Setting = 8
	// SettingTemplates is the version counter of templates.
	SettingTemplates Setting = 9
	// SettingViews is the version counter of views.
	SettingViews Setting = 10
	// SettingMap identifies the GeoIP database, as encoded by nameserver/countries.
	SettingMap Setting = 11
	// SettingSessions is the version counter of sessions.
	SettingSessions Setting = 12
	// SettingGrace is the time before which no lease ends, as encoded by cluster/leases. Releases up
	// to 0.4.0 store and ignore it.
	SettingGrace Setting = 13
	// SettingRevocations is the version counter of revoked operator certificates.
	SettingRevocations Setting = 14
	// SettingNodeCertificates is the version counter of node certificates.
	SettingNodeCertificates Setting = 27
	// SettingKeytabs is the version counter of keytab entries.
	SettingKeytabs Setting = 15
	// SettingClockGaps lists the periods that steps of the agreed time have skipped, as encoded by
	// nameserver/signer.
	SettingClockGaps Setting = 16
	// SettingSecret identifies the secret that an operator has chosen, and those that it replaces
	// (nameserver/access).
	SettingSecret Setting = 17
	// SettingAllZones names the catalog that last got FeedAllZones. Only the state machine sets it.
	SettingAllZones Setting = 30
	// SettingConnections is the version counter of connected secondaries.
	SettingConnections Setting = 42
	// SettingKeys is the first of MaxCredentials settings with one TSIG key each. SettingRules is the
	// same for access rules.
	SettingKeys  Setting = 0x1000
	SettingRules Setting = 0x2000
	// SettingMembers is the first of MaxMemberParts settings that together hold the member table,
	// as encoded by package cluster.
	SettingMembers Setting = 0x3000
	// SettingToken is the first of MaxCredentials settings with one token each.
	SettingToken Setting = 0x4000
	// SettingUser is the first of MaxCredentials settings with one user each.
	SettingUser Setting = 0x5000
	// SettingTrials is the first of MaxTrials settings with one Trial each. Only the state machine
	// sets them. Deleting one confirms its change.
	SettingTrials Setting = 0x6000
	// SettingPartlyUndone is the first of MaxPartlyUndone settings with one Trial each, which was
	// not confirmed and could not be undone completely. Deleting one confirms the rest.
	SettingPartlyUndone Setting = 0x6100
	// SettingTemplate is the first of MaxTemplates settings with one zone template each.
	SettingTemplate Setting = 0x7000
	// SettingView is the first of MaxViews settings with one ClientView each.
	SettingView Setting = 0x8000
	// SettingMapParts is the first of 2 * MaxMapParts settings that hold two GeoIP databases: the
	// current one, and one that is being uploaded.
	SettingMapParts Setting = 0x9000
	// SettingSession is the first of MaxSessions settings, each of which describes a browser
	// session (cluster/tokens). Releases up to 0.3.0 store and ignore them.
	SettingSession Setting = 0xA000
	// SettingRevocation is the first of MaxRevocations settings, each of which revokes certificates of
	// an operator (cluster/tokens).
	SettingRevocation Setting = 0xB000
	// SettingNodeCertificate is the first of MaxNodeCertificates settings, each with a certificate of a
	// node and its revocation (cluster/internal/nodecerts).
	SettingNodeCertificate Setting = 0xB400
	// SettingKeytab is the first of MaxKeytabEntries settings, each with one key version of a Kerberos
	// service (nameserver/gss).
	SettingKeytab Setting = 0xC000
	// SettingConnection is the first of MaxConnections settings, each with a secondary that
	// `eider connect` has set up (nameserver/notify).
	SettingConnection Setting = 0xD400
	// SettingAlert is the first of MaxAlertTargets settings with one target of alerts each, and
	// SettingAlerts is their version counter.
	SettingAlert  Setting = 0xD000
	SettingAlerts Setting = 50
	// SettingTheft is the first of MaxTheftParts settings that identify stolen secrets and keys, and
	// SettingThefts is their version counter (nameserver/access).
	SettingTheft  Setting = 0xD040
	SettingThefts Setting = 51
	// SettingConfig is the first of MaxConfigEntries settings with the values of `eider config set`, and
	// SettingConfigs is their version counter (cluster/clusterconfig).
	SettingConfig  Setting = 0xE000
	SettingConfigs Setting = 28
)

// MaxConfigEntries is the number of slots for the values of `eider config set`.
const MaxConfigEntries = 256

// IsConfigSetting reports whether a setting is one of these slots, or their counter.
func IsConfigSetting(t Setting) bool {
	return t == SettingConfigs || (t >= SettingConfig && t < SettingConfig+MaxConfigEntries)
}

// IsGeoIPSetting reports whether a setting holds a part of a GeoIP database.
func IsGeoIPSetting(t Setting) bool { return t >= SettingMapParts && t < SettingMapParts+2*MaxMapParts }

// MaxSessions is the maximum number of sessions that a cluster lists. Each uses one setting until
// it expires, which takes at most a day.
const MaxSessions = 4096

// MaxRevocations is the maximum number of revocations. Each request with a certificate reads all.
const MaxRevocations = 1024

// MaxNodeCertificates is the maximum number of recorded node certificates.
const MaxNodeCertificates = 1024

// MaxConnections is the maximum number of connected secondaries that a cluster stores.
const MaxConnections = 1024

// MaxKeytabEntries is the maximum number of keytab entries. A negotiation may try all of them.
const MaxKeytabEntries = 64

// MaxAlertTargets is the maximum number of targets of alerts, including heartbeats.
const MaxAlertTargets = 16

// MaxTheftParts is the maximum number of settings that identify stolen keys. Each has up to 360.
const MaxTheftParts = 960

// MaxTemplates is the maximum number of templates. Users choose one from a list.
const MaxTemplates = 64

// MaxCredentials is the maximum number of tokens, of users, of TSIG keys and of access rules, from
// CredentialsLevel on.
const MaxCredentials = 4096

// MaxUsers is the maximum number of users who sign in by name, below CredentialsLevel.
const MaxUsers = 256

// MaxMemberParts is the maximum number of settings for the member table. 100 nodes with the longest
// IDs, plus the removed disks, need five.
const MaxMemberParts = 8

// MaxMapParts is the maximum number of settings for a GeoIP database, 4 MiB in total. A database of
// all countries needs a quarter of that.
const MaxMapParts = 1024

// MaxAccess is the maximum number of TSIG keys, and of access rules, below CredentialsLevel.
const MaxAccess = 1000

// MaxTokens is the maximum number of tokens below CredentialsLevel.
const MaxTokens = 256

// MaxSetting is the maximum length of a setting in bytes. Settings are read completely and are part
// of every snapshot, so they are meant for keys and options, not bulk data.
const MaxSetting = 4096

// Precondition must hold before any op of its change is applied.
type Precondition struct {
	Kind   PreKind
	Zone   Name
	Owner  Name
	Type   Type
	Serial uint32
	Data   [][]byte
}

// Change is a list of ops that are applied in order and atomically, if all preconditions hold.
type Change struct {
	ID   RequestID
	By   string // the author, as returned by Author; stored with the diffs
	Pre  []Precondition
	Ops  []Op
	Each bool // the ops succeed or fail independently (independent_ops.go)

	Reason string // text about the change in UTF-8, for the history
	Undoes string // the change that this one undoes: a TrialID (UndoReason) or a ChangeRef
	Partly bool   // with Undoes: some of its effects remain

	Details string // with Undoes: see Attribution; it requires UndoLevel

	// Level is the feature level that the change requires, if that is 7 or higher. Otherwise it is
	// 0. Code that adds a value which earlier levels do not support sets it.
	Level uint16
}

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

// Status is the outcome of a change.
type Status uint8

// The outcomes. They are the same on every node.
const (
	OK        Status = iota + 1 // applied
	Unchanged                   // the state was already as requested
	NotFound                    // none of the data to remove existed
	Refused                     // a rule or precondition failed; nothing was applied
	statuses
)

var statusNames = [statuses]string{"", "OK", "UNCHANGED", "NOT-FOUND", "REFUSED"}

func (s Status) String() string {
	if s > 0 && s < statuses {
		return statusNames[s]
	}
	return fmt.Sprintf("status %d", s)
}

// Cause classifies refusals, for example to choose an RCODE.
type Cause uint8

// The causes of refusals. Those of RFC 2136 section 3 have the names of its RCODEs.
const (
	CauseNone       Cause = iota
	CauseRule             // a rule for DNS data: CNAME, apex, limits
	CauseNoZone           // no zone encloses the name (NOTAUTH)
	CauseNotZone          // the name is outside the given zone (NOTZONE)
	CauseYXDomain         // PreNameAbsent failed
	CauseYXRRset          // PreRRsetAbsent failed
	CauseNXDomain         // PreNameExists failed
	CauseNXRRset          // PreRRsetExists or PreRRsetEquals failed
	CauseSerial           // PreSerialIs failed
	CauseExists           // the zone or load exists already
	CauseFormat           // the change is malformed
	CauseSetting          // PreSettingIs or PreZoneSettingIs failed
	CauseSigning          // the zone could not be signed, or not yet; the result is not stored, so the change can be retried
	CauseSignatures       // the change needs too many signatures; use a load instead
	CauseGuard            // a guard of the zone (ZoneGuard), or the owner of a record; OpOverrule overrides both
	CauseOwner            // a limited writer (Writer.Limited) addressed records of others; also set if the change was not refused
	CauseKey              // a signing key in the change cannot be decrypted; only in previews, since the releases cannot decode it
	causes
)

// KnownCauses is one more than the last Cause.
const KnownCauses = causes

// ZoneSerial is a zone that a change affected, and its resulting serial.
type ZoneSerial struct {
	Zone   Name
	Serial uint32
}

// Result is the outcome of a change. It is replicated state for as long as its request ID is
// stored.
type Result struct {
	Status Status
	Cause  Cause
	Index  uint64 // index of the log entry that contains the change
	Zones  []ZoneSerial
	Reason string      // the reason for a refusal, or a warning; empty if Coded is set
	Coded  string      // the encoded reason (EncodeReason), from CorrectedLevel on; FormatReasons replaces it
	Each   []OpOutcome // for a change with Each: the ops with a status other than OK, or with a warning
	Change uint64      // number of the change in the history, from ChangeNumberLevel on; 0: it has none, or several
}

// HasSerialNote reports whether Reason is ReasonNoteSerial. Callers that write an SOA record without
// choosing its serial expect this note, and hide it.
func (r Result) HasSerialNote() bool {
	const belowCorrectedLevel = "the serial given is not after the zone's, which was counted up instead"
	return r.Reason == belowCorrectedLevel || r.Reason == NewReason(ReasonNoteSerial).Error()
}

// Refusal is an error that refuses a change before it is proposed. The change gets a Result with
// this cause and reason, and never enters the log.
type Refusal struct {
	Cause  Cause
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

// MaxReason is the maximum length of a reason in bytes. Longer ones are truncated.
const MaxReason = 400

// MaxResultZones is the maximum number of zones in a Result. Further ones are omitted.
const MaxResultZones = 16

// Entry is a log entry: a batch of independent changes.
type Entry struct {
	Cluster [16]byte // cluster ID
	Time    int64    // the agreed time when it was proposed, Unix nanoseconds
	Level   uint16   // feature level needed to apply it
	Changes [][]byte // encoded changes
}

// ChangesRecords reports whether an op of this kind adds, removes or replaces records of one name.
func (k OpKind) ChangesRecords() bool { return k <= OpReplaceRRset }

// IsLoad reports whether an op of this kind is a step of a load, and has a Load.
func (k OpKind) IsLoad() bool { return (k >= OpLoadBegin && k <= OpLoadAbort) || k == OpLoadSets }

// NeedsOwner reports whether an op of this kind is refused without a valid Owner.
func (k OpKind) NeedsOwner() bool {
	switch k {
	case OpLoadAdd, OpLoadCommit, OpLoadAbort, OpSetting:
		return false
	}
	return true
}
