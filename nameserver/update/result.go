package update

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// A limited key is one whose access rule lets it change only the records that it owns
// (access.Rule.Own). An update of such a key conflicts if it would affect other records. It is then
// skipped, and the other updates of the message still apply. If these have no effect, the store
// refuses the change.

// edeProhibited is the Extended DNS Error for updates that are not applied (RFC 8914 section 4.19).
const edeProhibited = 18

// Stats contains counters of messages since the start of the Server.
type Stats struct {
	Partial   uint64 // of a limited key, answered with NOERROR although updates were skipped
	Conflicts uint64 // of a limited key, refused because updates conflict and the others have no effect
	Protected uint64 // refused because of a guard (a condition that the zone enforces), or of the owner of a record
	Leases    uint64 // answered with a lease
}

type counters struct {
	partial, conflicts, protected, leases atomic.Uint64
}

// Stats returns the current counters.
func (s *Server) Stats() Stats {
	c := &s.counters
	return Stats{Partial: c.partial.Load(), Conflicts: c.conflicts.Load(), Protected: c.protected.Load(), Leases: c.leases.Load()}
}

// replyTo returns the response for the result of the message's change. It also updates the counters
// of Stats and the outcome of the key, and logs why updates were not applied.
func (req *request) replyTo(res *record.Result) []byte {
	code := resultCode(res)
	counters := &req.server.counters
	hasLease := req.message.lease.records != 0
	if res.HasConflict() && !hasLease && req.transfersOwnRecords() {
		code = noError
	}

	// The state machine does not know why an op is denied.
	why := res.Reason
	isDenied := res.HasConflict() && len(req.message.denied) > 0
	if isDenied {
		why = req.message.denied[0].reason.Error()
	}

	if code == refused {
		req.recordRefusal(why)
	} else if code == noError || isPrerequisiteFailure(code) {
		req.recordAcceptance()
	}

	var options []byte
	if code == noError && hasLease {
		counters.leases.Add(1)
		options = req.message.lease.appendOption(options)
	}

	switch {
	case res.HasConflict() && code == noError:
		counters.partial.Add(1)
	case res.HasConflict():
		counters.conflicts.Add(1)
	case code == refused && res.Cause == record.CauseGuard:
		counters.protected.Add(1)
	case code == noError || isPrerequisiteFailure(code):
		return req.reply(code, options...) // needs no explanation
	}

	// Some or all updates were not applied. The log and the client get the reason.
	req.logResult(code, why)

	if res.Status == record.Refused && !isDenied {
		why = record.ParseMessage(why).Detail // the advice is for users of the CLI
	}
	return req.reply(code, req.appendError(options, why)...)
}

// isPrerequisiteFailure reports whether a code is the answer to a prerequisite, which needs no reason.
func isPrerequisiteFailure(code rcode) bool {
	switch code {
	case yxDomain, yxRRset, nxDomain, nxRRset:
		return true
	}
	return false
}

// refusalReply returns the response to a message that is rejected before it becomes a change for the
// cluster. If the message adds an invalid record, the response says what is wrong with that record.
func (req *request) refusalReply(code rcode) []byte {
	if req.message.invalidRecord == nil {
		return req.reply(code)
	}
	return req.reply(code, req.appendError(nil, req.message.invalidRecord.Error())...)
}

// transfersOwnRecords reports whether a rule that limits the client to its own records in the zone
// also allows transfers. Such a client sees the outcome in its next transfer, so replyTo hides a
// conflict from it, unless it asked for a lease: after an error, external-dns would exit, and stop
// maintaining its other records.
func (req *request) transfersOwnRecords() bool {
	return slices.ContainsFunc(req.snapshot.RulesFor(req.client, access.Transfer), func(r access.Rule) bool {
		return r.Limits(req.client, req.message.zone)
	})
}

// appendError appends an Extended DNS Error to the options of a response. Over UDP, it shortens the
// text to the message size that all clients support, and omits the option if not even its start fits.
func (req *request) appendError(options []byte, text string) []byte {
	if req.transport == access.UDP {
		const errorSize = 6 // option code, length and INFO-CODE
		room := message.MinUDP - headerSize - req.message.questionLen - message.OPTSize - len(options) - errorSize - req.signatureSize()
		if room < 0 {
			return options
		}
		text = strings.ToValidUTF8(text[:min(len(text), room)], "")
	}

	return message.AppendOption(options, message.OptionEDE, append(binary.BigEndian.AppendUint16(nil, edeProhibited), text...))
}

// signatureSize returns the size of the TSIG record of the response in bytes.
func (req *request) signatureSize() int {
	if req.sig == nil {
		return 0
	}
	return req.sig.Size()
}
