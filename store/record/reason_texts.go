package record

// The reasons. Replicated state and results hold these numbers: append new ones, and never remove
// or reorder any.
const (
	ReasonInternal ReasonNumber = iota + 1
	ReasonOpWithoutOwner
	ReasonUnknownOp
	ReasonBadMarker
	ReasonNoZoneIDs
	ReasonCatalogSigned
	ReasonZoneIsProducer
	ReasonCatalogRole
	ReasonCatalogSecondary
	ReasonCatalogName
	ReasonCatalogMembers
	ReasonCatalogInUse
	ReasonCatalogRecords
	ReasonCatalogOfItself
	ReasonNoCatalog
	ReasonCatalogMove
	ReasonNoZone
	ReasonNotInZone
	ReasonNoZoneOf
	ReasonBadEach
	ReasonNotIndependent
	ReasonLastNS
	ReasonGuardSize
	ReasonGuardName
	ReasonGuardUnmet
	ReasonGuardKeeps
	ReasonGuardRemovals
	ReasonGuardDelete
	ReasonNotImport
	ReasonZoneExisted
	ReasonImportApex
	ReasonImportName
	ReasonImportOwner
	ReasonImportOrder
	ReasonLocalType
	ReasonNeedsLevel
	ReasonViewsUnsigned
	ReasonNoView
	ReasonViewCNAME
	ReasonViewAddresses
	ReasonNameViews
	ReasonViewSignature
	ReasonOtherSignatures
	ReasonNoViewRRset
	ReasonLoadWithoutID
	ReasonLoadOpen
	ReasonNoLoad
	ReasonEmptyLoad
	ReasonLoadNotSigned
	ReasonCatalogLoad
	ReasonLoadCount
	ReasonLoadUnsigned
	ReasonLoadSigned
	ReasonLoadSOA
	ReasonLoadNS
	ReasonOtherLoad
	ReasonGenerated
	ReasonGeneratedNS
	ReasonOneMaker
	ReasonOtherMaker
	ReasonSecondMaker
	ReasonBesideCNAME
	ReasonMakerDelegated
	ReasonMakerOfNS
	ReasonMakerUnsigned
	ReasonMakerAndCNAME
	ReasonBadRemake
	ReasonBadNote
	ReasonBadComments
	ReasonNoteSize
	ReasonBadDisabled
	ReasonNoSuchZone
	ReasonBadObserve
	ReasonBadObservation
	ReasonObservationChanged
	ReasonObservations
	ReasonAddWithoutData
	ReasonSecondRecord
	ReasonSecondSOA
	ReasonNoSOA
	ReasonRemoveWithoutData
	ReasonRemoveSOA
	ReasonPreWithoutOwner
	ReasonNoRRset
	ReasonRRsetExists
	ReasonOtherRData
	ReasonNoName
	ReasonNameExists
	ReasonUnknownPre
	ReasonPreZoneExists
	ReasonOtherSerial
	ReasonUndeleteNone
	ReasonUndeleteExists
	ReasonNoDeleted
	ReasonNoDeletedSerial
	ReasonRollbackNoZone
	ReasonRollbackNew
	ReasonRollbackCatalog
	ReasonNoVersion
	ReasonSetRecords
	ReasonSetSize
	ReasonMetaType
	ReasonSOAOwner
	ReasonDSAtApex
	ReasonApexCNAME
	ReasonCNAMEBeside
	ReasonBelowNewDNAME
	ReasonNSAndDNAME
	ReasonNameTypes
	ReasonBelowDNAME
	ReasonSignedType
	ReasonTTL
	ReasonSecondary
	ReasonNoSecondary
	ReasonTransferMissing
	ReasonTransferSerial
	ReasonSecondaryLocal
	ReasonBadSetting
	ReasonSetCluster
	ReasonSetTrials
	ReasonSettingChanged
	ReasonBadZoneSetting
	ReasonSetNotes
	ReasonSetRemovals
	ReasonSignerSetting
	ReasonSerialSize
	ReasonZoneSettingChanged
	ReasonSignerOp
	ReasonSignerType
	ReasonClusterKey
	ReasonClusterKeys
	ReasonBadTouch
	ReasonSignedViewNone
	ReasonSignedViewType
	ReasonSignedViewAddress
	ReasonSigningNoSerial
	ReasonSigningNotMoved
	ReasonSigningOp
	ReasonNotSigning
	ReasonSignNoRRset
	ReasonSigningOtherZone
	ReasonTrialTime
	ReasonTrialNoZone
	ReasonTrialSize
	ReasonTrials
	ReasonTrialContent
	ReasonTrialSetting
	ReasonViewApexCNAME
	ReasonViewBelowNewDNAME
	ReasonViewBelowDNAME
	ReasonZoneExists
	ReasonZoneApex
	ReasonCatalogDelete
	ReasonSettingValues
	ReasonSettingSize
	ReasonImportTTL
	ReasonImportSOA
	ReasonImportDS
	ReasonImportSetSize
	ReasonImportTypes
	ReasonImportCNAME
	ReasonImportSecond
	ReasonImportNSDNAME
	ReasonImportDNAME
	ReasonUnsigned
	ReasonUnsignedFor
	ReasonTrialSigning
	ReasonTrialPrimaries
	ReasonTrialCatalog
	ReasonCutShort
	ReasonTrailing
	ReasonCommentCount
	ReasonOpRecords
	ReasonOpRData
	ReasonObservationShort
	ReasonObservationState
	ReasonObservationAddress
	ReasonObservationOrder
	ReasonObservationEmpty
	ReasonNoteOtherDS
	ReasonNoteDS
	ReasonNoteNotStored
	ReasonNoteZoneExisted
	ReasonNoteDNSSECRecords
	ReasonNoteUnsigned
	ReasonNotePoolTTL
	ReasonNoteSerial
	ReasonNoteMember
	ReasonNoteTrial
	ReasonNoteSignedDigest
	ReasonNoteOldDigest
	ReasonNoteLargeDigest
	ReasonNoteExists
	ReasonNoteDeleted
	ReasonNameEmpty
	ReasonNameLabelEmpty
	ReasonNameLabelLong
	ReasonNameLong
	ReasonNameEscape
	ReasonWireLabel
	ReasonWireEnd
	ReasonSetHeader
	ReasonSetOwner
	ReasonSetOwnerName
	ReasonSetRData
	ReasonSetTrailing
	ReasonRDataLong
	ReasonRDataSize
	ReasonRDataShort
	ReasonRDataName
	ReasonRDataString
	ReasonRDataCut
	ReasonRDataTrailing
	ReasonViewRData
	ReasonViewTTL
	ReasonViewNothing
	ReasonBadRData
	ReasonViewSOA
	ReasonViewType
	ReasonPoolOption
	ReasonPoolElseFirst
	ReasonPoolTwice
	ReasonPoolEmpty
	ReasonPoolElseLast
	ReasonPoolAddresses
	ReasonPoolGroups
	ReasonPoolWeight
	ReasonPoolAddress
	ReasonPoolMapped
	ReasonPoolLinkLocal
	ReasonPoolMulticast
	ReasonAliasRData
	ReasonPoolText
	ReasonCheckEmpty
	ReasonCheckTwice
	ReasonCheckPath
	ReasonCheckServer
	ReasonCheckKind
	ReasonCheckPathText
	ReasonCheckPort
	ReasonCheckTCPOption
	ReasonCheckName
	ReasonCheckStatus
	ReasonCheckWord
	ReasonCheckRedirects
	ReasonCheckEvery
	ReasonCheckOption
	ReasonGuardJSON
	ReasonGuardEmpty
	ReasonGuardCount
	ReasonGuardPercent
	ReasonGuardBy
	ReasonGuardText
	ReasonGuardTypes
	ReasonMemberJSON
	ReasonGroupLong
	ReasonMemberLabel
	ReasonOriginJSON
	ReasonOriginLabel
	ReasonSerialPolicy
	ReasonJournalCount
	ReasonJournalAge
	ReasonJournalBytes
	ReasonJournalSize
	ReasonNoteLong
	ReasonCommentsLong
	ReasonSubjectKind
	ReasonSubjectText
	ReasonImportCut
	ReasonImportLabel
	ReasonImportCase
	ReasonImportType
	ReasonImportEmpty
	ReasonImportUnsorted
	ReasonDigestAlgorithm
	ReasonInvalid
	ReasonOwnerID
	ReasonLeaseLong
	ReasonLeaseType
	ReasonLeaseGuard
	ReasonLeaseLoad
	ReasonLoadedClaims
	ReasonOtherOwner
	ReasonLimitedOp
	ReasonConflict
	ReasonNoteConflict
	ReasonNoteSharedTTL
	ReasonNotValidated
	ReasonLeasesOnly
	ReasonLeaseTrial
	ReasonLimitedDisable
	ReasonNoteOtherOwner
	ReasonTypeDenied
	ReasonSignedSerial
	ReasonSignedReverse
	ReasonNamesChanged
	ReasonConflictComment
	ReasonConflictRecord
	ReasonNoteEnabledLease
	ReasonTokenTime
	ReasonTokenReplayed
	ReasonContextExists
	ReasonContexts
)

