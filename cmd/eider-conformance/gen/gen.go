// Package gen generates random zones, and queries and malformed packets for them.
//
// The zones cover unusual constructs, and the queries target names near existing ones. The output
// depends only on the seed and the family number, not on the order of generation.
package gen

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/miekg/dns"
)

// Family is a group of related zones: nested zones, siblings, aliases between them. Families share
// no names, so a query for one is answered from its zones only.
type Family struct {
	Number int
	Base   string // common suffix of its names, except external targets
	Zones  []*Zone

	labels []string // a small vocabulary, so that names collide
}

// Zone is an unsigned zone and its signing parameters.
type Zone struct {
	Apex  string
	Plain []dns.RR // SOA first
	Sign  *Signing // nil: unsigned
	// First is the content of the zone at signing time, if that differs from Plain. Changes turns
	// it into Plain.
	First []dns.RR
}

// Text returns the zone file. It is signed unless the server is to sign it.
func (z *Zone) Text() string {
	if z.First != nil {
		return Text(z.First)
	}
	return Text(z.Records())
}

// Text formats records as a zone file.
func Text(rrs []dns.RR) string {
	var b strings.Builder
	for _, rr := range rrs {
		b.WriteString(Line(rr))
		b.WriteByte('\n')
	}
	return b.String()
}

// NewFamily generates the family with the given number.
func NewFamily(seed uint64, number int) *Family {
	f := &Family{Number: number, Base: fmt.Sprintf("f%d.test.", number)}
	b := builder{rng: rand.New(rand.NewPCG(seed, uint64(number))), f: f}
	b.vocabulary()
	b.layout()
	for i := range b.plans {
		b.fill(&b.plans[i])
	}
	for i := range b.plans {
		f.Zones = append(f.Zones, b.finish(&b.plans[i]))
	}
	for i, z := range f.Zones {
		b.chooseLive(&b.plans[i], z)
	}
	return f
}

// plan is a zone under construction.
type plan struct {
	apex   string
	parent *plan // enclosing zone, if any
	names  []string
	nodes  map[string]*node // by name in lower case
}

// node holds the RRsets of a name.
type node struct {
	name string
	sets map[uint16][]dns.RR
}

// builder generates one family.
type builder struct {
	rng   *rand.Rand
	f     *Family
	plans []plan
}

// chance returns true with a probability of p percent.
func (b *builder) chance(p int) bool { return b.rng.IntN(100) < p }

func pick[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

// layout chooses the apexes. Parents precede their children.
func (b *builder) layout() {
	base := b.f.Base
	b.plans = make([]plan, 0, 4) // must not be reallocated: there are pointers into it
	add := func(apex string, parent *plan) *plan {
		b.plans = append(b.plans, plan{apex: apex, parent: parent, nodes: make(map[string]*node)})
		return &b.plans[len(b.plans)-1]
	}
	child := func(parent *plan) *plan {
		apex := b.plainLabel() + "." + parent.apex
		if b.chance(30) {
			apex = b.plainLabel() + "." + apex
		}
		if b.chance(4) {
			apex = "*." + parent.apex
		}
		for _, p := range b.plans {
			if strings.EqualFold(p.apex, apex) {
				return parent
			}
		}
		return add(apex, parent)
	}
	switch n := b.rng.IntN(10); {
	case n < 4:
		add(base, nil)
	case n < 7:
		p := add(base, nil)
		c := child(p)
		if b.chance(30) {
			child(c)
		}
		if b.chance(20) {
			child(p)
		}
	case n < 9:
		add("one."+base, nil)
		add("two."+base, nil)
	default:
		p := add("one."+base, nil)
		child(p)
		add("two."+base, nil)
	}
	for i := range b.plans {
		b.chooseNames(&b.plans[i])
	}
}

// chooseNames generates the names of a zone before any record refers to them.
func (b *builder) chooseNames(p *plan) {
	n := 3 + b.rng.IntN(22)
	if b.chance(5) {
		n = 80
	}
	for range n {
		p.names = append(p.names, b.name(p.apex))
	}
	for range b.rng.IntN(4) { // children of existing names, including wildcards
		name := pick(b.rng, p.names)
		label := b.label()
		if b.chance(50) {
			label = "*"
		}
		if long := label + "." + name; fits(long) {
			p.names = append(p.names, long)
		}
	}
}

// target returns a name for the RDATA of a CNAME, NS, MX or similar record.
func (b *builder) target(p *plan) string {
	q := p
	if b.chance(10) {
		q = &b.plans[b.rng.IntN(len(b.plans))]
	}
	switch n := b.rng.IntN(100); {
	case n < 50:
		return pick(b.rng, q.names)
	case n < 65:
		if name := b.label() + "." + pick(b.rng, q.names); fits(name) {
			return name
		}
		return q.apex
	case n < 82:
		return b.name(q.apex)
	case n < 86:
		return q.apex
	case n < 88:
		return "."
	default:
		return b.label() + ".elsewhere.example."
	}
}

// Line formats a record so that all servers parse it the same way. They disagree about special
// characters and about the class name in records of unknown types.
func Line(rr dns.RR) string {
	text := strings.Replace(rr.String(), "\tCLASS1\t", "\tIN\t", 1)
	var b strings.Builder
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
			b.WriteByte(c)
		case c == '\\' && text[i+1] >= '0' && text[i+1] <= '9':
			b.WriteString(text[i : i+4])
			i += 3
		case c == '\\' && text[i+1] == '#':
			b.WriteString(`\#`)
			i++
		case c == '\\':
			fmt.Fprintf(&b, `\%03d`, text[i+1])
			i++
		case !quoted && strings.IndexByte("$!#%&'<>?[]^`{|}~", c) >= 0:
			b.WriteString(escape(c))
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}
