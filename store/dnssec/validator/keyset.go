package validator

import (
	"bytes"
	"crypto/sha1" // for DS records of other signers
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// checkKeySet checks a new DNSKEY RRset and the DS, CDS and CDNSKEY records that refer to it.
// previous is the RRset before the change, or nil.
func (c *checker) checkKeySet(keys, previous record.Set) {
	signers := signersOf(keys)
	var sepAlgorithms, signing []uint8 // algorithms of all SEP keys, and of those that sign the RRset
	seen := make(map[uint32]bool)      // by key ID: whether the key is in previous
	for it := keys.Data(); it.Next(); {
		k := NewKey(it.RData())
		id := keyID(k.algorithm, k.tag)
		existed := previous != nil && contains(previous, it.RData())
		firstExisted, known := seen[id]
		switch flags := binary.BigEndian.Uint16(k.dnskey); {
		case existed && (firstExisted || !known):
		case flags&zoneFlag == 0 || k.dnskey[protocolAt] != 3:
			c.report(c.Apex, record.TypeDNSKEY, " has key %d, which is not a zone key", k.tag)
		case known:
			c.report(c.Apex, record.TypeDNSKEY, " has two keys with key tag %d; resolvers may reject zones with key tag collisions", k.tag)
		}
		seen[id] = existed
		if k.dnskey[1]&sepFlag != 0 {
			sepAlgorithms = append(sepAlgorithms, k.algorithm)
			if signers[id] {
				signing = append(signing, k.algorithm)
			}
		}
	}
	for _, a := range sepAlgorithms {
		if !slices.Contains(signing, a) {
			c.report(c.Apex, record.TypeDNSKEY, " is not signed by a KSK of algorithm %d", a)
			break
		}
	}
	if previous != nil && MatchesDS(c.Apex, c.DS, previous) { // an already broken zone may still be changed
		c.checkParentDS()
	}
	c.checkCDS(keys)
}

// checkParentDS checks that the DS RRset in the parent zone matches a key of the zone.
func (c *checker) checkParentDS() {
	if keys := c.Get(c.apexKey, record.TypeDNSKEY); len(c.DS) > 0 && keys != nil && !MatchesDS(c.Apex, c.DS, keys) {
		c.report(c.Apex, record.TypeDNSKEY, " is not signed by any key that matches the DS in the parent zone")
	}
}

// MatchesDS reports whether one of the DS records matches a key that is in the DNSKEY RRset and
// signs it (RFC 4035 section 5.2). keys may be nil.
func MatchesDS(apex record.Name, ds [][]byte, keys record.Set) bool {
	if keys == nil {
		return false
	}
	signers := signersOf(keys)
	return slices.ContainsFunc(ds, func(ds []byte) bool { return dsMatchesKey(apex, ds, keys, signers) })
}

// signersOf returns the IDs of the keys that sign set.
func signersOf(set record.Set) map[uint32]bool {
	signers := make(map[uint32]bool)
	for it := set.Sigs(); it.Next(); {
		if sig := it.RData(); len(sig) > signerAt {
			signers[keyID(sig[2], binary.BigEndian.Uint16(sig[tagAt:]))] = true
		}
	}
	return signers
}

func keyID(algorithm uint8, tag uint16) uint32 { return uint32(algorithm)<<16 | uint32(tag) }

func contains(set record.Set, rdata []byte) bool {
	return anyOf(set, func(other []byte) bool { return bytes.Equal(other, rdata) })
}

// checkCDS checks that CDS and CDNSKEY match a published key. Otherwise, the resulting DS would
// make the zone bogus (RFC 7344 section 4.1).
func (c *checker) checkCDS(keys record.Set) {
	if cds := c.Get(c.apexKey, record.TypeCDS); cds != nil && !isDeleteRequest(cds) {
		if !anyOf(cds, func(ds []byte) bool { return dsMatchesKey(c.Apex, ds, keys, nil) }) {
			c.report(c.Apex, record.TypeCDS, " matches no key of the zone")
		}
	}
	if cdnskey := c.Get(c.apexKey, record.TypeCDNSKEY); cdnskey != nil && !isDeleteRequest(cdnskey) {
		if !anyOf(cdnskey, func(key []byte) bool { return contains(keys, key) }) {
			c.report(c.Apex, record.TypeCDNSKEY, " matches no key of the zone")
		}
	}
}

func anyOf(set record.Set, match func(rdata []byte) bool) bool {
	for it := set.Data(); it.Next(); {
		if match(it.RData()) {
			return true
		}
	}
	return false
}

// isDeleteRequest reports whether a CDS or CDNSKEY has algorithm 0, which requests removal of the
// DS (RFC 8078 section 4).
func isDeleteRequest(set record.Set) bool {
	rdata := set.First()
	return len(rdata) == 5 && (rdata[2] == 0 || rdata[algorithmAt] == 0)
}

// Offsets in DS rdata (RFC 4034 section 5.1).
const (
	digestTypeAt = 3
	digestAt     = 4
)

// dsMatchesKey reports whether a DS or CDS matches one of keys. Unless signers is nil, that key
// must be in it.
func dsMatchesKey(apex record.Name, ds []byte, keys record.Set, signers map[uint32]bool) bool {
	if len(ds) <= digestAt {
		return false
	}
	return anyOf(keys, func(dnskey []byte) bool {
		tag := tagOf(dnskey)
		if len(dnskey) <= algorithmAt || tag != binary.BigEndian.Uint16(ds) || dnskey[algorithmAt] != ds[2] {
			return false
		}
		if signers != nil && !signers[keyID(ds[2], tag)] {
			return false
		}
		text := append([]byte(apex.Lower()), dnskey...)
		switch ds[digestTypeAt] {
		case 1:
			sum := sha1.Sum(text)
			return bytes.Equal(sum[:], ds[digestAt:])
		case 2:
			sum := sha256.Sum256(text)
			return bytes.Equal(sum[:], ds[digestAt:])
		case 4:
			sum := sha512.Sum384(text)
			return bytes.Equal(sum[:], ds[digestAt:])
		}
		return false
	})
}
