package dnssec

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// Sign returns the operations that update signatures, denial chains and apex RRsets after a change.
// c is the content after the change, touched lists the changed or removed RRsets in key order, and
// now is in Unix nanoseconds. The SOA is always signed, since every change has a new serial. Sign
// returns ErrTooMany if more than limit signatures would be created or removed.
func (z *Zone) Sign(c Content, touched []Touched, now int64, limit int) ([]record.Op, error) {
	return z.SignDue(c, touched, nil, now, limit)
}

// SignDue is like Sign, and also updates the RRsets that Pass.Step has returned.
func (z *Zone) SignDue(c Content, touched, due []Touched, now int64, limit int) ([]record.Op, error) {
	s, err := z.newSigning(c, now, limit)
	if err != nil {
		return nil, err
	}

	s.updateApex(touched)
	for _, n := range s.affected(touched, due) {
		s.updateName(n)
		if s.count > limit {
			return nil, ErrTooMany
		}
	}

	s.updateNSEC3Chain()
	if s.count > limit {
		return nil, ErrTooMany
	}
	return s.finish()
}

// finish creates the queued signatures and returns all operations.
func (s *signing) finish() ([]record.Op, error) {
	if err := signAll(s.apexName, s.sets, s.zone.Workers); err != nil {
		return nil, err
	}

	s.ops = slices.Grow(s.ops, len(s.sets))
	for _, set := range s.sets {
		t := set.t
		data := set.sigs
		if set.view != "" {
			t = record.TypeView
			data = validator.SignInView(set.view, set.t, set.sigs)
		}
		s.ops = append(s.ops, s.op(record.OpSign, set.owner, t, 0, data))
	}
	return s.ops, nil
}

// signing holds the state of one signing run, which compares the existing DNSSEC records of some
// names with the required ones. In its methods, key is the lookup key of a name (record.Name.Key),
// and keys are signing keys.
type signing struct {
	names
	zone      *Zone
	apexName  record.Name // lower case
	schedule  schedule
	denialTTL uint32 // TTL of NSEC and NSEC3
	ksks      []*Key // the keys with SignsKeys
	zsks      []*Key // the keys with SignsZone; a key may be in both lists
	apexSets  []apexSet
	nsec      bool   // the zone needs an NSEC chain
	param     []byte // of the NSEC3 chain; nil if the zone needs none
	optOut    bool
	links     []link // queued by addLinks for updateNSEC3Chain
	previous  []byte // in a walk: the previous name, whose ancestors have been linked
	visited   int    // number of records of the updated names

	limit, count int // maximum and current number of signatures created or removed
	ops          []record.Op
	sets         []*pendingSet // to be signed
	key, wire    []byte        // scratch space

	inViews []viewSet                                        // result of setsInViews
	collect func(view string, t record.Type, set record.Set) // appends to inViews
}

// viewSet is an RRset of a view.
type viewSet struct {
	view string
	record.TypeSet
}

// setsInViews returns the RRsets of a name in all views, valid until the next call. It reuses its
// callback, which would otherwise be allocated for each name of the zone.
func (s *signing) setsInViews(key []byte) []viewSet {
	if s.collect == nil {
		s.collect = func(view string, t record.Type, set record.Set) {
			s.inViews = append(s.inViews, viewSet{view, record.TypeSet{Type: t, Set: set}})
		}
	}
	s.inViews = s.inViews[:0]
	validator.InViews(s.c, key, s.collect)
	return s.inViews
}

