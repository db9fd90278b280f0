package validator

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// reportMixedOptOut reports an NSEC3 whose opt-out flag differs from that of the apex.
//
// RFC 5155 section 6 allows this, but signers use one flag for the whole chain. A stray flag makes
// the denials in its span insecure (section 9.2) and allows forged delegations there. So it is an
// error, unless the signer announces a new chain, or refusing the version would not remove it.
func (c *checker) reportMixedOptOut(owner record.Name) {
	c.warn(KindOptOut, owner, record.TypeNSEC3, " differs from the NSEC3 of the apex in its opt-out flag")
	c.problems[len(c.problems)-1].Warning = c.external != nil && c.external.allowsMixedOptOut()
}

// firstPrivateType is the first type for private use (RFC 6895 section 3.1).
const firstPrivateType record.Type = 65280

// isRebuildingChain reports whether the apex has the record with which BIND marks an NSEC3 chain
// that it changes over several versions. It has a private type, by default 65534, and consists of
// a zero byte and the NSEC3PARAM rdata with other flags.
func (c *checker) isRebuildingChain() bool {
	return slices.ContainsFunc(c.Node(c.apexKey, nil), func(ts record.TypeSet) bool {
		return ts.Type >= firstPrivateType && anyOf(ts.Set, func(rdata []byte) bool {
			return len(rdata) == 1+len(c.param) && rdata[0] == 0 && rdata[1] == c.param[0] && bytes.Equal(rdata[3:], c.param[2:])
		})
	})
}

// hadMixedOptOut reports whether the chain of the previous version has both values of the flag.
func (c *checker) hadMixedOptOut() bool {
	if c.external.Previous == nil {
		return false
	}
	previous, seen := singleChain{c.external.Previous, c.param}, map[bool]bool{}
	for key := previous.After(OfNSEC3, c.apexKey, nil); key != nil && len(seen) < 2; key = previous.After(OfNSEC3, key, nil) {
		seen[hasOptOut(previous.Get(key, record.TypeNSEC3))] = true
	}
	return len(seen) == 2
}
