package record

import (
	"fmt"
	"slices"
)

// Status is the outcome of a change.
type Status uint8

// The outcomes. They are the same on every node.
const (
	OK        Status = iota + 1 // applied
	Unchanged                   // the state was already as requested
	NotFound                    // none of the data to remove existed
	Refused                     // a rule or precondition failed; nothing was applied
	statuses
)

var statusNames = [statuses]string{"", "OK", "UNCHANGED", "NOT-FOUND", "REFUSED"}

func (s Status) String() string {
	if s > 0 && s < statuses {
		return statusNames[s]
	}
	return fmt.Sprintf("status %d", s)
}

// Cause classifies refusals, for example to choose an RCODE.
type Cause uint8

// The causes of refusals. Those of RFC 2136 section 3 have the names of its RCODEs.
const (
	CauseNone       Cause = iota
	CauseRule             // a rule for DNS data: CNAME, apex, limits
	CauseNoZone           // no zone encloses the name (NOTAUTH)
	CauseNotZone          // the name is outside the given zone (NOTZONE)
	CauseYXDomain         // PreNameAbsent failed
	CauseYXRRset          // PreRRsetAbsent failed
	CauseNXDomain         // PreNameExists failed
	CauseNXRRset          // PreRRsetExists or PreRRsetEquals failed
	CauseSerial           // PreSerialIs failed
	CauseExists           // the zone or load exists already
	CauseFormat           // the change is malformed
	CauseSetting          // PreSettingIs or PreZoneSettingIs failed
	CauseSigning          // the zone could not be signed, or not yet; the result is not stored, so the change can be retried
	CauseSignatures       // the change needs too many signatures; use a load instead
	CauseGuard            // a guard of the zone (ZoneGuard), or the owner of a record; OpOverride overrides both
	CauseOwner            // a limited writer (Writer.Limited) addressed records of others; also set if the change was not refused
	CauseKey              // a signing key in the change cannot be decrypted; only in previews, since the releases cannot decode it
	causes
)

// KnownCauses is one more than the last Cause.
const KnownCauses = causes

// ZoneSerial is a zone that a change affected, and its resulting serial.
type ZoneSerial struct {
	Zone   Name
	Serial uint32
}

// Result is the outcome of a change. It is replicated state for as long as its request ID is
// stored.
type Result struct {
	Status   Status
	Cause    Cause
	Index    uint64 // index of the log entry that contains the change
	Zones    []ZoneSerial
	Reason   string      // the reason for a refusal, or a warning; with Coded, it is empty until FormatReasons
	Coded    string      // the encoded reason (EncodeReason) of the state machine, from CorrectedLevel on
	Outcomes []OpOutcome // if Change.Independent is set: the ops with a status other than OK, or with a warning
	Change   uint64      // number of the change in the history, from ChangeNumberLevel on; 0: it has none, or several
}

// WithoutCodes returns a formatted result as clients get it. The encoding has either codes or messages, and
// only the messages have the notes of the node.
func (r Result) WithoutCodes() Result {
	r.Coded = ""
	r.Outcomes = slices.Clone(r.Outcomes)
	for i := range r.Outcomes {
		r.Outcomes[i].Coded = ""
	}
	return r
}

// Refusal is an error that refuses a change before it is proposed. The change gets a Result with
// this cause and reason, and never enters the log.
type Refusal struct {
	Cause  Cause
	Reason string
}

func (r *Refusal) Error() string { return r.Reason }

// MaxReason is the maximum length of a reason in bytes. Longer ones are truncated.
const MaxReason = 400

// MaxResultZones is the maximum number of zones in a Result. Further ones are omitted.
const MaxResultZones = 16
