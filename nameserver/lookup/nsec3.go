package lookup

import (
	"bytes"
	"crypto/sha1"
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

const (
	hashLabelLen = 32  // length of a SHA-1 hash in base32hex (RFC 5155 section 1.3)
	maxSalt      = 255 // in bytes (RFC 5155 section 3.1.5)

	// maxForeignNSEC3 is the maximum number of NSEC3 RRsets with other parameters that are skipped.
	// While parameters change, the records of two chains alternate roughly.
	maxForeignNSEC3 = 16
)

// The rdata of NSEC3 and NSEC3PARAM starts with the same fields (RFC 5155 sections 3.2 and 4.2). These
// are their offsets in bytes.
const (
	algorithmAt  = 0
	flagsAt      = 1
	iterationsAt = 2
	saltLenAt    = 4
	saltAt       = 5
)

// algorithmSHA1 is the only hash algorithm of NSEC3.
const algorithmSHA1 = 1

// nsec3Params are the parameters of the NSEC3 chain that is used (RFC 5155 section 4).
type nsec3Params struct {
	iterations uint16
	salt       []byte
}

// read sets p from NSEC3PARAM rdata, and reports whether these parameters are supported.
func (p *nsec3Params) read(rdata []byte) bool {
	if len(rdata) < saltAt || len(rdata) != saltAt+int(rdata[saltLenAt]) {
		return false
	}
	if rdata[algorithmAt] != algorithmSHA1 || rdata[flagsAt] != 0 { // RFC 5155 section 4.1.2
		return false
	}

	p.iterations = binary.BigEndian.Uint16(rdata[iterationsAt:])
	p.salt = rdata[saltAt:]
	return p.iterations <= MaxIterations
}

// maxTriedParams limits the NSEC3PARAM records for which a query hashes the apex.
const maxTriedParams = 8

// selectNSEC3 selects the first supported parameters of an NSEC3PARAM RRset that have a chain, and
// reports whether there are any. A single record is taken on trust; see fallBackToNSEC.
func (a *Answer) selectNSEC3(r Reader, params record.Set) bool {
	if params.Count() == 1 {
		return a.denial.nsec3.read(params.First())
	}

	tried := 0
	for it := params.Data(); it.Next() && tried < maxTriedParams; {
		if !a.denial.nsec3.read(it.RData()) {
			continue
		}
		tried++

		// A cached record belongs to the chain that an earlier query has selected.
		_, set, match := a.findAncestorNSEC3(r, a.apexLabels)
		if match && a.denial.nsec3.matches(set) {
			return true
		}
		if !match {
			a.apexNSEC3.version = 0 // the result does not apply to other parameters
		}
	}
	return false
}

// maxBlocks is the maximum number of SHA-1 blocks that are hashed to find the closest encloser,
// about 0.2 ms. At least minHashes names are tried regardless.
const (
	maxBlocks = 2048
	minHashes = 4
)

// maxHashes returns the number of names that may be hashed to find one with an NSEC3 record.
func (p *nsec3Params) maxHashes() int {
	const lengthField = 8 // SHA-1 appends the length and at least one byte of padding to its input
	blocksPerIteration := (sha1.Size+len(p.salt)+lengthField)/sha1.BlockSize + 1
	blocksPerName := (int(p.iterations) + 1) * blocksPerIteration
	return max(maxBlocks/blocksPerName, minHashes)
}

// matches reports whether an NSEC3 RRset belongs to this chain.
func (p *nsec3Params) matches(set record.Set) bool {
	saltEnd := saltAt + len(p.salt)
	it := set.Data()
	for it.Next() {
		rdata := it.RData()
		if len(rdata) < saltEnd || rdata[algorithmAt] != algorithmSHA1 {
			continue
		}

		sameIterations := binary.BigEndian.Uint16(rdata[iterationsAt:]) == p.iterations
		if sameIterations && int(rdata[saltLenAt]) == len(p.salt) && bytes.Equal(rdata[saltAt:saltEnd], p.salt) {
			return true
		}
	}
	return false
}

// addAnyNSEC3 adds the last NSEC3 record of the zone, to show its iteration count.
func (a *Answer) addAnyNSEC3(r Reader) {
	key := append(append(a.hashKey[:0], a.name.ancestorKey(a.apexLabels)...), 0xff, 0) // a label that sorts after every hash
	owner, set := r.Before(a.zone, key, record.TypeNSEC3, a.ownerBuf[:0])
	a.addDenial(record.TypeNSEC3, owner, set)
}

// proveEncloser adds the NSEC3 records that match the closest provable encloser and cover the next
// closer name (RFC 5155 section 7.2.1). It starts at the ancestor with the given label count, and
// returns the label count of the encloser, or -1 if none was found. In a complete chain it is the
// first one or, with opt-out, one of the next. The search is limited, so a zone cannot force us to
// hash all ancestors of a deep name.
//
// If hasNextCloser is set, a.nextCloser already has the record that covers the ancestor with one more
// label.
func (a *Answer) proveEncloser(r Reader, labels int, hasNextCloser bool) int {
	for last := labels - a.denial.nsec3.maxHashes(); labels >= a.apexLabels && labels > last; labels-- {
		owner, set, match := a.findAncestorNSEC3(r, labels)
		if !match {
			a.nextCloser.store(owner, set, false)
			hasNextCloser = true
			continue
		}

		a.addDenial(record.TypeNSEC3, owner, set)
		if hasNextCloser {
			a.addDenial(record.TypeNSEC3, a.nextCloser.owner, a.nextCloser.set)
		} else {
			a.addCoveringNSEC3(r, labels+1)
		}
		return labels
	}
	return -1
}

// addCoveringNSEC3 adds the NSEC3 record that covers the ancestor with the given label count.
func (a *Answer) addCoveringNSEC3(r Reader, labels int) {
	owner, set, _ := a.findNSEC3(r, a.name.ancestorWire(labels))
	a.addDenial(record.TypeNSEC3, owner, set)
}

// addWildcardNSEC3 adds the NSEC3 record that matches or covers the wildcard below an ancestor.
func (a *Answer) addWildcardNSEC3(r Reader, encloser int) {
	var wild [record.MaxName + 2]byte // the wire form of the wildcard
	wild[0] = 1
	wild[1] = '*'
	n := copy(wild[2:], a.name.ancestorWire(encloser))

	var owner []byte
	var set record.Set
	if encloser == a.apexLabels {
		owner, set, _ = a.findCachedNSEC3(r, &a.wildcardNSEC3, wild[:2+n])
	} else {
		owner, set, _ = a.findNSEC3(r, wild[:2+n])
	}
	a.addDenial(record.TypeNSEC3, owner, set)
}

// findNSEC3 returns the NSEC3 RRset that matches the hash of a name or covers it, or nil if it finds
// none. match is true in the first case, which proves that the name exists. owner is a key, which is
// valid until the next search.
//
// While the parameters of a zone change, it has two chains whose records are interleaved. The search
// then steps back over those of the other chain.
func (a *Answer) findNSEC3(r Reader, wire []byte) (owner []byte, set record.Set, match bool) {
	key := append(a.hashKey[:0], a.name.ancestorKey(a.apexLabels)...)
	ownerLen := len(key) + hashLabelLen + 1 // of the key of a hashed owner name
	key = append(a.hash(key, wire), 0)

	for range maxForeignNSEC3 {
		owner, set = r.Before(a.zone, key, record.TypeNSEC3, a.ownerBuf[:0])
		if set == nil {
			return nil, nil, false
		}
		if a.denial.nsec3.matches(set) {
			isFirstSearch := len(key) == ownerLen // after a step back, key is longer and no longer the hash
			return owner, set, isFirstSearch && bytes.Equal(owner, key)
		}
		if len(owner) != ownerLen {
			return nil, nil, false
		}

		// Before includes its key, so continue with the last possible key before this owner: for a hash
		// that ends in "ab7", one that ends in "ab6\xff".
		lastDigit := ownerLen - 2
		copy(key, owner)
		key = append(key[:lastDigit], owner[lastDigit]-1, 0xff, 0)
	}
	return nil, nil, false
}

// hash appends the hashed owner name of a name (RFC 5155 section 5) in lower-case base32hex.
func (a *Answer) hash(dst, wire []byte) []byte {
	p := &a.denial.nsec3
	buf := append(a.hashBuf[:0], wire...)
	record.LowerASCII(buf)
	buf = append(buf, p.salt...)
	sum := sha1.Sum(buf)
	for range p.iterations {
		buf = append(append(a.hashBuf[:0], sum[:]...), p.salt...)
		sum = sha1.Sum(buf)
	}

	const digits = "0123456789abcdefghijklmnopqrstuv"
	for i := 0; i < len(sum); i += 5 { // 40 bits are 8 digits
		v := uint64(sum[i])<<32 | uint64(binary.BigEndian.Uint32(sum[i+1:]))
		for shift := 35; shift >= 0; shift -= 5 {
			dst = append(dst, digits[v>>shift&31])
		}
	}
	return dst
}

// Most denials of a zone contain the NSEC3 of its apex and that of the wildcard below the apex. An
// Answer keeps both for the next query.

// cachedNSEC3 is a result of findNSEC3.
type cachedNSEC3 struct {
	version uint64 // Question.Version; 0 if there is no result
	zone    uint32
	match   bool
	set     record.Set
	owner   []byte
	buf     [record.MaxKey]byte
}

func (c *cachedNSEC3) store(owner []byte, set record.Set, match bool) {
	c.owner = append(c.buf[:0], owner...)
	c.set = set
	c.match = match
}

// findCachedNSEC3 is findNSEC3 for a name that is the same for all queries of a zone.
func (a *Answer) findCachedNSEC3(r Reader, c *cachedNSEC3, wire []byte) (owner []byte, set record.Set, match bool) {
	if a.version == 0 {
		return a.findNSEC3(r, wire)
	}

	if c.version != a.version || c.zone != a.zone {
		c.version = a.version
		c.zone = a.zone
		c.store(a.findNSEC3(r, wire))
	}
	return c.owner, c.set, c.match
}

// findAncestorNSEC3 is findNSEC3 for the ancestor with the given label count.
func (a *Answer) findAncestorNSEC3(r Reader, labels int) (owner []byte, set record.Set, match bool) {
	if labels == a.apexLabels {
		return a.findCachedNSEC3(r, &a.apexNSEC3, a.name.ancestorWire(labels))
	}
	return a.findNSEC3(r, a.name.ancestorWire(labels))
}
