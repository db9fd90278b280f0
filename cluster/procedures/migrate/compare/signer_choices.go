package compare

import (
	"slices"
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/store/record"
)

// Two servers that sign a zone with the same keys still make choices of their own, which do not
// affect validation: TTLs, NSEC3 parameters, digest types, and optional records at the apex.

// isOptionalSignerType reports whether only some signers publish a type at the apex.
func isOptionalSignerType(t uint16) bool {
	return t == dns.TypeCDS || t == dns.TypeCDNSKEY || t == uint16(record.TypeBINDSigning)
}

// onlyOneHasSignerRecords reports whether the query is for optional records at an apex, which one
// server lacks. A request to delete the DS record (RFC 8078 section 4) is not optional.
func (p *replyPair) onlyOneHasSignerRecords() bool {
	with := p.a
	without := p.b
	if len(with.Sections[reply.Answer]) == 0 {
		with, without = without, with
	}

	answer := with.Sections[reply.Answer]
	soa := findSOA(without.Sections[reply.Authority])
	if !isOptionalSignerType(p.q.Type) || len(answer) == 0 || len(without.Sections[reply.Answer]) > 0 {
		return false
	}

	isApex := len(soa) > 0 && soa[0].Name == answer[0].Name
	isUnsigned := p.q.DO && !without.Has(reply.Authority, dns.TypeRRSIG)
	return isApex && !isUnsigned && !slices.ContainsFunc(answer, deletesDS)
}

// deletesDS reports whether rr is a CDS or CDNSKEY record with algorithm 0 (RFC 8078 section 4).
func deletesDS(rr reply.Record) bool {
	switch rr.Type {
	case dns.TypeCDS:
		return strings.HasPrefix(rr.Data, "\x00\x00\x00")
	case dns.TypeCDNSKEY:
		return strings.HasPrefix(rr.Data, "\x00\x00\x03\x00")
	}
	return false
}

// hasOwnDigests reports whether two signed ZONEMD RRsets have the same schemes and algorithms.
// The digests cover the signatures of the zone (RFC 8976 section 3.3.1), which differ between signers.
func (p *replyPair) hasOwnDigests() bool {
	const scheme, digest = 4, 6 // their offsets (RFC 8976 section 2.2)
	parameters := func(r *reply.Reply) []reply.Record {
		answer := slices.Clone(r.Sections[reply.Answer])
		for i, rr := range answer {
			if rr.Type == dns.TypeZONEMD && len(rr.Data) > digest {
				answer[i].Data = rr.Data[scheme:digest]
				answer[i].TTL = 0
			}
		}
		return answer
	}
	return p.a.Has(reply.Answer, dns.TypeRRSIG) && p.b.Has(reply.Answer, dns.TypeRRSIG) &&
		compareSets(parameters(p.a), parameters(p.b), Answer).cause == ""
}

// compareKeys compares two answers with DNSKEY, CDS or CDNSKEY records.
func compareKeys(t uint16, a, b []reply.Record) result {
	switch {
	case compareSets(a, b, Keys).cause == "":
		return result{}
	case hasKeysOf(a, b) && hasKeysOf(b, a):
		return result{cause: OwnSignatures}
	case t != dns.TypeDNSKEY && (hasKeysOf(a, b) || hasKeysOf(b, a)):
		// During a KSK rollover, one signer requests a DS for the new key, and another for both keys.
		return result{cause: OwnSignatures}
	}
	return result{cause: Keys}
}

// hasKeysOf reports whether an answer names each key of another one.
func hasKeysOf(answer, other []reply.Record) bool {
	for _, x := range other {
		if x.Type != dns.TypeRRSIG && !slices.ContainsFunc(answer, func(y reply.Record) bool { return isSameKey(x, y) }) {
			return false
		}
	}
	return true
}

// isSameKey reports whether two records are equal apart from their TTLs. Of CDS records with
// different digest types, only key tags and algorithms can be compared.
func isSameKey(x, y reply.Record) bool {
	const digestType = 3 // its offset (RFC 4034 section 5.1)
	if x.Type == dns.TypeCDS && min(len(x.Data), len(y.Data)) > digestType && x.Data[digestType] != y.Data[digestType] {
		x.Data = x.Data[:digestType]
		y.Data = y.Data[:digestType]
	}

	x.TTL = y.TTL
	return x == y
}

// chainParameters are those of an NSEC3 chain. The zero value stands for NSEC.
type chainParameters struct {
	hash       uint8
	optOut     bool
	iterations uint16
	salt       string
}

// contradict reports whether two sections have chains with the same parameters, but deny different
// names or types. With opt-out, each signer chooses the names in its chain (RFC 5155 section 7.1).
func contradict(a, b []reply.Record) bool {
	chain, denials := normalizeDenials(a)
	otherChain, otherDenials := normalizeDenials(b)
	return chain == otherChain && !chain.optOut && !slices.Equal(denials, otherDenials)
}

// normalizeDenials returns the NSEC and NSEC3 records of a section as sorted strings, without their
// TTLs and the optional types of an apex.
func normalizeDenials(rrs []reply.Record) (chain chainParameters, denials []string) {
	required := func(types []uint16) []uint16 {
		if !slices.Contains(types, dns.TypeSOA) {
			return types
		}
		return slices.DeleteFunc(types, isOptionalSignerType)
	}
	for _, rr := range rrs {
		if rr.Type != dns.TypeNSEC && rr.Type != dns.TypeNSEC3 {
			continue
		}
		parsed, _, err := dns.UnpackRRWithHeader(dns.RR_Header{Rrtype: rr.Type, Rdlength: uint16(len(rr.Data))}, []byte(rr.Data), 0)
		if err != nil {
			denials = append(denials, rr.Key())
			continue
		}
		switch d := parsed.(type) {
		case *dns.NSEC:
			d.TypeBitMap = required(d.TypeBitMap)
			d.NextDomain = strings.ToLower(d.NextDomain)
		case *dns.NSEC3:
			d.TypeBitMap = required(d.TypeBitMap)
			chain = chainParameters{d.Hash, d.Flags&1 != 0, d.Iterations, d.Salt}
		}
		denials = append(denials, rr.Name+parsed.String())
	}
	slices.Sort(denials)
	return chain, denials
}
