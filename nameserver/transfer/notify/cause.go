package notify

import (
	"fmt"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// Cause is the reason why a secondary does not have the current version of a zone.
type Cause uint8

// Causes according to the last response of the secondary.
const (
	CausePending     Cause = iota // no error is known: a NOTIFY was sent or is about to be
	CauseNoResponse               // no response
	CauseRefused                  // an error, or a response without an SOA
	CauseExpired                  // SERVFAIL, which servers return for expired zones
	CauseOldSerial                // an earlier serial
	CauseNewerSerial              // a later serial, so it ignores this version
	CauseNoKey                    // the TSIG key does not exist or cannot be decrypted on this node
)

var causeTexts = [...]string{
	CausePending:     "on-the-way",
	CauseNoResponse:  "silent",
	CauseRefused:     "refused",
	CauseExpired:     "expired",
	CauseOldSerial:   "old",
	CauseNewerSerial: "ahead",
	CauseNoKey:       "no-key",
}

// String returns the name of the cause, as in JSON and metrics.
func (c Cause) String() string { return causeTexts[c] }

// soaStatus is the last known status of a secondary that is behind.
type soaStatus struct {
	cause      Cause
	rcode      uint8
	portClosed bool  // with CauseNoResponse: the port is closed
	badReply   error // with CauseNoResponse: why the last response was invalid
	hasSerial  bool
	serial     uint32 // valid if hasSerial
}

// classify evaluates the response to an SOA query, given the current serial of the zone. If two
// serials differ by 2^31, neither is earlier (RFC 1982 section 3.2), and no secondary changes from
// one to the other.
func classify(r response, serial uint32) soaStatus {
	status := soaStatus{rcode: r.rcode, hasSerial: r.rcode == 0 && r.hasSOA, serial: r.serial}
	switch {
	case r.rcode == message.ServFail:
		status.cause = CauseExpired
	case !status.hasSerial:
		status.cause = CauseRefused
	case r.serial == serial:
	case record.SerialLess(r.serial, serial):
		status.cause = CauseOldSerial
	default:
		status.cause = CauseNewerSerial
	}
	return status
}

// text returns a description for users.
func (status soaStatus) text(j *job) string {
	switch status.cause {
	case CauseNoResponse:
		bad := status.badReply
		if j != nil && j.badReply != nil {
			bad = j.badReply
		}
		switch {
		case bad != nil:
			return fmt.Sprintf("no valid response; last error: %v", bad)
		case status.portClosed:
			return "no response: the port is closed"
		case j != nil && j.notifiedAt.IsZero():
			return "no response since this node became the leader; the secondary may have the zone"
		}
		return "no response"
	case CauseRefused:
		if status.rcode == 0 {
			return "the response contains no SOA: the secondary does not have the zone"
		}
		return fmt.Sprintf("SOA query refused with %s: the secondary does not have the zone or does not allow the query",
			rcodeText(status.rcode))
	case CauseExpired:
		return "SERVFAIL: the secondary's copy has expired or was never transferred"
	case CauseOldSerial:
		if j != nil && j.notifyRcode != 0 {
			return fmt.Sprintf("outdated serial %d; NOTIFY refused with %s", status.serial, rcodeText(j.notifyRcode))
		}
		return fmt.Sprintf("outdated serial %d", status.serial)
	case CauseNewerSerial:
		return fmt.Sprintf("the secondary has serial %d, which is later than the current one, so it ignores this version", status.serial)
	case CauseNoKey:
		return "the TSIG key does not exist or cannot be decrypted"
	}
	return "a NOTIFY was sent or is about to be sent"
}
