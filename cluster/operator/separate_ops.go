package operator

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A change with the flag Each is a batch of independent ops, each of which has its own outcome. Below
// record.ConditionalEachLevel, such a change cannot have preconditions. separateOps then splits it
// into ordinary changes, and joinResults combines their results as if it had not been split.

// separateOps replaces each change with Each by one change per op. The IDs follow from the original
// one, so that a repeated change is applied only once.
func separateOps(changes []record.Change) ([]record.Change, error) {
	out := make([]record.Change, 0, len(changes))
	for i := range changes {
		c := changes[i]
		if !c.Each {
			out = append(out, c)
			continue
		}

		if err := c.Fits(); err != nil {
			return nil, err
		}
		if c.ID == (record.RequestID{}) {
			c.ID = NewRequestID()
		}

		for j, op := range c.Ops {
			sum := sha256.Sum256(fmt.Appendf(nil, "%x op %d", c.ID, j))
			by := c.Attribution().OfImport(&op)
			single := record.Change{ID: record.RequestID(sum[:len(c.ID)]), By: by.Author, Reason: by.Reason, Ops: []record.Op{op}}

			switch {
			case op.Kind == record.OpZoneImport && len(op.Data) > 0: // becomes a load in one change
				single.Ops = []record.Op{
					record.BeginLoadOp(single.ID, op.Owner).WithFlags(record.OpIfAbsent),
					record.LoadSetsOp(single.ID, op.Owner, op.Data[1:]...),
					record.CommitLoadOp(single.ID, op.Owner, 0),
				}
			case !op.Kind.ChangesRecords():
				return nil, record.NewReason(record.ReasonNotIndependent, op.Kind, op.Owner)
			}
			out = append(out, single)
		}
	}
	return out, nil
}

// joinResults returns one result for each of the original changes. results and err are the outcome
// of proposing the changes that separateOps has made of them. After an error, results may end early.
func joinResults(changes []record.Change, results []record.Result, err error) ([]record.Result, error) {
	out := make([]record.Result, 0, len(changes))
	for i := range changes {
		c := &changes[i]
		switch {
		case c.Each && len(results) >= len(c.Ops):
			out = append(out, joinOps(c.Ops, results))
			results = results[len(c.Ops):]
		case len(results) == 0:
			return out, err
		case c.Each:
			return out, fmt.Errorf("%w: only the first %d of %d ops have a result: %w", ErrUnknown, len(results), len(c.Ops), err)
		default:
			out = append(out, results[0])
			results = results[1:]
		}
	}
	return out, err
}

// joinOps returns the result of a change with Each, given the results of its ops.
func joinOps(ops []record.Op, results []record.Result) record.Result {
	joined := record.Result{Status: record.Unchanged}
	for i := range ops {
		res := results[i]
		if ops[i].Kind == record.OpZoneImport && !ops[i].HasFlag(record.OpIfAbsent) && res.Status == record.Unchanged {
			res.Status = record.Refused
			res.Cause = record.ReasonZoneExisted.Cause()
			res.Reason = record.NewReason(record.ReasonZoneExisted, ops[i].Owner).Error()
		}

		if res.Status == record.OK {
			joined.Status = record.OK
		}
		joined.Index = max(joined.Index, res.Index)
		joined.AddOutcome(i, record.OpOutcome{Status: res.Status, Cause: res.Cause, Reason: res.Reason})

		for _, z := range res.Zones {
			at := slices.IndexFunc(joined.Zones, func(listed record.ZoneSerial) bool { return listed.Zone == z.Zone })
			if at >= 0 {
				joined.Zones[at] = z
			} else if len(joined.Zones) < record.MaxResultZones {
				joined.Zones = append(joined.Zones, z)
			}
		}
	}
	return joined
}
