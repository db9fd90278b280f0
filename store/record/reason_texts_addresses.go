package record

// addressTexts has the reasons about POOL, ALIAS and health checks.
var addressTexts = map[ReasonNumber]reasonText{
	ReasonGenerated: {
		CauseRule, nil,
		"cannot set addresses of %[1]v: its %[2]v record generates them; change that record: eider record set %[1]v %[2]v %[3]v",
	},
	ReasonGeneratedNS: {
		CauseRule, nil, "cannot use %v as a name server: its %v record generates changing addresses; give it A and AAAA records",
	},
	ReasonOneSource:   {CauseRule, nil, "cannot add %[2]v %[3]v records to %[1]v: only one is allowed, and it lists all addresses"},
	ReasonOtherSource: {CauseRule, nil, "cannot change %[1]v: its %[2]v record generates its addresses"},
	ReasonSecondSource: {
		CauseRule, nil,
		"cannot add another %[2]v record to %[1]v: it has one, and only one is allowed; replace it: eider record set %[1]v %[2]v %[3]v",
	},
	ReasonBesideCNAME:     {CauseRule, nil, "cannot add the record to %[1]v: the name has a CNAME record, which excludes all others"},
	ReasonSourceDelegated: {CauseRule, nil, "cannot add the %[3]v record to %[2]v: %[1]v is delegated to other servers"},
	ReasonSourceOfNS: {
		CauseRule, nil,
		"cannot generate the addresses of %v: it is a name server of %v and needs permanent ones; give it A and AAAA records",
	},
	ReasonSourceUnsigned: {
		CauseRule, nil,
		"cannot generate addresses in %[1]v: the zone is signed elsewhere, so they would have no signatures; " +
			"have the cluster sign the zone first: eider zone set %[1]v dnssec=on",
	},
	ReasonSourceAndCNAME:     {CauseRule, nil, "cannot load %v: it has both %v and CNAME records, but a CNAME excludes all others"},
	ReasonBadRemake:          {CauseFormat, nil, "cannot apply %v: unexpected fields"},
	ReasonBadObserve:         {CauseFormat, nil, "cannot apply %v: it needs a subject and two observations, and allows no other fields"},
	ReasonBadObservation:     {CauseFormat, nil, "cannot store the observation of %q: %v"},
	ReasonObservationChanged: {CauseSetting, nil, "cannot update the observation of %q: it has changed in the meantime"},
	ReasonObservations: {
		CauseRule, nil,
		"cannot store another observation: the cluster has %v already; use fewer health checks, or the same one for more names",
	},
	ReasonObservationShort:   {CauseNone, ErrEncoding, "invalid observation: it is truncated"},
	ReasonObservationState:   {CauseNone, ErrEncoding, "invalid observation: unknown state or author"},
	ReasonObservationAddress: {CauseNone, ErrEncoding, "invalid observation: invalid address"},
	ReasonObservationOrder:   {CauseNone, ErrEncoding, "invalid observation: the addresses are not sorted, or too many"},
	ReasonObservationEmpty:   {CauseNone, ErrEncoding, "invalid observation: it needs either a state or addresses"},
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
	ReasonSubjectKind: {CauseNone, nil, "invalid subject of an observation %.80q: it is neither an address nor a name"},
	ReasonSubjectText: {CauseNone, nil, "invalid subject of an observation %.80q: it must be written as %.80q"},
}

// viewTexts has the reasons about views.
var viewTexts = map[ReasonNumber]reasonText{
	ReasonViewsUnsigned: {
		CauseRule, nil,
		"cannot add records of views to %[1]v: the zone is signed elsewhere, so they would have no signatures; " +
			"have the cluster sign the zone first: eider zone set %[1]v dnssec=on",
	},
	ReasonNoView:    {CauseRule, nil, "unknown view %[1]q; create it first: eider view set %[1]v PREFIX"},
	ReasonViewCNAME: {CauseRule, nil, "cannot change %v in view %v: it would have a CNAME and another record there"},
	ReasonViewAddresses: {
		CauseRule, nil, "cannot change %v in view %v: it would have a POOL or ALIAS and other addresses there; remove one of them first",
	},
	ReasonNameViews:     {CauseRule, nil, "cannot change %v: it would have records for %v views, at most %v are allowed"},
	ReasonViewSignature: {CauseFormat, nil, "cannot sign %v in a view: the signatures name no RRset"},
	ReasonNoViewRRset:   {CauseRule, nil, "cannot sign %v %v in view %v: no such RRset"},
	ReasonSignedViewNone: {
		CauseRule, nil,
		"cannot hide %[3]v in view %[2]v if %[1]v is signed; " +
			"move the name to a zone of its own and restrict queries with `eider acl add --allow query`",
	},
	ReasonSignedViewType: {
		CauseRule, nil,
		"%[2]v cannot have %[3]v records only in view %[4]v: if %[1]v is signed, a name has the same types in all views; " +
			"use only its default types in the view: add a type outside of views first, and remove a type from the views first; " +
			"a name with a CNAME record has no other type",
	},
	ReasonSignedViewAddress: {
		CauseRule, nil,
		"%[3]v cannot have %[2]v records only in view %[4]v: " +
			"if %[1]v is signed, a name has the same types in all views; " +
			"if it has a CNAME record, use one in the view, too; otherwise add such an address outside of views first",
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

	ReasonViewUpdateSigned: {CauseRule, nil, "cannot update view %v of %v: the zone is signed; use a separate zone"},
	ReasonViewUpdateFixed: {
		CauseRule, nil, "cannot update %v in view %v: an update cannot change its %v records there; use a command or the HTTP API",
	},
	ReasonViewUpdateInherited: {CauseRule, nil, "cannot update %v in view %v: the view inherits its default %v records; use another name"},
	ReasonViewUpdateDefaults: {
		CauseRule, nil, "cannot delete %v or give it a CNAME record in view %v: it has default records; use another name",
	},
	ReasonViewUpdateTypes: {CauseRule, nil, "cannot delete %v in view %v: it has records of a type that no access rule allows"},
	ReasonViewUpdateCut:   {CauseRule, nil, "cannot update %v in view %v: its %v record would hide default records; use another name"},
}
