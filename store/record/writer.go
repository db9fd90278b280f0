package record

import (
	"encoding/binary"
	"slices"
	"time"
)

// MaxLease is the longest lease.
const MaxLease = 10 * 365 * 24 * time.Hour

// Writer describes how a change affects the owners and leases of records (OpWriter). The zero
// Writer applies to changes without that marker.
//
// A record that the change adds gets the owner ID and the lease, also if it exists without an
// owner. OpAdd without a lease makes a record permanent, unless it completes an OpReplaceRRset. A
// change that removes a record of another owner, or changes its TTL or lease, is refused with
// CauseGuard unless it has OpOverride. A load gives the owner to the records that it adds.
type Writer struct {
	ID OwnerID

	// Limited confines the writer to its own records, and to names that it uses or that have no
	// records of others; records without an owner count as those of others. Removals only affect its
	// own records. The ops on a name with a conflict are skipped, and the others applied
	// (Result.HasConflict).
	Limited bool

	// Grants are the terms of the access rules for the ops of a limited writer.
	Grants Grants

	// Reassign gives the added records the owner ID even if they have another one, which needs
	// OpOverride. They keep their leases, unless Lease is set.
	Reassign bool

	Lease    uint32 // seconds; 0: none
	KeyLease uint32 // for KEY records (RFC 9664); 0: the same as Lease

	// Start is the start of the leases in Unix seconds, by the cluster's agreed time
	// (Change.StartLeases). 0 means the time of the entry.
	Start int64
}

const (
	writerLimited = 1 << iota
	writerReassign
)

// typeKEY is the type of the records that have a lease of their own.
const typeKEY Type = 25

// LeaseOf returns the lease in seconds for records of type t.
func (w *Writer) LeaseOf(t Type) uint32 {
	if t == typeKEY && w.KeyLease != 0 {
		return w.KeyLease
	}
	return w.Lease
}

// Op returns the marker for w.
func (w Writer) Op() Op {
	var flags byte
	if w.Limited {
		flags |= writerLimited
	}
	if w.Reassign {
		flags |= writerReassign
	}

	b := binary.BigEndian.AppendUint32([]byte{flags}, w.Lease)
	b = binary.BigEndian.AppendUint32(b, w.KeyLease)
	b = binary.BigEndian.AppendUint64(b, uint64(w.Start))

	op := Op{Kind: OpWriter, Name: Root, Data: [][]byte{append(b, w.ID...)}}
	if w.Grants != "" {
		op.Data = append(op.Data, []byte(w.Grants))
	}
	return op
}

// maxTime is the last second of the year 9999.
const maxTime = 253402300799

// Writer returns the writer of c, which is zero without an OpWriter. It returns an error if the
// marker is invalid.
func (c *Change) Writer() (Writer, error) {
	op := c.marker(OpWriter)
	if op == nil {
		return Writer{}, nil
	}

	hasGrants := len(op.Data) == 2 && c.Level >= GrantLevel
	if len(op.Data) != 1 && !hasGrants {
		return Writer{}, NewReason(ReasonBadMarker, op.Kind)
	}

	r := reader{b: op.Data[0]}
	flags := r.u8()
	w := Writer{
		Limited:  flags&writerLimited != 0,
		Reassign: flags&writerReassign != 0,
		Lease:    r.u32(),
		KeyLease: r.u32(),
		Start:    int64(r.u64()),
	}
	w.ID = OwnerID(r.b)
	if hasGrants {
		w.Grants = Grants(op.Data[1])
	}

	hasValidFlags := flags&^(writerLimited|writerReassign) == 0
	hasValidStart := w.Start >= 0 && w.Start <= maxTime
	switch {
	case r.err != nil, !hasValidFlags, !hasValidStart:
		return Writer{}, NewReason(ReasonBadMarker, op.Kind)
	case hasGrants && !w.Limited, w.Limited && (w.ID == "" || w.Reassign):
		return Writer{}, NewReason(ReasonBadMarker, op.Kind)
	case !w.ID.Valid():
		return Writer{}, NewReason(ReasonOwnerID, w.ID, MaxOwnerID)
	case time.Duration(max(w.Lease, w.KeyLease))*time.Second > MaxLease:
		return Writer{}, NewReason(ReasonLeaseLong, max(w.Lease, w.KeyLease), uint32(MaxLease/time.Second))
	}
	return w, nil
}

// SetWriter replaces the writer of c. It does not modify the ops that c shares with its copies.
func (c *Change) SetWriter(w Writer) {
	c.Ops = slices.DeleteFunc(slices.Clone(c.Ops), func(op Op) bool { return op.Kind == OpWriter })
	if w != (Writer{}) {
		c.Ops = append(c.Ops, w.Op())
	}
	if w.Grants != "" {
		c.Level = max(c.Level, GrantLevel)
	}
}

// HasLease reports whether c gives records a lease.
func (c *Change) HasLease() bool {
	w, _ := c.Writer()
	return w.Lease|w.KeyLease != 0 || w.Grants.hasLeases()
}

// StartLeases sets the start of the leases of c. It rounds up, so that no lease ends early.
func (c *Change) StartLeases(now time.Time) {
	w, _ := c.Writer()
	if c.HasLease() {
		w.Start = now.Add(time.Second - 1).Unix()
		c.SetWriter(w)
	}
}

// Expire returns the op that removes those records of an RRset whose lease has ended at the time
// now. It has no effect on a lease that was renewed in the meantime.
func Expire(zone, name Name, t Type, now time.Time) Op {
	return Op{Kind: OpExpire, Zone: zone, Name: name, Type: t, Data: [][]byte{binary.BigEndian.AppendUint64(nil, uint64(now.Unix()))}}
}

// HasConflict reports whether ops of a limited writer were skipped; Reason describes them. If the
// other ops have no effect, the change is refused.
func (res *Result) HasConflict() bool { return res.Cause == CauseOwner }
