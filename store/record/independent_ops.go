package record

import (
	"encoding/binary"
	"slices"
)

// A change with [Change.Independent] set combines independent ops on RRsets at the cost of one
// change: one ID, and one serial and diff per zone. The ops are applied in order, and each succeeds
// or fails separately. Its preconditions can only be [PreSettingIs], and apply to all ops.

// MaxIndependentOps is the maximum number of ops in a change with [Change.Independent] set.
const MaxIndependentOps = 1024

// eachMark is added to the encoded number of preconditions if [Change.Independent] is set. No other
// change has that many.
const eachMark = 1 << 15

// preconditionCount returns the encoded number of preconditions.
func (c *Change) preconditionCount() uint16 {
	if c.Independent {
		return eachMark | uint16(len(c.Pre))
	}
	return uint16(len(c.Pre))
}

// cutEachMark is the inverse of preconditionCount for a change in the given version.
func cutEachMark(count uint16, version byte) (preconditions uint16, each bool) {
	switch {
	case count == eachMark: // no preconditions
		each = version >= Level4
	case count > eachMark:
		each = version >= ConditionalIndependentOpsLevel
	}

	if each {
		return count - eachMark, true
	}
	return count, false
}

// hasValidPreconditions reports whether the number of preconditions is below [eachMark], and a
// change of independent ops has only [PreSettingIs].
func (c *Change) hasValidPreconditions() bool {
	isOtherKind := func(p Precondition) bool { return p.Kind != PreSettingIs }
	return len(c.Pre) < eachMark && (!c.Independent || !slices.ContainsFunc(c.Pre, isOtherKind))
}

// OpOutcome is the common outcome of consecutive ops in a change with Independent.
type OpOutcome struct {
	First  int // index of the first op
	Count  int
	Status Status
	Cause  Cause
	Reason string
	Coded  string // the reason in encoded form ([EncodeReason]); if it is set, Reason is empty
}

// hasReason reports whether the outcome has a warning or the reason of a refusal.
func (o *OpOutcome) hasReason() bool { return o.Reason != "" || o.Coded != "" }

// isSameAs reports whether two outcomes differ at most in the ops that they are for.
func (o *OpOutcome) isSameAs(other *OpOutcome) bool {
	hasSameReason := o.Reason == other.Reason && o.Coded == other.Coded
	return o.Status == other.Status && o.Cause == other.Cause && hasSameReason
}

// AddOutcome records the outcome of op i. Ops must be added in order.
func (res *Result) AddOutcome(i int, o OpOutcome) {
	if o.Status == OK && !o.hasReason() {
		return // ForOp assumes this for ops that are not listed
	}

	if n := len(res.Outcomes); n > 0 {
		last := &res.Outcomes[n-1]
		if last.First+last.Count == i && last.isSameAs(&o) {
			last.Count++
			return
		}
	}

	o.First = i
	o.Count = 1
	res.Outcomes = append(res.Outcomes, o)
}

// ForOp returns the result of op i of a change with Independent, as if it had been a separate change.
func (res *Result) ForOp(i int, op *Op) Result {
	if res.Status == Refused {
		return *res // the whole change was refused
	}

	out := Result{Status: OK, Index: res.Index, Reason: res.Reason, Coded: res.Coded}
	if o := res.outcomeOf(i); o != nil {
		out.Status = o.Status
		out.Cause = o.Cause
		if o.hasReason() || o.Status != OK {
			out.Reason = o.Reason
			out.Coded = o.Coded
		}
	}

	if out.Status == OK {
		out.Change = res.Change
	}
	if out.Status != Refused {
		out.Zones = res.zoneOf(op)
	}
	return out
}

// outcomeOf returns the element of res.Outcomes that includes op i, or nil.
func (res *Result) outcomeOf(i int) *OpOutcome {
	at, found := slices.BinarySearchFunc(res.Outcomes, i, func(o OpOutcome, i int) int {
		if i >= o.First && i < o.First+o.Count {
			return 0
		}
		return o.First - i
	})
	if !found {
		return nil
	}
	return &res.Outcomes[at]
}

