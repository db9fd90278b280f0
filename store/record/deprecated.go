package record

// Former names of exported identifiers, for other programs.

// ZoneWent is the former name of ZoneRemovals.
//
// Deprecated: Use ZoneRemovals.
const ZoneWent = ZoneRemovals

// SettingPeople is the former name of SettingUsers.
//
// Deprecated: Use SettingUsers.
const SettingPeople = SettingUsers

// SettingPerson is the former name of SettingUser.
//
// Deprecated: Use SettingUser.
const SettingPerson = SettingUser

// MaxPeople is the former name of MaxUsers.
//
// Deprecated: Use MaxUsers.
const MaxPeople = MaxUsers

// Ended is the former name of OpOutcome.
//
// Deprecated: Use OpOutcome.
type Ended = OpOutcome

// Keep is the former name of RequiredRRset.
//
// Deprecated: Use RequiredRRset.
type Keep = RequiredRRset

// OfMap is the former name of IsGeoIPSetting.
//
// Deprecated: Use IsGeoIPSetting.
func OfMap(t Setting) bool { return IsGeoIPSetting(t) }

// OfTrial is the former name of IsUnconfirmedSetting.
//
// Deprecated: Use IsUnconfirmedSetting.
func OfTrial(n Setting) bool { return IsUnconfirmedSetting(n) }

// MostResult is the former name of MaxResultSize.
//
// Deprecated: Use MaxResultSize.
func MostResult(encoded []byte) int { return MaxResultSize(encoded) }

// MayBeInView is the former name of CheckViewType.
//
// Deprecated: Use CheckViewType.
func MayBeInView(t Type) error { return CheckViewType(t) }

// SeenInView is the former name of RRsetsInView.
//
// Deprecated: Use RRsetsInView.
func SeenInView(view string, defaults []RRset, records [][]byte) []RRset {
	return RRsetsInView(view, defaults, records)
}

// InsteadInView is the former name of ViewOverrides.
//
// Deprecated: Use ViewOverrides.
func InsteadInView(view string, defaults, want []RRset) ([][]byte, []RRset) {
	return ViewOverrides(view, defaults, want)
}

// Maker is the former name of IsAddressSource.
//
// Deprecated: Use IsAddressSource.
func (t Type) Maker() bool { return t.IsAddressSource() }

// MadeBy is the former name of IsGenerated.
//
// Deprecated: Use IsGenerated.
func (t Type) MadeBy() bool { return t.IsGenerated() }

// OfSigner is the former name of IsSignerOutput.
//
// Deprecated: Use IsSignerOutput.
func (t Type) OfSigner() bool { return t.IsSignerOutput() }

// OfKeys is the former name of IsKey.
//
// Deprecated: Use IsKey.
func (t Type) OfKeys() bool { return t.IsKey() }

// End is the former name of AddOutcome.
//
// Deprecated: Use AddOutcome.
func (res *Result) End(i int, o OpOutcome) { res.AddOutcome(i, o) }

// Of is the former name of ForOp.
//
// Deprecated: Use ForOp.
func (res *Result) Of(i int, op *Op) Result { return res.ForOp(i, op) }

// Places is the former name of Slots.
//
// Deprecated: Use Slots.
func (res *Result) Places() uint64 { return res.Slots() }

// Said is the former name of UserComments.
//
// Deprecated: Use UserComments.
func (n *Note) Said() []Comment { return n.UserComments() }

// Good is the former name of AcceptsStatus.
//
// Deprecated: Use AcceptsStatus.
func (c *Check) Good(status int) bool { return c.AcceptsStatus(status) }

// Alike is the former name of EqualFold.
//
// Deprecated: Use EqualFold.
func (s Set) Alike(o Set) bool { return s.EqualFold(o) }

// Others is the former name of Equivalents.
//
// Deprecated: Use Equivalents.
func (id RequestID) Others() (same, first RequestID) { return id.Equivalents() }

