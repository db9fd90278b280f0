package zonefile

import (
	"bytes"

	"github.com/eider-dns/eider/store/record"
)

// zoneBounds checks that a master file has exactly one SOA and no records outside its zone. The SOA
// may follow other records. To report an earlier out-of-zone record, it remembers those that
// shortened the common suffix of all owners: at most one per label.
type zoneBounds struct {
	apex    record.Name
	soa     []byte // rdata
	soaLine int
	suffix  record.Name // common suffix of all owners before the SOA
	seen    []RR        // the first record, and each that shortened the suffix
}

// check checks a record, whose rdata is in data instead of rr.Data. skip is true for a repeated
// SOA, as at the end of a zone transfer.
func (z *zoneBounds) check(rr *RR, data []byte) (skip bool, parseErr *Error) {
	if z.apex != "" {
		return z.checkAfterSOA(rr, data)
	}
	if rr.Type != record.TypeSOA {
		z.narrow(rr)
		return false, nil
	}

	// This is the SOA, so the records before it can now be checked.
	for _, other := range z.seen {
		if !other.Name.In(rr.Name) {
			at := token{line: other.Line, column: other.Column}
			parseErr := at.errorf("expected a name in the zone %s (the owner of the SOA in line %d), got %s",
				rr.Name, rr.Line, other.Name)
			parseErr.File = other.File
			return false, parseErr
		}
	}

	z.apex = rr.Name
	z.soa = bytes.Clone(data)
	z.soaLine = rr.Line
	z.seen = nil
	return false, nil
}

// checkAfterSOA is check once the apex is known.
func (z *zoneBounds) checkAfterSOA(rr *RR, data []byte) (skip bool, parseErr *Error) {
	at := token{line: rr.Line, column: rr.Column}
	if !rr.Name.In(z.apex) {
		return false, at.errorf("expected a name in the zone %s (the owner of the SOA in line %d), got %s", z.apex, z.soaLine, rr.Name)
	}
	if rr.Type != record.TypeSOA {
		return false, nil
	}

	if rr.Name.Equal(z.apex) && record.EqualRData(rr.Type, data, z.soa) {
		return true, nil
	}
	return false, at.errorf("expected one SOA, got a second one that differs from line %d", z.soaLine)
}

// narrow shortens the common suffix to include the owner of rr.
func (z *zoneBounds) narrow(rr *RR) {
	if z.suffix == "" {
		z.suffix = rr.Name
		z.seen = append(z.seen, *rr)
		return
	}
	if rr.Name.In(z.suffix) {
		return
	}
	for !rr.Name.In(z.suffix) {
		z.suffix = z.suffix.Parent()
	}
	z.seen = append(z.seen, *rr)
}
