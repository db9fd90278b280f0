package record

// Op is one step of a Change.
//
// It is a wire format: all kinds share the same fields, and some kinds give a field another
// meaning than its name suggests. Use the constructors and readers, which say what is meant.
//
//	field  usual meaning  other meanings, with their readers
//	Name   record name    the apex, in ops on zones, zone settings and whole loads
//	Type   record type    the number of a setting (IsSetting, IsZoneSetting)
//	TTL    seconds        Serial, Count, Override, SealedPlace, Change.ConfirmWithin
//	Data   rdata          the value of a setting (SettingValue), and others: see the OpKind
//
// The constructors do not validate or copy their arguments. An empty zone selects the closest zone
// that encloses the name. Ops with a payload of their own are built next to its type: AnnotateOp,
// Observe, Writer.Op, Confirm, SetAttributes, ImportZone and others.
type Op struct {
	Kind  OpKind
	Flags uint8
	Zone  Name // empty: the closest zone that encloses Name
	Name  Name
	Type  Type
	TTL   uint32   // seconds; some kinds store Serial, Count, Override, SealedPlace or Change.ConfirmWithin here
	Data  [][]byte // uncompressed rdata in its original case; some kinds store other values here
	Load  LoadID   // for the OpLoad kinds
}

// AddOp returns an op that adds records to an RRset (OpAdd).
func AddOp(zone, name Name, t Type, ttl uint32, rdata ...[]byte) Op {
	return Op{Kind: OpAdd, Zone: zone, Name: name, Type: t, TTL: ttl, Data: rdata}
}

// ReplaceOp returns an op that replaces all records of an RRset (OpReplaceRRset).
func ReplaceOp(zone, name Name, t Type, ttl uint32, rdata ...[]byte) Op {
	return Op{Kind: OpReplaceRRset, Zone: zone, Name: name, Type: t, TTL: ttl, Data: rdata}
}

// RemoveOp returns an op that removes the given records from an RRset (OpRemove).
func RemoveOp(zone, name Name, t Type, rdata ...[]byte) Op {
	return Op{Kind: OpRemove, Zone: zone, Name: name, Type: t, Data: rdata}
}

// RemoveRRsetOp returns an op that removes an RRset and its signatures (OpRemoveRRset).
func RemoveRRsetOp(zone, name Name, t Type) Op {
	return Op{Kind: OpRemoveRRset, Zone: zone, Name: name, Type: t}
}

// RemoveNameOp returns an op that removes the RRsets of a name (OpRemoveName).
func RemoveNameOp(zone, name Name) Op {
	return Op{Kind: OpRemoveName, Zone: zone, Name: name}
}

// SignOp returns an op that replaces the signatures of an RRset (OpSign).
func SignOp(zone, name Name, covered Type, rrsigs ...[]byte) Op {
	return Op{Kind: OpSign, Zone: zone, Name: name, Type: covered, Data: rrsigs}
}

// CreateZoneOp returns an op that creates a zone (OpZoneCreate). soaAndNS holds the rdata of the SOA
// record, followed by that of the NS records.
func CreateZoneOp(apex Name, ttl uint32, soaAndNS [][]byte) Op {
	return Op{Kind: OpZoneCreate, Name: apex, TTL: ttl, Data: soaAndNS}
}

// EnsureZoneOp is like CreateZoneOp, but the op does nothing if a zone encloses name (OpZoneEnsure).
func EnsureZoneOp(apex, name Name, ttl uint32, soaAndNS [][]byte) Op {
	return Op{Kind: OpZoneEnsure, Zone: apex, Name: name, TTL: ttl, Data: soaAndNS}
}

// DeleteZoneOp returns an op that deletes a zone (OpZoneDelete).
func DeleteZoneOp(apex Name) Op {
	return Op{Kind: OpZoneDelete, Name: apex}
}

// UndeleteZoneOp returns an op that restores the deleted zone that had the given serial
// (OpZoneUndelete). Serial 0 selects the version that was deleted last.
func UndeleteZoneOp(apex Name, serial uint32) Op {
	return Op{Kind: OpZoneUndelete, Name: apex, TTL: serial}
}

// ReturnZoneOp returns an op that replaces the content of a zone with the retained version that had
// the given serial (OpZoneReturn).
func ReturnZoneOp(apex Name, serial uint32) Op {
	return Op{Kind: OpZoneReturn, Name: apex, TTL: serial}
}

// TouchOp returns an op that only advances the serial of a zone (OpTouch).
func TouchOp(apex Name) Op {
	return Op{Kind: OpTouch, Name: apex}
}

// SetSettingOp returns an op that sets a setting of the cluster (OpSetting).
func SetSettingOp(setting Setting, value []byte) Op {
	return Op{Kind: OpSetting, Type: setting, Data: [][]byte{value}}
}

// DeleteSettingOp returns an op that deletes a setting of the cluster (OpSetting).
func DeleteSettingOp(setting Setting) Op {
	return Op{Kind: OpSetting, Type: setting}
}

// SetZoneSettingOp returns an op that sets a setting of a zone (OpZoneSetting).
func SetZoneSettingOp(apex Name, setting ZoneSetting, value []byte) Op {
	return Op{Kind: OpZoneSetting, Name: apex, Type: setting, Data: [][]byte{value}}
}

