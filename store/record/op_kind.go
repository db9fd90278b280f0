package record

import "fmt"

// OpKind is the kind of an Op.
type OpKind uint8

// The kinds of ops. If Op.Zone is empty, an op applies to the closest zone that encloses Name.
const (
	// OpAdd adds the records Data to the RRset Name/Type. It sets the TTL of the whole RRset,
	// unless OpKeepTTL is set and the RRset exists. RRSIGs join the RRset they cover. An SOA
	// replaces the SOA.
	OpAdd OpKind = iota + 1
	// OpRemove removes the records Data from the RRset Name/Type.
	OpRemove
	// OpRemoveRRset removes the RRset Name/Type and its RRSIGs.
	OpRemoveRRset
	// OpRemoveName removes all RRsets of Name, except SOA and NS at an apex.
	OpRemoveName
	// OpReplaceRRset replaces the records of the RRset Name/Type with Data.
	OpReplaceRRset
	// OpZoneCreate creates an empty zone with apex Name. Data holds the rdata of its SOA, followed
	// by that of its NS records. TTL applies to all of them.
	OpZoneCreate
	// OpZoneEnsure creates the zone with apex Zone like OpZoneCreate, unless a zone encloses Name.
	OpZoneEnsure
	// OpZoneDelete deletes the zone with apex Name. Its serial remains as a tombstone, and its
	// content is retained for a while (SettingRetention).
	OpZoneDelete
	// OpLoadBegin opens the load Load for the zone with apex Name. A load is invisible until
	// OpLoadCommit.
	OpLoadBegin
	// OpLoadAdd adds an RRset, or part of one, to the load Load.
	//
	// With OpSigner, Data replaces the RRset in the load, or its signatures if Type is RRSIG. Empty
	// Data removes the RRset, or only its signatures if the signer did not add it. RRSIG without
	// Data reuses the current signatures of the zone, for Count names starting at Name.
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
	// OpZoneSetting is like OpSetting for a setting of the zone with apex Name. Most settings do not
	// change the serial; ZoneDNSSEC and ZoneZONEMD may.
	OpZoneSetting
	// OpZoneUndelete restores the deleted zone with apex Name and its settings. A nonzero Serial
	// selects the version by its last serial; the default is the one deleted last. The zone must
	// not exist.
	OpZoneUndelete
	// OpZoneReturn replaces the content of the zone with apex Name with a retained version. Serial
	// is the last serial of that version.
	OpZoneReturn
	// OpAnnotate stores comments and disabled records for the RRset Name/Type, which need not exist
	// (see Annotation and AnnotateOp). It does not change the serial. Data[0], unless empty, replaces the
	// comments. The other elements are the rdata of records to disable, and TTL applies to them.
	// Without Type and Data, the op deletes all comments and disabled records of the zone with apex Name.
	OpAnnotate
	// OpSign replaces all signatures of the RRset Name/Type with the RRSIGs in Data, which may be
	// empty. It is only valid in signing changes (SignedBy).
	OpSign
	// OpTouch only advances the serial of the zone with apex Name.
	OpTouch
	// OpZoneImport creates the zone with apex Name and all its records (ImportZone), if the zone
	// has never existed. Otherwise it is refused, or ignored with OpIfAbsent. It is only valid in
	// changes with [Change.Independent] set that have no other kind of op.
	OpZoneImport
	// OpLoadSets adds RRsets to the load Load of the zone with apex Name. It equals one OpLoadAdd
	// per RRset, but is much cheaper if they are in canonical order. Data holds one ImportedSet per
	// RRset and may be empty.
	OpLoadSets
	// OpOverride is a marker (OpKind.Marker) that overrides guards (ZoneGuard) and the owners of
	// records for the change. Only users may request it; the proposer enforces this. From feature
	// level 7 on, a nonzero TTL limits it to one Override.
	OpOverride
	// OpConfirm is a marker that undoes the change unless it is confirmed in time (Confirm,
	// Unconfirmed).
	OpConfirm
	// OpObserve sets the Observation of an address or an ALIAS target (see Observe). It changes no
	// zone. Data holds the Subject, the expected value and the new value. An empty value means no
	// observation.
	OpObserve
	// OpRemake regenerates the addresses of Name from its POOL or ALIAS and the current
	// observations (see Remake).
	OpRemake
	// OpWriter is a marker that sets the owner and the lease of the records that the change adds,
	// and may limit the change to the records of that owner (Writer).
	OpWriter
	// OpExpire removes the records of the RRset Name/Type whose lease has ended (see Expire).
	OpExpire
	// OpAttributes replaces the Attributes of the RRset Name/Type (SetAttributes). Without a Type,
	// it restores those of a retained version (ReturnAttributes). Both need OpRestoring; without
	// it, the op only sets the ownerships that it lists (SetOwnership).
	OpAttributes
	// OpRestoring is a marker of an undo or a rollback: the records that the change adds get their
	// owners and leases from OpAttributes, not from the Writer.
	OpRestoring
	// OpContext stores a SecurityContext under its key name, Name. It changes no zone.
	OpContext
	// OpReencrypt replaces the ciphertext Data[0] with Data[1], which has the same length and plaintext.
	// TTL is a SealedPlace. If the ciphertext is no longer there, the op does nothing. It changes no
	// serial, version counter or history.
	OpReencrypt
	// OpLoadKeep copies the generated records that the commit of the load Load would keep into that load,
	// so that they can be signed before. They replace earlier copies. With a nonzero Count, it only removes those.
	OpLoadKeep

	opKinds // one more than the last
)

