// Package interop checks whether BIND, Knot DNS, NSD and PowerDNS accept a record in wire form.
//
// A secondary that rejects one record of a transfer rejects the whole zone, so input lines, zone
// files, dynamic updates and the HTTP API all call Check. Valid records that only PowerDNS rejects
// are accepted with the warning of CheckPowerDNS. Records that are already stored or transferred
// from a primary are served unchecked.
package interop

import (
	"cmp"
	"encoding/base32"
	"fmt"
	"maps"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Error describes why secondaries would reject a record.
type Error struct {
	Type     string // mnemonic
	Expected string // what was expected, and what was found
	Rule     string // RFC section

	Broken       bool // the rdata is too short or too long to be parsed
	onlyPowerDNS bool // only PowerDNS rejects the record
}

func (e *Error) Error() string {
	if e.onlyPowerDNS {
		return fmt.Sprintf("a PowerDNS secondary would reject the whole zone because of this record: it expects %s (%s, %s)",
			e.Expected, e.Type, e.Rule)
	}
	return fmt.Sprintf("expected %s (%s, %s); other servers would reject the whole zone because of this record", e.Expected, e.Type, e.Rule)
}

// Unwrap returns record.ErrRData.
func (e *Error) Unwrap() error { return record.ErrRData }

// rule lists the rdata fields of a type in order. The steps must consume all of the rdata.
type rule struct {
	name    string
	section string // RFC section
	steps   []step
}

// step checks a field at the start of b and returns the remaining bytes. CheckRData fills in the
// Type and the default Rule of the error.
type step func(b []byte) (rest []byte, f *Error)

func expected(format string, args ...any) *Error {
	return &Error{Expected: fmt.Sprintf(format, args...)}
}

// malformed is like expected, for rdata that cannot be parsed.
func malformed(format string, args ...any) *Error {
	return &Error{Expected: fmt.Sprintf(format, args...), Broken: true}
}

// Check returns an *Error if NSD, Knot DNS or BIND would reject the record. rdata must be
// uncompressed, but need not be canonical. Unknown types may have any rdata (RFC 3597).
func Check(owner record.Name, t record.Type, rdata []byte) error {
	if err := CheckOwner(owner, t); err != nil {
		return err
	}
	return CheckRData(t, rdata)
}

// CheckRData is like Check, but ignores the owner.
func CheckRData(t record.Type, rdata []byte) error {
	r, ok := rules[t]
	if !ok {
		return nil
	}
	rest := rdata
	f := (*Error)(nil)
	for _, s := range r.steps {
		rest, f = s(rest)
		if f != nil {
			break
		}
	}
	if f == nil && len(rest) > 0 {
		f = malformed("no data after the last field, got %d extra bytes", len(rest))
	}
	if f == nil {
		return nil
	}
	f.Type = r.name
	f.Rule = cmp.Or(f.Rule, r.section)
	return f
}

// rules covers all types that at least one of these servers validates.
var rules = mergeRules(addressRules, nameRules, serviceRules, securityRules)

func mergeRules(tables ...map[record.Type]rule) map[record.Type]rule {
	all := map[record.Type]rule{}
	for _, table := range tables {
		maps.Copy(all, table)
	}
	return all
}

// CheckOwner is like Check, but ignores the rdata.
func CheckOwner(owner record.Name, t record.Type) error {
	if len(owner) < 2 {
		return nil
	}
	first := owner[1 : 1+int(owner[0])]
	switch {
	case t == record.TypeNS && first == "*":
		return &Error{Type: "NS", Expected: "an owner that is not a wildcard, got " + owner.String(), Rule: "RFC 4592 section 4.2"}
	case t == record.TypeNSEC3 && !isHashLabel(string(first)):
		return &Error{
			Type:     "NSEC3",
			Expected: "an owner that begins with a hash in base32hex, got " + owner.String(),
			Rule:     "RFC 5155 section 3",
		}
	}
	return nil
}

func isHashLabel(label string) bool {
	encoding := base32.HexEncoding.WithPadding(base32.NoPadding)
	decoded, err := encoding.DecodeString(strings.ToUpper(label))
	return err == nil && strings.EqualFold(encoding.EncodeToString(decoded), label)
}

// nameRules covers the types that point to other names.
var nameRules = map[record.Type]rule{
	2:   {"NS", "RFC 1035 section 3.3.11", []step{name("a name server")}},
	3:   {"MD", "RFC 1035 section 3.3.4", []step{name("a host")}},
	4:   {"MF", "RFC 1035 section 3.3.5", []step{name("a host")}},
	5:   {"CNAME", "RFC 1035 section 3.3.1", []step{name("the canonical name")}},
	6:   {"SOA", "RFC 1035 section 3.3.13", []step{name("the primary"), name("the mailbox"), fixed(20, "numbers")}},
	7:   {"MB", "RFC 1035 section 3.3.3", []step{name("a host")}},
	8:   {"MG", "RFC 1035 section 3.3.6", []step{name("a mailbox")}},
	9:   {"MR", "RFC 1035 section 3.3.8", []step{name("a mailbox")}},
	12:  {"PTR", "RFC 1035 section 3.3.12", []step{name("the target")}},
	14:  {"MINFO", "RFC 1035 section 3.3.7", []step{name("a mailbox"), name("a mailbox for errors")}},
	15:  {"MX", "RFC 1035 section 3.3.9", []step{preference, name("the exchange")}},
	17:  {"RP", "RFC 1183 section 2.2", []step{name("a mailbox"), name("a TXT record")}},
	18:  {"AFSDB", "RFC 1183 section 1", []step{fixed(2, "a subtype"), name("a host")}},
	21:  {"RT", "RFC 1183 section 3.3", []step{preference, name("a host")}},
	23:  {"NSAP-PTR", "RFC 1706 section 6", []step{name("an owner")}},
	26:  {"PX", "RFC 2163 section 4", []step{preference, name("an RFC 822 name"), name("an X.400 name")}},
	33:  {"SRV", "RFC 2782", []step{fixed(6, "a priority, a weight and a port"), name("the target")}},
	36:  {"KX", "RFC 2230 section 3.1", []step{preference, name("the exchanger")}},
	39:  {"DNAME", "RFC 6672 section 2.1", []step{name("the target")}},
	58:  {"TALINK", "draft-wijngaards-dnsop-trust-history-02 section 4", []step{name("the previous name"), name("the next name")}},
	66:  {"DSYNC", "RFC 9859 section 2.1", []step{fixed(5, "a type, a scheme and a port"), name("the target")}},
	107: {"LP", "RFC 6742 section 2.4", []step{preference, name("the target")}},
}

// serviceRules covers the types for service discovery and certificate issuance.
var serviceRules = map[record.Type]rule{
	35: {"NAPTR", "RFC 3403 section 4.1", []step{
		fixed(4, "an order and a preference"), text("flags", nil), text("services", nil), naptrRegexp, name("the replacement"),
	}},
	64:  {"SVCB", "RFC 9460 section 2.2", []step{serviceBinding}},
	65:  {"HTTPS", "RFC 9460 section 2.2", []step{serviceBinding}},
	256: {"URI", "RFC 7553 section 4.4", []step{fixed(4, "a priority and a weight"), remainder(1, "a target")}},
	257: {"CAA", "RFC 8659 section 4.1", []step{
		fixed(1, "flags"), text("a tag of letters and digits", isAlphanumeric), remainder(0, "a value"),
	}},
}
