package reply

import (
	"fmt"
	"slices"

	"github.com/miekg/dns"
)

// Aliases returns the CNAME records of the answer in order.
func (r *Reply) Aliases() (out []Record) {
	for _, rr := range r.Sections[Answer] {
		if rr.Type == dns.TypeCNAME {
			out = append(out, rr)
		}
	}
	return out
}

// Loop reports whether the aliases form a loop, or a DNAME creates names below its own owner.
func (r *Reply) Loop() bool {
	seen := make(map[string]bool)
	for _, a := range r.Aliases() {
		seen[a.Name] = true
		if seen[a.Data] {
			return true
		}
		for _, d := range r.Sections[Answer] {
			redirected := d.Type == dns.TypeDNAME && a.Name != d.Name && IsSubdomain(a.Name, d.Name)
			if redirected && IsSubdomain(a.Data, d.Name) && IsSubdomain(d.Data, d.Name) {
				return true
			}
		}
	}
	return false
}

// Has reports whether a section contains a record of the given type.
func (r *Reply) Has(section int, t uint16) bool {
	return slices.ContainsFunc(r.Sections[section], func(rr Record) bool { return rr.Type == t })
}

// OnlyAliases reports whether the answer contains only aliases and their signatures.
func (r *Reply) OnlyAliases() bool {
	return !slices.ContainsFunc(r.Sections[Answer], func(rr Record) bool {
		return rr.Type != dns.TypeCNAME && rr.Type != dns.TypeDNAME && rr.Type != dns.TypeRRSIG
	})
}

// SamePath reports whether the aliases of one answer are a prefix of those of the other.
func SamePath(a, b *Reply) bool {
	x := a.Aliases()
	y := b.Aliases()
	for i := range min(len(x), len(y)) {
		if x[i].Name != y[i].Name || x[i].Data != y[i].Data {
			return false
		}
	}
	return true
}

// RcodeName returns the mnemonic of an rcode.
func RcodeName(rcode int) string {
	if rcode == 16 {
		return "BADVERS" // dns.RcodeToString has BADSIG for the same number
	}
	if s, ok := dns.RcodeToString[rcode]; ok {
		return s
	}
	return fmt.Sprintf("RCODE%d", rcode)
}
