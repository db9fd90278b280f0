package dnssec

import "bytes"

// Chains is the state of a transition between denial chains. It is stored with the zone.
type Chains struct {
	Shown  Denial  `json:"shown,omitempty"`  // the chain used in responses
	Coming *Denial `json:"coming,omitempty"` // the chain being built
	Param  []byte  `json:"param,omitempty"`  // Zone.Param of an imported NSEC3 chain
}

// Use configures z for these chains.
func (c Chains) Use(z *Zone) {
	z.Denial, z.Param = c.Shown, c.Param
	z.Besides = nil
	if c.Coming != nil {
		z.Besides = []Denial{*c.Coming}
	}
}

// Next returns the next state of the transition to want, and whether it differs from c (RFC 5155
// section 10.4). complete is true if a walk of Due with the chains of c found nothing to do.
//
// The new chain is built alongside the old one and activated in a single change; later walks remove
// the old one. Two NSEC3 chains cannot coexist, so NSEC is used between them.
func (c Chains) Next(want Denial, complete bool) (next Chains, changed bool) {
	hashed := func(d Denial) bool { return d != NSEC }
	salted := c.Param != nil && !bytes.Equal(c.Param, defaultNSEC3Param)
	if c.Shown == want && !(hashed(want) && salted) {
		next = c
		next.Coming = nil
		return next, c.Coming != nil
	}
	if hashed(c.Shown) {
		want = NSEC
	}
	switch {
	case c.Coming == nil || *c.Coming != want:
		if hashed(want) && c.Coming == nil && !complete {
			return c, false // records of an earlier NSEC3 chain may remain
		}
		next = c
		next.Coming = &want
		if hashed(want) {
			next.Param = nil
		}
		return next, true
	case complete:
		return Chains{Shown: want}, true
	}
	return c, false
}