func (z *Zone) newSigning(c Content, now int64, limit int) (*signing, error) {
	s := &signing{
		names: names{c: c, apex: z.Apex.Key()}, zone: z, apexName: z.Apex.Lower(),
		schedule: newSchedule(z.Validity, now), limit: limit,
	}

	soa := c.Get(s.apex, record.TypeSOA)
	if soa == nil {
		return nil, fmt.Errorf("cannot sign %s: the zone has no SOA", z.Apex)
	}
	s.denialTTL = denialTTL(soa)

	for i := range z.Keys {
		k := &z.Keys[i]
		if k.Signs&SignsKeys != 0 {
			s.ksks = append(s.ksks, k)
		}
		if k.Signs&SignsZone != 0 {
			s.zsks = append(s.zsks, k)
		}
	}
	if len(s.zsks) == 0 || (len(z.Published) > 0 && len(s.ksks) == 0) {
		return nil, errors.New("cannot sign " + z.Apex.String() + ": the zone has no signing key")
	}

	s.apexSets = z.wantedApexSets(c, s.apex)
	for _, d := range append([]Denial{z.Denial}, z.Besides...) {
		if d == NSEC {
			s.nsec = true
		} else {
			s.param = z.param()
			s.optOut = d == OptOut
		}
	}
	if s.param != nil && len(s.apexName)+1+base32Hex.EncodedLen(hashSize) > record.MaxName {
		return nil, fmt.Errorf("cannot sign %s: %w", z.Apex, ErrLongName)
	}
	return s, nil
}

// candidate is a name to check. types lists its changed RRsets, whose signatures are stale.
type candidate struct {
	key   []byte
	types []record.Type
	links linkScope
}

// linkScope selects the NSEC3 records that are updated with a name, from most to fewest.
type linkScope uint8

const (
	allLinks linkScope = iota // also those of the empty non-terminals above it
	ownLink                   // only that of the name itself
	noLinks                   // none
)

// affected returns the names whose DNSSEC records a change may invalidate: the touched names, their
// predecessors in an NSEC chain, the apex, and the descendants of an added or removed delegation or
// DNAME. It adds the due names.
func (s *signing) affected(touched, due []Touched) []candidate {
	names := make([]candidate, 1, 2*len(touched)+len(due)+1)
	names[0] = candidate{key: s.apex, types: []record.Type{record.TypeSOA}}
	for _, t := range due {
		if t.Type == record.TypeNSEC3 {
			names = append(names, candidate{key: t.Key, links: ownLink})
		} else {
			names = append(names, candidate{key: t.Key, types: []record.Type{t.Type}, links: noLinks})
		}
	}

	for i, t := range touched {
		names = append(names, candidate{key: t.Key, types: []record.Type{t.Type}})
		if s.nsec && (i == 0 || !bytes.Equal(t.Key, touched[i-1].Key)) {
			s.key = s.prev(t.Key, s.key)
			names = append(names, candidate{key: bytes.Clone(s.key)})
		}
		if t.Type == record.TypeDNAME || (t.Type == record.TypeNS && len(t.Key) > len(s.apex)) {
			names = s.appendDescendants(names, t.Key)
		}
	}

	// Merge the candidates of each name.
	slices.SortStableFunc(names, func(a, b candidate) int { return bytes.Compare(a.key, b.key) })
	out := names[:1]
	for _, n := range names[1:] {
		if last := &out[len(out)-1]; bytes.Equal(last.key, n.key) {
			last.types = append(last.types, n.types...)
			last.links = min(last.links, n.links)
		} else {
			out = append(out, n)
		}
	}
	return out
}

// appendDescendants appends the names below key if the change has occluded or exposed them. The
// existing NSEC or NSEC3 of key shows the previous state.
func (s *signing) appendDescendants(list []candidate, key []byte) []candidate {
	if kind, _ := s.kindOf(key); kind == occluded {
		return list
	}

	if bitmap := s.existingBitmap(key); bitmap != nil {
		occludedBefore := inBitmap(bitmap, record.TypeDNAME) || (len(key) > len(s.apex) && inBitmap(bitmap, record.TypeNS))
		if s.occludes(key) == occludedBefore {
			return list
		}
	}

	// The limit does not bound the list: glue, and delegations with opt-out, need no update.
	for at := s.c.After(OfData, key, nil); at != nil && bytes.HasPrefix(at, key); at = s.c.After(OfData, at, nil) {
		list = append(list, candidate{key: at})
	}
	return list
}