var opNames = [opKinds]string{
	"", "ADD", "REMOVE", "REMOVE-RRSET", "REMOVE-NAME", "REPLACE",
	"ZONE-CREATE", "ZONE-ENSURE", "ZONE-DELETE", "LOAD-BEGIN", "LOAD-ADD", "LOAD-COMMIT", "LOAD-ABORT", "SETTING", "ZONE-SETTING",
	"ZONE-UNDELETE", "ZONE-RETURN", "NOTE", "SIGN", "TOUCH", "ZONE-IMPORT", "LOAD-SETS", "OVERRULE", "CONFIRM",
	"OBSERVE", "REMAKE", "WRITER", "EXPIRE", "ATTRIBUTES", "RESTORING", "CONTEXT", "REENCRYPT", "LOAD-KEEP",
}

func (k OpKind) String() string {
	if k > 0 && k < opKinds {
		return opNames[k]
	}
	return fmt.Sprintf("op %d", k)
}

// ChangesRecords reports whether an op of this kind adds, removes or replaces records of one name.
func (k OpKind) ChangesRecords() bool { return k <= OpReplaceRRset }

// IsLoad reports whether an op of this kind is a step of a load, and has a Load.
func (k OpKind) IsLoad() bool {
	return (k >= OpLoadBegin && k <= OpLoadAbort) || k == OpLoadSets || k == OpLoadKeep
}

// NeedsName reports whether an op of this kind is refused without a valid Name.
func (k OpKind) NeedsName() bool {
	switch k {
	case OpLoadAdd, OpLoadCommit, OpLoadAbort, OpSetting:
		return false
	}
	return true
}

// Marker reports whether ops of this kind only modify how the whole change is applied. Markers
// follow all other ops.
func (k OpKind) Marker() bool {
	switch k {
	case OpOverride, OpConfirm, OpWriter, OpRestoring:
		return true
	}
	return false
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
	// on, the records keep their owners and leases, so that the op changes only the TTL. On
	// OpReplaceRRset, from Level12 on, the same applies to those records that exist already.
	OpIfAbsent
	// OpUpdate, on OpAdd, OpRemove and OpRemoveRRset, selects the rules of DNS UPDATE (RFC 2136
	// section 3.4.2). Instead of being refused, the op is ignored or replaces the existing record
	// in these cases: a CNAME with other data, a second CNAME or DNAME, an SOA without a later
	// serial, and removal of the SOA or the last NS record.
	OpUpdate
	// OpTransferred marks data that was transferred from the primary of a secondary zone
	// (ZoneSecondary). Secondary zones accept only such ops on their data, and other zones refuse
	// them. The serial is that of the primary: a change must increase it, a load may have any.
	// Records removed by OpRemove must exist.
	OpTransferred
	// OpAnnotated, on OpAdd, OpRemove, OpRemoveRRset and OpReplaceRRset, extends the op to the Annotation of
	// the RRset. The given records are removed from the disabled ones. OpReplaceRRset removes all
	// disabled records, and OpRemoveRRset also the comments.
	OpAnnotated
	// OpSigner marks an op of the signer (ZoneDNSSEC). In a zone that the cluster signs, only the
	// signer writes NSEC, NSEC3, NSEC3PARAM, ZONEMD, the cluster's DNSKEY, CDS and CDNSKEY records,
	// and the settings ZoneSigning and ZoneKey.
	OpSigner

	// OpWhole, on OpReplaceRRset of VIEW records, replaces all VIEW records of the name. Without
	// it, only those of the views and types in Data are replaced (MergeInViews). On OpRemove in a
	// change with PreInView, it marks a part of the deletion of a name.
	OpWhole

	opFlags = OpKeepTTL | OpLenient | OpIfAbsent | OpUpdate | OpTransferred | OpAnnotated | OpSigner | OpWhole
)
