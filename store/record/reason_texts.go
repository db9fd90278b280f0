package record

// reasonText is the cause and the message of a reason. The wording may change at any time.
// Reason.Error quotes the arguments of suggested commands (commandInReason).
type reasonText struct {
	cause Cause
	kind  error // is wrapped
	text  string
}

// reasons has the text of each reason, by number.
var reasons = indexReasons(
	changeTexts, recordTexts, zoneTexts, loadTexts, settingTexts, ownershipTexts,
	guardTexts, viewTexts, addressTexts, transferTexts, dnssecTexts, warningTexts,
)

// indexReasons merges the texts of all subjects. Each reason belongs to exactly one of them.
func indexReasons(subjects ...map[ReasonNumber]reasonText) []reasonText {
	count := 0
	for _, texts := range subjects {
		count += len(texts)
	}
	all := make([]reasonText, 1+count) // numbers start at 1
	for _, texts := range subjects {
		for n, text := range texts {
			all[n] = text
		}
	}
	return all
}

// changeTexts has the reasons about the form of a change and its preconditions.
var changeTexts = map[ReasonNumber]reasonText{
	ReasonInternal:          {CauseFormat, nil, "cannot apply the change: an internal error occurred; see the log of the node"},
	ReasonOpWithoutOwner:    {CauseFormat, nil, "cannot apply %v: the owner name is missing"},
	ReasonUnknownOp:         {CauseFormat, nil, "cannot apply the change: unknown operation %v"},
	ReasonBadMarker:         {CauseFormat, nil, "cannot apply %v: unexpected fields"},
	ReasonBadIndependentOps: {CauseFormat, nil, "cannot apply the change: it has too many independent operations"},
	ReasonNotIndependent:    {CauseFormat, nil, "cannot apply %v of %v: the operation needs a change of its own"},
	ReasonNeedsLevel:        {CauseFormat, nil, "cannot store %v records: they need feature level %v; see: eider cluster upgrade"},
	ReasonAddWithoutData:    {CauseFormat, nil, "cannot add %v %v: the data is missing"},
	ReasonRemoveWithoutData: {CauseFormat, nil, "cannot remove %v %v: the data is missing; remove the whole RRset instead"},
	ReasonPreWithoutOwner:   {CauseFormat, nil, "cannot check a precondition: the owner name is missing"},
	ReasonNoRRset:           {CauseNXRRset, nil, "precondition failed: %v %v does not exist"},
	ReasonRRsetExists:       {CauseYXRRset, nil, "precondition failed: %v %v exists"},
	ReasonOtherRData:        {CauseNXRRset, nil, "precondition failed: %v %v has other data"},
	ReasonNoName:            {CauseNXDomain, nil, "precondition failed: %v has no records"},
	ReasonNameExists:        {CauseYXDomain, nil, "precondition failed: %v has records"},
	ReasonUnknownPre:        {CauseFormat, nil, "cannot check the precondition: unknown kind %v"},
	ReasonPreZoneExists:     {CauseExists, nil, "precondition failed: zone %v exists"},
	ReasonOtherSerial:       {CauseSerial, nil, "precondition failed: zone %v has serial %v, not %v"},
	ReasonCutShort:          {CauseNone, ErrEncoding, "invalid encoding: it is truncated"},
	ReasonTrailing:          {CauseNone, ErrEncoding, "invalid encoding: %v trailing bytes"},
	ReasonOpRecords:         {CauseNone, nil, "an operation has %v records, at most %v are allowed"},
	ReasonOpRData:           {CauseNone, ErrRData, "invalid record: it has %v bytes, at most %v are allowed"},
	ReasonInvalid:           {CauseFormat, nil, "invalid value"},
	ReasonNamesChanged:      {CauseSerial, nil, "cannot restore records of %v: they were changed at the same time; try again"},
}

