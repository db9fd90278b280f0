package compare

import "github.com/eider-dns/eider/store/record"

// Said is the former name of ReplyText.
//
// Deprecated: use ReplyText.
type Said = ReplyText

// Silence is the former name of NoReply.
//
// Deprecated: Use NoReply.
const Silence = NoReply

// Proof is the former name of DenialRecords.
//
// Deprecated: Use DenialRecords.
const Proof = DenialRecords

// AnyInPart is the former name of PartialAny.
//
// Deprecated: Use PartialAny.
const AnyInPart = PartialAny

// Followed is the former name of AliasFollowed.
//
// Deprecated: Use AliasFollowed.
const Followed = AliasFollowed

// OwnKeys is the former name of OwnSignatures.
//
// Deprecated: Use OwnSignatures.
const OwnKeys = OwnSignatures

// Beside is the former name of OptionalRecords.
//
// Deprecated: Use OptionalRecords.
const Beside = OptionalRecords

// Fits is the former name of OmittedGlue.
//
// Deprecated: Use OmittedGlue.
const Fits = OmittedGlue

// Signed is the former name of DNSSECQuestion.
//
// Deprecated: Use DNSSECQuestion.
func Signed(name record.Name, t uint16) Question { return DNSSECQuestion(name, t) }

// Examples is the former name of MaxExamples.
//
// Deprecated: Use MaxExamples.
const Examples = MaxExamples

// Said is the former name of ReplyTexts.
//
// Deprecated: Use ReplyTexts.
func (d Difference) Said() (old, new ReplyText) { return d.ReplyTexts() }
