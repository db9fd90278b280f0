package record

// guardTexts has the reasons about guards and unconfirmed changes.
var guardTexts = map[ReasonNumber]reasonText{
	ReasonGuardSize:  {CauseRule, nil, "cannot set the guard: it has %v bytes, at most %v are allowed"},
	ReasonGuardName:  {CauseGuard, nil, "cannot set the guard %q: the name is too long below %v"},
	ReasonGuardUnmet: {CauseGuard, nil, "cannot set the guard %q: %v has no such record; add one first"},
	ReasonGuardKeeps: {
		CauseGuard, nil,
		"cannot remove the last such record of %[4]v: zone %[1]v has the guard %[2]q, set by %[3]q; " +
			"add another record in the same change, or override the guard with --force",
	},
	ReasonGuardHidden: {
		CauseGuard, nil,
		"cannot add a delegation or DNAME record that hides %[4]v: zone %[1]v has the guard %[2]q, set by %[3]q; " +
			"to override the guard, use --force",
	},
	ReasonGuardChild: {
		CauseGuard, nil,
		"cannot add the zone %[5]v, which would hide %[4]v: zone %[1]v has the guard %[2]q, set by %[3]q; " +
			"to override the guard, use --force",
	},
	ReasonGuardRemovals: {
		CauseGuard, nil,
		"cannot remove the records: zone %[1]v has the guard %[2]q, set by %[3]q, and would lose %[4]v of %[5]v RRsets within an hour; " +
			"for recent changes see: eider zone history %[1]v; to override the guard, use --force",
	},
	ReasonGuardDelete: {
		CauseGuard, nil,
		"cannot delete zone %[1]v: it has the guard %[2]q, set by %[3]q; to override the guard: eider zone delete --force %[1]v",
	},
	ReasonSetTrials:   {CauseRule, nil, "cannot change the list of unconfirmed changes directly"},
	ReasonSetRemovals: {CauseRule, nil, "cannot change the list of recent removals of a zone"},
	ReasonTrialTime:   {CauseFormat, nil, "cannot apply the change with confirmation: the time limit is %v"},
	ReasonTrialNoZone: {CauseRule, nil, "cannot apply the change with confirmation: it affects no zone"},
	ReasonTrialSize: {
		CauseRule, nil, "cannot apply the change with confirmation: it affects too many zones or settings; split it",
	},
	ReasonTrials: {
		CauseRule, nil, "cannot apply the change with confirmation: %v changes are waiting for one; list them: eider confirm --list",
	},
	ReasonTrialContent: {
		CauseRule, nil, "cannot apply the change with confirmation: the old content of %v is too large to be restored",
	},
	ReasonTrialSetting:   {CauseRule, nil, "cannot apply the change of %v with confirmation: %v"},
	ReasonTrialSigning:   {CauseNone, nil, "signing starts and stops in steps, which cannot be undone automatically"},
	ReasonTrialPrimaries: {CauseNone, nil, "transfers from its primaries cannot be undone automatically"},
	ReasonTrialCatalog:   {CauseNone, nil, "other servers follow a catalog immediately"},
	ReasonGuardJSON:      {CauseNone, nil, "cannot decode the guard of a zone"},
	ReasonGuardEmpty:     {CauseNone, nil, "invalid guard: it has no conditions"},
	ReasonGuardCount:     {CauseNone, nil, "invalid guard: it has more than %v conditions"},
	ReasonGuardPercent:   {CauseNone, nil, "invalid guard: the limit of removals is %v %%; valid limits: 1 to 100 %%"},
	ReasonGuardBy:        {CauseNone, nil, "invalid guard: its author is not printable"},
	ReasonGuardText:      {CauseNone, nil, "invalid guard %.40q: it is not printable"},
	ReasonGuardTypes:     {CauseNone, nil, "invalid guard %.40q: it has %v types; valid numbers: 1 to %v"},
}
