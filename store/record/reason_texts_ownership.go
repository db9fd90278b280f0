package record

// ownershipTexts has the reasons about owners, leases, comments and disabled records.
var ownershipTexts = map[ReasonNumber]reasonText{
	ReasonBadAnnotation: {CauseFormat, nil, "cannot apply %v: it needs a type and comments, and allows no flags"},
	ReasonBadComments:   {CauseFormat, nil, "cannot store the comments of %v %v: %v"},
	ReasonAnnotationSize: {
		CauseRule, nil, "cannot store the comments and disabled records of %v %v: they have %v bytes, at most %v are allowed",
	},
	ReasonBadDisabled:    {CauseRule, nil, "cannot disable records of %v %v: %v"},
	ReasonCommentCount:   {CauseNone, ErrEncoding, "invalid encoding: the number of comments is wrong"},
	ReasonAnnotationLong: {CauseNone, ErrEncoding, "invalid comments and disabled records: they have %v bytes, at most %v are allowed"},
	ReasonCommentsLong:   {CauseNone, nil, "the comments have %v bytes, at most %v are allowed for an RRset"},
	ReasonOwnerID:        {CauseFormat, nil, "invalid owner %q: use at most %v printable ASCII characters without spaces"},
	ReasonLeaseLong:      {CauseRule, nil, "invalid lease of %v seconds: at most %v are allowed"},
	ReasonLeaseType: {
		CauseRule, nil, "cannot give %v %v a lease: the SOA, the NS records of the apex, DNSSEC records and records of views are permanent",
	},
	ReasonLeaseGuard: {
		CauseGuard, nil, "cannot give %v %v a lease: the record is permanent, and zone %v has a guard; to override the guard, use --force",
	},
	ReasonLeaseLoad: {CauseRule, nil, "cannot load %v with a lease: add leased records in smaller changes"},
	ReasonLoadedOwnerships: {
		CauseRule, nil, "cannot load %v with an owner: it adds more than %v RRsets; load it without an owner, or in several steps",
	},
	ReasonOtherOwner: {
		CauseGuard, nil, "cannot change %v %v: the record belongs to %q; make the change as that owner, or override the owner with --force",
	},
	ReasonLimitedOp: {CauseOwner, nil, "cannot apply %v of %v: the writer is limited to its own records"},
	ReasonConflict: {
		CauseOwner, nil,
		"cannot change %v: the name has records of others, and %q is limited to its own records; " +
			"use another name, or transfer the records with: eider owner set",
	},
	ReasonConflictComment: {
		CauseOwner, nil,
		"cannot change the comments of %v %v: the RRset has records of others, and %q is limited to its own records; " +
			"leave out the comments",
	},
	ReasonConflictRecord: {
		CauseOwner, nil,
		"cannot change %v %v: the RRset has records of others, the request names one of them, and %q is limited to its own records; " +
			"leave out that record, or transfer it with: eider owner set",
	},
	ReasonConflictShared: {
		CauseOwner, nil,
		"cannot change %v: records of others are in the way, and %q is limited to its own records; remove them if they are outdated",
	},
	ReasonLeasesOnly: {
		CauseGuard, nil,
		"cannot leave %[4]v with leased records only: zone %[1]v has the guard %[2]q, set by %[3]q; " +
			"keep a permanent record, or override the guard with --force",
	},
	ReasonLeaseUnconfirmed: {
		CauseRule, nil,
		"cannot give %v %v a lease in a change with confirmation: the undo would not make the record permanent again; " +
			"give it the lease in a separate change",
	},
	ReasonLimitedDisable: {
		CauseRule, nil,
		"cannot disable all records of %v %v: disabled records have no owner, and %q is limited to its own records; remove them instead",
	},
	ReasonTypeDenied: {
		CauseOwner, nil, "cannot change %[1]v: no access rule allows %[2]q to write %[3]v records; add one with --type %[3]v",
	},
}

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
	ReasonSetUnconfirmed:    {CauseRule, nil, "cannot change the list of unconfirmed changes directly"},
	ReasonSetRemovals:       {CauseRule, nil, "cannot change the list of recent removals of a zone"},
	ReasonUnconfirmedTime:   {CauseFormat, nil, "cannot apply the change with confirmation: the time limit is %v"},
	ReasonUnconfirmedNoZone: {CauseRule, nil, "cannot apply the change with confirmation: it affects no zone"},
	ReasonUnconfirmedSize: {
		CauseRule, nil, "cannot apply the change with confirmation: it affects too many zones or settings; split it",
	},
	ReasonUnconfirmedLimit: {
		CauseRule, nil, "cannot apply the change with confirmation: %v changes are waiting for one; list them: eider confirm --list",
	},
	ReasonUnconfirmedContent: {
		CauseRule, nil, "cannot apply the change with confirmation: the old content of %v is too large to be restored",
	},
	ReasonUnconfirmedSetting:   {CauseRule, nil, "cannot apply the change of %v with confirmation: %v"},
	ReasonUnconfirmedSigning:   {CauseNone, nil, "signing starts and stops in steps, which cannot be undone automatically"},
	ReasonUnconfirmedPrimaries: {CauseNone, nil, "transfers from its primaries cannot be undone automatically"},
	ReasonUnconfirmedCatalog:   {CauseNone, nil, "other servers follow a catalog immediately"},
	ReasonGuardJSON:            {CauseNone, nil, "cannot decode the guard of a zone"},
	ReasonGuardEmpty:           {CauseNone, nil, "invalid guard: it has no conditions"},
	ReasonGuardCount:           {CauseNone, nil, "invalid guard: it has more than %v conditions"},
	ReasonGuardPercent:         {CauseNone, nil, "invalid guard: the limit of removals is %v %%; valid limits: 1 to 100 %%"},
	ReasonGuardBy:              {CauseNone, nil, "invalid guard: its author is not printable"},
	ReasonGuardText:            {CauseNone, nil, "invalid guard %.40q: it is not printable"},
	ReasonGuardTypes:           {CauseNone, nil, "invalid guard %.40q: it has %v types; valid numbers: 1 to %v"},
}