// Places is the former name of Locations.
//
// Deprecated: Use Locations.
func (v *ClientView) Places() []string { return v.Locations() }

// Placed is the former name of HasLocations.
//
// Deprecated: Use HasLocations.
func (v *ClientView) Placed() bool { return v.HasLocations() }

// Former names of constants.
//
// Deprecated: Use the names on the right.
const (
	OpOverrule           = OpOverride
	OpPulled             = OpTransferred
	SettingLeap          = SettingSerialJump
	ZoneLeap             = ZoneSerialJump
	SettingTrials        = SettingUnconfirmed
	MaxTrials            = MaxUnconfirmed
	MaxTrial             = MaxConfirmTime
	ReasonOneMaker       = ReasonOneSource
	ReasonOtherMaker     = ReasonOtherSource
	ReasonSecondMaker    = ReasonSecondSource
	ReasonMakerDelegated = ReasonSourceDelegated
	ReasonMakerOfNS      = ReasonSourceOfNS
	ReasonMakerUnsigned  = ReasonSourceUnsigned
	ReasonMakerAndCNAME  = ReasonSourceAndCNAME
	ReasonSetTrials      = ReasonSetUnconfirmed
	ReasonTrialTime      = ReasonUnconfirmedTime
	ReasonTrialNoZone    = ReasonUnconfirmedNoZone
	ReasonTrialSize      = ReasonUnconfirmedSize
	ReasonTrialContent   = ReasonUnconfirmedContent
	ReasonTrialSetting   = ReasonUnconfirmedSetting
	ReasonTrialSigning   = ReasonUnconfirmedSigning
	ReasonTrialPrimaries = ReasonUnconfirmedPrimaries
	ReasonTrialCatalog   = ReasonUnconfirmedCatalog
	ReasonNoteTrial      = ReasonNoteUnconfirmed
	ReasonLeaseTrial     = ReasonLeaseUnconfirmed
	ReasonTrials         = ReasonUnconfirmedLimit
)

// TrialZone is the former name of UnconfirmedZone.
//
// Deprecated: Use UnconfirmedZone.
type TrialZone = UnconfirmedZone

// TrialNote is the former name of UnconfirmedNote.
//
// Deprecated: Use UnconfirmedNote.
type TrialNote = UnconfirmedNote

// TrialSetting is the former name of UnconfirmedSetting.
//
// Deprecated: Use UnconfirmedSetting.
type TrialSetting = UnconfirmedSetting

// IsTrialSetting is the former name of IsUnconfirmedSetting.
//
// Deprecated: Use IsUnconfirmedSetting.
func IsTrialSetting(n Setting) bool {
	return IsUnconfirmedSetting(n)
}

// DecodeTrial is the former name of DecodeUnconfirmed.
//
// Deprecated: Use DecodeUnconfirmed.
func DecodeTrial(value []byte) (u Unconfirmed, err error) {
	return DecodeUnconfirmed(value)
}

// TrialID is the former name of UnconfirmedID.
//
// Deprecated: Use UnconfirmedID.
func TrialID(id RequestID) string {
	return UnconfirmedID(id)
}

// TrialBy is the former name of MarkUnconfirmed.
//
// Deprecated: Use MarkUnconfirmed.
func TrialBy(by, id string) string {
	return MarkUnconfirmed(by, id)
}

// CutTrial is the former name of CutUnconfirmed.
//
// Deprecated: Use CutUnconfirmed.
func CutTrial(by string) (author, id string) {
	return CutUnconfirmed(by)
}

// Trial is the former name of Unconfirmed.
//
// Deprecated: Use Unconfirmed.
type Trial = Unconfirmed

// Overrule is the former name of OverrideAllOp.
//
// Deprecated: Use OverrideAllOp.
func Overrule() Op {
	return OverrideAllOp()
}

// Leap is the former name of Jump.
//
// Deprecated: Use Jump.
func (p SerialPolicy) Leap(last uint32, now int64) uint32 {
	return p.Jump(last, now)
}