// existingBitmap returns the type bitmap of a name's current NSEC or NSEC3, or nil.
func (s *signing) existingBitmap(key []byte) (bitmap []byte) {
	if existing := s.c.Get(key, record.TypeNSEC); existing != nil {
		_, bitmap = splitNSEC(existing.First())
	} else if s.param != nil {
		if existing := s.c.Get(s.hashKey(hashName(s.param, s.owner(key))), record.TypeNSEC3); existing != nil {
			_, bitmap = s.splitNSEC3(existing.First())
		}
	}
	return bitmap
}

// updateName updates the signatures and the NSEC of a name, and queues its NSEC3.
func (s *signing) updateName(c candidate) {
	kind, _ := s.kindOf(c.key)
	s.nodes = s.c.Node(c.key, s.nodes[:0])
	owner := s.owner(c.key)

	for _, ts := range s.nodes {
		s.visited += ts.Set.Count()
		switch {
		case len(c.key) == len(s.apex) && isManaged(ts.Type): // left to updateApex
		case !kind.signs(ts.Type):
			s.strip(owner, ts)
		case slices.Contains(c.types, ts.Type) || !s.isCurrent(ts.Set, s.zsks):
			s.sign(c.key, owner, ts, s.zsks)
		}
	}

	for _, v := range s.setsInViews(c.key) {
		switch {
		case !kind.signs(v.Type):
			s.stripInView(owner, v.view, v.Type, v.Set)
		case !s.isCurrent(v.Set, s.zsks): // changed RRsets of a view have no signatures
			s.sign(c.key, owner, v.TypeSet, s.zsks)
			if s.count <= s.limit { // otherwise sign has queued nothing
				s.sets[len(s.sets)-1].view = v.view
			}
		}
	}

	existing := s.c.Get(c.key, record.TypeNSEC)
	want := s.wantedNSEC(c.key, kind)
	switch {
	case want == nil && existing == nil: // nothing to do
	case want == nil:
		s.remove(owner, record.TypeNSEC)
	case existing == nil || existing.TTL() != s.denialTTL || !bytes.Equal(existing.First(), want):
		s.replace(c.key, owner, record.TypeNSEC, s.denialTTL, s.zsks, want)
	case slices.Contains(c.types, record.TypeNSEC) || !s.isCurrent(existing, s.zsks):
		s.sign(c.key, owner, record.TypeSet{Type: record.TypeNSEC, Set: existing}, s.zsks)
	}

	if s.param != nil {
		s.addLinks(c.key, kind, c.links)
	} else if s.c.Get(c.key, record.TypeNSEC3) != nil {
		s.remove(owner, record.TypeNSEC3)
	}
}

// wantedNSEC returns the NSEC rdata of a name, or nil if it needs none. s.nodes must hold its
// RRsets.
func (s *signing) wantedNSEC(key []byte, kind nameKind) []byte {
	if kind == occluded || len(s.nodes) == 0 || !s.nsec {
		return nil
	}
	s.key = s.next(key, s.key)
	rdata := append(make([]byte, 0, len(s.key)+32), s.owner(s.key)...)
	return appendBitmap(rdata, append(s.bitmapTypes(key, kind), record.TypeNSEC, record.TypeRRSIG))
}

// bitmapTypes returns the types for the bitmap of a name. s.nodes must hold its RRsets.
func (s *signing) bitmapTypes(key []byte, kind nameKind) []record.Type {
	atApex := len(key) == len(s.apex)
	types := make([]record.Type, 0, len(s.nodes)+8)
	for _, ts := range s.nodes {
		if atApex && isManaged(ts.Type) {
			continue // s.apexSets decides whether it will exist
		}
		if kind == authoritative || ts.Type == record.TypeNS || ts.Type == record.TypeDS {
			types = append(types, ts.Type)
		}
	}

	if atApex {
		for _, o := range s.apexSets {
			if len(o.data) > 0 {
				types = append(types, o.t)
			}
		}
		if s.zone.Digested && !slices.Contains(types, record.TypeZONEMD) {
			types = append(types, record.TypeZONEMD)
		}
	}
	return types
}

