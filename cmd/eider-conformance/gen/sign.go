package gen

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// Signing holds the signing parameters of a zone. Ed25519 signatures are deterministic, so the same
// seed gives the same zone file.
type Signing struct {
	NSEC3      bool
	OptOut     bool
	Iterations uint16
	Salt       string // hexadecimal
	// If Live is set, Eider signs the zone with Algorithm, and the peers load Eider's result.
	Live      bool
	Algorithm uint8
}

func (b *builder) signing() *Signing {
	s := &Signing{}
	if b.chance(55) {
		s.NSEC3 = true
		s.OptOut = b.chance(45)
		s.Iterations = uint16(max(0, b.rng.IntN(10)-4))
		if b.chance(50) {
			s.Salt = b.hex(1 + b.rng.IntN(8))
		}
	}
	return s
}

// Validity period of all signatures. Authoritative servers do not check it.
const (
	inception  = 1735689600 // 2025-01-01
	expiration = 2145916800 // 2038-01-01
)

// Records returns all records of the zone, including keys, signatures and the NSEC or NSEC3 chain
// if this package signs it.
func (z *Zone) Records() []dns.RR {
	if z.Sign == nil || z.Sign.Live || len(z.Plain) == 0 {
		return z.Plain
	}
	s := signer{z: z, nodes: make(map[string]*signedName), all: slices.Clone(z.Plain)}
	s.keys()
	s.sort()
	if z.Sign.NSEC3 {
		s.nsec3()
	} else {
		s.nsec()
	}
	s.sign()
	return s.all
}

// signedName is a name in a zone that is being signed.
type signedName struct {
	name  string
	key   string // from orderKey
	sets  map[uint16][]dns.RR
	cut   bool
	glue  bool // or occluded: below a cut or a DNAME
	empty bool // empty non-terminal
}

type signer struct {
	z       *Zone
	dnskey  *dns.DNSKEY
	private ed25519.PrivateKey
	nodes   map[string]*signedName
	order   []*signedName
	all     []dns.RR
	ttl     uint32 // TTL of NSEC and NSEC3 records (RFC 9077)
}

func (s *signer) keys() {
	sum := sha256.Sum256([]byte(s.z.Apex))
	s.private = ed25519.NewKeyFromSeed(sum[:])
	public := base64.StdEncoding.EncodeToString(s.private.Public().(ed25519.PublicKey))
	s.dnskey = &dns.DNSKEY{
		Hdr:       dns.RR_Header{Name: s.z.Apex, Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET, Ttl: 3600},
		Flags:     257,
		Protocol:  3,
		Algorithm: dns.ED25519,
		PublicKey: public,
	}
	s.all = append(s.all, s.dnskey)
	soa := s.z.Plain[0].(*dns.SOA)
	s.ttl = min(soa.Minttl, soa.Hdr.Ttl)
}

// add adds a generated record to the zone.
func (s *signer) add(rr dns.RR) {
	s.all = append(s.all, rr)
	n := s.node(rr.Header().Name)
	n.sets[rr.Header().Rrtype] = append(n.sets[rr.Header().Rrtype], rr)
}

func (s *signer) node(name string) *signedName {
	key := strings.ToLower(name)
	n := s.nodes[key]
	if n == nil {
		n = &signedName{name: name, key: orderKey(name), sets: make(map[uint16][]dns.RR)}
		s.nodes[key] = n
	}
	return n
}

// sort orders the names canonically and marks zone cuts and occluded names.
func (s *signer) sort() {
	for _, rr := range s.all {
		n := s.node(rr.Header().Name)
		n.sets[rr.Header().Rrtype] = append(n.sets[rr.Header().Rrtype], rr)
	}
	s.order = slices.SortedFunc(maps.Values(s.nodes), func(a, b *signedName) int { return strings.Compare(a.key, b.key) })
	hide := ""
	for _, n := range s.order {
		if hide != "" && strings.HasPrefix(n.key, hide) {
			n.glue = true
			continue
		}
		hide = ""
		n.cut = n.sets[dns.TypeNS] != nil && !strings.EqualFold(n.name, s.z.Apex)
		if n.cut || n.sets[dns.TypeDNAME] != nil {
			hide = n.key
		}
	}
}

