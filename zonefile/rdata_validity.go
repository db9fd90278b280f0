package zonefile

import (
	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/wire"
)

// Readable reports whether canonical rdata is valid for its type, so that it can be formatted as
// text. Types without a presentation format accept any rdata.
func Readable(t record.Type, data []byte) bool {
	// miekg/dns misreads the D bit of AMTRELAY and parses NXT as NSEC
	if _, known := dns.TypeToRR[uint16(t)]; !known || t == typeAMTRELAY || t == record.Type(dns.TypeNXT) {
		return true
	}
	if len(data) == 0 {
		return t == typeNULL || t == typeAPL
	}
	h := dns.RR_Header{Name: ".", Rrtype: uint16(t), Class: dns.ClassINET, Rdlength: uint16(len(data))}
	_, end, err := dns.UnpackRRWithHeader(h, data, 0)
	return err == nil && end == len(data)
}

// WellFormed reports whether secondaries accept a zone with this rdata.
//
// Deprecated: Use wire.Check, which returns the reason and also checks the owner.
func WellFormed(t record.Type, data []byte) bool { return wire.CheckRData(t, data) == nil }

// checkInterop returns an error if secondaries would reject the record that was parsed last. It is
// not used for removals, so that such records can still be removed.
func (r *rdataParser) checkInterop(owner record.Name, t record.Type, head token) *Error {
	err := wire.CheckOwner(owner, t)
	if err == nil && (r.generic || layoutOf(t) == nil || t == typeSPF) { // the text form of other types is always valid
		err = wire.CheckRData(t, r.wire)
	}
	if err != nil {
		return &Error{Line: head.line, Column: head.column, What: err.Error(), Err: err}
	}
	return nil
}

const (
	typeSPF record.Type = 99
	typeA6  record.Type = 38
	typeDOA record.Type = 259
)
