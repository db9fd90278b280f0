package record

// warningTexts has the warnings in the results of changes that were applied.
var warningTexts = map[ReasonNumber]reasonText{
	ReasonNoteOtherDS: {
		CauseNone, nil,
		"%[1]v still has DS records for %[3]v, of keys %[2]v: resolvers will reject unsigned responses for the zone; " +
			"remove them: eider record remove %[3]v DS",
	},
	ReasonNoteDS: {
		CauseNone, nil,
		"no DS record of %[1]v matches a DNSKEY record of the zone: validating resolvers reject the zone; " +
			"add its DNSKEY record, or remove the DS records: eider record remove %[1]v DS",
	},
	ReasonNoteNotStored:     {CauseNone, nil, "the old content is too large to be stored and cannot be restored"},
	ReasonNoteZoneExisted:   {CauseNone, nil, "the zone exists, or was deleted"},
	ReasonNoteDNSSECRecords: {CauseNone, nil, "DNSSEC records in the loaded data were skipped: the cluster signs the zone"},
	ReasonNoteUnsigned: {
		CauseNone, nil,
		"%v is now unsigned: " +
			"the loaded signatures come from another signer and do not match addresses that a POOL, an ALIAS or a view changes here; " +
			"before clients query the zone, remove its DS record from the parent zone, or let the cluster sign it with the same keys",
	},
	ReasonNotePoolTTL: {
		CauseNone, nil, "clients cache the addresses of %v for %v seconds, even if servers fail; a TTL of 60 shortens that",
	},
	ReasonNoteSerial: {CauseNone, nil, "the given serial is not later than that of the zone, which was incremented instead"},
	ReasonNoteMember: {CauseNone, nil, "the zone was a member of %v, which is no longer a catalog of this cluster"},
	ReasonNoteTrial:  {CauseNone, nil, "the change will be undone at %v unless you confirm it: eider confirm %[2]v"},
	ReasonNoteSignedDigest: {
		CauseNone, nil, "no ZONEMD record was generated: the zone is signed elsewhere, and its signer generates one",
	},
	ReasonNoteOldDigest: {
		CauseNone, nil,
		"the loaded ZONEMD record was omitted, since it was for another serial; " +
			"with the setting zonemd=sha384, %v gets one with each change",
	},
	ReasonNoteLargeDigest: {CauseNone, nil, "no ZONEMD record was generated: the zone is too large for one with each change"},
	ReasonNoteExists:      {CauseNone, nil, "the zone exists"},
	ReasonNoteDeleted:     {CauseNone, nil, "the zone existed and was deleted"},
	ReasonNoteConflict: {
		CauseNone, nil,
		"%[1]v has records of others, and %[2]q is limited to its own records; skipped operations: %[3]v; the rest was applied",
	},
	ReasonNoteSharedTTL: {CauseNone, nil, "%v %v keeps its TTL of %v, since the RRset has records of other owners"},
	ReasonNoteOtherOwner: {
		CauseNone, nil, "%v %v already exists and belongs to %q, so it keeps that owner and any lease; to take it over: eider owner set",
	},
	ReasonNoteEnabledLease: {CauseNone, nil, "%v %v was disabled and keeps its lease; to make it permanent, add it again"},
	ReasonNoteIrreversible: {
		CauseNone, nil,
		"the change cannot be undone, and the old content cannot be restored: it is too large for the journal, " +
			"and is not retained; see the zone setting journal, limits.deleted_for and limits.deleted_memory",
	},
	ReasonNoteDisplacesHistory: {
		CauseNone, nil,
		"the change is too large for the journal, and erases the history of the zone once no change needs confirmation; " +
			"see the zone setting journal, limits.deleted_for and limits.deleted_memory",
	},
	ReasonNotes: {CauseNone, nil, "%v; %v"},
}