// reasons has the cause and the message of each reason. The wording may change at any time.
// Reason.Error quotes the arguments of suggested commands (commandInReason).
var reasons = [...]struct {
	cause Cause
	kind  error // is wrapped
	text  string
}{
	ReasonInternal:       {CauseFormat, nil, "cannot apply the change: an internal error occurred; see the log of the node"},
	ReasonOpWithoutOwner: {CauseFormat, nil, "cannot apply %v: the owner name is missing"},
	ReasonUnknownOp:      {CauseFormat, nil, "cannot apply the change: unknown operation %v"},
	ReasonBadMarker:      {CauseFormat, nil, "cannot apply %v: unexpected fields"},
	ReasonNoZoneIDs:      {CauseRule, nil, "cannot store zone content: all zone ids are in use"},
	ReasonCatalogSigned: {
		CauseRule, nil, "cannot make %[1]v a catalog: the cluster signs the zone; disable signing first: eider zone set %[1]v dnssec=off",
	},
	ReasonZoneIsProducer: {
		CauseRule, nil,
		"cannot change the role of %[1]v: this cluster produces the catalog; remove that role first: eider zone set %[1]v catalog=",
	},
	ReasonCatalogRole: {CauseRule, nil, "unknown catalog role %.20q; valid roles: %v, %v"},
	ReasonCatalogSecondary: {
		CauseRule, nil,
		"cannot produce the catalog %[1]v: it is a secondary zone; make it a primary zone first: eider zone set %[1]v primaries=",
	},
	ReasonCatalogName: {CauseRule, nil, "cannot make %v a catalog: the name is too long"},
	ReasonCatalogMembers: {
		CauseRule, nil, "cannot remove the catalog role of %v: the catalog has members; remove them first: eider zone set MEMBER member=",
	},
	ReasonCatalogInUse: {CauseRule, nil, "cannot make %[1]v a catalog: it has records below zones.%[1]v; remove them first"},
	ReasonCatalogRecords: {
		CauseRule, nil,
		"cannot change the members of catalog %[1]v by their records: the cluster generates these; use: eider zone set MEMBER member=%[1]v",
	},
	ReasonCatalogOfItself: {CauseRule, nil, "cannot add %v to a catalog: a catalog cannot be its own member"},
	ReasonNoCatalog: {
		CauseRule, nil,
		"cannot change the members of %[1]v: it is not a catalog of this cluster; make it one first: eider zone set %[1]v catalog=producer",
	},
	ReasonCatalogMove: {
		CauseRule, nil,
		"cannot move %v to another catalog: its move from %v to %v is in progress; " +
			"try again after the secondaries have transferred both catalogs",
	},
	ReasonNoZone: {
		CauseNoZone, nil,
		"unknown zone %[1]v; if it was deleted, restore it: eider zone undelete %[1]v; otherwise create it first: eider zone create %[1]v",
	},
	ReasonNotInZone: {CauseNotZone, nil, "cannot change %v: the name is not in zone %v"},
	ReasonNoZoneOf: {
		CauseNoZone, nil, "cannot change %v: no zone of the cluster contains the name; create the zone first: eider zone create %[2]v",
	},
	ReasonBadEach:        {CauseFormat, nil, "cannot apply the change: it has too many independent operations"},
	ReasonNotIndependent: {CauseFormat, nil, "cannot apply %v of %v: the operation needs a change of its own"},
	ReasonLastNS: {
		CauseRule, nil, "cannot remove the last NS record of %v: a zone needs a name server; add another NS record first",
	},
	ReasonGuardSize:  {CauseRule, nil, "cannot set the guard: it has %v bytes, at most %v are allowed"},
	ReasonGuardName:  {CauseGuard, nil, "cannot set the guard %q: the name is too long below %v"},
	ReasonGuardUnmet: {CauseGuard, nil, "cannot set the guard %q: %v has no such record; add one first"},
	ReasonGuardKeeps: {
		CauseGuard, nil,
		"cannot remove the last such record of %[4]v: zone %[1]v has the guard %[2]q, set by %[3]q; " +
			"add another record in the same change, or override the guard with --force",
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
	ReasonNotImport:   {CauseFormat, nil, "cannot apply %v of %v: only zone imports are allowed in this change"},
	ReasonZoneExisted: {CauseExists, nil, "cannot import zone %v: it exists, or was deleted"},
	ReasonImportApex:  {CauseRule, nil, "cannot import zone %v: it needs an SOA and an NS record at its apex"},
	ReasonImportName:  {CauseFormat, nil, "cannot import zone %v: a name has more than %v bytes"},
	ReasonImportOwner: {CauseFormat, nil, "cannot import zone %v: an RRset has two owner names"},
	ReasonImportOrder: {CauseFormat, nil, "cannot import zone %v: its RRsets are not in canonical order"},
	ReasonLocalType:   {CauseFormat, nil, "cannot transfer %v records: other servers do not support the type"},
	ReasonNeedsLevel:  {CauseFormat, nil, "cannot store %v records: they need feature level %v; see: eider cluster upgrade"},
	ReasonViewsUnsigned: {
		CauseRule, nil,
		"cannot add records of views to %[1]v: the zone is signed elsewhere, so they would have no signatures; " +
			"have the cluster sign the zone first: eider zone set %[1]v dnssec=on",
	},
	ReasonNoView:          {CauseRule, nil, "unknown view %[1]q; create it first: eider view set %[1]v PREFIX"},
	ReasonViewCNAME:       {CauseRule, nil, "cannot change %v in view %v: it would have a CNAME and another record there"},
	ReasonViewAddresses:   {CauseRule, nil, "cannot change %v in view %v: it would have a POOL or ALIAS and other addresses there"},
	ReasonNameViews:       {CauseRule, nil, "cannot change %v: it would have records for %v views, at most %v are allowed"},
	ReasonViewSignature:   {CauseFormat, nil, "cannot sign %v in a view: the signatures name no RRset"},
	ReasonOtherSignatures: {CauseFormat, nil, "cannot sign %v %v: the signatures cover another type"},
	ReasonNoViewRRset:     {CauseRule, nil, "cannot sign %v %v in view %v: no such RRset"},
	ReasonLoadWithoutID:   {CauseFormat, nil, "cannot start the load: its id is missing"},
	ReasonLoadOpen:        {CauseExists, nil, "cannot start load %x: it is already open"},
	ReasonNoLoad:          {CauseNoZone, nil, "unknown load %x: it has ended, or %v newer ones have started; load the zone again"},
	ReasonEmptyLoad:       {CauseFormat, nil, "cannot load %v: a %v RRset has no owner or no data"},
	ReasonLoadNotSigned:   {CauseRule, nil, "cannot sign the load of %v: the cluster did not sign the zone when the load started"},
	ReasonCatalogLoad: {
		CauseRule, nil,
		"cannot load %[1]v: this cluster produces the catalog; remove its members, then its role, first: eider zone set %[1]v catalog=",
	},
	ReasonLoadCount:    {CauseRule, nil, "cannot load %v: %v of %v records arrived; load it again"},
	ReasonLoadUnsigned: {CauseRule, nil, "cannot load %v: the cluster has started to sign the zone in the meantime; load it again"},
	ReasonLoadSigned:   {CauseRule, nil, "cannot load %v: the cluster has stopped signing the zone in the meantime; load it again"},
	ReasonLoadSOA:      {CauseRule, nil, "cannot load %v: it needs exactly one SOA record at its apex"},
	ReasonLoadNS:       {CauseRule, nil, "cannot load %v: it needs an NS record at its apex"},
	ReasonOtherLoad:    {CauseNotZone, nil, "cannot add RRsets of %v to the load of %v"},
	ReasonGenerated: {
		CauseRule, nil,
		"cannot set addresses of %[1]v: its %[2]v record generates them; change that record: " +
			"eider record set %[1]v %[2]v %[3]v; or remove it first: eider record remove %[1]v %[2]v",
	},
	ReasonGeneratedNS: {
		CauseRule, nil, "cannot use %v as a name server: its %v record generates changing addresses; give it A and AAAA records",
	},
	ReasonOneMaker: {CauseRule, nil, "cannot add %[2]v %[3]v records to %[1]v: only one is allowed, and it lists all addresses"},
	ReasonOtherMaker: {
		CauseRule, nil, "cannot change %[1]v: its %[2]v record generates its addresses; remove it first: eider record remove %[1]v %[2]v",
	},
	ReasonSecondMaker: {
		CauseRule, nil,
		"cannot add another %[2]v record to %[1]v: it has one, and only one is allowed; replace it: eider record set %[1]v %[2]v %[3]v",
	},
	ReasonBesideCNAME: {
		CauseRule, nil,
		"cannot add the record to %[1]v: the name has a CNAME record, which excludes all others; " +
			"remove it first: eider record remove %[1]v CNAME",
	},
	ReasonMakerDelegated: {CauseRule, nil, "cannot add the %[3]v record to %[2]v: %[1]v is delegated to other servers"},
	ReasonMakerOfNS: {
		CauseRule, nil,
		"cannot generate the addresses of %v: it is a name server of %v and needs permanent ones; give it A and AAAA records",
	},
	ReasonMakerUnsigned: {
		CauseRule, nil,
		"cannot generate addresses in %[1]v: the zone is signed elsewhere, so they would have no signatures; " +
			"have the cluster sign the zone first: eider zone set %[1]v dnssec=on",
	},
	ReasonMakerAndCNAME: {CauseRule, nil, "cannot load %v: it has both %v and CNAME records, but a CNAME excludes all others"},
	ReasonBadRemake:     {CauseFormat, nil, "cannot apply %v: unexpected fields"},
	ReasonBadNote:       {CauseFormat, nil, "cannot apply %v: it needs a type and comments, and allows no flags"},
	ReasonBadComments:   {CauseFormat, nil, "cannot store the comments of %v %v: %v"},
	ReasonNoteSize: {
		CauseRule, nil, "cannot store the comments and disabled records of %v %v: they have %v bytes, at most %v are allowed",
	},
	ReasonBadDisabled:        {CauseRule, nil, "cannot disable records of %v %v: %v"},
	ReasonNoSuchZone:         {CauseNoZone, nil, "unknown zone %v"},
	ReasonBadObserve:         {CauseFormat, nil, "cannot apply %v: it needs a subject and two observations, and allows no other fields"},
	ReasonBadObservation:     {CauseFormat, nil, "cannot store the observation of %q: %v"},
	ReasonObservationChanged: {CauseSetting, nil, "cannot update the observation of %q: it has changed in the meantime"},
	ReasonObservations: {
		CauseRule, nil,
		"cannot store another observation: the cluster has %v already; use fewer health checks, or the same one for more names",
	},
	ReasonAddWithoutData: {CauseFormat, nil, "cannot add %v %v: the data is missing"},
	ReasonSecondRecord: {
		CauseRule, nil,
		"cannot add a record to %[1]v: it would have %[2]v %[3]v records, and only one is allowed; " +
			"replace the existing one: eider record set %[1]v %[3]v TARGET",
	},
	ReasonSecondSOA:         {CauseRule, nil, "cannot set the SOA record of %v: the change has %v, and only one is allowed"},
	ReasonNoSOA:             {CauseRule, nil, "cannot change %v: its SOA record is missing"},
	ReasonRemoveWithoutData: {CauseFormat, nil, "cannot remove %v %v: the data is missing; remove the whole RRset instead"},
	ReasonRemoveSOA:         {CauseRule, nil, "cannot remove the SOA record of %v: a zone needs one; replace it, or delete the zone"},
	ReasonPreWithoutOwner:   {CauseFormat, nil, "cannot check a precondition: the owner name is missing"},
	ReasonNoRRset:           {CauseNXRRset, nil, "precondition failed: %v %v does not exist"},
	ReasonRRsetExists:       {CauseYXRRset, nil, "precondition failed: %v %v exists"},
	ReasonOtherRData:        {CauseNXRRset, nil, "precondition failed: %v %v has other data"},
	ReasonNoName:            {CauseNXDomain, nil, "precondition failed: %v has no records"},
	ReasonNameExists:        {CauseYXDomain, nil, "precondition failed: %v has records"},
	ReasonUnknownPre:        {CauseFormat, nil, "cannot check the precondition: unknown kind %v"},
	ReasonPreZoneExists:     {CauseExists, nil, "precondition failed: zone %v exists"},
	ReasonOtherSerial:       {CauseSerial, nil, "precondition failed: zone %v has serial %v, not %v"},
	ReasonUndeleteNone:      {CauseExists, nil, "cannot restore zone %v: it exists, and no deleted version is stored"},
	ReasonUndeleteExists: {
		CauseExists, nil,
		"cannot restore zone %[1]v: a new zone of that name exists; " +
			"compare it with the last deleted one: eider zone diff %[1]v %[2]v; " +
			"to restore that with its settings and DNSSEC keys, first delete the new zone: eider zone delete %[1]v; " +
			"then run: eider zone undelete --serial=%[2]v %[1]v",
	},
	ReasonNoDeleted: {
		CauseNoZone, nil,
		"cannot restore zone %[1]v: no deleted version is stored; list deleted zones: eider zone list --deleted; " +
			"restore it from a backup: eider restore --zone=%[1]v FILE",
	},
	ReasonNoDeletedSerial: {
		CauseSerial, nil,
		"cannot restore zone %v: no version deleted at serial %v is stored; list deleted zones: eider zone list --deleted",
	},
	ReasonRollbackNoZone: {
		CauseNoZone, nil, "cannot roll back %[1]v: unknown zone; if it was deleted, restore it: eider zone undelete %[1]v",
	},
	ReasonRollbackNew:     {CauseRule, nil, "cannot roll back %v: the same change created its content"},
	ReasonRollbackCatalog: {CauseRule, nil, "cannot roll back %v: this cluster produces the catalog"},
	ReasonNoVersion:       {CauseSerial, nil, "cannot roll back %v: its version with serial %v is no longer stored"},
	ReasonSetRecords:      {CauseRule, nil, "cannot change %v %v: it would have %v records, at most %v are allowed"},
	ReasonSetSize:         {CauseRule, nil, "cannot change %v %v: its %v bytes would not fit in a DNS message"},
	ReasonMetaType:        {CauseRule, nil, "cannot store %v records: it is a meta-type"},
	ReasonSOAOwner:        {CauseRule, nil, "cannot add an SOA record to %[2]v: it belongs at the apex %[1]v"},
	ReasonDSAtApex: {
		CauseRule, nil, "cannot add a DS record to %v: at an apex, it belongs in the parent zone (RFC 4035, section 2.4)",
	},
	ReasonApexCNAME: {
		CauseRule, nil,
		"cannot add a CNAME record to %v: the apex of a zone has other records, which a CNAME excludes; use an ALIAS record",
	},
	ReasonCNAMEBeside: {
		CauseRule, nil,
		"cannot add a CNAME record to %[1]v: the name has other records, which a CNAME excludes; " +
			"remove them first, by type, or all at once including those of views: eider record remove --name %[1]v",
	},
	ReasonBelowNewDNAME: {CauseRule, nil, "cannot add a DNAME record to %v: it would hide the names below"},
	ReasonNSAndDNAME:    {CauseRule, nil, "cannot change %v: below the apex, a name cannot have both NS and DNAME records"},
	ReasonNameTypes:     {CauseRule, nil, "cannot change %v: it has %v types, at most %v are allowed"},
	ReasonBelowDNAME:    {CauseRule, nil, "cannot add %v: the DNAME record of %v hides it"},
	ReasonSignedType:    {CauseFormat, nil, "cannot store the RRSIG record: it covers %v records, which have no signatures"},
	ReasonTTL:           {CauseRule, nil, "invalid TTL %v: the maximum is %v seconds (RFC 2181, section 8)"},
	ReasonSecondary: {
		CauseRule, nil,
		"cannot change %[1]v: it is a secondary zone; change it on its primary, or make it a primary zone: eider zone set %[1]v primaries=",
	},
	ReasonNoSecondary:     {CauseRule, nil, "cannot update %v from its primary: it is no longer a secondary zone"},
	ReasonTransferMissing: {CauseRule, nil, "cannot apply the incremental transfer of %v: it removes records that do not exist here"},
	ReasonTransferSerial:  {CauseSerial, nil, "cannot apply the transfer of %v: its serial %v is not later than %v"},
	ReasonSecondaryLocal: {
		CauseRule, nil,
		"cannot make %[1]v a secondary zone: the first transfer would remove its POOL, ALIAS and view records; " +
			"remove them first, marked `;$` in: eider zone dump %[1]v",
	},
	ReasonBadSetting:         {CauseFormat, nil, "cannot apply %v: it allows no name, no TTL and no flags"},
	ReasonSetCluster:         {CauseRule, nil, "cannot change the cluster id"},
	ReasonSetTrials:          {CauseRule, nil, "cannot change the list of unconfirmed changes directly"},
	ReasonSettingChanged:     {CauseSetting, nil, "cannot change setting %v: it has changed in the meantime"},
	ReasonBadZoneSetting:     {CauseFormat, nil, "cannot apply %v: it needs a number, and allows no zone, no TTL and no flags"},
	ReasonSetNotes:           {CauseRule, nil, "cannot change the id of the comments of a zone"},
	ReasonSetRemovals:        {CauseRule, nil, "cannot change the list of recent removals of a zone"},
	ReasonSignerSetting:      {CauseRule, nil, "cannot change setting %v of a zone: only the signer may set it"},
	ReasonSerialSize:         {CauseFormat, nil, "invalid serial: it has %v bytes, not 4"},
	ReasonZoneSettingChanged: {CauseSetting, nil, "cannot change setting %v of zone %v: it has changed in the meantime"},
	ReasonSignerOp:           {CauseFormat, nil, "cannot apply %v of %v %v by the signer: it is not part of a signing change"},
	ReasonSignerType:         {CauseRule, nil, "cannot change %[2]v records of %[1]v: the cluster signs the zone and generates them"},
	ReasonClusterKey: {
		CauseRule, nil, "cannot change the %v record: the cluster signs %v with its key; to replace the key: eider dnssec roll",
	},
	ReasonClusterKeys: {
		CauseRule, nil,
		"cannot replace the %[2]v records of %[1]v: some are of keys that the cluster signs it with; add and remove the others one by one",
	},
	ReasonBadTouch: {CauseFormat, nil, "cannot apply %v: it needs an apex, and allows no other fields"},
	ReasonSignedViewNone: {
		CauseRule, nil,
		"cannot hide %[3]v in view %[2]v: %[1]v is signed; " +
			"move the name to a zone of its own and restrict queries with `eider acl add --allow query`",
	},
	ReasonSignedViewType: {
		CauseRule, nil, "cannot add %[3]v records to %[2]v only in view %[4]v: %[1]v is signed, so a name has the same types in all views",
	},
	ReasonSignedViewAddress: {
		CauseRule, nil,
		"cannot add %[2]v records to %[3]v only in view %[4]v: " +
			"%[1]v is signed, so a name has the same types in all views; add such an address outside of views first",
	},
	ReasonSigningNoSerial:  {CauseFormat, nil, "cannot apply the signing change: its serial is missing"},
	ReasonSigningNotMoved:  {CauseSerial, nil, "cannot apply the signing change: no change of this entry affects %v"},
	ReasonSigningOp:        {CauseFormat, nil, "cannot apply %v in a signing change"},
	ReasonNotSigning:       {CauseFormat, nil, "cannot apply %v outside a signing change"},
	ReasonSignNoRRset:      {CauseRule, nil, "cannot sign %v %v: no such RRset"},
	ReasonSigningOtherZone: {CauseFormat, nil, "cannot change %v in the signing change of another zone"},
	ReasonTrialTime:        {CauseFormat, nil, "cannot apply the change with confirmation: the time limit is %v"},
	ReasonTrialNoZone:      {CauseRule, nil, "cannot apply the change with confirmation: it affects no zone"},
	ReasonTrialSize: {
		CauseRule, nil, "cannot apply the change with confirmation: it affects too many zones or settings; split it",
	},
	ReasonTrials: {
		CauseRule, nil, "cannot apply the change with confirmation: %v changes are waiting for one; list them: eider confirm --list",
	},
	ReasonTrialContent: {
		CauseRule, nil, "cannot apply the change with confirmation: the old content of %v is too large to be restored",
	},
	ReasonTrialSetting: {CauseRule, nil, "cannot apply the change of %v with confirmation: %v"},
	ReasonViewApexCNAME: {
		CauseRule, nil,
		"cannot add a CNAME record to %v in view %v: the apex of a zone has other records, which a CNAME excludes; use an ALIAS record",
	},
	ReasonViewBelowNewDNAME: {
		CauseRule, nil, "invalid DNAME record of %v in view %v: it hides names below; remove these or the DNAME record",
	},
	ReasonViewBelowDNAME: {CauseRule, nil, "invalid name %v in view %[3]v: the DNAME record of %[2]v hides it; remove one of them"},
	ReasonZoneExists:     {CauseExists, nil, "cannot create zone %v: it already exists"},
	ReasonZoneApex:       {CauseRule, nil, "cannot create zone %v: it needs an SOA and at least one NS record"},
	ReasonCatalogDelete: {
		CauseRule, nil,
		"cannot delete catalog %v: its consumers would delete all members; remove these first: eider zone set MEMBER member=",
	},
	ReasonSettingValues:      {CauseFormat, nil, "cannot set %v values for one setting"},
	ReasonSettingSize:        {CauseFormat, nil, "invalid setting: the value has %v bytes; valid sizes: 1 to %v"},
	ReasonImportTTL:          {CauseRule, nil, "cannot import zone %v: a TTL is over the limit"},
	ReasonImportSOA:          {CauseRule, nil, "cannot import zone %v: it has an SOA record too many"},
	ReasonImportDS:           {CauseRule, nil, "cannot import zone %v: it has a DS record at its apex"},
	ReasonImportSetSize:      {CauseRule, nil, "cannot import zone %v: an RRset is too large"},
	ReasonImportTypes:        {CauseRule, nil, "cannot import zone %v: a name has too many types"},
	ReasonImportCNAME:        {CauseRule, nil, "cannot import zone %v: a name has a CNAME and other records"},
	ReasonImportSecond:       {CauseRule, nil, "cannot import zone %v: a name has more than one CNAME or DNAME record"},
	ReasonImportNSDNAME:      {CauseRule, nil, "cannot import zone %v: a name has NS and DNAME records"},
	ReasonImportDNAME:        {CauseRule, nil, "cannot import zone %v: it has names below a DNAME record"},
	ReasonUnsigned:           {CauseSigning, nil, "cannot sign the zone after the change: the change was not applied; try again"},
	ReasonUnsignedFor:        {CauseSigning, nil, "cannot sign the zone after the change: the change was not applied; try again (%v)"},
	ReasonTrialSigning:       {CauseNone, nil, "signing starts and stops in steps, which cannot be undone automatically"},
	ReasonTrialPrimaries:     {CauseNone, nil, "transfers from its primaries cannot be undone automatically"},
	ReasonTrialCatalog:       {CauseNone, nil, "other servers follow a catalog immediately"},
	ReasonCutShort:           {CauseNone, ErrEncoding, "invalid encoding: it is truncated"},
	ReasonTrailing:           {CauseNone, ErrEncoding, "invalid encoding: %v trailing bytes"},
	ReasonCommentCount:       {CauseNone, ErrEncoding, "invalid encoding: the number of comments is wrong"},
	ReasonOpRecords:          {CauseNone, nil, "an operation has %v records, at most %v are allowed"},
	ReasonOpRData:            {CauseNone, ErrRData, "invalid record: it has %v bytes, at most %v are allowed"},
	ReasonObservationShort:   {CauseNone, ErrEncoding, "invalid observation: it is truncated"},
	ReasonObservationState:   {CauseNone, ErrEncoding, "invalid observation: unknown state or author"},
	ReasonObservationAddress: {CauseNone, ErrEncoding, "invalid observation: invalid address"},
	ReasonObservationOrder:   {CauseNone, ErrEncoding, "invalid observation: the addresses are not sorted, or too many"},
	ReasonObservationEmpty:   {CauseNone, ErrEncoding, "invalid observation: it needs either a state or addresses"},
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
	ReasonNameEmpty:       {CauseNone, ErrName, "invalid name \"\": it is empty; the root is \".\""},
	ReasonNameLabelEmpty:  {CauseNone, ErrName, "invalid name %q: a label is empty"},
	ReasonNameLabelLong:   {CauseNone, ErrName, "invalid name %q: a label has %v bytes, at most %v are allowed"},
	ReasonNameLong:        {CauseNone, ErrName, "invalid name \"%.40s...\": it has more than %v bytes"},
	ReasonNameEscape:      {CauseNone, ErrName, "invalid name %q: bad escape sequence; \\DDD needs three digits up to 255"},
	ReasonWireLabel:       {CauseNone, ErrName, "invalid name in wire format: unknown label type %#02x"},
	ReasonWireEnd:         {CauseNone, ErrName, "invalid name in wire format: it has no end within %v bytes"},
	ReasonSetHeader:       {CauseNone, ErrSet, "invalid encoded RRset: it has only %v bytes"},
	ReasonSetOwner:        {CauseNone, ErrSet, "invalid encoded RRset: the owner name is truncated"},
	ReasonSetOwnerName:    {CauseNone, ErrSet, "invalid encoded RRset: the owner name is invalid"},
	ReasonSetRData:        {CauseNone, ErrSet, "invalid encoded RRset: the data is truncated"},
	ReasonSetTrailing:     {CauseNone, ErrSet, "invalid encoded RRset: %v trailing bytes"},
	ReasonRDataLong:       {CauseNone, ErrRData, "invalid %v record: it has %v bytes, at most %v are allowed"},
	ReasonRDataSize:       {CauseNone, ErrRData, "invalid %v record: it needs %v bytes and has %v"},
	ReasonRDataShort:      {CauseNone, ErrRData, "invalid %v record: it needs at least %v bytes and has %v"},
	ReasonRDataName:       {CauseNone, ErrRData, "invalid %v record: %v"},
	ReasonRDataString:     {CauseNone, ErrRData, "invalid %v record: a character string is truncated"},
	ReasonRDataCut:        {CauseNone, ErrRData, "invalid %v record: it is truncated"},
	ReasonRDataTrailing:   {CauseNone, ErrRData, "invalid %v record: %v trailing bytes"},
	ReasonViewRData:       {CauseNone, ErrRData, "invalid VIEW record"},
	ReasonViewTTL:         {CauseNone, ErrRData, "invalid VIEW record: the TTL is %v, the maximum is %v seconds"},
	ReasonViewNothing:     {CauseNone, ErrRData, "invalid VIEW record: %v has no data"},
	ReasonBadRData:        {CauseNone, ErrRData, "invalid record: %v"},
	ReasonViewSOA:         {CauseNone, nil, "cannot add an SOA record to a view: it is the same in all views"},
	ReasonViewType:        {CauseNone, nil, "cannot add %v records to a view: they are the same in all views"},
	ReasonPoolOption: {
		CauseNone, nil, "invalid POOL: %.40q precedes the health check; begin with check=, for example check=https:/health",
	},
	ReasonPoolElseFirst: {
		CauseNone, nil,
		"invalid POOL: no address precedes else; for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
	},
	ReasonPoolTwice: {CauseNone, nil, "invalid POOL: it has the address %v twice"},
	ReasonPoolEmpty: {
		CauseNone, nil, "invalid POOL: it has no addresses; for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
	},
	ReasonPoolElseLast:  {CauseNone, nil, "invalid POOL: nothing follows the last else; add an address or the word nothing"},
	ReasonPoolAddresses: {CauseNone, nil, "invalid POOL: it has %v addresses, at most %v are allowed"},
	ReasonPoolGroups:    {CauseNone, nil, "invalid POOL: it has %v groups of addresses, at most %v are allowed"},
	ReasonPoolWeight: {
		CauseNone, nil,
		"invalid weight %.20[1]q of %[2]v: valid weights: 0 to %[3]v; with %[2]v*9 and another address*1, nine of ten clients get %[2]v",
	},
	ReasonPoolAddress: {
		CauseNone, nil, "invalid address %.80q; for example: POOL 192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
	},
	ReasonPoolMapped:    {CauseNone, nil, "invalid address %v: it is an IPv4 address; use %v"},
	ReasonPoolLinkLocal: {CauseNone, nil, "invalid address %v: clients cannot reach a link-local address"},
	ReasonPoolMulticast: {CauseNone, nil, "invalid address %v: it is not the address of a single server"},
	ReasonAliasRData:    {CauseNone, ErrRData, "invalid ALIAS record: it needs exactly one name"},
	ReasonPoolText:      {CauseNone, ErrRData, "invalid POOL record %.80q: it must be written as %.80q"},
	ReasonCheckEmpty: {
		CauseNone, nil, "invalid health check: check= has no value; for example check=https:/health or check=tcp:443",
	},
	ReasonCheckTwice: {CauseNone, nil, "invalid health check: it has %v= twice"},
	ReasonCheckPath:  {CauseNone, nil, "invalid health check %.80q: a TCP check has no path; for example check=tcp:443"},
	ReasonCheckServer: {
		CauseNone, nil,
		"invalid health check %.80q: it names a server, but checks go to the addresses of the POOL; " +
			"use check=%v:/health name=www.example.org",
	},
	ReasonCheckKind: {CauseNone, nil, "unknown health check %.40q; valid checks: tcp:PORT, http:/PATH, https:/PATH"},
	ReasonCheckPathText: {
		CauseNone, nil,
		"invalid path of a health check: it has up to %v printable characters without quotes, semicolons and backslashes; " +
			"escape others, for example %%3B",
	},
	ReasonCheckPort:      {CauseNone, nil, "invalid health check %.40q: it needs a port from 1 to 65535; for example check=tcp:443"},
	ReasonCheckTCPOption: {CauseNone, nil, "invalid option %.40q: a TCP check only connects"},
	ReasonCheckName:      {CauseNone, nil, "invalid host name %.80q of a health check; for example name=www.example.org"},
	ReasonCheckStatus:    {CauseNone, nil, "invalid HTTP status %.40q; for example status=200 or status=200-399"},
	ReasonCheckWord: {
		CauseNone, nil, "invalid word of a health check: it has 1 to %v printable characters without quotes, semicolons and backslashes",
	},
	ReasonCheckRedirects: {CauseNone, nil, "invalid number of redirects %.40q: the maximum is %v; for example redirects=3"},
	ReasonCheckEvery:     {CauseNone, nil, "invalid interval %.40q: valid intervals: %v to %v in whole seconds; for example every=10s"},
	ReasonCheckOption: {
		CauseNone, nil, "unknown option %.40q of a health check; valid options: name=, status=, word=, redirects=, every=",
	},
	ReasonGuardJSON:       {CauseNone, nil, "cannot decode the guard of a zone"},
	ReasonGuardEmpty:      {CauseNone, nil, "invalid guard: it has no conditions"},
	ReasonGuardCount:      {CauseNone, nil, "invalid guard: it has more than %v conditions"},
	ReasonGuardPercent:    {CauseNone, nil, "invalid guard: the limit of removals is %v %%; valid limits: 1 to 100 %%"},
	ReasonGuardBy:         {CauseNone, nil, "invalid guard: its author is not printable"},
	ReasonGuardText:       {CauseNone, nil, "invalid guard %.40q: it is not printable"},
	ReasonGuardTypes:      {CauseNone, nil, "invalid guard %.40q: it has %v types; valid numbers: 1 to %v"},
	ReasonMemberJSON:      {CauseNone, nil, "cannot decode the catalog of a zone"},
	ReasonGroupLong:       {CauseNone, nil, "invalid catalog group: it has more than %v bytes"},
	ReasonMemberLabel:     {CauseNone, nil, "invalid catalog member: its label has more than %v bytes"},
	ReasonOriginJSON:      {CauseNone, nil, "cannot decode the origin of a zone"},
	ReasonOriginLabel:     {CauseNone, nil, "invalid catalog member: its label must have 1 to %v bytes"},
	ReasonSerialPolicy:    {CauseNone, nil, "unknown serial policy %.40q; valid policies: %v, %v, %v"},
	ReasonJournalCount:    {CauseNone, nil, "invalid journal limit: %v changes, at most %v are allowed"},
	ReasonJournalAge:      {CauseNone, nil, "invalid journal limit: %v seconds, at most %v are allowed"},
	ReasonJournalBytes:    {CauseNone, nil, "invalid journal limit: %v bytes, at most %v are allowed"},
	ReasonJournalSize:     {CauseNone, ErrEncoding, "invalid journal limits: they have %v bytes"},
	ReasonNoteLong:        {CauseNone, ErrEncoding, "invalid comments and disabled records: they have %v bytes, at most %v are allowed"},
	ReasonCommentsLong:    {CauseNone, nil, "the comments have %v bytes, at most %v are allowed for an RRset"},
	ReasonSubjectKind:     {CauseNone, nil, "invalid subject of an observation %.80q: it is neither an address nor a name"},
	ReasonSubjectText:     {CauseNone, nil, "invalid subject of an observation %.80q: it must be written as %.80q"},
	ReasonImportCut:       {CauseNone, ErrSet, "invalid encoded RRset: it is truncated"},
	ReasonImportLabel:     {CauseNone, ErrName, "invalid owner name %x in an imported zone"},
	ReasonImportCase:      {CauseNone, ErrName, "invalid owner name %x in an imported zone: it is not in lower case"},
	ReasonImportType:      {CauseNone, ErrSet, "cannot import %v records"},
	ReasonImportEmpty:     {CauseNone, ErrSet, "invalid imported RRset: it has no records, or signatures"},
	ReasonImportUnsorted:  {CauseNone, ErrSet, "invalid imported %v RRset: its records are not in canonical order"},
	ReasonDigestAlgorithm: {CauseNone, nil, "unknown zone digest %.40q; valid digests: sha384, sha512"},
	ReasonInvalid:         {CauseFormat, nil, "invalid value"},
	ReasonOwnerID:         {CauseFormat, nil, "invalid owner %q: use at most %v printable ASCII characters without spaces"},
	ReasonLeaseLong:       {CauseRule, nil, "invalid lease of %v seconds: at most %v are allowed"},
	ReasonLeaseType: {
		CauseRule, nil, "cannot give %v %v a lease: the SOA, the NS records of the apex, DNSSEC records and records of views are permanent",
	},
	ReasonLeaseGuard: {
		CauseGuard, nil, "cannot give %v %v a lease: the record is permanent, and zone %v has a guard; to override the guard, use --force",
	},
	ReasonLeaseLoad: {CauseRule, nil, "cannot load %v with a lease: add leased records in smaller changes"},
	ReasonLoadedClaims: {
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
	ReasonNoteConflict: {
		CauseNone, nil,
		"%[1]v has records of others, and %[2]q is limited to its own records; skipped operations: %[3]v; the rest was applied",
	},
	ReasonNoteSharedTTL: {CauseNone, nil, "%v %v keeps its TTL of %v, since the RRset has records of other owners"},
	ReasonNotValidated: {
		CauseSetting, nil,
		"cannot change zone %v: it was signed, or dnssec-validation was enabled, while the change was in progress; try again",
	},
	ReasonLeasesOnly: {
		CauseGuard, nil,
		"cannot leave %[4]v with leased records only: zone %[1]v has the guard %[2]q, set by %[3]q; " +
			"keep a permanent record, or override the guard with --force",
	},
	ReasonLeaseTrial: {
		CauseRule, nil,
		"cannot give %v %v a lease in a change with confirmation: the undo would not make the record permanent again; " +
			"give it the lease in a separate change",
	},
	ReasonLimitedDisable: {
		CauseRule, nil,
		"cannot disable all records of %v %v: disabled records have no owner, and %q is limited to its own records; remove them instead",
	},
	ReasonNamesChanged: {CauseSerial, nil, "cannot restore records of %v: they were changed at the same time; try again"},
	ReasonNoteOtherOwner: {
		CauseNone, nil, "%v %v already exists and belongs to %q, so it keeps that owner and any lease; to take it over: eider owner set",
	},
	ReasonNoteEnabledLease: {CauseNone, nil, "%v %v was disabled and keeps its lease; to make it permanent, add it again"},
	ReasonTypeDenied: {
		CauseOwner, nil, "cannot change %[1]v: no access rule allows %[2]q to write %[3]v records; add one with --type %[3]v",
	},
	ReasonSignedSerial: {
		CauseRule, nil,
		"cannot apply the signatures of zone %v: their serial is not later than %v, " +
			"and a new one would invalidate the signature of the SOA record; sign the zone again with a later serial",
	},
	ReasonSignedReverse: {
		CauseRule, nil,
		"zone %v cannot have reverse=auto while another server signs it: the PTR records would have no signatures; " +
			"set reverse=off, and maintain them at the signer",
	},
	ReasonTokenTime: {
		CauseSerial, nil, "the time of the token is too far from the agreed time, or before that of all other tokens of its principal",
	},
	ReasonTokenReplayed: {CauseExists, nil, "the token was used before"},
	ReasonContextExists: {CauseYXDomain, nil, "the key name %v is in use"},
	ReasonContexts:      {CauseRule, nil, "the cluster has negotiated %v contexts within minutes, which is the limit"},
}
