package record

// viewTexts has the reasons about views.
var viewTexts = map[ReasonNumber]reasonText{
	ReasonViewsUnsigned: {
		CauseRule, nil,
		"cannot add records of views to %[1]v: the zone is signed elsewhere, so they would have no signatures; " +
			"have the cluster sign the zone first: eider zone set %[1]v dnssec=on",
	},
	ReasonNoView:        {CauseRule, nil, "unknown view %[1]q; create it first: eider view set %[1]v PREFIX"},
	ReasonViewCNAME:     {CauseRule, nil, "cannot change %v in view %v: it would have a CNAME and another record there"},
	ReasonViewAddresses: {CauseRule, nil, "cannot change %v in view %v: it would have a POOL or ALIAS and other addresses there"},
	ReasonNameViews:     {CauseRule, nil, "cannot change %v: it would have records for %v views, at most %v are allowed"},
	ReasonViewSignature: {CauseFormat, nil, "cannot sign %v in a view: the signatures name no RRset"},
	ReasonNoViewRRset:   {CauseRule, nil, "cannot sign %v %v in view %v: no such RRset"},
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
	ReasonViewApexCNAME: {
		CauseRule, nil,
		"cannot add a CNAME record to %v in view %v: the apex of a zone has other records, which a CNAME excludes; use an ALIAS record",
	},
	ReasonViewBelowNewDNAME: {
		CauseRule, nil, "invalid DNAME record of %v in view %v: it hides names below; remove these or the DNAME record",
	},
	ReasonViewBelowDNAME: {CauseRule, nil, "invalid name %v in view %[3]v: the DNAME record of %[2]v hides it; remove one of them"},
	ReasonViewRData:      {CauseNone, ErrRData, "invalid VIEW record"},
	ReasonViewTTL:        {CauseNone, ErrRData, "invalid VIEW record: the TTL is %v, the maximum is %v seconds"},
	ReasonViewNothing:    {CauseNone, ErrRData, "invalid VIEW record: %v has no data"},
	ReasonViewSOA:        {CauseNone, nil, "cannot add an SOA record to a view: it is the same in all views"},
	ReasonViewType:       {CauseNone, nil, "cannot add %v records to a view: they are the same in all views"},
}
