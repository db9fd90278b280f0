package update

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A program such as external-dns sends the names of many teams in one message, and repeats it until it
// succeeds. One name that its key may not write must not stop the others. So for a limited key, such an
// op stays in the change with record.Grant.Denied, and the state machine skips its name as a conflict.

// deniedOp is an op that the rules of a limited key do not allow.
type deniedOp struct {
	index  int // in the ops of the message
	reason error
}

// isLimitedKey reports whether the message is signed with a TSIG key that may change only its own records.
func (req *request) isLimitedKey() bool {
	return req.client.Key != "" && req.snapshot.Writer(req.client, req.message.zone).Limited
}

// checkProtectedName returns an error if an op adds records at a name that needs a rule of its own.
func (req *request) checkProtectedName(op *record.Op) error {
	if op.Kind != record.OpAdd || !req.snapshot.ProtectsName(req.client, req.message.zone, op.Name, op.Type) {
		return nil
	}
	return fmt.Errorf("other hosts take their network settings from %v, so adding its %v records needs an access rule "+
		"whose --name is exactly that name", op.Name, op.Type)
}

// markDeniedOps is narrowOps for a limited key. It lists the ops that are not allowed in req.message.denied.
// It returns the reason for a refusal if all names are outside the rules: nothing would be gained by hiding
// that from a client with the wrong key or configuration. One such name suffices unless the client sees the
// outcome in its transfers. Otherwise, an ACME client would wait for a record that was never written.
func (req *request) markDeniedOps() error {
	view := req.server.options.NameView()
	defer view.Close()
	zone, _ := view.Zone(req.message.zone.Key()) // if it was just deleted, the state machine refuses the change

	requested := req.message.ops
	req.message.ops = nil
	isOutsideRules := map[record.Name]bool{}
	for _, op := range requested {
		reason := req.addNarrowed(view, zone.ID, op)
		if reason != nil && !req.transfersOwnRecords() {
			return reason
		}
		if reason != nil {
			isOutsideRules[op.Name.Lower()] = true
			req.message.ops = append(req.message.ops, op)
		} else {
			reason = req.checkProtectedName(&op)
		}

		if reason != nil {
			req.message.denied = append(req.message.denied, deniedOp{len(req.message.ops) - 1, reason})
		}
	}

	isWithinRules := func(op record.Op) bool { return !isOutsideRules[op.Name.Lower()] }
	if len(requested) > 0 && !slices.ContainsFunc(requested, isWithinRules) {
		return req.message.denied[0].reason
	}
	return nil
}
