package compare

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/compare/reply"
)

// result is the outcome of comparing two replies; without a cause they are equivalent.
type result struct {
	cause  Cause
	detail string // distinguishes groups with the same cause: "NXDOMAIN, NOERROR"
}

// Judge returns the cause of the difference between the replies of the old and the new server, or
// an empty string if they are equivalent.
func Judge(q Question, old, new *reply.Reply) Cause { return judge(&q, old, new, time.Now()).cause }

// judge compares the replies of the old and the new server. It returns the first cause that counts,
// or else the first one that does not.
func judge(q *Question, a, b *reply.Reply, now time.Time) result {
	if !hasZone(a) && !hasZone(b) { // equal refusals say nothing about the records
		return result{cause: NoZone}
	}
	if len(reply.DifferingParts(a, b)) == 0 {
		return result{}
	}

	j := replyPair{q: q, a: a, b: b, now: now}
	for _, check := range []func() result{j.equivalent, j.rcode, j.referral, j.answer, j.denial, j.signatures} {
		v := check()
		if v.cause.Counts() {
			return v
		}
		if j.minor.cause == "" {
			j.minor = v
		}
		if v.cause != "" && j.isFinal {
			return v
		}
	}
	if j.minor.cause == "" {
		j.minor.cause = Header
		if !slices.Equal(reply.Multiset(a.Sections[reply.Authority]), reply.Multiset(b.Sections[reply.Authority])) {
			j.minor.cause = OptionalRecords
		}
	}
	return j.minor
}

// replyPair contains the two replies of a comparison.
type replyPair struct {
	q       *Question
	a, b    *reply.Reply // replies of the old and the new server
	now     time.Time
	minor   result
	isFinal bool // the last result makes further checks unnecessary
}

// final returns a result that makes further checks unnecessary.
func (p *replyPair) final(c Cause) result {
	p.isFinal = true
	return result{cause: c}
}

// stopAtDifferentAliases reports whether one server followed the aliases further than the other.
func (p *replyPair) stopAtDifferentAliases() bool {
	a := p.a
	b := p.b
	if p.stopsAtAlias(a) != p.stopsAtAlias(b) {
		return true
	}
	return p.stopsAtAlias(a) && (isReferral(a) != isReferral(b) || len(a.Aliases()) != len(b.Aliases()))
}

// equivalent detects different replies that have the same result for resolvers.
func (p *replyPair) equivalent() result {
	a := p.a
	b := p.b
	bothAnswer := len(a.Sections[reply.Answer]) > 0 && len(b.Sections[reply.Answer]) > 0
	bothAnswerANY := bothAnswer && p.q.Type == dns.TypeANY

	switch {
	case (a.Loop() || b.Loop()) && sameAliases(a, b):
		return p.final(Loop)
	case bothAnswer && sameAliases(a, b) && p.stopAtDifferentAliases():
		return p.final(AliasFollowed)
	case bothAnswerANY && a.Rcode == b.Rcode && sameSets(a, b):
		return p.final(PartialAny)
	case isSigningType(p.q.Type) && a.Rcode == b.Rcode, p.onlyOneHasSignerRecords():
		return p.final(OwnSignatures)
	}
	return result{}
}

// hasZone reports whether a server has data about the queried zone.
func hasZone(r *reply.Reply) bool {
	if cut, ok := r.Referral(); ok && cut == "\x00" {
		return false // a referral to the root: the server has no enclosing zone
	}
	return r.Flags&reply.AA != 0 || r.Rcode == dns.RcodeSuccess || r.Rcode == dns.RcodeNameError
}

// sameAliases reports whether both replies follow the same aliases, possibly to a different extent.
// Some servers return SERVFAIL for a loop.
func sameAliases(a, b *reply.Reply) bool {
	follows := func(r *reply.Reply) bool { return len(r.Aliases()) > 0 || r.Rcode == dns.RcodeServerFailure }
	return follows(a) && follows(b) && reply.SamePath(a, b)
}

