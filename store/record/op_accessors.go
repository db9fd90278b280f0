package record

// ChangesRecords reports whether an op of this kind adds, removes or replaces records of one name.
func (k OpKind) ChangesRecords() bool { return k <= OpReplaceRRset }

// IsLoad reports whether an op of this kind is a step of a load, and has a Load.
func (k OpKind) IsLoad() bool { return k >= OpLoadBegin && k <= OpLoadAbort || k == OpLoadSets }

// NeedsOwner reports whether an op of this kind is refused without a valid Owner.
func (k OpKind) NeedsOwner() bool {
	return k != OpLoadAdd && k != OpLoadCommit && k != OpLoadAbort && k != OpSetting
}

// Serial returns the serial by which OpZoneUndelete, OpZoneReturn or OpAttributes selects a version.
func (o *Op) Serial() uint32 { return o.TTL }

// WithSerial returns the op with that Serial.
func (o Op) WithSerial(serial uint32) Op {
	o.TTL = serial
	return o
}

// Count returns the number of records for OpLoadCommit, or of names whose signatures OpLoadAdd reuses.
func (o *Op) Count() uint32 { return o.TTL }

// WithCount returns the op with that Count.
func (o Op) WithCount(count uint32) Op {
	o.TTL = count
	return o
}
