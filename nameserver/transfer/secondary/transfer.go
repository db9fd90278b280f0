package secondary

import (
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Step is one difference sequence of an IXFR, from serial From to serial To.
type Step struct {
	From, To       uint32
	Removed, Added []rr // without the SOA records
	SOA            rr   // the new one
	octets         int
}

// transferReader processes the records of a transfer in order and detects its format (RFC 1995
// section 4): a single SOA, a whole zone, or differences.
type transferReader struct {
	apex          record.Name
	bounds        draft.Bounds
	reserve       func(octets int) error // reserves memory for a record; nil disables the limit
	incremental   bool                   // the query was IXFR
	currentSerial uint32                 // of the local zone

	count     int
	octets    int
	soa       rr     // the first record
	newSerial uint32 // of soa
	content   *draft.Content
	steps     []Step
	adding    bool // the last step is past its new SOA
	isFull    bool // the records are a whole zone

	skipped      int // number of records outside the zone, which count includes
	firstSkipped record.Name
}

// add processes the next record; done reports whether it was the last one.
func (t *transferReader) add(r *rr) (done bool, err error) {
	defer func() { t.count++ }()
	if t.reserve != nil {
		if err := t.reserve(memoryCost(r.owner, r.data)); err != nil {
			return false, err
		}
	}
	switch {
	case !r.owner.In(t.apex) && t.count > 0 && r.t != record.TypeSOA: // such as the glue that Windows DNS sends
		if t.skipped == 0 {
			t.firstSkipped = r.owner
		}
		t.skipped++
		return false, nil
	case !r.owner.In(t.apex):
		return false, t.errorf("%v is not in the zone", r.owner)
	case r.t.Meta():
		return false, t.errorf("%v at %v is not a data type", r.t, r.owner)
	case r.t == record.TypeSOA && !r.owner.Equal(t.apex):
		return false, t.errorf("SOA below the apex at %v", r.owner)
	case t.count == 0:
		return t.addFirst(r)
	case t.count-t.skipped == 1 && !t.detectFormat(r):
		return false, t.errorf("wrong initial serial, expected %d, or no records between the SOAs", t.currentSerial)
	}
	if t.isFull {
		return t.addFull(r)
	}
	return t.addIncremental(r)
}

// memoryCost returns the memory for a record: its name twice, as it is also a key, its data and the
// overhead.
func memoryCost(owner record.Name, data []byte) int { return 2*len(owner) + len(data) + recordOverhead }

func (t *transferReader) errorf(format string, args ...any) error {
	err := fmt.Errorf("%w: %s", errMessage, fmt.Sprintf(format, args...))
	if t.incremental && !t.isFull {
		return errors.Join(ErrIncrement, err)
	}
	return err
}

func (t *transferReader) addFirst(r *rr) (done bool, err error) {
	soa, ok := record.ParseSOA(r.data)
	if r.t != record.TypeSOA || !ok {
		return false, t.errorf("the first record is %v instead of the SOA", r.t)
	}

	t.soa = *r
	t.newSerial = soa.Serial
	if t.incremental {
		return !record.SerialLess(t.currentSerial, t.newSerial), nil // there is no newer version, and no further record
	}

	t.isFull = true
	t.content = draft.New(t.apex, t.bounds)
	return false, t.content.Add(r.owner, r.t, r.ttl, r.data)
}

// detectFormat determines the format from the second record. It returns false if the record is
// invalid.
func (t *transferReader) detectFormat(r *rr) bool {
	soa, ok := record.ParseSOA(r.data)
	switch {
	case !t.incremental:
		return r.t != record.TypeSOA
	case r.t == record.TypeSOA:
		return ok && soa.Serial == t.currentSerial
	}
	t.isFull = true
	t.content = draft.New(t.apex, t.bounds)
	return t.content.Add(t.soa.owner, t.soa.t, t.soa.ttl, t.soa.data) == nil
}

// sameSOA ignores case, since compression may have replaced names by earlier ones in another case.
func sameSOA(a, b []byte) bool { return record.EqualRData(record.TypeSOA, a, b) }

// addFull processes a record of a whole zone, which ends with the SOA it started with (RFC 5936
// section 2.2).
func (t *transferReader) addFull(r *rr) (done bool, err error) {
	if r.t != record.TypeSOA {
		return false, t.content.Add(r.owner, r.t, r.ttl, r.data)
	}
	if !sameSOA(r.data, t.soa.data) {
		return false, t.errorf("the last SOA differs from the first one")
	}
	return true, nil
}

// addIncremental processes a record of an incremental transfer. Each step consists of the old SOA,
// removed records, the new SOA and added records. The newest SOA follows at the end.
func (t *transferReader) addIncremental(r *rr) (done bool, err error) {
	if r.t != record.TypeSOA {
		return false, t.addChange(r)
	}

	soa, ok := record.ParseSOA(r.data)
	if !ok {
		return false, t.errorf("invalid SOA")
	}

	n := len(t.steps)
	reachedSerial := t.currentSerial
	if n > 0 {
		reachedSerial = t.steps[n-1].To
	}

	switch {
	case n > 0 && !t.adding:
		// This is the new SOA of the current step. In the other cases, no step is open.
		step := &t.steps[n-1]
		if !record.SerialLess(step.From, soa.Serial) || record.SerialLess(t.newSerial, soa.Serial) {
			return false, t.errorf("step from serial %d to %d in a transfer to %d", step.From, soa.Serial, t.newSerial)
		}
		step.To = soa.Serial
		step.SOA = *r
		t.adding = true
		return false, nil
	case n > 0 && reachedSerial == t.newSerial:
		if !sameSOA(r.data, t.soa.data) || !sameSOA(t.steps[n-1].SOA.data, t.soa.data) {
			return false, t.errorf("the last SOA differs from the first one")
		}
		return true, nil
	case soa.Serial != reachedSerial:
		return false, t.errorf("a step starts at serial %d, but the previous one ended at another", soa.Serial)
	case n == maxSteps:
		return false, t.errorf("more than %d steps", maxSteps)
	}

	t.steps = append(t.steps, Step{From: soa.Serial})
	t.adding = false
	return false, nil
}

// addChange processes a removed or added record.
func (t *transferReader) addChange(r *rr) error {
	step := &t.steps[len(t.steps)-1]
	size := len(r.owner) + len(r.data) + 32
	step.octets += size
	t.octets += size
	if t.octets > maxIncrement {
		return t.errorf("differences larger than %d bytes", maxIncrement)
	}
	if t.adding {
		step.Added = append(step.Added, *r)
	} else {
		step.Removed = append(step.Removed, *r)
	}
	return nil
}
