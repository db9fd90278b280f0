package record

// The feature levels. Nodes of different releases apply the same entries during an upgrade, so the
// state machine changes its behavior only from a new level on. A level is also the version of the
// encoded changes that require it (version.go).
const (
	// Level1 has records, zones, loads and the settings of the cluster.
	Level1 = 1
	// Level2 adds Change.By, and ops and preconditions from OpZoneSetting on.
	Level2 = 2
	// Level3 (release 0.1.0) adds serial jumps and transfers over TLS. Catalogs with members cannot
	// be deleted, an outdated ZONEMD record is removed, and none is generated for a zone with many
	// bytes.
	Level3 = 3
	// Level4 (0.2.0) adds comments, signing and Change.Independent. Names in rdata keep their case,
	// deleted zones are retained, and their DS records are removed.
	Level4 = 4
	// Level5 (0.3.0) adds guards, unconfirmed changes, POOL, ALIAS and views. A serial jump also
	// exceeds the serials of the current day and hour, not only those after the last known one. The
	// journal contains the signatures that are removed when signing ends. A zone that is restored
	// without its previous signatures starts a new history. Later changes in the entry that ends
	// signing count as changes of a signed zone.
	Level5 = 5
	// Level6 (0.4.0) adds owners, leases and validation. Results hold numbers of reasons instead of
	// texts, and the bugs of earlier releases are corrected.
	Level6 = 6
	// Level7 (0.5.0) replaces Change.By with an Attribution, and adds preconditions to Change.Independent.
	// A record is one value with its attributes.
	Level7 = 7
	// Level8 (1.0.0) adds Attribution.Details and events. dnssec=off leaves an unsigned zone unchanged.
	Level8 = 8
	// Level9 (1.1.0) retains the previous version of a zone if a replacement exceeds its journal. Only
	// a change that an undo reverses has a number. View records do not keep leases of a signed zone
	// from ending, and its signing state may have 16 KiB.
	Level9 = 9
	// Level10 (1.2.0) refuses changes that hide a guarded record.
	Level10 = 10
	// Level11 (1.3.0) binds votes to disks, keeps the TTL of the addresses of the nodes, and adds
	// settings that only newer nodes observe.
	Level11 = 11
	// Level12 (1.4.0) lets a majority set the level of a new cluster, and binds absent nodes to no disk.
	Level12 = 12
	// Level13 (1.5.0) extends the signing state with what is known about the DS records at the parent.
	// Generated DS records of removed keys do not return, and the deletion of a zone leaves a parent
	// with the signatures of another signer unchanged. The addresses that an unresolved ALIAS keeps get
	// its TTL, and return to a view with an undo. Guards consider the local target of a new ALIAS.
	Level13 = 13
	// Level14 (1.6.0) leaves RRsets with owners and leases out of the guard on removals. Journals
	// exceed their defaults while there is room, and changes by users are archived when they are dropped.
	// The signing state says whether queries to the parent zone fail.
	Level14 = 14
	// Level15 (1.7.0) makes the grants of a deleted zone dormant, and tells the zones of one name apart.
	// A primary zone that another server has signed gets a new serial only with a signature for it.
	// The history records the account of a zone.
	Level15 = 15
	// Level16 (1.8.0) lets a load into a signed zone keep all generated records. Nodes without certificates
	// authenticate each other.
	Level16 = 16

	latestLevel = Level16
)

// Features of level 4.
const (
	// IndependentOpsLevel is the feature level that [Change.Independent] requires.
	IndependentOpsLevel = Level4
	// CommentsLevel is the feature level that comments and disabled records require.
	CommentsLevel = Level4
	// UndeleteLevel is the feature level from which deleted zones are retained.
	UndeleteLevel = Level4
)

// Features of level 5.
const (
	// ConfirmLevel is the feature level that unconfirmed changes require, like any other option of
	// BEGIN.
	ConfirmLevel = Level5
	// ViewsLevel is the feature level that views require.
	ViewsLevel = Level5
)

// Features of level 6.
const (
	// CorrectedLevel is the feature level from which on the state machine no longer reproduces the bugs
	// of earlier releases.
	CorrectedLevel = Level6
	// ValidationLevel is the feature level that ZoneValidation requires.
	ValidationLevel = Level6
	// OwnerLevel is the feature level that owners and leases require.
	OwnerLevel = Level6
	// AliasAudiencesLevel is the feature level from which the addresses of an ALIAS can differ by
	// view and by the access rules of a zone.
	AliasAudiencesLevel = Level6
)

