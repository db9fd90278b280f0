package validator

import (
	"bytes"
	"crypto/sha1" // the only hash of RFC 5155
	"encoding/base32"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// chain describes the zone's denial chain: its NSEC or NSEC3 records, each of which is a link that
// points to the next one.
type chain struct {
	param  []byte // NSEC3PARAM rdata; nil for NSEC
	skip   bool   // the NSEC3 parameters are invalid or too expensive, so the chain is not checked
	optOut bool   // delegations without a DS may be omitted (RFC 5155 section 6)

	last    []byte // the previous name, whose ancestors are already checked
	matched int    // number of names with an NSEC3
}

// Offsets in the rdata of NSEC3PARAM and NSEC3 (RFC 5155 sections 3.2 and 4.2). Both begin with the
// hash algorithm (byte 0; 1 is SHA-1), the flags (1), the iterations (2 and 3) and the length of the
// salt (4).
const (
	flagsAt = 1
	saltAt  = 5
)

const optOutFlag = 1

// maxIterations is the NSEC3 iteration count above which validators treat a zone as insecure (RFC
// 9276 section 3.2).
const maxIterations = 150

var base32Hex = base32.HexEncoding.WithPadding(base32.NoPadding)

// readChain initializes the chain from NSEC3PARAM rdata, which is nil for NSEC.
func (c *checker) readChain(p []byte) {
	if p == nil {
		return
	}

	c.param = p
	if len(p) < saltAt || len(p) != saltAt+int(p[4]) || p[0] != 1 {
		c.skip = true
		c.report(c.Apex, record.TypeNSEC3PARAM, " is malformed or uses an unknown hash algorithm")
		return
	}
	if n := iterationsOf(p); n > maxIterations {
		c.skip = true
		c.report(c.Apex, 0, " uses %d NSEC3 iterations, so resolvers treat it as insecure", n)
		return
	}

	if apexNSEC3 := c.Get(c.nsec3Key(c.apexKey), record.TypeNSEC3); apexNSEC3 != nil {
		c.optOut = hasOptOut(apexNSEC3)
	}
}

func hasOptOut(nsec3 record.Set) bool {
	return len(nsec3.First()) > flagsAt && nsec3.First()[flagsAt]&optOutFlag != 0
}

// previousNSEC3 returns the key of the last NSEC3 before key, wrapping around. It returns nil if
// there is none.
func previousNSEC3(c Content, key []byte) []byte {
	if previous := c.Before(OfNSEC3, key, nil); previous != nil {
		return previous
	}
	return c.Before(OfNSEC3, pastSubtree, nil)
}

// checkNSEC checks the NSEC of a name. c.nodes must hold its RRsets.
func (c *checker) checkNSEC(key []byte, kind nameKind) {
	owner := c.owner(key)
	set := c.Get(key, record.TypeNSEC)
	isOccludedLink := kind == occluded && set != nil && c.external != nil
	wanted := (kind != occluded || isOccludedLink) && len(c.nodes) > 0
	switch {
	case set == nil && wanted:
		c.report(owner, 0, " has no NSEC, so its existence can be denied")
	case set != nil && !wanted:
		c.report(owner, 0, " has a superfluous NSEC")
	}
	if set == nil || !wanted {
		return
	}

	next, n, err := record.NameFromWire(set.First())
	if err != nil || set.Count() != 1 {
		c.report(owner, record.TypeNSEC, " is malformed or has more than one record")
		return
	}
	if successor := c.owner(c.nextLink(key)); !next.Equal(successor) {
		c.report(owner, 0, ": its NSEC points to %s, but the next name is %s", displayName(next), displayName(successor))
	} else if isOccludedLink { // no query is answered at this name, so its types do not matter
		c.warn(KindUnused, owner, 0, " has an NSEC, although there is a delegation or DNAME above it")
	} else if !sameTypes(set.First()[n:], c.bitmapTypes(kind, true)) {
		c.report(owner, 0, ": its NSEC has the wrong type bitmap")
	}
}

// nextLink returns the name to which the NSEC of key must point. The chain of an External zone may
// include occluded names: PowerDNS links a delegation below another one. Resolvers accept such an
// NSEC as a denial of the names that follow it, so it must be correct like any other link.
func (c *checker) nextLink(key []byte) []byte {
	next := c.successor(key)
	if c.external == nil {
		return next
	}

	link := c.After(OfNSEC, key, nil)
	if link == nil || (len(next) > len(c.apexKey) && bytes.Compare(link, next) >= 0) {
		return next
	}
	if kind, _ := c.kindOf(link); kind != occluded {
		return next
	}
	return link
}

// nsec3Key returns the lookup key of the NSEC3 for a name (RFC 5155 section 5).
func (c *checker) nsec3Key(key []byte) []byte {
	salt := c.param[saltAt:]
	sum := sha1.Sum(append([]byte(c.owner(key).Lower()), salt...))
	for n := iterationsOf(c.param); n > 0; n-- {
		sum = sha1.Sum(append(sum[:], salt...))
	}

	// A hash has 32 characters in base32, and a zero byte ends each label of a key.
	out := append(make([]byte, 0, len(c.apexKey)+33), c.apexKey...)
	out = base32Hex.AppendEncode(out, sum[:])
	record.LowerASCII(out[len(c.apexKey):])
	return append(out, 0)
}

// checkHashedName checks the NSEC3 records of a name and of the empty non-terminals above it that
// the previous name did not cover. c.nodes must hold the RRsets of the name, and is overwritten.
func (c *checker) checkHashedName(key []byte, kind nameKind) {
	c.matchNSEC3(key, kind, len(c.nodes) > 0)
	for at := record.ParentKey(key); len(at) > len(c.apexKey) && !bytes.HasPrefix(c.last, at); at = record.ParentKey(at) {
		c.nodes = c.Node(at, c.nodes[:0])
		if len(c.nodes) == 0 {
			kind, _ = c.kindOf(at)
			c.matchNSEC3(at, kind, false)
		}
	}
	c.last = append(c.last[:0], key...)
}

// matchNSEC3 checks the existence and type bitmap of a name's NSEC3. With opt-out, it is optional
// for delegations without a DS and for empty non-terminals (RFC 5155 section 7.1).
func (c *checker) matchNSEC3(key []byte, kind nameKind, hasData bool) {
	exists := kind != occluded
	optional := c.optOut && !hasData
	if !hasData && exists { // an empty non-terminal needs a descendant
		below := c.After(OfData, key, nil)
		exists = len(below) > len(key) && bytes.HasPrefix(below, key)
	}
	var types []record.Type
	if hasData && exists {
		types = c.bitmapTypes(kind, false)
		optional = c.optOut && kind == delegation && !slices.Contains(types, record.TypeDS)
	}

	hashed := c.nsec3Key(key)
	set := c.Get(hashed, record.TypeNSEC3)
	if c.external != nil {
		if c.external.checkedHashes != nil {
			c.external.checkedHashes[string(hashed)] = true
		}
		optional = set == nil && exists && c.isOptedOut(key, hashed)
	}

	if set == nil {
		if exists && !optional {
			c.report(c.owner(key), 0, " has no NSEC3, so its existence can be denied")
		}
		return
	}

	c.matched++
	if !exists {
		switch {
		case optional: // opt-out, and the name has no data: not reported
		case kind == occluded: // no query is answered at this name
			c.warn(KindUnused, c.owner(key), 0, " has a superfluous NSEC3")
		default:
			c.report(c.owner(key), 0, " has a superfluous NSEC3")
		}
		return
	}
	if _, bitmap := c.splitNSEC3(set.First()); !sameTypes(bitmap, types) {
		c.report(c.owner(key), 0, ": its NSEC3 has the wrong type bitmap")
	}
}

// splitNSEC3 returns the next hash and type bitmap of an NSEC3, or nil if it has other parameters
// than the chain.
func (c *checker) splitNSEC3(rdata []byte) (next, bitmap []byte) {
	at := len(c.param) + 1 // offset of the next hash, which follows the parameters and its length byte
	if len(rdata) < at+sha1.Size {
		return nil, nil
	}

	// The flags, at offset 1, may differ from those of the NSEC3PARAM record.
	sameParams := rdata[0] == c.param[0] && bytes.Equal(rdata[2:at-1], c.param[2:])
	if !sameParams || rdata[at-1] != sha1.Size {
		return nil, nil
	}
	return rdata[at : at+sha1.Size], rdata[at+sha1.Size:]
}

// checkNSEC3Link checks the parameters and the successor of an NSEC3.
func (c *checker) checkNSEC3Link(key []byte) {
	set := c.Get(key, record.TypeNSEC3)
	owner := c.owner(key)
	if set == nil {
		return
	}

	after := c.After(OfNSEC3, key, nil)
	if after == nil { // the last NSEC3 points to the first
		after = c.After(OfNSEC3, c.apexKey, nil)
	}

	next, _ := c.splitNSEC3(set.First())
	text := append(base32Hex.AppendEncode(nil, next), 0)
	record.LowerASCII(text)
	switch {
	case next == nil || set.Count() != 1:
		c.report(owner, record.TypeNSEC3, " does not match the zone's NSEC3PARAM")
	case after == nil || !bytes.Equal(text, after[len(c.apexKey):]):
		c.report(owner, record.TypeNSEC3, " does not point to the next NSEC3, which is %s", displayName(c.owner(after)))
	case set.First()[flagsAt] > optOutFlag: // RFC 5155 section 8.2
		c.report(owner, record.TypeNSEC3, " has unknown flags, so resolvers ignore it")
	case c.optOut != hasOptOut(set):
		c.reportMixedOptOut(owner)
	}
}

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
			if len(rdata) != 1+len(c.param) || rdata[0] != 0 {
				return false
			}
			param := rdata[1:]
			return param[0] == c.param[0] && bytes.Equal(param[2:], c.param[2:])
		})
	})
}

// hadMixedOptOut reports whether the chain of the previous version has both values of the flag.
func (c *checker) hadMixedOptOut() bool {
	if c.external.Previous == nil {
		return false
	}
	previous := singleChain{c.external.Previous, c.param}
	seen := map[bool]bool{}
	for key := previous.After(OfNSEC3, c.apexKey, nil); key != nil && len(seen) < 2; key = previous.After(OfNSEC3, key, nil) {
		seen[hasOptOut(previous.Get(key, record.TypeNSEC3))] = true
	}
	return len(seen) == 2
}
