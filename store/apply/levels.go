package apply

import "github.com/eider-dns/eider/store/record"

// The feature levels from which the rules of the state machine hold. Below its level, a rule must not
// apply, even if it corrects a defect: a node of that release applies the same entries, and both must
// get the same state and results. Package record names the levels that other packages need as well,
// and old_levels.go has the rules that were replaced.
const (
	zoneSettingsLevel      = record.Level2 // zones have settings
	serialJumpLevel        = record.Level3 // a recovery makes serials jump
	keepCatalogLevel       = record.Level3 // a catalog with members cannot be deleted
	outdatedDigestLevel    = record.Level3 // a ZONEMD record that is outdated, or of a zone with too many bytes, is removed
	signingLevel           = record.Level4 // only the signer writes its settings; deleting a zone removes its DS records
	continuedJournalLevel  = record.Level4 // a load or a new zone continues the journal of its name, and dropped diffs leave a gap
	rdataCaseLevel         = record.Level4 // names in rdata keep their case
	revisedTextsLevel      = record.Level4 // refusals no longer have the texts of textsBeforeKept
	sortedLoadLevel        = record.Level4 // sorted RRsets are appended to a load without a lookup
	sourcesLevel           = record.Level5 // POOL and ALIAS exist
	endOfSigningLevel      = record.Level5 // the journal has the signatures that an end of signing removes, or starts again
	jumpPastDateLevel      = record.Level5 // a serial jump also exceeds the serials of the current day
	foreignDSWarningLevel  = record.Level5 // a DS record that matches no key of the signed child causes a warning
	nsSignatureLevel       = record.Level5 // see acceptsNSSignatureFirst
	codedReasonsLevel      = record.Level6 // results hold numbers of reasons, not texts
	checkedViewsLevel      = record.Level6 // each view must stay valid; signed zones adapt views to generated addresses
	noAddressLevel         = record.Level6 // a name with a POOL or an ALIAS exists while it has no address
	maintenanceLevel       = record.Level6 // failovers and the end of leases pass guards and the checks of views
	catalogMoveLevel       = record.Level6 // a member can move to another catalog
	undoneCommentsLevel    = record.Level6 // only at this level, an unconfirmed change stores the comments that it replaces
	limitedWriterLevel     = record.Level7 // the state machine confines a writer to its own records
	linkedDiffsLevel       = record.Level7 // the diffs of one change are linked
	stableTTLLevel         = record.Level7 // an op that states no TTL keeps the present one, and one for absent records changes nothing
	ownedValueLevel        = record.Level7 // owners and leases also cover disabled records, the TTL and the case of names
	externalSignerLevel    = record.Level7 // a zone that another server signs keeps its serial and valid signatures
	childDSWarningLevel    = record.Level7 // a new parent zone warns about the DS records of its children
	leaseRefreshLevel      = record.Level7 // records that are written again keep their signatures
	leasedRemovalsLevel    = record.Level7 // the guard on removals takes leases into account
	revertedSourcesLevel   = record.Level7 // a refused change resets the knowledge whether any POOL or ALIAS exists
	nothingToUnsignLevel   = record.Level8 // dnssec=off leaves an unsigned zone unchanged
	withheldViewsLevel     = record.Level9 // a signed zone withholds the records of a view whose type exists only there
	reversibleNumberLevel  = record.Level9 // only a change that an undo reverses has a number
	largeSigningStateLevel = record.Level9 // the signing state may have 16 KiB
	promotedSerialLevel    = record.Level9 // a signed secondary zone that becomes primary gets a new serial
	revocationEventLevel   = record.Level9 // the history records revoked certificates of nodes

	viewSignaturesLevel = record.Level11 // content that one change restores and retains again keeps the signatures of its views
	contentOriginLevel  = record.Level12 // diffs show which zones auto_zone has created, and which changes were loads
	loadLikeChangeLevel = record.Level12 // a load keeps the addresses of an unresolved ALIAS, and no generated record that ops remove
	keptOwnersLevel     = record.Level12 // OpReplaceRRset with OpIfAbsent adopts no existing record
	storedStatesLevel   = record.Level12 // the order of a load does not matter, and lenient ops accept what earlier levels stored

	retiredDSLevel     = record.Level13 // generated DS records of removed keys are skipped
	foreignParentLevel = record.Level13 // the DS records in a zone of another signer are not the cluster's
	keyTTLWarningLevel = record.Level13 // a TTL that the signer overrides causes a warning
	boundReleaseLevel  = record.Level13 // the release of a catalog ends when its NOTIFY targets change
	keptAddressesLevel = record.Level13 // the addresses of an unresolved ALIAS get its TTL, and return to a view with an undo
	guardedAliasLevel  = record.Level13 // a new ALIAS breaks a guard if its local target lacks the required address

	exemptLeasesLevel  = record.Level14 // the guard on removals ignores RRsets whose records all have an owner and a lease
	sharedRecordsLevel = record.Level14 // a sharing writer may repeat records of others, and its conflicts have their own details

	signedSerialLevel = record.Level15 // a new serial of a zone that another server has signed needs a signature
)