// Features of level 7.
const (
	// ConditionalIndependentOpsLevel is the feature level that [Change.Independent] with preconditions requires.
	ConditionalIndependentOpsLevel = Level7
	// AttributesLevel is the feature level from which on the history stores the attributes of records.
	AttributesLevel = Level7
	// AttributionLevel is the feature level from which on an Attribution is stored in fields. Below it,
	// the history stores a single text (released_attribution.go).
	AttributionLevel = Level7
	// KeepGeneratedLevel is the feature level from which on a load keeps generated records, and makes
	// the PTR records that it contains manual records.
	KeepGeneratedLevel = Level7
	// GrantLevel is the feature level that Grants require.
	GrantLevel = Level7
	// FirstStatedLevel is the lowest value of Change.Level. Lower levels follow from the content.
	FirstStatedLevel = Level7
	// CredentialsLevel is the feature level from which nodes read MaxCredentials slots of each
	// list, and access rules that list several zones or compare the name of a token.
	CredentialsLevel = Level7
	// PartialOverrideLevel is the feature level from which a change can override only owners or
	// only guards.
	PartialOverrideLevel = Level7
)

// Features of level 8.
const (
	// EventLevel is the feature level from which the history records changes of settings, access and
	// members. Nodes that support it also accept a reason with every request.
	EventLevel = Level8
	// ChangeNumberLevel is the feature level from which a Result has the number of its change.
	ChangeNumberLevel = Level8
	// SignedRestoreLevel is the feature level from which a load that restores the keys of a zone keeps
	// its signatures next to a POOL, an ALIAS or a VIEW, and can be signed in steps while it is open.
	SignedRestoreLevel = Level8
	// UndoLevel is the feature level from which on the history stores the description of an undo apart
	// from its reason (Attribution.Details), and a new serial does not fail NamesUnchanged.
	UndoLevel = Level8
)

// Features of level 9.
const (
	// ConfigLevel is the feature level from which all nodes follow and protect SettingConfig.
	ConfigLevel = Level9
	// RetainReplacedLevel is the feature level from which a replacement that exceeds the journal
	// retains the previous version of the zone.
	RetainReplacedLevel = Level9
	// ReencryptLevel is the feature level that OpReencrypt requires.
	ReencryptLevel = Level9
)

// Features of level 10.
const (
	// HiddenGuardLevel is the feature level from which guards refuse a child zone, delegation or DNAME
	// that hides their record.
	HiddenGuardLevel = Level10
	// CatalogFeedLevel is the feature level of access rules for the members of a catalog, and of
	// catalogs that receive new zones or pass on their NOTIFY targets.
	CatalogFeedLevel = Level10
	// RekeyLevel is the feature level from which all nodes follow the state of a rekey.
	RekeyLevel = Level10
)

// Features of level 11.
const (
	// BoundDiskLevel is the feature level from which Raft's configuration names the disk of each member.
	BoundDiskLevel = Level11
	// ConnectionLevel is the feature level from which the cluster stores its connected secondaries, and
	// all nodes observe ZoneHeld.
	ConnectionLevel = Level11
	// MigratedLevel is the feature level of ZoneMigrated.
	MigratedLevel = Level11
	// AlertsLevel is the feature level that targets of alerts require.
	AlertsLevel = Level11
	// NodesTTLLevel is the feature level from which the addresses of the nodes keep NodesTTL if another
	// writer states a longer TTL, and from which those of OwnerHTTPS get it.
	NodesTTLLevel = Level11
	// UsedSerialLevel is the feature level from which the state machine maintains ZoneUsedSerial.
	UsedSerialLevel = Level11
)

// Features of level 12.
const (
	// VacancyLevel is the feature level from which Raft's configuration can bind a member to no disk.
	VacancyLevel = Level12
)

// Features of level 14.
const (
	// ViewUpdateLevel is the feature level of PreInView, and of access rules for updates into a view.
	ViewUpdateLevel = Level14
	// JournalArchiveLevel is the feature level from which journals exceed the limits that their zones have
	// not set while there is room, and these limits archive the changes by users that they drop.
	JournalArchiveLevel = Level14
)

// Features of level 15.
const (
	// DormantGrantsLevel is the feature level from which the access rules of a deleted zone grant
	// nothing until that zone returns.
	DormantGrantsLevel = Level15
	// OwnershipIfNewLevel is the feature level that OwnershipIfNew and RestoringFor require.
	OwnershipIfNewLevel = Level15
	// ViewKeysLevel is the feature level of views that TSIG keys select.
	ViewKeysLevel = Level15
)

// Features of level 16.
const (
	// SecretProofLevel is the feature level from which nodes without certificates prove that they have the secret.
	SecretProofLevel = Level16
	// LoadKeepLevel is the feature level that OpLoadKeep requires.
	LoadKeepLevel = Level16
)
