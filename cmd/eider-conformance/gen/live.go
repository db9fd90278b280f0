package gen

import (
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// Change adds or removes a record.
type Change struct {
	Add bool
	RR  dns.RR
}

func (c Change) String() string {
	if c.Add {
		return "ADD: " + Line(c.RR)
	}
	return "REMOVE: " + Line(c.RR)
}

// Changes returns the changes that turn First into Plain. Removals come first, so that no
// conflicting records coexist.
func (z *Zone) Changes() (list []Change) {
	if z.First == nil {
		return nil
	}
	lines := func(rrs []dns.RR) map[string]bool {
		m := make(map[string]bool)
		for _, rr := range rrs {
			m[strings.ToLower(Line(rr))] = true
		}
		return m
	}
	first := lines(z.First)
	last := lines(z.Plain)
	for _, rr := range slices.Backward(z.First) { // DS before NS
		if !last[strings.ToLower(Line(rr))] {
			list = append(list, Change{false, rr})
		}
	}
	for _, rr := range z.Plain {
		if !first[strings.ToLower(Line(rr))] {
			list = append(list, Change{true, rr})
		}
	}
	return list
}

// chooseLive leaves half of the signed zones for Eider to sign. Half of those start with different
// content.
func (b *builder) chooseLive(p *plan, z *Zone) {
	if z.Sign == nil || b.chance(50) {
		return
	}
	z.Sign = &Signing{NSEC3: z.Sign.NSEC3, OptOut: z.Sign.OptOut, Live: true, Algorithm: dns.ECDSAP256SHA256}
	if b.chance(50) {
		z.Sign.Algorithm = dns.ED25519
	}
	if b.chance(50) {
		b.fillFirst(p, z)
	}
}

// typesByName lists the types that each lower-case name owns.
type typesByName map[string][]uint16

func (n typesByName) has(name string, t uint16) bool {
	return slices.Contains(n[strings.ToLower(name)], t)
}

func (n typesByName) add(rr dns.RR) {
	name := strings.ToLower(rr.Header().Name)
	n[name] = append(n[name], rr.Header().Rrtype)
}

// fillFirst sets z.First to a part of the zone's records plus some that will be removed.
func (b *builder) fillFirst(p *plan, z *Zone) {
	types := make(typesByName)
	cuts := make(map[string]bool)
	for _, rr := range z.Plain {
		h := rr.Header()
		name := strings.ToLower(h.Name)
		apex := strings.EqualFold(h.Name, z.Apex)
		omit := b.chance(25)
		switch {
		case apex && (h.Rrtype == dns.TypeSOA || h.Rrtype == dns.TypeNS), strings.HasPrefix(name, "*") && h.Rrtype == dns.TypeNS:
			// A wildcard NS can make a server reject the zone, so both versions have it.
			omit = false
		case h.Rrtype == dns.TypeNS || h.Rrtype == dns.TypeDS: // keep or drop a delegation as a whole
			if _, known := cuts[name]; !known {
				cuts[name] = omit
			}
			omit = cuts[name]
		}

		if !omit {
			z.First = append(z.First, rr)
			types.add(rr)
		}
	}

	for range b.rng.IntN(8) {
		name := pick(b.rng, z.First).Header().Name
		if below := b.label() + "." + name; b.chance(70) && fits(below) {
			name = below
		}
		t := pick(b.rng, []uint16{dns.TypeA, dns.TypeTXT, dns.TypeMX, dns.TypeNS, dns.TypeNS, dns.TypeDS, dns.TypeCNAME, dns.TypeDNAME})
		if !types.canAdd(name, t, z.Apex) {
			continue
		}

		rdata := b.target(p)
		if t != dns.TypeNS && t != dns.TypeCNAME && t != dns.TypeDNAME {
			rdata = b.rdata(p, t)
		}
		rr := mustRR(name, 300, t, rdata)
		z.First = append(z.First, rr)
		types.add(rr)
	}
}

// canAdd reports whether an RRset of type t can be added to name.
func (n typesByName) canAdd(name string, t uint16, apex string) bool {
	own := n[strings.ToLower(name)]
	cut := n.has(name, dns.TypeNS)
	switch {
	case slices.Contains(own, t), slices.Contains(own, dns.TypeCNAME):
		return false
	case t == dns.TypeCNAME && len(own) > 0, t == dns.TypeDS && !cut, strings.EqualFold(name, apex) && t == dns.TypeDS:
		return false
	case t == dns.TypeNS && (strings.HasPrefix(name, "*") || slices.Contains(own, dns.TypeDNAME)):
		return false
	case t == dns.TypeDNAME && (cut || strings.HasPrefix(name, "*")):
		return false
	}
	for other, types := range n {
		occluded := slices.Contains(types, dns.TypeDNAME) && under(name, other)
		occludes := t == dns.TypeDNAME && under(other, name)
		if other != strings.ToLower(name) && (occluded || occludes) {
			return false // RFC 6672 section 2.4
		}
	}
	return true
}
