package gen

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/miekg/dns"
)

// Question describes a query: its question, flags and transport.
type Question struct {
	Name string // may have mixed case
	Type uint16
	EDNS bool
	Size uint16 // EDNS UDP payload size
	DO   bool
	RD   bool
	CD   bool
	AD   bool
	TCP  bool
}

func (q Question) String() string {
	s := fmt.Sprintf("%s %s", q.Name, typeName(q.Type))
	if q.EDNS {
		s += fmt.Sprintf(" +size=%d", q.Size)
	}
	for _, f := range []struct {
		on   bool
		name string
	}{{q.DO, "do"}, {q.RD, "rd"}, {q.CD, "cd"}, {q.AD, "ad"}, {q.TCP, "tcp"}} {
		if f.on {
			s += " +" + f.name
		}
	}
	return s
}

// Packet returns the query in wire format, with ID 0.
func (q Question) Packet() []byte {
	p := make([]byte, 12, 12+255+4+11)

	var flags uint16
	if q.RD {
		flags |= 1 << 8
	}
	if q.AD {
		flags |= 1 << 5
	}
	if q.CD {
		flags |= 1 << 4
	}
	binary.BigEndian.PutUint16(p[2:], flags)
	p[5] = 1

	var name [256]byte
	n, err := dns.PackDomainName(q.Name, name[:], 0, nil, false)
	if err != nil {
		panic(fmt.Sprintf("%q: %v", q.Name, err)) // a bug in this package
	}
	p = append(p, name[:n]...)
	p = binary.BigEndian.AppendUint16(p, q.Type)
	p = binary.BigEndian.AppendUint16(p, dns.ClassINET)

	if q.EDNS {
		p[11] = 1
		var do byte
		if q.DO {
			do = 0x80
		}
		p = append(p, 0, 0, byte(dns.TypeOPT), byte(q.Size>>8), byte(q.Size), 0, 0, do, 0, 0, 0)
	}
	return p
}

// queryTypes lists the QTYPEs. Repetition increases the weight.
var queryTypes = []uint16{
	dns.TypeA, dns.TypeA, dns.TypeA, dns.TypeA, dns.TypeA, dns.TypeAAAA, dns.TypeAAAA, dns.TypeNS, dns.TypeNS,
	dns.TypeSOA, dns.TypeCNAME, dns.TypeCNAME, dns.TypeDNAME, dns.TypeDNAME,
	dns.TypeMX, dns.TypeTXT, dns.TypeTXT, dns.TypeSRV, dns.TypePTR, dns.TypeDS, dns.TypeDS, dns.TypeDS,
	dns.TypeDNSKEY, dns.TypeNSEC, dns.TypeNSEC3, dns.TypeNSEC3PARAM,
	dns.TypeRRSIG, dns.TypeANY, dns.TypeANY, typeUnknown, typeUnknown + 1, dns.TypeCAA, dns.TypeHTTPS, dns.TypeLOC,
	dns.TypeSPF, dns.TypeRP, dns.TypeNAPTR,
}

// Questions returns n queries for the family's zones.
func (f *Family) Questions(seed uint64, n int) []Question {
	b := queryBuilder{rng: rand.New(rand.NewPCG(seed^0x9e3779b97f4a7c15, uint64(f.Number))), f: f}
	for _, z := range f.Zones {
		for _, rr := range z.Plain {
			b.names = append(b.names, rr.Header().Name)
			switch rr := rr.(type) { // also query targets within the family
			case *dns.NS:
				b.addTarget(rr.Ns)
			case *dns.CNAME:
				b.addTarget(rr.Target)
			case *dns.DNAME:
				b.addTarget(rr.Target)
			}
		}
		for _, c := range z.Changes() { // removed names must no longer exist
			if !c.Add {
				b.names = append(b.names, c.RR.Header().Name)
			}
		}
	}
	qs := make([]Question, n)
	for i := range qs {
		qs[i] = b.question()
	}
	return qs
}

type queryBuilder struct {
	rng   *rand.Rand
	f     *Family
	names []string
}

func (b *queryBuilder) addTarget(name string) {
	if under(name, b.f.Base) {
		b.names = append(b.names, name)
	}
}

func (b *queryBuilder) chance(p int) bool { return b.rng.IntN(100) < p }

func (b *queryBuilder) question() Question {
	q := Question{Name: b.name(), Type: pick(b.rng, queryTypes)}
	if b.chance(2) {
		q.Type = uint16(1 + b.rng.IntN(65279))
		if (q.Type >= 128 && q.Type < 256) || q.Type == dns.TypeOPT { // Hostile covers meta-types
			q.Type = dns.TypeA
		}
	}

	if b.chance(35) {
		q.Name = swapCase(b.rng, q.Name)
	}
	if b.chance(75) {
		q.EDNS = true
		q.DO = b.chance(65)
		q.Size = pick(b.rng, []uint16{1232, 1232, 1232, 4096, 512, 1400, 700, 0, 65535})
	}

	q.RD = b.chance(20)
	q.CD = b.chance(10)
	q.AD = b.chance(5)
	q.TCP = b.chance(10)
	return q
}

// name returns an existing name or one near it.
func (b *queryBuilder) name() string {
	name := pick(b.rng, b.names)
	switch n := b.rng.IntN(100); {
	case n < 30: // the name itself
		return name
	case n < 42: // an ancestor
		for range 1 + b.rng.IntN(2) {
			if labels := split(name); len(labels) > 2 || (b.chance(5) && len(labels) > 1) {
				name = join(labels[1:])
			}
		}
		if b.chance(60) {
			return name
		}
	case n < 55: // a sibling
		labels := split(name)
		labels[0] = b.label()
		if name := join(labels); fits(name) && under(name, b.f.Base) {
			return name
		}
		return b.f.Base
	case n < 58: // one label replaced
		labels := split(name)
		labels[b.rng.IntN(len(labels))] = b.label()
		if name := join(labels); fits(name) {
			if under(name, b.f.Base) || !under(name, "test.") {
				return name
			}
		}
		return "outside." + b.f.Base
	case n < 59:
		return pick(b.rng, []string{".", "test.", "a.elsewhere.example.", "nothing.test."})
	case n < 63: // close to the maximum length
		for {
			label := strings.Repeat("v", 1+b.rng.IntN(63))
			if !fits(label + "." + name) {
				break
			}
			name = label + "." + name
		}
		return name
	}
	for range 1 + b.rng.IntN(3) { // a descendant
		if long := b.label() + "." + name; fits(long) {
			name = long
		}
	}
	return name
}

func (b *queryBuilder) label() string {
	switch n := b.rng.IntN(100); {
	case n < 15:
		return "*"
	case n < 75:
		return pick(b.rng, b.f.labels)
	case n < 85:
		return pick(b.rng, commonLabels)
	case n < 90:
		return pick(b.rng, oddLabels)
	case n < 94:
		return randomLabel(b.rng)
	}
	return pick(b.rng, []string{"nx", "zz", "1", "aa", "zzzz", "wild"})
}
