package reverse

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// author identifies the changes in the history.
	author = "reverse=auto"
	// editsPerChange keeps a change below record.MaxChange, even with the longest names.
	editsPerChange = 256
	// maxRefusals is the number of refusals after which a batch is no longer split.
	maxRefusals = 16
	// proposeTimeout is the timeout of a change, which includes an election.
	proposeTimeout = 30 * time.Second
)

// batch contains edits of one zone with the same kind of op. The kinds are separate so that a guard
// against removals delays no new records.
type batch struct {
	zone  *zone
	edits []edit

	applied, failed []edit
	refusals        int
	err             error // of the last change that failed
}

// newChange returns the change for edits of a batch. It never affects a record that another writer
// has added or taken over since the edits were planned.
func newChange(apex record.Name, edits []edit) record.Change {
	c := record.Change{
		By:  record.Author(author),
		Pre: []record.Precondition{record.ZoneSettingIs(apex, record.ZoneReverse, []byte(Auto))},
	}
	// A limited writer could not add a record next to those of other types, such as TXT.
	adds := edits[0].op.Kind == record.OpAdd
	for i := range edits {
		op := edits[i].op
		c.Ops = append(c.Ops, op)
		if adds {
			c.Pre = append(c.Pre, record.Precondition{Kind: record.PreRRsetAbsent, Zone: apex, Name: op.Name, Type: op.Type})
		}
	}
	c.SetWriter(record.Writer{ID: record.OwnerReverse, Limited: !adds})
	_, _ = rand.Read(c.ID[:]) // never fails
	return c
}

// propose proposes edits of a batch, and stores the outcome in it. It splits a refused change, so
// that one edit does not block the others.
func (m *Maintainer) propose(term context.Context, b *batch, edits []edit) {
	switch {
	case b.refusals < maxRefusals && m.proposeOnce(term, b, edits):
		b.applied = append(b.applied, edits...)
	case b.refusals >= maxRefusals || len(edits) == 1:
		b.failed = append(b.failed, edits...)
	default:
		m.propose(term, b, edits[:len(edits)/2])
		m.propose(term, b, edits[len(edits)/2:])
	}
}

// proposeOnce proposes edits as one change, and reports whether it had an effect. A change without
// one counts as refused, so that it is not repeated without a delay.
func (m *Maintainer) proposeOnce(term context.Context, b *batch, edits []edit) bool {
	ctx, cancel := context.WithTimeout(term, proposeTimeout)
	defer cancel()
	results, err := m.options.Propose(ctx, []record.Change{newChange(b.zone.apex, edits)})
	if err != nil {
		b.err = err
		b.refusals = maxRefusals
		return false
	}
	res := &results[0]
	if res.Status == record.OK {
		return true
	}
	b.err = errors.New(cmp.Or(res.Reason, "the change had no effect"))
	switch res.Cause {
	case record.CauseSignatures: // a smaller change succeeds
	case record.CauseSetting, record.CauseNoZone, record.CauseSigning: // applies to every part
		b.refusals = maxRefusals
	default:
		b.refusals++
	}
	return false
}

// The delay before failed edits are tried again doubles from minRetryDelay to maxRetryDelay.
const (
	minRetryDelay = 250 * time.Millisecond
	maxRetryDelay = time.Minute
)

// retryState describes the failed edits of a zone. It is zero if there are none.
type retryState struct {
	addresses map[netip.Addr]bool
	err       error
	since     time.Time // of the first failure
	delay     time.Duration
	due       time.Time
	guard     string // the zone's guard at the last attempt; another one ends the delay
	reported  bool   // a retry has failed too, which rules out a race with another writer
}

// add records failed edits.
func (r *retryState) add(edits []edit, err error, guard []byte, now time.Time) {
	if r.addresses == nil {
		*r = retryState{
			addresses: map[netip.Addr]bool{},
			since:     now,
			delay:     minRetryDelay,
			due:       now.Add(minRetryDelay),
			guard:     string(guard),
		}
	}
	r.err = err
	for i := range edits {
		r.addresses[edits[i].addr] = true
	}
}

// resolve records that an address needs no retry.
func (r *retryState) resolve(addr netip.Addr) {
	delete(r.addresses, addr)
	if len(r.addresses) == 0 {
		*r = retryState{}
	}
}

// start reports whether a retry is due, and if so schedules the next one.
func (r *retryState) start(guard []byte, now time.Time) bool {
	if now.Before(r.due) && string(guard) == r.guard {
		return false
	}
	r.delay = min(2*r.delay, maxRetryDelay)
	r.due = now.Add(r.delay)
	r.guard = string(guard)
	return true
}
