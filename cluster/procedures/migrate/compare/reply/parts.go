package reply

import (
	"fmt"
	"slices"

	"github.com/miekg/dns"
)

// Part is a part of a reply that may differ.
type Part string

// The parts.
const (
	Rcode      Part = "rcode"
	Flags      Part = "flags"
	InQuestion Part = "question"
	EDNS       Part = "edns"
	InAnswer   Part = "answer"
	InAuth     Part = "authority"
	InGlue     Part = "additional"
	Truncated  Part = "tc"
	Invalid    Part = "unsound" // our reply is invalid
)

// DifferingParts returns the parts in which two normalized replies differ: sections are compared as
// multisets and names without regard to case. In the additional section, only required glue matters
// (RFC 9471). If a reply is truncated, its sections are not compared.
func DifferingParts(a, b *Reply) (parts []Part) {
	isTruncated := a.Flags&TC != 0 || b.Flags&TC != 0

	if a.Rcode != b.Rcode {
		parts = append(parts, Rcode)
	}

	const opcodeBits = 15 << 11
	mask := uint16(AA | RD | RA | Z | AD | QR | opcodeBits)
	if isTruncated {
		mask &^= AA // AA describes the answer, which is incomplete
	}
	if (a.Flags^b.Flags)&mask != 0 {
		parts = append(parts, Flags)
	}

	if a.Question != b.Question {
		parts = append(parts, InQuestion)
	}
	if a.EDNS != b.EDNS || a.DO != b.DO || a.Version != b.Version {
		parts = append(parts, EDNS)
	}

	if (a.Flags^b.Flags)&TC != 0 {
		parts = append(parts, Truncated)
	}
	if isTruncated {
		return parts
	}

	if !slices.Equal(Multiset(a.Sections[Answer]), Multiset(b.Sections[Answer])) {
		parts = append(parts, InAnswer)
	}
	if !slices.Equal(Multiset(a.Sections[Authority]), Multiset(b.Sections[Authority])) {
		parts = append(parts, InAuth)
	}
	if !slices.Equal(a.Glue(), b.Glue()) {
		parts = append(parts, InGlue)
	}
	return parts
}

// Key returns the record as a string, for comparisons.
func (rr Record) Key() string {
	return fmt.Sprintf("%s|%d|%d|%d|%s", rr.Name, rr.Type, rr.Class, rr.TTL, rr.Data)
}

// Multiset returns the records as sorted strings, for comparing sections.
func Multiset(rrs []Record) []string {
	out := make([]string, len(rrs))
	for i, rr := range rrs {
		out[i] = rr.Key()
	}
	slices.Sort(out)
	return out
}

// Referral returns the zone cut if the reply is a referral.
func (r *Reply) Referral() (cut string, ok bool) {
	for _, rr := range r.Sections[Authority] {
		switch rr.Type {
		case dns.TypeSOA:
			return "", false
		case dns.TypeNS:
			cut = rr.Name
			ok = true
		}
	}
	return cut, ok
}

// Glue returns the addresses in the additional section of a referral whose owners are at or below
// the zone cut.
func (r *Reply) Glue() []string {
	cut, ok := r.Referral()
	if !ok {
		return nil
	}
	var out []string
	for _, rr := range r.Sections[Additional] {
		if (rr.Type == dns.TypeA || rr.Type == dns.TypeAAAA) && IsSubdomain(rr.Name, cut) {
			out = append(out, rr.Key())
		}
	}
	slices.Sort(out)
	return out
}

// IsSubdomain reports whether a name is at or below ancestor, both in lower-case wire form.
func IsSubdomain(name, ancestor string) bool {
	for len(name) > len(ancestor) && len(name) > 1 {
		name = name[1+int(name[0]):]
	}
	return name == ancestor
}

// Validate checks a single reply and returns the first problem, or "": aliases must be in order and
// lead to the answer, and no record may be duplicated.
func Validate(qname string, qtype uint16, r *Reply) string {
	for i, s := range r.Sections {
		if set := Multiset(s); len(slices.Compact(set)) != len(s) {
			return fmt.Sprintf("duplicate record in section %d", i)
		}
	}
	for _, f := range []struct {
		flag uint16
		name string
	}{{RA, "RA"}, {Z, "Z"}, {AD, "AD"}} {
		if r.Flags&f.flag != 0 {
			return f.name + " is set"
		}
	}
	at := qname
	if qtype == dns.TypeANY || qtype == dns.TypeRRSIG {
		return ""
	}
	answered := false // an answer was found, after which no alias may follow
	for _, rr := range r.Sections[Answer] {
		switch {
		case rr.Type == dns.TypeRRSIG:
		case rr.Type == dns.TypeDNAME && IsSubdomain(at, rr.Name) && at != rr.Name:
		case rr.Name != at:
			return fmt.Sprintf("%q is not the target of the aliases", rr.Name)
		case rr.Type == dns.TypeCNAME && qtype != dns.TypeCNAME:
			if answered {
				return "an alias follows the answer"
			}
			at = rr.Data
		default:
			answered = true
		}
	}
	return ""
}