func (s *signing) owner(key []byte) record.Name {
	if len(key) == len(s.apex) {
		return s.apexName
	}
	name, _ := record.NameFromKey(key)
	return name
}

func (s *signing) op(kind record.OpKind, owner record.Name, t record.Type, ttl uint32, data [][]byte) record.Op {
	return record.Op{Kind: kind, Flags: record.OpSigner, Zone: s.zone.Apex, Name: owner, Type: t, TTL: ttl, Data: data}
}

// strip removes the signatures of an RRset.
func (s *signing) strip(owner record.Name, ts record.TypeSet) {
	if ts.Set.SigCount() > 0 {
		s.count++
		s.ops = append(s.ops, s.op(record.OpSign, owner, ts.Type, 0, nil))
	}
}

// stripInView is like strip for an RRset of a view.
func (s *signing) stripInView(owner record.Name, view string, t record.Type, set record.Set) {
	if set.SigCount() > 0 {
		s.count++
		s.ops = append(s.ops, s.op(record.OpSign, owner, record.TypeView, 0, validator.SignInView(view, t, nil)))
	}
}

// remove removes an RRset that the signer manages.
func (s *signing) remove(owner record.Name, t record.Type) {
	s.count++
	s.ops = append(s.ops, s.op(record.OpRemoveRRset, owner, t, 0, nil))
}

// replace sets an RRset that the signer manages and queues it for signing.
func (s *signing) replace(key []byte, owner record.Name, t record.Type, ttl uint32, keys []*Key, data ...[]byte) {
	s.ops = append(s.ops, s.op(record.OpReplaceRRset, owner, t, ttl, data))
	s.sign(key, owner, record.TypeSet{Type: t, Set: rdataSet(t, ttl, data...)}, keys)
}

// sign queues an RRset for finish, which creates the signatures. Beyond the limit, it only counts
// them.
func (s *signing) sign(key []byte, owner record.Name, ts record.TypeSet, keys []*Key) {
	s.count += len(keys)
	if s.count <= s.limit {
		s.sets = append(s.sets, &pendingSet{
			owner:  owner,
			t:      ts.Type,
			ttl:    ts.Set.TTL(),
			data:   ts.Set.Data(),
			keys:   keys,
			period: s.schedule.periodFor(key, ts.Type),
		})
	}
}

// isCurrent reports whether an RRset has a signature from each of keys, none that is due (unless
// Zone.Late is set), and none from a key outside Zone.Keys. It does not verify the signatures.
func (s *signing) isCurrent(set record.Set, keys []*Key) bool {
	if s.zone.IsInvalid != nil && s.zone.IsInvalid(set) {
		return false
	}

	var signedBy uint64 // bit i is set if keys[i] has signed
	it := set.Sigs()
	for it.Next() {
		sig, ok := record.ParseRRSIG(it.RData())
		if !ok || sig.TTL != set.TTL() {
			return false
		}
		if !s.zone.Late && s.schedule.due(period{inception: sig.Inception, expiration: sig.Expiration}) {
			return false
		}

		matches := func(k *Key) bool { return k.Tag() == sig.KeyTag && k.Algorithm() == sig.Algorithm }
		if !slices.ContainsFunc(s.zone.Keys, func(k Key) bool { return matches(&k) }) {
			return false
		}

		// Key tags are not unique, so each signature counts for another key.
		for i, k := range keys {
			if signedBy&(1<<i) == 0 && matches(k) {
				signedBy |= 1 << i
				break
			}
		}
	}
	return signedBy == 1<<len(keys)-1
}
