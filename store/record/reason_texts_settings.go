package record

// settingTexts has the reasons about settings and security contexts.
var settingTexts = map[ReasonNumber]reasonText{
	ReasonBadSetting:         {CauseFormat, nil, "cannot apply %v: it allows no name, no TTL and no flags"},
	ReasonSetCluster:         {CauseRule, nil, "cannot change the cluster id"},
	ReasonSettingChanged:     {CauseSetting, nil, "cannot change setting %v: it has changed in the meantime"},
	ReasonBadZoneSetting:     {CauseFormat, nil, "cannot apply %v: it needs a number, and allows no zone, no TTL and no flags"},
	ReasonSetNotes:           {CauseRule, nil, "cannot change the id of the comments of a zone"},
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