// stopsAtAlias reports whether a reply ends with an alias whose target the server does not answer.
func (p *replyPair) stopsAtAlias(r *reply.Reply) bool {
	aliases := r.Aliases()
	if len(aliases) == 0 {
		return false
	}

	isRequestedDNAME := func(rr reply.Record) bool {
		return rr.Type == dns.TypeDNAME && rr.Owner == aliases[len(aliases)-1].Data
	}
	if p.q.Type == dns.TypeDNAME && slices.ContainsFunc(r.Sections[reply.Answer], isRequestedDNAME) {
		return false
	}

	return r.Rcode == dns.RcodeSuccess && r.OnlyAliases() && !r.Has(reply.Authority, dns.TypeSOA)
}

func isReferral(r *reply.Reply) bool {
	_, ok := r.Referral()
	return ok
}

// sameSets reports whether the RRsets that occur in both answers are the same. Servers may answer
// ANY with different RRsets (RFC 8482 section 4.1).
func sameSets(a, b *reply.Reply) bool {
	of := func(rrs []reply.Record) map[string][]reply.Record {
		sets := make(map[string][]reply.Record)
		for _, rr := range rrs {
			key := rr.Owner + string(rune(rr.Type))
			sets[key] = append(sets[key], rr)
		}
		return sets
	}
	others := of(b.Sections[reply.Answer])
	for key, set := range of(a.Sections[reply.Answer]) {
		other, ok := others[key]
		if ok && compareSerials(set, other).cause != "" { // reported by queries for the SOA
			continue
		}
		if ok && !slices.Equal(unsignedRecords(set, withTTL), unsignedRecords(other, withTTL)) {
			return false
		}
	}
	return true
}

// isSigningType reports whether records of a type are generated by signing.
func isSigningType(t uint16) bool {
	switch t {
	case dns.TypeRRSIG, dns.TypeNSEC, dns.TypeNSEC3, dns.TypeNSEC3PARAM:
		return true
	}
	return false
}

func (p *replyPair) rcode() result {
	a := p.a
	b := p.b
	resolves := func(r *reply.Reply) bool {
		return r.Flags&(reply.RA|reply.AA) == reply.RA && r.Rcode != dns.RcodeRefused
	}
	switch {
	case resolves(a) != resolves(b) && (!hasZone(a) || !hasZone(b)):
		return result{cause: Recursion}
	case hasZone(a) != hasZone(b):
		return result{Zone, rcodes(a, b)}
	case a.Rcode != b.Rcode:
		return result{Rcode, rcodes(a, b)}
	case (a.Flags^b.Flags)&reply.AA != 0:
		if _, refers := a.Referral(); refers && len(a.Sections[reply.Answer]) == 0 {
			return result{cause: Referral}
		}
		if _, refers := b.Referral(); refers && len(b.Sections[reply.Answer]) == 0 {
			return result{cause: Referral}
		}
		return result{cause: Authority}
	}
	return result{}
}

func rcodes(a, b *reply.Reply) string {
	return "OLD " + reply.RcodeName(a.Rcode) + ", NEW " + reply.RcodeName(b.Rcode)
}

// referral compares delegations.
func (p *replyPair) referral() result {
	cutA, isReferralA := referralCut(p.a)
	cutB, isReferralB := referralCut(p.b)
	if !isReferralA && !isReferralB {
		return result{}
	}
	if isReferralA != isReferralB || cutA != cutB {
		return result{cause: Referral}
	}

	if v := compareSets(p.a.Sections[reply.Authority], p.b.Sections[reply.Authority], Referral); v.cause != "" {
		return v
	}
	if !slices.Equal(p.a.Glue(), p.b.Glue()) {
		return result{cause: Glue}
	}
	return result{}
}

// referralCut returns the zone cut to which r refers. An authoritative answer does not count as a
// referral.
func referralCut(r *reply.Reply) (cut string, isReferral bool) {
	cut, isReferral = r.Referral()
	isAuthoritativeAnswer := r.Flags&reply.AA != 0 && len(r.Sections[reply.Answer]) > 0
	return cut, isReferral && !isAuthoritativeAnswer
}

