package record

// adviceToMakeCatalog ends the reasons that apply both to an ordinary zone and to a missing one.
const adviceToMakeCatalog = "if the zone is missing, restore it or run: eider zone create %[1]v --ns invalid catalog=producer; " +
	"otherwise run: eider zone set %[1]v catalog=producer"

// transferTexts has the reasons about secondary zones and catalogs.
var transferTexts = map[ReasonNumber]reasonText{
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
		"cannot change the members of %[1]v: it is not a catalog of this cluster; " + adviceToMakeCatalog,
	},
	ReasonCatalogMove: {
		CauseRule, nil,
		"cannot move %v to another catalog: its move from %v to %v is in progress; " +
			"try again after the secondaries have transferred both catalogs",
	},
	ReasonCatalogLoad: {
		CauseRule, nil,
		"cannot load %[1]v: this cluster produces the catalog; remove its members, then its role, first: eider zone set %[1]v catalog=",
	},
	ReasonRollbackCatalog: {CauseRule, nil, "cannot roll back %v: this cluster produces the catalog"},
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
	ReasonCatalogDelete: {
		CauseRule, nil,
		"cannot delete catalog %v: its consumers would delete all members; remove these first: eider zone set MEMBER member=",
	},
	ReasonFeedRole: {
		CauseRule, nil,
		"cannot add new zones to %[1]v: it is not a catalog of this cluster; " + adviceToMakeCatalog,
	},
	ReasonFeedTaken: {
		CauseRule, nil, "cannot add new zones to %[1]v: they join the catalog %[2]v; end that first: eider zone set %[2]v feed=notify",
	},
	ReasonFeedPrivate: {
		CauseGuard, nil,
		"cannot restrict the queries of %[1]v: the secondaries of the catalog %[2]v serve it to all clients; " +
			"remove it from them first: eider zone set %[1]v member=; if you restrict them, too, use --force",
	},
	ReasonWarnLeftOut: {
		CauseNone, nil, "%[1]v is left out of the catalog %[2]v (%[3]v); to publish it anyway: eider zone set %[1]v member=%[2]v",
	},
	ReasonMemberJSON:  {CauseNone, nil, "cannot decode the catalog of a zone"},
	ReasonGroupLong:   {CauseNone, nil, "invalid catalog group: it has more than %v bytes"},
	ReasonMemberLabel: {CauseNone, nil, "invalid catalog member: its label has more than %v bytes"},
	ReasonOriginJSON:  {CauseNone, nil, "cannot decode the origin of a zone"},
	ReasonOriginLabel: {CauseNone, nil, "invalid catalog member: its label must have 1 to %v bytes"},
}
