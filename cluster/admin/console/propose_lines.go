package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// pendingChange is the change of a line or transaction that has no response yet.
type pendingChange struct {
	author   string
	ops      []record.Op
	notes    []string // warnings about the line, which its response will contain
	setsTTL  bool     // an op changes only a TTL (set_ttl.go)
	response string   // response line; empty until there is a result

	// queuedNotes are the warnings that the QUEUED responses of a transaction contained. The response
	// to COMMIT does not repeat them.
	queuedNotes []string
}

func newPendingChange(author string, ops []record.Op, notes []string) *pendingChange {
	change := &pendingChange{author: author, ops: ops, notes: notes}
	for i := range ops {
		change.setsTTL = change.setsTTL || isTTLChange(&ops[i])
	}
	return change
}

// rrsetKey returns the key of the first op's RRset.
func (p *pendingChange) rrsetKey() string {
	return string(record.AppendTypeKey(p.ops[0].Name.Key(), p.ops[0].Type))
}

// newChange returns a change with a new request ID.
func newChange(author string, ops []record.Op) *record.Change {
	return &record.Change{ID: operator.NewRequestID(), By: author, Ops: ops}
}

// proposePending proposes changes in order and sets their responses. After changes without a
// result, it does not try the rest, which would time out as well and may depend on them.
func (c *Console) proposePending(ctx context.Context, pending []*pendingChange) {
	for len(pending) > 0 {
		groups, remaining := c.groupChanges(pending)
		pending = remaining
		switch err := c.proposeGroups(ctx, groups); operator.OutcomeOf(err) {
		case operator.NotDone:
			changeGroup(pending).respond(formatError(err))
			return
		case operator.Unknown:
			// The remaining lines were never sent, so they are certainly not done, which ErrNoLeader says.
			changeGroup(pending).respond(formatError(fmt.Errorf("%w: the outcome of the preceding lines is unknown", operator.ErrNoLeader)))
			return
		}
	}
}

// changeGroup is a set of lines that are proposed as one change (line_batch.go), or a single line
// or transaction.
type changeGroup []*pendingChange

// groupChanges combines changes where possible. It returns the groups to propose first and the
// changes that must wait for their results.
func (c *Console) groupChanges(pending []*pendingChange) (groups []changeGroup, remaining []*pendingChange) {
	groups = make([]changeGroup, 0, len(pending))
	view := c.Reader()
	if view != nil {
		defer view.Close()
	}

	batcher := newLineBatcher(view)
	for len(pending) > 0 {
		n, signed := batcher.nextBatch(pending)
		groups = append(groups, pending[:n])
		pending = pending[n:]
		if signed {
			break // it may need so many signatures that it must be proposed alone, before the others
		}
	}
	return groups, pending
}

// change returns the change to propose, with a new request ID.
func (g changeGroup) change() *record.Change {
	if len(g) == 1 {
		return newChange(g[0].author, g[0].ops)
	}

	ops := make([]record.Op, len(g))
	for i, pending := range g {
		ops[i] = pending.ops[0]
	}
	c := newChange(g[0].author, ops)
	c.Independent = true // each op succeeds or fails on its own
	return c
}

// proposeGroups proposes groups until each line has a response, or the attempts are used up. It
// returns the error of the groups without a result.
func (c *Console) proposeGroups(ctx context.Context, groups []changeGroup) (err error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout())
	defer cancel()
	lost := record.RetryEach(groups, func(_ int, groups []changeGroup) (retry []changeGroup) {
		retry, err = c.proposeOnce(ctx, groups)
		return retry
	})

	for _, group := range lost {
		for _, pending := range group {
			pending.response = fmt.Sprintf("REFUSED: %s %s is changed too often by others; nothing was done, try again",
				pending.ops[0].Name, pending.ops[0].Type)
		}
	}
	return err
}

