package record

// changeTexts has the reasons about the form of a change and its preconditions.
var changeTexts = map[ReasonNumber]reasonText{
	ReasonInternal:          {CauseFormat, nil, "cannot apply the change: an internal error occurred; see the log of the node"},
	ReasonOpWithoutOwner:    {CauseFormat, nil, "cannot apply %v: the owner name is missing"},
	ReasonUnknownOp:         {CauseFormat, nil, "cannot apply the change: unknown operation %v"},
	ReasonBadMarker:         {CauseFormat, nil, "cannot apply %v: unexpected fields"},
	ReasonBadEach:           {CauseFormat, nil, "cannot apply the change: it has too many independent operations"},
	ReasonNotIndependent:    {CauseFormat, nil, "cannot apply %v of %v: the operation needs a change of its own"},
	ReasonNeedsLevel:        {CauseFormat, nil, "cannot store %v records: they need feature level %v; see: eider cluster upgrade"},
	ReasonAddWithoutData:    {CauseFormat, nil, "cannot add %v %v: the data is missing"},
	ReasonRemoveWithoutData: {CauseFormat, nil, "cannot remove %v %v: the data is missing; remove the whole RRset instead"},
	ReasonPreWithoutOwner:   {CauseFormat, nil, "cannot check a precondition: the owner name is missing"},
	ReasonNoRRset:           {CauseNXRRset, nil, "precondition failed: %v %v does not exist"},
	ReasonRRsetExists:       {CauseYXRRset, nil, "precondition failed: %v %v exists"},
	ReasonOtherRData:        {CauseNXRRset, nil, "precondition failed: %v %v has other data"},
	ReasonNoName:            {CauseNXDomain, nil, "precondition failed: %v has no records"},
	ReasonNameExists:        {CauseYXDomain, nil, "precondition failed: %v has records"},
	ReasonUnknownPre:        {CauseFormat, nil, "cannot check the precondition: unknown kind %v"},
	ReasonPreZoneExists:     {CauseExists, nil, "precondition failed: zone %v exists"},
	ReasonOtherSerial:       {CauseSerial, nil, "precondition failed: zone %v has serial %v, not %v"},
	ReasonCutShort:          {CauseNone, ErrEncoding, "invalid encoding: it is truncated"},
	ReasonTrailing:          {CauseNone, ErrEncoding, "invalid encoding: %v trailing bytes"},
	ReasonOpRecords:         {CauseNone, nil, "an operation has %v records, at most %v are allowed"},
	ReasonOpRData:           {CauseNone, ErrRData, "invalid record: it has %v bytes, at most %v are allowed"},
	ReasonInvalid:           {CauseFormat, nil, "invalid value"},
	ReasonNamesChanged:      {CauseSerial, nil, "cannot restore records of %v: they were changed at the same time; try again"},
}
