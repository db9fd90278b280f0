package endpoint

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A limited caller cannot state the ownership of a record, since its access rules determine that. Its
// records get the lease of the writer, as with the parameter expires, and the state machine shortens
// that lease to the limit of the rules.
//
// A transaction may need another lease for each record. The grant of an op can shorten the writer's lease
// for this op, so records with a lease get ops of their own. For example, to add 192.0.2.2 for an hour
// next to the permanent 192.0.2.1:
//
//	replace www A 192.0.2.1 192.0.2.2     annotate www A (no effect)
//	add www A 192.0.2.2              =>   replace www A 192.0.2.1
//	                                      add www A 192.0.2.2 (one hour)
//	                                      add www A 192.0.2.2 (one hour)

// leasedRecord identifies a record. Its names are in lower case.
type leasedRecord struct {
	rrsetRef
	data string
}

func leasedRecordOf(op *record.Op, data []byte) leasedRecord {
	return leasedRecord{rrsetRef{op.Zone.Lower(), op.Name.Lower(), op.Type}, string(data)}
}

// ownLeases has the leases that a limited caller requests for single records, in seconds. 0 makes a record permanent.
type ownLeases map[leasedRecord]uint32

// RequestLease requests a lease for a record that an op of a limited caller writes; 0 seconds request none.
// The op must name its zone. It returns the limit of the access rules in seconds, or 0 if there is none.
func (c *Call) RequestLease(view store.Reader, op *record.Op, data []byte, seconds uint32) (limit uint32) {
	if c.leases == nil {
		c.leases = ownLeases{}
	}
	c.leases[leasedRecordOf(op, data)] = seconds

	grant := c.Rules(view).Grant(c.AccessIdentity(), op.Zone, op.Name, op.Type)
	return grant.MaxLease(op.Type)
}

// of returns the lease of an op: that of its first record if all of them have one, and otherwise 0. If
// they differ, separate adds the ops that correct them.
func (l ownLeases) of(op *record.Op) (seconds uint32) {
	hasNoLease := func(data []byte) bool { return l[leasedRecordOf(op, data)] == 0 }
	if !op.WritesRecords() || slices.ContainsFunc(op.Data, hasNoLease) {
		return 0
	}
	return l[leasedRecordOf(op, op.Data[0])]
}

// leadingOps returns an op without effect for each op that gives a lease. They must come first, and have
// no lease in their grants: the state machine applies the leases in the grant of the first op of a name to all
// records of the writer there.
func (l ownLeases) leadingOps(ops []record.Op) (leading []record.Op) {
	for i := range ops {
		if op := &ops[i]; l.of(op) != 0 {
			noEffect, _ := record.AnnotateOp(op.Zone, op.Name, op.Type, 0, nil, nil) // only comments can be invalid
			leading = append(leading, noEffect)
		}
	}
	return leading
}

// separate returns ops in which the records with a requested lease are written apart from the others.
func (l ownLeases) separate(view store.Reader, ops []record.Op) (out []record.Op) {
	for _, op := range ops {
		if !op.WritesRecords() {
			out = append(out, op)
			continue
		}
		if first := l.of(&op); first != 0 {
			out = append(out, op)
			out = append(out, l.corrections(&op, first)...)
			continue
		}

		var ended, rest [][]byte
		stored := view.OwnershipsOf(op.Zone, op.Name, op.Type)
		for _, data := range op.Data {
			seconds, isRequested := l[leasedRecordOf(&op, data)]
			_, isStored := stored.Search(op.Type, data)

			// A new record must never be permanent, or a guard would refuse its lease.
			if seconds == 0 || isStored {
				rest = append(rest, data)
			}
			if isRequested && seconds == 0 && isStored {
				ended = append(ended, data)
			}
		}

		// An addition makes a record permanent, but not after a replacement of its RRset.
		if len(ended) > 0 && op.Kind == record.OpReplaceRRset {
			out = append(out, additionLike(&op, ended))
		}
		leased := l.corrections(&op, 0)
		op.Data = rest
		out = append(out, op)
		out = append(out, leased...)
	}
	return out
}

// corrections returns an addition for each record of an op whose requested lease differs from the one that the op gives.
func (l ownLeases) corrections(op *record.Op, given uint32) (additions []record.Op) {
	for _, data := range op.Data {
		if seconds := l[leasedRecordOf(op, data)]; seconds != given {
			additions = append(additions, additionLike(op, [][]byte{data}))
		}
	}
	return additions
}

// additionLike returns an op that adds records to the RRset of another op, and keeps its TTL.
func additionLike(op *record.Op, data [][]byte) record.Op {
	return record.AddOp(op.Zone, op.Name, op.Type, op.TTL, data...).WithFlags(record.OpKeepTTL)
}
