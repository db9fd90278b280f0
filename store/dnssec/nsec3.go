package dnssec

import (
	"bytes"
	"crypto/sha1" // the only hash of RFC 5155
	"encoding/base32"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// defaultNSEC3Param is the NSEC3PARAM rdata of new chains: SHA-1, no flags, no iterations and no
// salt (RFC 9276 section 3.1).
var defaultNSEC3Param = []byte{1, 0, 0, 0, 0}

// nsec3Header is the number of bytes before the salt in NSEC3 and NSEC3PARAM rdata (RFC 5155
// sections 3.2 and 4.2): the hash algorithm (byte 0; 1 is SHA-1), the flags (1), the iterations (2
// and 3) and the length of the salt (4).
const nsec3Header = 5

const flagOptOut = 1

// maxIterations limits the cost of hashing. Above it, validators may treat a zone as insecure (RFC
// 9276 section 3.2).
const maxIterations = 150

// hashSize is the size of an NSEC3 hash in bytes.
const hashSize = sha1.Size

// base32Hex encodes hashed owner names in lower case, as required for lookup keys.
var base32Hex = base32.NewEncoding("0123456789abcdefghijklmnopqrstuv").WithPadding(base32.NoPadding)

// hashName returns the NSEC3 hash of a lower-case name (RFC 5155 section 5).
func hashName(param []byte, name record.Name) [hashSize]byte { return hashWire(param, []byte(name)) }

// hashWire is like hashName. It may append to wire.
func hashWire(param, wire []byte) [hashSize]byte {
	salt := param[nsec3Header:]
	h := sha1.Sum(append(wire, salt...))
	for range iterations(param) {
		h = sha1.Sum(append(h[:], salt...))
	}
	return h
}

// iterations returns the number of additional hash iterations.
func iterations(param []byte) int { return int(param[2])<<8 | int(param[3]) }

// hashKey returns the lookup key of the NSEC3 for a hash.
func (s *signing) hashKey(hash [hashSize]byte) []byte {
	key := append(make([]byte, 0, len(s.apex)+base32Hex.EncodedLen(hashSize)+1), s.apex...)
	return append(base32Hex.AppendEncode(key, hash[:]), 0)
}

// hashOf is the inverse of hashKey. It returns nil for other keys.
func (s *signing) hashOf(key []byte) []byte {
	label := key[len(s.apex):]
	hash, err := base32Hex.DecodeString(string(label[:max(len(label)-1, 0)]))
	if err != nil || len(hash) != hashSize {
		return nil
	}
	return hash
}

// param returns the NSEC3PARAM rdata of the zone's NSEC3 chain: z.Param, or the default if that is
// missing, malformed or not for SHA-1.
func (z *Zone) param() []byte {
	if len(z.Param) < nsec3Header || len(z.Param) != nsec3Header+int(z.Param[4]) || z.Param[0] != 1 {
		return defaultNSEC3Param
	}
	return z.Param
}

// CheckNSEC3 returns an error if a zone cannot be signed with NSEC3. params is the RDATA of its
// NSEC3PARAM records, if it is to keep its chain.
func CheckNSEC3(apex record.Name, params [][]byte) error {
	if len(apex)+1+base32Hex.EncodedLen(hashSize) > record.MaxName {
		return ErrLongName
	}
	if len(params) == 0 {
		return nil
	}

	z := Zone{Param: params[0]}
	if len(params) != 1 || !bytes.Equal(z.param(), params[0]) {
		return fmt.Errorf("%s has %d NSEC3PARAM records; signing requires exactly one, with hash algorithm 1", apex, len(params))
	}
	if n := iterations(params[0]); n > maxIterations {
		return fmt.Errorf("%s uses %d NSEC3 iterations; resolvers treat a zone with more than %d as insecure", apex, n, maxIterations)
	}
	return nil
}

// DenialOf returns the denial method and NSEC3PARAM rdata of a signed zone, so that an imported
// zone can keep its chain. The zone must have at most one NSEC3 chain.
func DenialOf(c Content, apex record.Name) (d Denial, param []byte, err error) {
	s := signing{names: names{c: c, apex: apex.Key()}, apexName: apex.Lower()}
	params := validator.ParamsInUse(c, apex)
	if len(params) == 0 {
		return NSEC, nil, nil
	}
	if err := CheckNSEC3(apex, params); err != nil {
		return 0, nil, err
	}

	s.param = bytes.Clone(params[0])
	if s.hasOptOut() {
		return OptOut, s.param, nil
	}
	return NSEC3, s.param, nil
}

// hasOptOut reports whether the NSEC3 of the apex has the opt-out flag.
func (s *signing) hasOptOut() bool {
	set := s.nsec3At(s.hashKey(hashName(s.param, s.apexName)))
	return set != nil && len(set.First()) > 1 && set.First()[1]&flagOptOut != 0
}

// splitNSEC3 returns the next hash and type bitmap of an NSEC3 as parts of rdata, or nil if it has
// other iterations or another salt than the chain.
func (s *signing) splitNSEC3(rdata []byte) (next, bitmap []byte) {
	at := len(s.param) + 1 // offset of the next hash, which follows the parameters and its length byte
	if len(rdata) < at+hashSize || !bytes.Equal(rdata[2:at-1], s.param[2:]) || rdata[at-1] != hashSize {
		return nil, nil
	}
	return rdata[at : at+hashSize], rdata[at+hashSize:]
}

// link is the wanted state of a name in the NSEC3 chain.
type link struct {
	name   []byte // key of the name
	key    []byte // of the NSEC3
	bitmap []byte
	exists bool // the name needs an NSEC3

	isOrphan bool // a Pass has found no name for the NSEC3
}

// addLinks queues a name and the empty non-terminals above it for updateNSEC3Chain. s.nodes must
// hold the RRsets of the name, and may be overwritten.
func (s *signing) addLinks(key []byte, kind nameKind, scope linkScope) {
	if scope != noLinks {
		s.links = append(s.links, s.linkOf(key, kind, len(s.nodes) > 0))
	}
	if scope == ownLink && s.nsec3At(key) != nil { // Pass identifies an orphan by its owner
		s.links = append(s.links, link{key: key, isOrphan: true})
	}
	if scope != allLinks {
		return
	}

	for at := record.ParentKey(key); len(at) > len(s.apex) && !bytes.HasPrefix(s.previous, at); at = record.ParentKey(at) {
		s.nodes = s.c.Node(at, s.nodes[:0])
		if len(s.nodes) == 0 {
			kind, _ = s.kindOf(at)
			s.links = append(s.links, s.linkOf(at, kind, false))
		}
	}
}

// linkOf returns the link of a name. If hasData is true, s.nodes must hold its RRsets.
func (s *signing) linkOf(key []byte, kind nameKind, hasData bool) link {
	s.wire, _ = record.AppendKeyName(s.wire[:0], key)
	l := link{name: key, key: s.hashKey(hashWire(s.param, s.wire))}

	switch {
	case kind == occluded: // gets no NSEC3
	case !hasData: // an empty non-terminal if it has descendants
		s.key = s.c.After(OfData, key, s.key)
		l.exists = bytes.HasPrefix(s.key, key) && len(s.key) > 0
	case kind == authoritative || slices.ContainsFunc(s.nodes, func(ts record.TypeSet) bool { return ts.Type == record.TypeDS }):
		l.exists = true
		l.bitmap = appendBitmap(nil, append(s.bitmapTypes(key, kind), record.TypeRRSIG))
	case !s.optOut: // a delegation without a DS
		l.exists = true
		l.bitmap = appendBitmap(nil, s.bitmapTypes(key, kind))
	}
	return l
}

// gap holds the keys of the first and last existing NSEC3 between two consecutive links.
type gap struct{ first, last []byte }

// updateNSEC3Chain updates the NSEC3 records of the queued names and of their predecessors.
func (s *signing) updateNSEC3Chain() {
	links := s.confirmOrphans(s.links)
	s.links = nil
	if len(links) == 0 {
		return
	}

	slices.SortFunc(links, func(a, b link) int { return bytes.Compare(a.key, b.key) })
	links = slices.CompactFunc(links, func(a, b link) bool { return bytes.Equal(a.key, b.key) })
	gaps := make([]gap, len(links))
	for i, l := range links {
		gaps[i] = s.findGap(l.key, links[(i+1)%len(links)].key)
	}

	// Iterate backward, so that each successor is known. The chain is circular: the first pass only
	// finds the successor of the last record.
	var next []byte
	for pass := range 2 {
		for i, l := range slices.Backward(links) {
			if g := gaps[i]; g.first != nil {
				if pass == 1 {
					s.relink(g.last, next)
				}
				next = g.first
			}
			if l.exists {
				if pass == 1 {
					s.setNSEC3(l, next)
				}
				next = l.key
			} else if pass == 1 && s.nsec3At(l.key) != nil {
				s.remove(s.owner(l.key), record.TypeNSEC3)
			}
		}
	}
}

// findGap returns the gap between two keys, wrapping around at the end of the chain. It is the zero
// gap if no NSEC3 lies between them.
func (s *signing) findGap(from, to []byte) (g gap) {
	between := func(key []byte) bool {
		if bytes.Compare(from, to) < 0 {
			return bytes.Compare(from, key) < 0 && bytes.Compare(key, to) < 0
		}
		return bytes.Compare(from, key) < 0 || bytes.Compare(key, to) < 0
	}

	g.first = s.c.After(OfNSEC3, from, nil)
	if g.first == nil {
		g.first = s.c.After(OfNSEC3, s.apex, nil)
	}
	if g.first == nil || !between(g.first) {
		return gap{}
	}

	g.last = s.c.Before(OfNSEC3, to, nil)
	if g.last == nil {
		g.last = s.c.Before(OfNSEC3, pastSubtree, nil)
	}
	return g
}

// nsec3At returns the NSEC3 RRset at key, or nil.
func (s *signing) nsec3At(key []byte) record.Set { return s.c.Get(key, record.TypeNSEC3) }

// setNSEC3 sets the NSEC3 of l, with the successor next.
func (s *signing) setNSEC3(l link, next []byte) {
	rdata := append(make([]byte, 0, len(s.param)+1+hashSize+len(l.bitmap)), s.param...)
	if s.optOut {
		rdata[1] |= flagOptOut
	}
	rdata = append(append(rdata, hashSize), s.hashOf(next)...)
	s.putNSEC3(l.key, append(rdata, l.bitmap...))
}

// relink changes only the successor of the NSEC3 at key.
func (s *signing) relink(key, next []byte) {
	rdata := bytes.Clone(s.nsec3At(key).First())
	existing, _ := s.splitNSEC3(rdata)
	copy(existing, s.hashOf(next)) // existing is a part of rdata
	s.putNSEC3(key, rdata)
}

// putNSEC3 replaces the NSEC3 at key if it differs, and otherwise renews its signatures if needed.
func (s *signing) putNSEC3(key, rdata []byte) {
	existing := s.nsec3At(key)
	owner := s.owner(key)
	isUnchanged := existing != nil && existing.TTL() == s.denialTTL && existing.Count() == 1 && bytes.Equal(existing.First(), rdata)
	if !isUnchanged {
		s.replace(key, owner, record.TypeNSEC3, s.denialTTL, s.zsks, rdata)
	} else if !s.isCurrent(existing, s.zsks) {
		s.sign(key, owner, record.TypeSet{Type: record.TypeNSEC3, Set: existing}, s.zsks)
	}
}

// NSEC3Key returns the lookup key of the NSEC3 for the name with the given key. It returns nil if
// param has additional iterations, which RFC 9276 forbids.
func NSEC3Key(apexKey, key, param []byte) []byte {
	if len(param) < nsec3Header || len(param) != nsec3Header+int(param[4]) || iterations(param) > 0 {
		return nil
	}
	name, err := record.NameFromKey(key)
	if err != nil {
		return nil
	}
	s := signing{names: names{apex: apexKey}}
	return s.hashKey(hashName(param, name))
}

// Chains is the state of a transition between denial chains. It is stored with the zone.
type Chains struct {
	Shown  Denial  `json:"shown,omitempty"`  // the chain used in responses
	Coming *Denial `json:"coming,omitempty"` // the chain being built
	Param  []byte  `json:"param,omitempty"`  // Zone.Param of an imported NSEC3 chain
}

// Use configures z for these chains.
func (c Chains) Use(z *Zone) {
	z.Denial = c.Shown
	z.Param = c.Param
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