// settingTexts has the reasons about settings and security contexts.
var settingTexts = map[ReasonNumber]reasonText{
	ReasonBadSetting:         {CauseFormat, nil, "cannot apply %v: it allows no name, no TTL and no flags"},
	ReasonSetCluster:         {CauseRule, nil, "cannot change the cluster id"},
	ReasonSettingChanged:     {CauseSetting, nil, "cannot change setting %v: it has changed in the meantime"},
	ReasonBadZoneSetting:     {CauseFormat, nil, "cannot apply %v: it needs a number, and allows no zone, no TTL and no flags"},
	ReasonSetAttributesID:    {CauseRule, nil, "cannot change the id of the comments of a zone"},
	ReasonSerialSize:         {CauseFormat, nil, "invalid serial: it has %v bytes, not 4"},
	ReasonZoneSettingChanged: {CauseSetting, nil, "cannot change setting %v of zone %v: it has changed in the meantime"},
	ReasonSettingValues:      {CauseFormat, nil, "cannot set %v values for one setting"},
	ReasonSettingSize:        {CauseFormat, nil, "invalid setting: the value has %v bytes; valid sizes: 1 to %v"},
	ReasonSerialPolicy:       {CauseNone, nil, "unknown serial policy %.40q; valid policies: %v, %v, %v"},
	ReasonJournalCount:       {CauseNone, nil, "invalid journal limit: %v changes, at most %v are allowed"},
	ReasonJournalAge:         {CauseNone, nil, "invalid journal limit: %v seconds, at most %v are allowed"},
	ReasonJournalBytes:       {CauseNone, nil, "invalid journal limit: %v bytes, at most %v are allowed"},
	ReasonJournalSize:        {CauseNone, ErrEncoding, "invalid journal limits: they have %v bytes"},
	ReasonTokenTime: {
		CauseSerial, nil, "the time of the token is too far from the agreed time, or before that of all other tokens of its principal",
	},
	ReasonTokenReplayed: {CauseExists, nil, "the token was used before"},
	ReasonContextExists: {CauseYXDomain, nil, "the key name %v is in use"},
	ReasonContexts:      {CauseRule, nil, "the cluster has negotiated %v contexts within minutes, which is the limit"},
}

// warningTexts has the warnings in the results of changes that were applied.
var warningTexts = map[ReasonNumber]reasonText{
	ReasonWarnOtherDS: {
		CauseNone, nil,
		"%[1]v still has DS records for %[3]v, of keys %[2]v: resolvers will reject unsigned responses for the zone; " +
			"remove them: eider record remove %[3]v DS",
	},
	ReasonWarnDS: {
		CauseNone, nil,
		"no DS record of %[1]v matches a DNSKEY record of the zone: validating resolvers reject the zone; " +
			"add its DNSKEY record, or remove the DS records: eider record remove %[1]v DS",
	},
	ReasonWarnNotStored:     {CauseNone, nil, "the old content is too large to be stored and cannot be restored"},
	ReasonWarnZoneExisted:   {CauseNone, nil, "the zone exists, or was deleted"},
	ReasonWarnDNSSECRecords: {CauseNone, nil, "DNSSEC records in the loaded data were skipped: the cluster signs the zone"},
	ReasonWarnUnsigned: {
		CauseNone, nil,
		"%v is now unsigned: " +
			"the loaded signatures come from another signer and do not match addresses that a POOL, an ALIAS or a view changes here; " +
			"before clients query the zone, remove its DS record from the parent zone, or let the cluster sign it with the same keys",
	},
	ReasonWarnPoolTTL: {
		CauseNone, nil, "clients cache the addresses of %v for %v seconds, even if servers fail; a TTL of 60 shortens that",
	},
	ReasonWarnSerial:      {CauseNone, nil, "the given serial is not later than that of the zone, which was incremented instead"},
	ReasonWarnMember:      {CauseNone, nil, "the zone was a member of %v, which is no longer a catalog of this cluster"},
	ReasonWarnUnconfirmed: {CauseNone, nil, "the change will be undone at %v unless you confirm it: eider confirm %[2]v"},
	ReasonWarnSignedDigest: {
		CauseNone, nil, "no ZONEMD record was generated: the zone is signed elsewhere, and its signer generates one",
	},
	ReasonWarnOldDigest: {
		CauseNone, nil,
		"the loaded ZONEMD record was omitted, since it was for another serial; " +
			"with the setting zonemd=sha384, %v gets one with each change",
	},
	ReasonWarnLargeDigest: {CauseNone, nil, "no ZONEMD record was generated: the zone is too large for one with each change"},
	ReasonWarnExists:      {CauseNone, nil, "the zone exists"},
	ReasonWarnDeleted:     {CauseNone, nil, "the zone existed and was deleted"},
	ReasonWarnConflict: {
		CauseNone, nil,
		"%[1]v has records of others, and %[2]q is limited to its own records; skipped operations: %[3]v; the rest was applied",
	},
	ReasonWarnSharedTTL: {CauseNone, nil, "%v %v keeps its TTL of %v, since the RRset has records of other owners"},
	ReasonWarnOtherOwner: {
		CauseNone, nil, "%v %v already exists and belongs to %q, so it keeps that owner and any lease; to take it over: eider owner set",
	},
	ReasonWarnEnabledLease: {CauseNone, nil, "%v %v was disabled and keeps its lease; to make it permanent, add it again"},
	ReasonWarnIrreversible: {
		CauseNone, nil,
		"the change cannot be undone, and the old content cannot be restored: it is too large for the journal, " +
			"and is not retained; see the zone setting journal, limits.deleted_for and limits.deleted_memory",
	},
	ReasonWarnDisplacesHistory: {
		CauseNone, nil,
		"the change is too large for the journal, and erases the history of the zone once no change needs confirmation; " +
			"see the zone setting journal, limits.deleted_for and limits.deleted_memory",
	},
	ReasonWarnings: {CauseNone, nil, "%v; %v"},
}
