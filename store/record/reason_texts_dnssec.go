package record

// dnssecTexts has the reasons about DNSSEC and ZONEMD.
var dnssecTexts = map[ReasonNumber]reasonText{
	ReasonOtherSignatures: {CauseFormat, nil, "cannot sign %v %v: the signatures cover another type"},
	ReasonSignedType:      {CauseFormat, nil, "cannot store the RRSIG record: it covers %v records, which have no signatures"},
	ReasonSignerSetting:   {CauseRule, nil, "cannot change setting %v of a zone: only the signer may set it"},
	ReasonSignerOp:        {CauseFormat, nil, "cannot apply %v of %v %v by the signer: it is not part of a signing change"},
	ReasonSignerType:      {CauseRule, nil, "cannot change %[2]v records of %[1]v: the cluster signs the zone and generates them"},
	ReasonClusterKey: {
		CauseRule, nil, "cannot change the %v record: the cluster signs %v with its key; to replace the key: eider dnssec roll",
	},
	ReasonWarnRetiredDS: {
		CauseNone, nil,
		"a DS record of %[1]v was skipped: the cluster had generated it for a key that this zone no longer publishes; " +
			"to manage its DS records yourself: eider zone set %[1]v parent=off",
	},
	ReasonWarnKeyTTL: {CauseNone, nil, "the %v records of %v keep their TTL: it is that of the SOA record, but at most an hour"},
	ReasonClusterKeys: {
		CauseRule, nil,
		"cannot replace the %[2]v records of %[1]v: some are of keys that the cluster signs it with; add and remove the others one by one",
	},
	ReasonBadTouch:         {CauseFormat, nil, "cannot apply %v: it needs an apex, and allows no other fields"},
	ReasonSigningNoSerial:  {CauseFormat, nil, "cannot apply the signing change: its serial is missing"},
	ReasonSigningNotMoved:  {CauseSerial, nil, "cannot apply the signing change: no change of this entry affects %v"},
	ReasonSigningOp:        {CauseFormat, nil, "cannot apply %v in a signing change"},
	ReasonNotSigning:       {CauseFormat, nil, "cannot apply %v outside a signing change"},
	ReasonSignNoRRset:      {CauseRule, nil, "cannot sign %v %v: no such RRset"},
	ReasonSigningOtherZone: {CauseFormat, nil, "cannot change %v in the signing change of another zone"},
	ReasonUnsigned:         {CauseSigning, nil, "cannot sign the zone after the change: the change was not applied; try again"},
	ReasonUnsignedFor:      {CauseSigning, nil, "cannot sign the zone after the change: the change was not applied; try again (%v)"},
	ReasonDigestAlgorithm:  {CauseNone, nil, "unknown zone digest %.40q; valid digests: sha384, sha512"},
	ReasonNotValidated: {
		CauseSetting, nil,
		"cannot change zone %v: it was signed, or dnssec-validation was enabled, while the change was in progress; try again",
	},
	ReasonSignedSerial: {
		CauseRule, nil,
		"cannot apply the signatures of zone %v: their serial is not later than %v, " +
			"and a new one would invalidate the signature of the SOA record; sign the zone again with a later serial",
	},
	ReasonSignedElsewhere: {
		CauseRule, nil,
		"cannot change zone %v: another server has signed it, and validating resolvers would reject it without new signatures; " +
			"change it at that signer and load the new version, or follow \"Lost keys\" in dnssec.md#lost-keys",
	},
	ReasonSignedReverse: {
		CauseRule, nil,
		"zone %v cannot have reverse=auto while another server signs it: the PTR records would have no signatures; " +
			"set reverse=off, and maintain them at the signer",
	},
}