// DeleteZoneSettingOp returns an op that deletes a setting of a zone (OpZoneSetting).
func DeleteZoneSettingOp(apex Name, setting ZoneSetting) Op {
	return Op{Kind: OpZoneSetting, Name: apex, Type: setting}
}

// BeginLoadOp returns an op that opens a load for a zone (OpLoadBegin).
func BeginLoadOp(load LoadID, apex Name) Op {
	return Op{Kind: OpLoadBegin, Name: apex, Load: load}
}

// LoadAddOp returns an op that adds records to a load (OpLoadAdd).
func LoadAddOp(load LoadID, name Name, t Type, ttl uint32, rdata ...[]byte) Op {
	return Op{Kind: OpLoadAdd, Name: name, Type: t, TTL: ttl, Data: rdata, Load: load}
}

// LoadSetsOp returns an op that adds RRsets to a load (OpLoadSets). Each of sets is an encoded
// ImportedSet.
func LoadSetsOp(load LoadID, apex Name, sets ...[]byte) Op {
	return Op{Kind: OpLoadSets, Name: apex, Data: sets, Load: load}
}

// CommitLoadOp returns an op that replaces a zone with a load (OpLoadCommit). records is the number
// of records that were sent, or 0 to skip the comparison with the number that arrived.
func CommitLoadOp(load LoadID, apex Name, records uint32) Op {
	return Op{Kind: OpLoadCommit, Name: apex, TTL: records, Load: load}
}

// AbortLoadOp returns an op that discards a load (OpLoadAbort).
func AbortLoadOp(load LoadID, apex Name) Op {
	return Op{Kind: OpLoadAbort, Name: apex, Load: load}
}

// KeepInLoadOp returns an op that copies generated records into a load (OpLoadKeep).
func KeepInLoadOp(load LoadID, apex Name) Op {
	return Op{Kind: OpLoadKeep, Name: apex, Load: load}
}

// WithdrawCopiesOp returns an op that reverts KeepInLoadOp.
func WithdrawCopiesOp(load LoadID, apex Name) Op { return KeepInLoadOp(load, apex).WithCount(1) }

// WithdrawsCopies reports whether an OpLoadKeep is a WithdrawCopiesOp.
func (o *Op) WithdrawsCopies() bool { return o.Count() != 0 }

// ReencryptOp returns an op that replaces a ciphertext in the given place (OpReencrypt). owner and
// setting locate it within that place: see SealedPlace.
func ReencryptOp(place SealedPlace, owner Name, setting Setting, old, next []byte) Op {
	return Op{Kind: OpReencrypt, Name: owner, Type: setting, TTL: uint32(place), Data: [][]byte{old, next}}
}

// WithFlags returns the op with the given flags in addition to its own.
func (o Op) WithFlags(flags uint8) Op {
	o.Flags |= flags
	return o
}

// WithSerial returns the op with that Serial.
func (o Op) WithSerial(serial uint32) Op {
	o.TTL = serial
	return o
}

// WithCount returns the op with that Count.
func (o Op) WithCount(count uint32) Op {
	o.TTL = count
	return o
}

// HasFlag reports whether the op has the flag, or at least one of several that are joined by "|".
func (o *Op) HasFlag(flag uint8) bool { return o.Flags&flag != 0 }

// WritesRecords reports whether the op is an OpAdd or OpReplaceRRset with at least one record.
func (o *Op) WritesRecords() bool {
	return (o.Kind == OpAdd || o.Kind == OpReplaceRRset) && len(o.Data) > 0
}

// IsSetting reports whether the op sets or deletes the given setting of the cluster.
func (o *Op) IsSetting(setting Setting) bool { return o.Kind == OpSetting && o.Type == setting }

// IsZoneSetting reports whether the op sets or deletes the given setting of the zone Name.
func (o *Op) IsZoneSetting(setting ZoneSetting) bool {
	return o.Kind == OpZoneSetting && o.Type == setting
}

// DeletesSetting reports whether an OpSetting or OpZoneSetting deletes its setting. It does not check
// the kind.
func (o *Op) DeletesSetting() bool { return len(o.Data) == 0 }

// SettingValue returns the value that an OpSetting or OpZoneSetting sets, or nil if the op deletes
// the setting. It does not check the kind.
func (o *Op) SettingValue() []byte {
	if o.DeletesSetting() {
		return nil
	}
	return o.Data[0]
}

// Serial returns the serial by which OpZoneUndelete, OpZoneReturn or OpAttributes selects a version.
func (o *Op) Serial() uint32 { return o.TTL }

// Count returns the number of records for OpLoadCommit, or of names whose signatures OpLoadAdd reuses.
func (o *Op) Count() uint32 { return o.TTL }

// Override returns the protections that an OpOverride overrides.
func (o *Op) Override() Override {
	if o.isPartialOverride() {
		return Override(o.TTL)
	}
	return OverrideAll
}

// SealedPlace returns the place of the ciphertext that an OpReencrypt replaces.
func (o *Op) SealedPlace() SealedPlace { return SealedPlace(o.TTL) }