// proposeOnce returns the groups that must be proposed again, since the records changed in the
// meantime or the lines must be separated, and the error of the groups without a result.
func (c *Console) proposeOnce(ctx context.Context, groups []changeGroup) (retry []changeGroup, err error) {
	changes, proposed := c.buildChanges(ctx, groups)
	if len(changes) == 0 {
		return nil, nil
	}

	caller := operator.CallerOf(ctx)
	caller.EditsRecords = true
	ctx = operator.WithCaller(ctx, caller)

	// In a node, the Proposer is the deferredProposer of package cluster/node.
	results, err := c.Proposer.Propose(operator.WithLines(ctx, notesOf(proposed)), changes)

	created := createdZones{console: c}
	defer created.close()
	for i, group := range proposed {
		if i >= len(results) || results[i].Status == 0 { // it has no result
			group.respond(formatError(cmp.Or(err, operator.ErrNoResult)))
			continue
		}

		result := &results[i]
		setsTTL := group[0].setsTTL
		switch {
		case setsTTL && result.LostRace(record.BasisRecords):
			retry = append(retry, group)
		case len(group) > 1 && result.Status == record.Refused: // a single line may have caused it
			for j := range group {
				retry = append(retry, group[j:j+1])
			}
		default:
			if setsTTL && result.HasSerialWarning() {
				result.Reason = "" // a new TTL of the SOA record comes without a new serial
			}
			c.setResponses(group, result, &created)
		}
	}
	return retry, err
}

// buildChanges returns the changes to propose; proposed[i] is the group of changes[i]. The groups
// that cannot be proposed get their response here.
func (c *Console) buildChanges(ctx context.Context, groups []changeGroup) (changes []record.Change, proposed []changeGroup) {
	view := c.Reader()
	if view != nil {
		defer view.Close()
	}

	changes = make([]record.Change, 0, len(groups))
	proposed = make([]changeGroup, 0, len(groups))
	for _, group := range groups {
		change := group.change()
		if group[0].setsTTL {
			group[0].response = setTTL(change, view)
			if group[0].response != "" {
				continue
			}
		}

		change.Reason = operator.CallerOf(ctx).Reason
		if tooLarge := change.Fits(); tooLarge != nil { // it must not cause the others to fail
			group.respond(formatError(tooLarge))
			continue
		}

		changes = append(changes, *change)
		proposed = append(proposed, group)
	}
	return changes, proposed
}

// notesOf returns the notes that the lines of groups have before they are proposed.
func notesOf(groups []changeGroup) map[string]bool {
	notes := map[string]bool{}
	for _, group := range groups {
		for _, pending := range group {
			for _, note := range slices.Concat(pending.notes, pending.queuedNotes) {
				notes[note] = true
			}
		}
	}
	return notes
}

// respond sets the same response for all lines.
func (g changeGroup) respond(line string) {
	for _, pending := range g {
		pending.response = line
	}
}

// setResponses sets the responses for the result of a group.
func (c *Console) setResponses(group changeGroup, res *record.Result, created *createdZones) {
	if len(group) == 1 {
		pending := group[0]
		result := OmitAutomaticCatalog(*res, pending.ops, c.Reader)
		pending.response = formatResult(c.explainNoZone(result, pending.ops), append(pending.notes, created.notes(*res, pending.ops)...)...)
		return
	}

	// Consecutive lines often have the same response, which is then formatted only once.
	var lastSerial record.ZoneSerial
	var lastResponse string
	for i, pending := range group {
		result := res.ForOp(i, &pending.ops[0])
		hasNotes := result.Reason != "" || len(pending.notes) > 0
		isReusable := result.Status == record.OK && !hasNotes && len(result.Zones) == 1
		if isReusable && lastResponse != "" && result.Zones[0] == lastSerial {
			pending.response = lastResponse
			continue
		}

		pending.response = formatResult(c.explainNoZone(result, pending.ops), pending.notes...)
		if isReusable {
			lastSerial = result.Zones[0]
			lastResponse = pending.response
		}
	}
}

// createdZones finds the zones that auto_zone created.
type createdZones struct {
	console  *Console
	view     store.Reader         // opened at the first OpZoneEnsure
	reported map[record.Name]bool // apexes that already have a note
}

func (c *createdZones) close() {
	if c.view != nil {
		c.view.Close()
	}
}

// notes returns a note for each zone that a change created. The history of such a zone starts with
// this change.
func (c *createdZones) notes(res record.Result, ops []record.Op) (notes []string) {
	if res.Status != record.OK {
		return nil
	}

	for i := range ops {
		apex := ops[i].Zone
		if ops[i].Kind != record.OpZoneEnsure || c.reported[apex] {
			continue
		}

		if c.view == nil {
			c.view = c.console.Reader()
			if c.view == nil {
				return notes
			}
			c.reported = make(map[record.Name]bool)
		}

		// Only the oldest element of the history is needed.
		for d := range c.view.History(apex) {
			if d.Start && d.Index == res.Index {
				c.reported[apex] = true
				notes = append(notes, createdZoneNote(apex))
			}
			break
		}
	}
	return notes
}
