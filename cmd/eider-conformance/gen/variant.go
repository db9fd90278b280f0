package gen

import (
	"fmt"
	"strings"

	"github.com/miekg/dns"
)

// Keep selects the parts of a family that a reduced variant keeps.
type Keep struct {
	Zones []KeepZone // one for each zone of the family
	Q     Question
}

// KeepZone selects the parts of a zone that a variant keeps.
type KeepZone struct {
	Gone     bool
	Unsigned bool
	Whole    bool  // sign the final content, without later changes
	Records  []int // indexes into Zone.Plain; the SOA is always kept
}

// All returns a Keep that selects everything.
func (f *Family) All(q Question) Keep {
	k := Keep{Q: q, Zones: make([]KeepZone, len(f.Zones))}
	for i, z := range f.Zones {
		for n := 1; n < len(z.Plain); n++ {
			k.Zones[i].Records = append(k.Zones[i].Records, n)
		}
	}
	return k
}

// Variant returns the parts of the family that k selects, and the query for them. It has its own
// number and base name, so that a server can host many variants at once.
func (f *Family) Variant(k Keep, number int) (*Family, Question, error) {
	v := &Family{Number: number, Base: fmt.Sprintf("s%d.test.", number)}
	rename := func(s string) string { return strings.ReplaceAll(s, f.Base, v.Base) }
	renamed := func(rr dns.RR) (dns.RR, error) {
		rr, err := dns.NewRR(rename(Line(rr)))
		if err != nil {
			return nil, fmt.Errorf("variant: %w", err)
		}
		return rr, nil
	}

	for i, z := range f.Zones {
		if k.Zones[i].Gone {
			continue
		}

		w := &Zone{Apex: rename(z.Apex), Sign: z.Sign}
		if k.Zones[i].Unsigned {
			w.Sign = nil
		}

		for _, n := range append([]int{0}, k.Zones[i].Records...) {
			rr, err := renamed(z.Plain[n])
			if err != nil {
				return nil, Question{}, err
			}
			w.Plain = append(w.Plain, rr)
		}

		for _, first := range z.First {
			if k.Zones[i].Unsigned || k.Zones[i].Whole {
				break
			}
			rr, err := renamed(first)
			if err != nil {
				return nil, Question{}, err
			}
			w.First = append(w.First, rr)
		}
		v.Zones = append(v.Zones, w)
	}

	q := k.Q
	if n := len(q.Name) - len(f.Base); n >= 0 && strings.EqualFold(q.Name[n:], f.Base) {
		q.Name = q.Name[:n] + v.Base
	}
	return v, q, nil
}