// answer compares the answer sections.
func (p *replyPair) answer() result {
	a := p.a.Sections[reply.Answer]
	b := p.b.Sections[reply.Answer]
	switch p.q.Type {
	case dns.TypeDNSKEY, dns.TypeCDS, dns.TypeCDNSKEY:
		if len(a) > 0 && len(b) > 0 {
			return compareKeys(p.q.Type, a, b)
		}
	case dns.TypeZONEMD:
		if p.hasOwnDigests() {
			return result{cause: OwnSignatures}
		}
	case dns.TypeSOA:
		v := compareSerials(a, b)
		if v.cause == SerialAhead && findSOA(a)[0].TTL != findSOA(b)[0].TTL {
			return result{cause: TTL}
		}
		if v.cause != "" {
			return v
		}
	}
	return compareSets(a, b, Answer)
}

// denial compares the SOA records of negative answers, which determine how long these are cached.
func (p *replyPair) denial() result {
	a := findSOA(p.a.Sections[reply.Authority])
	b := findSOA(p.b.Sections[reply.Authority])
	switch {
	case len(a) != len(b) || (len(a) > 0 && a[0].Owner != b[0].Owner):
		return result{cause: Denial}
	case len(a) == 0:
		return result{}
	}
	if v := compareSerials(a, b); v.cause != "" {
		return v
	}
	if !slices.Equal(unsignedRecords(a, noTTL), unsignedRecords(b, noTTL)) {
		return result{cause: Denial}
	}
	if a[0].TTL != b[0].TTL {
		return result{cause: NegativeTTL}
	}
	return result{}
}

func findSOA(rrs []reply.Record) []reply.Record {
	for i, rr := range rrs {
		if rr.Type == dns.TypeSOA {
			return rrs[i : i+1]
		}
	}
	return nil
}

// compareSerials compares two SOA records that differ only in their serial.
func compareSerials(a, b []reply.Record) result {
	a = findSOA(a)
	b = findSOA(b)
	if len(a) == 0 || len(b) == 0 {
		return result{}
	}
	x := a[0].Data
	y := b[0].Data
	serialAt := len(x) - soaFixedSize
	if len(x) != len(y) || serialAt < 0 {
		return result{}
	}
	if x[:serialAt] != y[:serialAt] || x[serialAt+4:] != y[serialAt+4:] {
		return result{}
	}
	switch ahead := int32(serialOf(y) - serialOf(x)); { // RFC 1982
	case ahead > 0:
		return result{cause: SerialAhead}
	case ahead < 0:
		return result{cause: Serial}
	}
	return result{}
}

// soaFixedSize is the size of the fixed part of a SOA's rdata in bytes, which starts with the
// serial.
const soaFixedSize = 20

// serialOf returns the serial of a SOA's rdata.
func serialOf(data string) uint32 {
	return binary.BigEndian.Uint32([]byte(data[len(data)-soaFixedSize:]))
}

const (
	withTTL = true
	noTTL   = false
)

// unsignedRecords returns the records that were not generated by signing as sorted strings.
func unsignedRecords(rrs []reply.Record, ttl bool) []string {
	out := make([]string, 0, len(rrs))
	for _, rr := range rrs {
		if isSigningType(rr.Type) {
			continue
		}
		if !ttl {
			rr.TTL = 0
		}
		out = append(out, rr.Key())
	}
	slices.Sort(out)
	return out
}

// compareSets compares two sections without records generated by signing.
func compareSets(a, b []reply.Record, cause Cause) result {
	switch {
	case slices.Equal(unsignedRecords(a, withTTL), unsignedRecords(b, withTTL)):
		return result{}
	case slices.Equal(unsignedRecords(a, noTTL), unsignedRecords(b, noTTL)):
		return result{cause: TTL}
	}
	return result{cause: cause}
}
