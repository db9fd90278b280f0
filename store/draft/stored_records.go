package draft

import (
	"context"
	"slices"
	"sync"

	"github.com/eider-dns/eider/store/record"
)

// A zone may have records that break a rule, since they were stored leniently. A change checks only
// the records that it adds, but a load checks all. A refused load is therefore repeated in the order
// of a change: first the stored records without checks, then the new ones, which are checked against
// them. This is not the first attempt, since the canonical order loads much faster.

// mayBeDueToStored reports whether stored records may have caused the refusal of a load.
func (d *Draft) mayBeDueToStored(res record.Result) bool {
	if d.IsStored == nil || d.Flags&record.OpLenient != 0 {
		return false
	}

	// Refusals without an index, such as for invalid signatures, do not come from the state machine.
	return res.Status == record.Refused && res.Cause == record.CauseRule && res.Index != 0
}

// loadStoredFirst loads the draft, and has only its new records checked.
func (d *Draft) loadStoredFirst(ctx context.Context, sender Sender) (record.Result, error) {
	z := d.zone()
	send := func(add Adder, stored bool, flags uint8) error {
		z.load.pack.flags = flags
		return d.records(func(r Record) error {
			if d.IsStored(r) != stored {
				return nil
			}
			return add(z, r)
		})
	}

	loader := Loader{Sender: sender}
	_ = loader.InParts(ctx, []*Zone{z}, func(add Adder) error { // z gets the same error
		if err := send(add, true, z.recordFlags()|record.OpLenient); err != nil {
			return err
		}
		return send(add, false, z.recordFlags())
	})
	return z.Result, z.Err
}

// storedBefore returns Draft.IsStored for the new content of a difference.
func storedBefore(d *Diff) func(Record) bool {
	added := sync.OnceValue(func() *RecordSet { return recordSetOf(d.Added) })
	removed := sync.OnceValue(func() *RecordSet { return recordSetOf(d.Removed) })
	return func(r Record) bool { // a record with a new TTL is in both
		return !added().Has(r.Name, r.Type, r.Data) || removed().Has(r.Name, r.Type, r.Data)
	}
}

// recordSetOf returns the records and signatures of RRsets.
func recordSetOf(sets []record.RRset) *RecordSet {
	s := new(RecordSet)
	_ = EachRecord(slices.Values(sets), func(r Record) error { // the function never fails
		s.Add(r.Name, r.Type, r.Data)
		return nil
	})
	return s
}
