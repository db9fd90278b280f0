package record

// zoneTexts has the reasons about finding, creating and restoring zones.
var zoneTexts = map[ReasonNumber]reasonText{
	ReasonNoZoneIDs: {CauseRule, nil, "cannot store zone content: all zone ids are in use"},
	ReasonNoZone: {
		CauseNoZone, nil,
		"unknown zone %[1]v; if it was deleted, restore it: eider zone undelete %[1]v; otherwise create it first: eider zone create %[1]v",
	},
	ReasonNotInZone: {CauseNotZone, nil, "cannot change %v: the name is not in zone %v"},
	ReasonNoZoneOf: {
		CauseNoZone, nil, "cannot change %v: no zone of the cluster contains the name; create the zone first: eider zone create %[2]v",
	},
	ReasonNoSuchZone:   {CauseNoZone, nil, "unknown zone %v"},
	ReasonUndeleteNone: {CauseExists, nil, "cannot restore zone %v: it exists, and no deleted version is stored"},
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
	ReasonRollbackNew: {CauseRule, nil, "cannot roll back %v: the same change created its content"},
	ReasonNoVersion:   {CauseSerial, nil, "cannot roll back %v: its version with serial %v is no longer stored"},
	ReasonZoneExists:  {CauseExists, nil, "cannot create zone %v: it already exists"},
	ReasonZoneApex:    {CauseRule, nil, "cannot create zone %v: it needs an SOA and at least one NS record"},
}
