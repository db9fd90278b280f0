package validator

import (
	"bytes"

	"github.com/eider-dns/eider/store/record"
)

// Damage returns the missing signatures and the errors of the chain at the names of RRsets that are
// due for signing. It has no results for those that only need to be renewed, since it checks neither
// the validity periods nor the signatures themselves.
func (z *Zone) Damage(due []Touched) []Problem {
	served := *z
	served.Verified = true
	c := served.newChecker()
	if c == nil { // unsigned zone
		return nil
	}
	for i, t := range due {
		if i == 0 || !bytes.Equal(t.Key, due[i-1].Key) {
			c.checkName(t.Key)
		}
		if t.Type != record.TypeNSEC3 || c.param == nil || c.skip {
			continue
		}
		if c.Get(t.Key, record.TypeNSEC3) != nil { // the signer identifies all others by their name
			c.report(c.owner(t.Key), record.TypeNSEC3, " matches no name")
			continue
		}
		hashed := c.nsec3Key(t.Key)
		c.checkNSEC3Link(hashed)
		c.queue(hashed, record.TypeNSEC3)
	}
	c.verifyQueued()
	return c.problems
}
