package reverse

import (
	"context"
	"crypto/rand"
	"errors"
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

	refusals int
	err      error // of the last change that failed
}

// newChange returns the change for edits of a batch. It never affects a record that another writer
// has added or taken over since the edits were planned.
func newChange(apex record.Name, edits []edit) record.Change {
	c := record.Change{
		By:  record.Author(author),
		Pre: []record.Precondition{{Kind: record.PreZoneSettingIs, Owner: apex, Type: record.ZoneReverse, Data: [][]byte{[]byte(Auto)}}},
	}
	// A limited writer could not add a record next to those of other types, such as TXT.
	adds := edits[0].op.Kind == record.OpAdd
	for i := range edits {
		op := edits[i].op
		if c.Ops = append(c.Ops, op); adds {
			c.Pre = append(c.Pre, record.Precondition{Kind: record.PreRRsetAbsent, Zone: apex, Owner: op.Owner, Type: op.Type})
		}
	}
	c.SetWriter(record.Writer{ID: record.OwnerReverse, Limited: !adds})
	_, _ = rand.Read(c.ID[:]) // never fails
	return c
}

// propose proposes edits of a batch, and returns those that failed. It splits a refused change, so
// that one edit does not block the others.
func (m *Maintainer) propose(b *batch, edits []edit) (failed []edit) {
	if b.refusals >= maxRefusals {
		return edits
	}
	ctx, cancel := context.WithTimeout(m.ctx, proposeTimeout)
	results, err := m.options.Propose(ctx, []record.Change{newChange(b.zone.apex, edits)})
	cancel()
	if err != nil {
		b.err, b.refusals = err, maxRefusals
		return edits
	}
	res := results[0]
	if res.Status != record.Refused {
		m.updates.Add(uint64(len(edits)))
		return nil
	}
	b.err = errors.New(res.Reason)
	switch res.Cause {
	case record.CauseSignatures: // a smaller change succeeds
	case record.CauseSetting, record.CauseNoZone, record.CauseSigning: // applies to every part
		b.refusals = maxRefusals
	default:
		b.refusals++
	}
	if len(edits) == 1 {
		return edits
	}
	half := len(edits) / 2
	return append(append(failed, m.propose(b, edits[:half])...), m.propose(b, edits[half:])...)
}
