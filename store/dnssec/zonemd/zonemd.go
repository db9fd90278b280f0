// Package zonemd computes and verifies zone digests (ZONEMD, RFC 8976, scheme SIMPLE). The digest
// of a zone does not depend on how its records are grouped into RRsets.
package zonemd

import (
	"bytes"
	"crypto/sha512"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Algorithm is a hash algorithm of RFC 8976 section 5.3.
type Algorithm uint8

// The supported algorithms.
const (
	SHA384 Algorithm = 1
	SHA512 Algorithm = 2
)

// schemeSimple is the digest over the whole zone (RFC 8976 section 3.3).
const schemeSimple = 1

// rdataHeader is the size of the serial, scheme and algorithm.
const rdataHeader = 4 + 1 + 1

// ParseAlgorithm parses the name of an algorithm.
func ParseAlgorithm(s string) (Algorithm, error) {
	switch s {
	case "sha384":
		return SHA384, nil
	case "sha512":
		return SHA512, nil
	}
	return 0, record.NewReason(record.ReasonDigestAlgorithm, s)
}

func (a Algorithm) new() hash.Hash {
	switch a {
	case SHA384:
		return sha512.New384()
	case SHA512:
		return sha512.New()
	}
	return nil
}

// Hasher computes the digest of a zone. Owners must be added in canonical order (RFC 4034 section
// 6.1); the records of one owner may have any order and grouping.
type Hasher struct {
	hash  hash.Hash
	apex  record.Name // lower case
	owner record.Name // lower case
	rrs   []rr        // records of owner
	count int
	buf   []byte
}

type rr struct {
	t    record.Type
	ttl  uint32
	data []byte
}

// NewHasher returns a Hasher for the zone apex, or nil if the algorithm is unsupported.
func NewHasher(a Algorithm, apex record.Name) *Hasher {
	h := a.new()
	if h == nil {
		return nil
	}
	return &Hasher{hash: h, apex: apex.Lower()}
}

// Add adds an RRset or part of one, in any case. Its data must remain unchanged until the next
// owner is added. POOL, ALIAS and VIEW records are never transferred, so they are ignored.
func (h *Hasher) Add(set record.RRset) {
	if set.Type.Local() {
		return
	}
	if owner := set.Name.Lower(); owner != h.owner {
		h.flush()
		h.owner = owner
	}
	for _, d := range set.Data {
		h.add(set.Type, set.TTL, d)
	}
	for _, d := range set.Sigs {
		h.add(record.TypeRRSIG, set.TTL, d)
	}
}

// add skips the ZONEMD RRset of the apex and its signatures (RFC 8976 section 3.3.1).
func (h *Hasher) add(t record.Type, ttl uint32, data []byte) {
	covered := t
	if t == record.TypeRRSIG {
		covered = record.Covered(data)
	}
	if covered == record.TypeZONEMD && h.owner == h.apex {
		return
	}
	h.rrs = append(h.rrs, rr{t, ttl, record.Canonical(t, data)})
}

// flush hashes the distinct records of one owner, sorted by type and rdata (RFC 8976 section
// 3.3.1).
func (h *Hasher) flush() {
	slices.SortFunc(h.rrs, func(a, b rr) int {
		if a.t != b.t {
			return int(a.t) - int(b.t)
		}
		return bytes.Compare(a.data, b.data)
	})
	for i, r := range h.rrs {
		if i > 0 && h.rrs[i-1].t == r.t && bytes.Equal(h.rrs[i-1].data, r.data) {
			continue
		}
		h.count++
		b := append(h.buf[:0], h.owner...)
		b = binary.BigEndian.AppendUint16(b, uint16(r.t))
		b = append(b, 0, 1) // class IN
		b = binary.BigEndian.AppendUint32(b, r.ttl)
		b = binary.BigEndian.AppendUint16(b, uint16(len(r.data)))
		h.buf = append(b, r.data...)
		h.hash.Write(h.buf)
	}
	h.rrs = h.rrs[:0]
}

// Count returns the number of records hashed so far. Those of the last owner only count after Sum.
func (h *Hasher) Count() int { return h.count }

// Sum returns the digest.
func (h *Hasher) Sum() []byte {
	h.flush()
	return h.hash.Sum(nil)
}

// RData returns the rdata of a ZONEMD record.
func RData(serial uint32, a Algorithm, digest []byte) []byte {
	return append(append(binary.BigEndian.AppendUint32(nil, serial), schemeSimple, byte(a)), digest...)
}

// Outcome is the result of a verification that found no mismatch.
type Outcome uint8

// The outcomes of Verify.
const (
	Absent   Outcome = iota // the zone has no ZONEMD
	Unknown                 // all its ZONEMD records have unsupported schemes or algorithms
	Verified                // one of them matches
)

// ErrMismatch is wrapped by errors about a zone that does not match its ZONEMD record.
var ErrMismatch = errors.New("the zone does not match its ZONEMD record")

// Verify checks a zone against its ZONEMD records (RFC 8976 section 4). One match is sufficient. It
// does not validate signatures. sets must be in the order that Hasher requires, and is iterated up
// to three times.
func Verify(apex record.Name, sets iter.Seq[record.RRset]) (Outcome, error) {
	var soas, digests [][]byte
	for set := range sets {
		if !set.Name.Equal(apex) {
			break
		}
		switch set.Type {
		case record.TypeSOA:
			soas = append(soas, set.Data...)
		case record.TypeZONEMD:
			digests = append(digests, set.Data...)
		}
	}

	if len(digests) == 0 {
		return Absent, nil
	}
	if len(soas) != 1 {
		return Absent, fmt.Errorf("%w: %d SOA records at %s", ErrMismatch, len(soas), apex)
	}

	soa, _ := record.ParseSOA(soas[0])
	var lastErr error
	for i, digest := range digests {
		algorithm, err := checkRecord(digest, i, digests, soa.Serial)
		if err != nil {
			lastErr = err
			continue
		}
		if algorithm == 0 { // unsupported
			continue
		}

		h := NewHasher(algorithm, apex)
		for set := range sets {
			h.Add(set)
		}
		if bytes.Equal(h.Sum(), digest[rdataHeader:]) {
			return Verified, nil
		}
		lastErr = fmt.Errorf("%w: the digests differ", ErrMismatch)
	}
	return Unknown, lastErr
}

// checkRecord returns the algorithm of the ZONEMD record d, or 0 if it is unsupported. It returns
// an error if the record is invalid (RFC 8976 section 4).
func checkRecord(d []byte, at int, all [][]byte, serial uint32) (Algorithm, error) {
	if len(d) <= rdataHeader {
		return 0, fmt.Errorf("%w: the record has only %d bytes", ErrMismatch, len(d))
	}

	a := Algorithm(d[5])
	h := a.new()
	if d[4] != schemeSimple || h == nil {
		return 0, nil
	}

	for i, other := range all {
		if i == at || len(other) <= rdataHeader {
			continue
		}
		sameMethod := other[4] == d[4] && other[5] == d[5]
		if sameMethod && !bytes.Equal(other, d) {
			return 0, fmt.Errorf("%w: two ZONEMD records with the same scheme and algorithm", ErrMismatch)
		}
	}

	switch got := binary.BigEndian.Uint32(d); {
	case got != serial:
		return 0, fmt.Errorf("%w: it is for serial %d but the zone has %d", ErrMismatch, got, serial)
	case len(d)-rdataHeader != h.Size():
		return 0, fmt.Errorf("%w: the digest has %d bytes, expected %d", ErrMismatch, len(d)-rdataHeader, h.Size())
	}
	return a, nil
}