// types returns the type bit map of a name (RFC 4034 section 4.1.2).
func (n *signedName) types(more ...uint16) (types []uint16) {
	for t := range n.sets {
		if n.cut && t != dns.TypeNS && t != dns.TypeDS {
			continue
		}
		types = append(types, t)
	}
	types = append(types, more...)
	slices.Sort(types)
	return types
}

func (s *signer) nsec() {
	var owners []*signedName
	for _, n := range s.order {
		if !n.glue {
			owners = append(owners, n)
		}
	}
	for i, n := range owners {
		next := owners[(i+1)%len(owners)]
		s.add(&dns.NSEC{
			Hdr:        dns.RR_Header{Name: n.name, Rrtype: dns.TypeNSEC, Class: dns.ClassINET, Ttl: s.ttl},
			NextDomain: next.name,
			TypeBitMap: n.types(dns.TypeNSEC, dns.TypeRRSIG),
		})
	}
}

// nsec3 builds the NSEC3 chain (RFC 5155 section 7.1).
func (s *signer) nsec3() {
	o := s.z.Sign
	salt := uint8(len(o.Salt) / 2)
	s.add(&dns.NSEC3PARAM{
		Hdr:        dns.RR_Header{Name: s.z.Apex, Rrtype: dns.TypeNSEC3PARAM, Class: dns.ClassINET, Ttl: 0},
		Hash:       dns.SHA1,
		Iterations: o.Iterations,
		SaltLength: salt,
		Salt:       o.Salt,
	})

	var flags uint8
	if o.OptOut {
		flags = 1
	}

	names := make(map[string]*signedName)
	for _, n := range s.order {
		isInsecureCut := n.cut && n.sets[dns.TypeDS] == nil
		if n.glue || (o.OptOut && isInsecureCut) {
			continue
		}

		names[strings.ToLower(n.name)] = n
		labels := split(n.name)
		apex := dns.CountLabel(s.z.Apex)
		for i := 1; i < len(labels)-apex; i++ { // its empty non-terminal ancestors
			if name := join(labels[i:]); s.nodes[strings.ToLower(name)] == nil {
				names[strings.ToLower(name)] = &signedName{name: name, empty: true}
			}
		}
	}

	type link struct {
		hash string
		n    *signedName
	}
	var chain []link
	for _, n := range names {
		chain = append(chain, link{dns.HashName(n.name, dns.SHA1, o.Iterations, o.Salt), n})
	}
	slices.SortFunc(chain, func(a, b link) int { return strings.Compare(a.hash, b.hash) })

	for i, l := range chain {
		var types []uint16
		switch {
		case l.n.empty:
		case l.n.cut && l.n.sets[dns.TypeDS] == nil:
			types = l.n.types()
		default:
			types = l.n.types(dns.TypeRRSIG)
		}
		s.add(&dns.NSEC3{
			Hdr:  dns.RR_Header{Name: fmt.Sprintf("%s.%s", l.hash, s.z.Apex), Rrtype: dns.TypeNSEC3, Class: dns.ClassINET, Ttl: s.ttl},
			Hash: dns.SHA1, Flags: flags, Iterations: o.Iterations, SaltLength: salt, Salt: o.Salt,
			HashLength: 20, NextDomain: chain[(i+1)%len(chain)].hash, TypeBitMap: types,
		})
	}
}

// sign signs all authoritative RRsets (RFC 4035 section 2.2).
func (s *signer) sign() {
	for _, key := range slices.Sorted(maps.Keys(s.nodes)) {
		n := s.nodes[key]
		if n.glue {
			continue
		}
		types := n.types()
		if n.cut {
			types = []uint16{dns.TypeDS, dns.TypeNSEC}
		}
		for _, t := range types {
			if n.sets[t] == nil {
				continue
			}
			rrset := n.sets[t]
			sig := &dns.RRSIG{
				Hdr:        dns.RR_Header{Ttl: rrset[0].Header().Ttl},
				Algorithm:  dns.ED25519,
				KeyTag:     s.dnskey.KeyTag(),
				SignerName: s.z.Apex,
				Inception:  inception,
				Expiration: expiration,
			}
			if err := sig.Sign(s.private, rrset); err != nil {
				panic(fmt.Sprintf("sign %v: %v", rrset[0], err)) // a bug in this package
			}
			s.all = append(s.all, sig)
		}
	}
}
