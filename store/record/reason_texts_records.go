package record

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
		CauseRule, nil,
		"cannot add a CNAME record to %[1]v: the name has other records, which a CNAME excludes; " +
			"remove them first, by type, or all at once including those of views: eider record remove --name %[1]v",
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
