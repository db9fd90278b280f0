// Package wire checks whether BIND, Knot DNS, NSD and PowerDNS accept a record in wire form.
//
// A secondary that rejects one record of a transfer rejects the whole zone, so input lines, zone
// files, dynamic updates and the HTTP API all call Check. Valid records that only PowerDNS rejects
// are accepted with the warning of CheckPowerDNS. Records that are already stored or transferred
// from a primary are served unchecked.
package wire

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
	Type  string // mnemonic
	Wants string // what was expected, and what was found
	Rule  string // RFC section

	Broken       bool // the rdata is too short or too long to be parsed
	onlyPowerDNS bool // only PowerDNS rejects the record
}

func (e *Error) Error() string {
	if e.onlyPowerDNS {
		return fmt.Sprintf("a PowerDNS secondary would reject the whole zone because of this record: it expects %s (%s, %s)",
			e.Wants, e.Type, e.Rule)
	}
	return fmt.Sprintf("expected %s (%s, %s); other servers would reject the whole zone because of this record", e.Wants, e.Type, e.Rule)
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

func expected(format string, args ...any) *Error { return &Error{Wants: fmt.Sprintf(format, args...)} }

// malformed is like expected, for rdata that cannot be parsed.
func malformed(format string, args ...any) *Error {
	return &Error{Wants: fmt.Sprintf(format, args...), Broken: true}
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
	rest, f := rdata, (*Error)(nil)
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
	f.Type, f.Rule = r.name, cmp.Or(f.Rule, r.section)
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
		return &Error{Type: "NS", Wants: "an owner that is not a wildcard, got " + owner.String(), Rule: "RFC 4592 section 4.2"}
	case t == record.TypeNSEC3 && !isHashLabel(string(first)):
		return &Error{
			Type:  "NSEC3",
			Wants: "an owner that begins with a hash in base32hex, got " + owner.String(),
			Rule:  "RFC 5155 section 3",
		}
	}
	return nil
}

func isHashLabel(label string) bool {
	encoding := base32.HexEncoding.WithPadding(base32.NoPadding)
	decoded, err := encoding.DecodeString(strings.ToUpper(label))
	return err == nil && strings.EqualFold(encoding.EncodeToString(decoded), label)
}
