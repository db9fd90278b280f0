package compare

import "cmp"

// Cause is the reason why two replies are considered different.
type Cause string

// Causes that count as differences, because clients get another result.
const (
	Zone          Cause = "zone"
	Rcode         Cause = "rcode"
	Recursion     Cause = "recursion"
	Authority     Cause = "not authoritative"
	Answer        Cause = "answer"
	TTL           Cause = "ttl"
	Referral      Cause = "referral"
	Glue          Cause = "glue"
	Denial        Cause = "denial"
	DenialRecords Cause = "proof"
	Signatures    Cause = "signatures"
	Keys          Cause = "keys"
	Serial        Cause = "serial"
	NoReply       Cause = "no reply"
	Unreadable    Cause = "unreadable"
)

// Causes that do not count: both variants are valid and work for clients.
const (
	PartialAny      Cause = "any"
	AliasFollowed   Cause = "aliases"
	Loop            Cause = "alias loop"
	NoZone          Cause = "no zone"
	OwnSignatures   Cause = "own signatures"
	SerialAhead     Cause = "serial ahead"
	NegativeTTL     Cause = "negative ttl"
	OptionalRecords Cause = "beside the answer"
	Header          Cause = "header"
	OmittedGlue     Cause = "room"
	Unanswered      Cause = "no reply of either"
)

// Label returns the name of the cause in text output. The value of a Cause appears in JSON and must
// not change.
func (c Cause) Label() string { return cmp.Or(labels[c], string(c)) }

var labels = map[Cause]string{
	DenialRecords:   "nsec",
	OptionalRecords: "optional records",
	OmittedGlue:     "omitted glue",
	Unanswered:      "unanswered",
}

// Meaning describes a cause.
type Meaning struct {
	Cause  Cause
	Counts bool // it is a difference; otherwise both variants are valid
	Text   string
}

// Meanings contains all causes in display order.
var Meanings = []Meaning{
	{NoReply, true, "only one server replies, even after retries and over TCP"},
	{Unreadable, true, "a reply is not a valid DNS message"},
	{Recursion, true, "only one server resolves external names for clients"},
	{Zone, true, "only one server has the zone, or the other refuses to answer"},
	{Rcode, true, "different rcodes"},
	{Authority, true, "only one answer is authoritative (AA)"},
	{Answer, true, "different records in the answer"},
	{TTL, true, "the same records with different TTLs"},
	{Referral, true, "different delegations, or only one reply is a referral"},
	{Glue, true, "different or missing glue addresses below the delegation"},
	{Denial, true, "a negative answer has another SOA record, or none"},
	{DenialRecords, true, "the same keys, but different NSEC or NSEC3 records"},
	{Signatures, true, "signatures are missing or expired on one server"},
	{Keys, true, "different keys: the DS records in the parent zone match only one server"},
	{Serial, true, "NEW has a lower serial, so secondaries of OLD would not update from it"},

	{SerialAhead, false, "NEW has a higher serial"},
	{OwnSignatures, false, "each server signs independently: different keys, times, CDS, NSEC or NSEC3"},
	{AliasFollowed, false, "one server follows an alias into another of its zones; resolvers do the same"},
	{Loop, false, "an alias loop is followed a different number of times"},
	{PartialAny, false, "ANY may be answered partially (RFC 8482)"},
	{NoZone, false, "NOT compared, since neither server serves the zone to this address"},
	{Unanswered, false, "neither server replies, even over TCP"},
	{OmittedGlue, false, "one server omits addresses that do not fit over UDP; the replies over TCP are the same"},
	{NegativeTTL, false, "different TTLs of the SOA record in a negative answer"},
	{OptionalRecords, false, "the authority or additional sections differ in records that are not required"},
	{Header, false, "flags that depend on the server, such as RA, or EDNS"},
}

// Meaning returns the description of a cause.
func (c Cause) Meaning() Meaning {
	for _, m := range Meanings {
		if m.Cause == c {
			return m
		}
	}
	return Meaning{Cause: c}
}

// Counts reports whether a cause counts as a difference.
func (c Cause) Counts() bool { return c != "" && c.Meaning().Counts }