// zoneOf returns the element of res.Zones that op applied to.
func (res *Result) zoneOf(op *Op) []ZoneSerial {
	if len(res.Zones) < 2 {
		return res.Zones
	}
	z, ok := ZoneFor(zonesOfOp{op, res.Zones}, op.Name, op.Type)
	if !ok {
		return nil
	}
	return res.Zones[z.ID : z.ID+1 : z.ID+1]
}

// zonesOfOp holds the zones that an op may have applied to. The ID of a zone is its index.
type zonesOfOp struct {
	op    *Op
	zones []ZoneSerial
}

// ZoneOf returns the closest zone that encloses name.
func (o zonesOfOp) ZoneOf(name Name) (best Zone, ok bool) {
	for i, z := range o.zones {
		isAllowed := o.op.Zone == "" || o.op.Zone.Equal(z.Zone)
		if !isAllowed || !name.In(z.Zone) {
			continue
		}

		if !ok || len(z.Zone) > len(best.Apex) {
			best = Zone{Apex: z.Zone, ID: uint32(i), Serial: z.Serial}
			ok = true
		}
	}
	return best, ok
}

// outcomeSize is the size of an encoded OpOutcome without its reason, in bytes.
const outcomeSize = 2 + 2 + 1 + 1 + 2

// Slots returns the number of stored results that res counts as, so that many ops with long reasons
// use no more memory than separate changes.
func (res *Result) Slots() uint64 {
	size := 0
	for i := range res.Outcomes {
		size += outcomeSize + len(res.Outcomes[i].Reason) + len(res.Outcomes[i].Coded)
	}
	return 1 + uint64(size/MaxReason)
}

// IsIndependent reports whether an encoded change has [Change.Independent] set. The result is
// arbitrary for invalid input.
func IsIndependent(encoded []byte) bool {
	_, each := countIndependentOps(encoded)
	return each
}

// Outcomes returns the number of outcomes of an encoded change: one per op with Independent, otherwise 1.
func Outcomes(encoded []byte) int {
	if n, each := countIndependentOps(encoded); each {
		return n
	}
	return 1
}

func countIndependentOps(encoded []byte) (n int, each bool) {
	if Level(encoded) < IndependentOpsLevel {
		return 0, false
	}
	r := reader{b: encoded}
	n, each = r.skipToOps()
	return n, each && r.err == nil
}

// MaxResultSize returns the maximum size in bytes of the result of an encoded change.
func MaxResultSize(encoded []byte) int {
	const (
		headerSize = 1 + 1 + 1 + 8 // version, status, cause and index
		zonesSize  = 1 + MaxResultZones*(1+MaxName+4)
		reasonSize = 2 + MaxReason
	)

	size := headerSize + zonesSize + reasonSize
	if IsIndependent(encoded) {
		size += 2 + min(len(encoded)/minOpSize, MaxIndependentOps)*(outcomeSize+MaxReason)
	}
	return size
}

func appendOutcomes(dst []byte, list []OpOutcome, coded bool) []byte {
	if len(list) == 0 {
		return dst
	}
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(list)))
	for i := range list {
		o := &list[i]
		dst = binary.BigEndian.AppendUint16(dst, uint16(o.First))
		dst = binary.BigEndian.AppendUint16(dst, uint16(o.Count))
		dst = append(dst, byte(o.Status), byte(o.Cause))
		dst = appendReason(dst, o.Reason, o.Coded, coded)
	}
	return dst
}

// outcomes reads a nonempty list written by appendOutcomes.
func (r *reader) outcomes(coded bool) []OpOutcome {
	n := int(r.u16())
	if n == 0 || n > min(MaxIndependentOps, len(r.b)/outcomeSize) {
		r.fail("invalid number of op outcomes")
		return nil
	}

	out := make([]OpOutcome, 0, n)
	previousEnd := 0
	for ; n > 0 && r.err == nil; n-- {
		o := OpOutcome{First: int(r.u16()), Count: int(r.u16()), Status: Status(r.u8()), Cause: Cause(r.u8())}
		end := o.First + o.Count
		hasValidRange := o.First >= previousEnd && o.Count > 0 && end <= MaxIndependentOps
		if !hasValidRange || !isKnownOutcome(o.Status, o.Cause) {
			r.fail("invalid op outcome")
		}

		o.Reason, o.Coded = r.reason(coded)
		out = append(out, o)
		previousEnd = end
	}
	return out
}
