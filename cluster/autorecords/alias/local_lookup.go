package alias

import (
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
)

// lookupResult is the result of resolving a target in the zones of this cluster.
type lookupResult struct {
	addresses    []netip.Addr
	externalName record.Name // the name to resolve outside of the cluster; empty: none
	deniedZone   record.Name // the zone of the addresses, if the audience may not query it
	isEmptied    bool        // a POOL or an ALIAS has withdrawn all addresses of the target
	isEmptyPool  bool        // it was a POOL; an ALIAS may only wait for its first lookup
	isLoop       bool        // the addresses are only copies of themselves

	source addressSource // only with addresses, or with isEmptied
}

// addressSource is the name in a zone that has the addresses of an answer. It may be a wildcard.
type addressSource struct {
	zone uint32
	name record.Name
}

// aliasFinder is a View that shows which names have an ALIAS record.
type aliasFinder interface {
	// TargetAt returns the target of the ALIAS that gives a name its addresses in a DNS view, or "".
	TargetAt(zone uint32, name record.Name, view string) record.Name
}

// nameRecorder collects the names that lookups visit, and their ancestors.
type nameRecorder struct {
	lookup.Reader
	names  map[record.Name]bool
	source addressSource // the last one that was read
}

// Zone is called for the name in the question, and for each name to which a CNAME or DNAME record leads.
func (r *nameRecorder) Zone(key []byte) (record.ZoneRef, bool) {
	if name, err := record.NameFromKey(key); err == nil {
		for ; !r.names[name]; name = name.Parent() { // the root is its own parent
			r.names[name] = true
		}
	}
	return r.Reader.Zone(key)
}

func (r *nameRecorder) Get(zone uint32, key []byte, t record.Type) record.Set {
	set := r.Reader.Get(zone, key, t)
	if set != nil && isGeneratedType(t) {
		r.setSource(zone, key)
	}
	return set
}

func (r *nameRecorder) Node(zone uint32, key []byte, dst []record.TypeSet) ([]record.TypeSet, bool) {
	sets, exists := r.Reader.Node(zone, key, dst)
	if slices.ContainsFunc(sets, func(s record.TypeSet) bool { return isGeneratedType(s.Type) }) {
		r.setSource(zone, key)
	}
	return sets, exists
}

func isGeneratedType(t record.Type) bool { return t.Address() || t == record.TypeNoAddress }

func (r *nameRecorder) setSource(zone uint32, key []byte) {
	name, _ := record.NameFromKey(key) // a key with records is valid
	r.source = addressSource{zone, name}
}

// maxLoopLength is the number of ALIAS records in the longest loop that is detected. Without a limit, the
// cost of a long chain would be quadratic.
const maxLoopLength = 16

// resolveLocal resolves a target in the zones of this cluster that are visible to its audience.
func (f *Follower) resolveLocal(view View, name record.Name, a record.Audience) lookupResult {
	result := f.lookUp(view, name, a)
	finder, ok := view.(aliasFinder)
	if !ok {
		return result
	}

	if at := result.source; result.isEmptied && at.name != "" {
		result.isEmptyPool = finder.TargetAt(at.zone, at.name, a.View) == "" && finder.TargetAt(at.zone, at.name, "") == ""
	}

	// The addresses of another ALIAS are copies, which a loop would preserve forever.
	step := result
	for i := 0; i < maxLoopLength && len(step.addresses) > 0; i++ {
		next := finder.TargetAt(step.source.zone, step.source.name, a.View)
		if next == "" {
			break
		}
		if next.Equal(name) {
			return lookupResult{isLoop: true}
		}
		step = f.lookUp(view, next, a)
	}
	return result
}

// lookUp returns what the clients of an audience get for a name.
func (f *Follower) lookUp(view View, name record.Name, a record.Audience) (l lookupResult) {
	reader := readerFor(view, a)
	recorder := &nameRecorder{Reader: reader, names: f.lookedUp}
	for _, t := range addressTypes {
		lookup.Resolve(recorder, &lookup.Question{Name: []byte(name), Type: t}, &f.answer)
		if reader.deniedZone != "" {
			return lookupResult{deniedZone: reader.deniedZone}
		}

		switch f.answer.Outcome {
		case lookup.Refused, lookup.Unavailable, lookup.Referral, lookup.Chain:
			return lookupResult{externalName: endOfChain(name, f.answer.Answer)}
		case lookup.Success:
			l.addresses = append(l.addresses, addressesIn(f.answer.Answer)...)
			l.source = recorder.source
		}
	}

	if len(l.addresses) == 0 {
		lookup.Resolve(recorder, &lookup.Question{Name: []byte(name), Type: record.TypeNoAddress}, &f.answer)
		l.isEmptied = slices.ContainsFunc(f.answer.Answer, func(e lookup.Entry) bool { return e.Type == record.TypeNoAddress })
		l.source = recorder.source
	}
	return l
}

// endOfChain returns the name to which the CNAME records of an answer lead from a name.
func endOfChain(name record.Name, answer []lookup.Entry) record.Name {
	if len(answer) == 0 {
		return name
	}

	last := &answer[len(answer)-1]
	if last.Set == nil {
		return record.Name(last.Target).Lower()
	}
	return record.Name(last.Set.First()).Lower()
}

func addressesIn(answer []lookup.Entry) (addresses []netip.Addr) {
	for _, e := range answer {
		if !e.Type.Address() {
			continue
		}
		for data := e.Set.Data(); data.Next(); {
			if a, ok := netip.AddrFromSlice(data.RData()); ok {
				addresses = append(addresses, a)
			}
		}
	}
	return addresses
}
