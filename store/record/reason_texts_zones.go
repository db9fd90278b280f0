package record

// zoneTexts has the reasons about finding, creating and restoring zones.
var zoneTexts = map[ReasonNumber]reasonText{
	ReasonNoZoneIDs: {CauseRule, nil, "cannot store zone content: all zone ids are in use"},
	// The name may be a host, which a new zone would take offline.
	ReasonNoZone:    {CauseNoZone, nil, "unknown zone %[1]v; if it was deleted, restore it: eider zone undelete %[1]v"},
	ReasonNotInZone: {CauseNotZone, nil, "cannot change %v: the name is not in zone %v"},
	// Its second argument, the last two labels of the name, is not shown: it may be co.uk or in-addr.arpa.
	ReasonNoZoneOf:     {CauseNoZone, nil, "cannot change %[1]v: no zone of the cluster contains the name; create the zone first"},
	ReasonNoSuchZone:   {CauseNoZone, nil, "unknown zone %v"},
	ReasonUndeleteNone: {CauseExists, nil, "cannot restore zone %v: it exists, and no deleted version is stored"},
	ReasonUndeleteExists: {
		CauseExists, nil,
		"cannot restore zone %[1]v: a new zone of that name exists; " +
			"compare it with the last deleted one: eider zone diff %[1]v %[2]v; " +
			"to restore that with its settings and DNSSEC keys, first delete the new zone: eider zone delete %[1]v; " +
			"then run: eider zone undelete --force=replace --serial=%[2]v %[1]v",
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
	ReasonLimitDropped: {
		CauseRule, nil,
		"cannot create zone %[1]v: it would not get the limit of access rule %[2]v, which is for the deleted zone of that name, " +
			"so rule %[3]v would grant more; add the limiting rule again, or remove it: eider acl remove --force --zone=%[1]v %[2]v",
	},
	ReasonRulesFull: {
		CauseRule, nil,
		"cannot change zone %[1]v: the queries that access rule %[2]v allows need a rule of their own, " +
			"but the limit of %[3]v rules is reached; remove some first",
	},
}

// loadTexts has the reasons about loads and imports.
var loadTexts = map[ReasonNumber]reasonText{
	ReasonNotImport:      {CauseFormat, nil, "cannot apply %v of %v: only zone imports are allowed in this change"},
	ReasonZoneExisted:    {CauseExists, nil, "cannot import zone %v: it exists, or was deleted"},
	ReasonImportApex:     {CauseRule, nil, "cannot import zone %v: it needs an SOA and an NS record at its apex"},
	ReasonImportName:     {CauseFormat, nil, "cannot import zone %v: a name has more than %v bytes"},
	ReasonImportOwner:    {CauseFormat, nil, "cannot import zone %v: an RRset has two owner names"},
	ReasonImportOrder:    {CauseFormat, nil, "cannot import zone %v: its RRsets are not in canonical order"},
	ReasonLoadWithoutID:  {CauseFormat, nil, "cannot start the load: its id is missing"},
	ReasonLoadOpen:       {CauseExists, nil, "cannot start load %x: it is already open"},
	ReasonNoLoad:         {CauseNoZone, nil, "unknown load %x: it has ended, or %v newer ones have started; load the zone again"},
	ReasonEmptyLoad:      {CauseFormat, nil, "cannot load %v: a %v RRset has no owner or no data"},
	ReasonLoadNotSigned:  {CauseRule, nil, "cannot sign the load of %v: the cluster did not sign the zone when the load started"},
	ReasonLoadCount:      {CauseRule, nil, "cannot load %v: %v of %v records arrived; load it again"},
	ReasonLoadUnsigned:   {CauseRule, nil, "cannot load %v: the cluster has started to sign the zone in the meantime; load it again"},
	ReasonLoadSigned:     {CauseRule, nil, "cannot load %v: the cluster has stopped signing the zone in the meantime; load it again"},
	ReasonLoadSOA:        {CauseRule, nil, "cannot load %v: it needs exactly one SOA record at its apex"},
	ReasonLoadNS:         {CauseRule, nil, "cannot load %v: it needs an NS record at its apex"},
	ReasonOtherLoad:      {CauseNotZone, nil, "cannot add RRsets of %v to the load of %v"},
	ReasonImportTTL:      {CauseRule, nil, "cannot import zone %v: a TTL is over the limit"},
	ReasonImportSOA:      {CauseRule, nil, "cannot import zone %v: it has an SOA record too many"},
	ReasonImportDS:       {CauseRule, nil, "cannot import zone %v: it has a DS record at its apex"},
	ReasonImportSetSize:  {CauseRule, nil, "cannot import zone %v: an RRset is too large"},
	ReasonImportTypes:    {CauseRule, nil, "cannot import zone %v: a name has too many types"},
	ReasonImportCNAME:    {CauseRule, nil, "cannot import zone %v: a name has a CNAME and other records"},
	ReasonImportSecond:   {CauseRule, nil, "cannot import zone %v: a name has more than one CNAME or DNAME record"},
	ReasonImportNSDNAME:  {CauseRule, nil, "cannot import zone %v: a name has NS and DNAME records"},
	ReasonImportDNAME:    {CauseRule, nil, "cannot import zone %v: it has names below a DNAME record"},
	ReasonImportCut:      {CauseNone, ErrSet, "invalid encoded RRset: it is truncated"},
	ReasonImportLabel:    {CauseNone, ErrName, "invalid owner name %x in an imported zone"},
	ReasonImportCase:     {CauseNone, ErrName, "invalid owner name %x in an imported zone: it is not in lower case"},
	ReasonImportType:     {CauseNone, ErrSet, "cannot import %v records"},
	ReasonImportEmpty:    {CauseNone, ErrSet, "invalid imported RRset: it has no records, or signatures"},
	ReasonImportUnsorted: {CauseNone, ErrSet, "invalid imported %v RRset: its records are not in canonical order"},
}

// recordTexts has the reasons about names, rdata and the rules of DNS.
var recordTexts = map[ReasonNumber]reasonText{
	ReasonLastNS: {
		CauseRule, nil, "cannot remove the last NS record of %v: a zone needs a name server; add another NS record first",
	},
	ReasonLocalType: {CauseFormat, nil, "cannot transfer %v records: other servers do not support the type"},
	ReasonSecondRecord: {
		CauseRule, nil,
		"cannot add a record to %[1]v: it would have %[2]v %[3]v records, and only one is allowed; " +
			"replace the existing one: eider record set %[1]v %[3]v TARGET",
	},
	ReasonSecondSOA:  {CauseRule, nil, "cannot set the SOA record of %v: the change has %v, and only one is allowed"},
	ReasonNoSOA:      {CauseRule, nil, "cannot change %v: its SOA record is missing"},
	ReasonRemoveSOA:  {CauseRule, nil, "cannot remove the SOA record of %v: a zone needs one; replace it, or delete the zone"},
	ReasonSetRecords: {CauseRule, nil, "cannot change %v %v: it would have %v records, at most %v are allowed"},
	ReasonSetSize:    {CauseRule, nil, "cannot change %v %v: its %v bytes would not fit in a DNS message"},
	ReasonMetaType:   {CauseRule, nil, "cannot store %v records: it is a meta-type"},
	ReasonSOAOwner:   {CauseRule, nil, "cannot add an SOA record to %[2]v: it belongs at the apex %[1]v"},
	ReasonDSAtApex: {
		CauseRule, nil, "cannot add a DS record to %v: at an apex, it belongs in the parent zone (RFC 4035, section 2.4)",
	},
	ReasonApexCNAME: {
		CauseRule, nil,
		"cannot add a CNAME record to %v: the apex of a zone has other records, which a CNAME excludes; use an ALIAS record",
	},
	ReasonCNAMEBeside: {
		CauseRule, nil, "cannot add a CNAME record to %[1]v: the name has other records, which a CNAME excludes",
	},
	ReasonBelowNewDNAME:  {CauseRule, nil, "cannot add a DNAME record to %v: it would hide the names below"},
	ReasonNSAndDNAME:     {CauseRule, nil, "cannot change %v: below the apex, a name cannot have both NS and DNAME records"},
	ReasonNameTypes:      {CauseRule, nil, "cannot change %v: it has %v types, at most %v are allowed"},
	ReasonBelowDNAME:     {CauseRule, nil, "cannot add %v: the DNAME record of %v hides it"},
	ReasonTTL:            {CauseRule, nil, "invalid TTL %v: the maximum is %v seconds (RFC 2181, section 8)"},
	ReasonNameEmpty:      {CauseNone, ErrName, "invalid name \"\": it is empty; the root is \".\""},
	ReasonNameLabelEmpty: {CauseNone, ErrName, "invalid name %q: a label is empty"},
	ReasonNameLabelLong:  {CauseNone, ErrName, "invalid name %q: a label has %v bytes, at most %v are allowed"},
	ReasonNameLong:       {CauseNone, ErrName, "invalid name \"%.40s...\": it has more than %v bytes"},
	ReasonNameEscape:     {CauseNone, ErrName, "invalid name %q: bad escape sequence; \\DDD needs three digits up to 255"},
	ReasonWireLabel:      {CauseNone, ErrName, "invalid name in wire format: unknown label type %#02x"},
	ReasonWireEnd:        {CauseNone, ErrName, "invalid name in wire format: it has no end within %v bytes"},
	ReasonSetHeader:      {CauseNone, ErrSet, "invalid encoded RRset: it has only %v bytes"},
	ReasonSetOwner:       {CauseNone, ErrSet, "invalid encoded RRset: the owner name is truncated"},
	ReasonSetOwnerName:   {CauseNone, ErrSet, "invalid encoded RRset: the owner name is invalid"},
	ReasonSetRData:       {CauseNone, ErrSet, "invalid encoded RRset: the data is truncated"},
	ReasonSetTrailing:    {CauseNone, ErrSet, "invalid encoded RRset: %v trailing bytes"},
	ReasonRDataLong:      {CauseNone, ErrRData, "invalid %v record: it has %v bytes, at most %v are allowed"},
	ReasonRDataSize:      {CauseNone, ErrRData, "invalid %v record: it needs %v bytes and has %v"},
	ReasonRDataShort:     {CauseNone, ErrRData, "invalid %v record: it needs at least %v bytes and has %v"},
	ReasonRDataName:      {CauseNone, ErrRData, "invalid %v record: %v"},
	ReasonRDataString:    {CauseNone, ErrRData, "invalid %v record: a character string is truncated"},
	ReasonRDataCut:       {CauseNone, ErrRData, "invalid %v record: it is truncated"},
	ReasonRDataTrailing:  {CauseNone, ErrRData, "invalid %v record: %v trailing bytes"},
	ReasonBadRData:       {CauseNone, ErrRData, "invalid record: %v"},
}
