package poolcheck

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// View is a consistent view of the pools in the store. The names that it returns stay valid after
// Close.
type View interface {
	// Applied returns the log index of the view.
	Applied() uint64
	// EachAddressSource calls yield for each POOL and ALIAS record until it returns false.
	EachAddressSource(yield func(m AddressSource) bool)
	// Observations calls yield for each decided state until it returns false.
	Observations(yield func(record.Subject, record.Observation) bool)
	// Made reports whether the A and AAAA records of a name match its POOL or ALIAS record and the
	// current observations.
	Made(zone, owner record.Name) bool
	// Same reports whether an earlier view has the same POOL and ALIAS records, and the same
	// observations. It may return false although they are equal. It ignores created and deleted
	// zones.
	Same(before View) (makers, observations bool)
	Close()
}

// zoneComparer is a View whose Same may also take created and deleted zones into account.
type zoneComparer interface {
	ComparesZones() bool
}

// AddressSource is a POOL or ALIAS record.
type AddressSource struct {
	Zone, Name record.Name
	Type       record.Type
	RData      []byte // valid until the view is closed
	View       string // the DNS view that has the record; empty: none
}

// poolName is a name with a POOL or ALIAS record.
type poolName struct{ zone, owner record.Name }

// poolState contains the data of a View. It is immutable.
type poolState struct {
	applied    uint64
	*poolIndex // shared by states with the same pools
	observed   map[record.Subject]record.Observation

	observedBefore map[record.Subject]record.Observation // before the latest change of any observation
}

// poolIndex maps addresses to the names that use them.
type poolIndex struct {
	targets            map[uint64]*checkTarget       // probed addresses with their health checks, by subjectKey
	namesByAddress     map[netip.Addr][]poolName     // by address in a pool
	namesBySubject     map[record.Subject][]poolName // by pool address and check, whether probed or not
	namesByAliasTarget map[record.Subject][]poolName // by ALIAS target
	pools              map[poolName][]*parsedPool    // one for all clients, and one for each view; empty with only ALIAS records
	views              map[poolPosition]string       // of the pools that belong to a DNS view
	aliases            map[nameInView][]record.Name  // names with an ALIAS, by its view and its target in lower case
}

// poolPosition identifies a pool in poolIndex.pools.
type poolPosition struct {
	name  poolName
	index int
}

// nameInView is a name in a DNS view, or outside of views.
type nameInView struct {
	name record.Name
	view string
}

// String returns the name as users write it.
func (n nameInView) String() string {
	if n.view != "" {
		return n.name.WithoutDot() + "@" + n.view
	}
	return n.name.String()
}

// label returns the name of a pool as users write it, with its view.
func (idx *poolIndex) label(name poolName, index int) string {
	return nameInView{name.owner, idx.views[poolPosition{name, index}]}.String()
}

// labelsWithAliases returns the label of a pool, and those of the ALIAS records in its view that name it.
func (idx *poolIndex) labelsWithAliases(name poolName, index int) []string {
	view := idx.views[poolPosition{name, index}]
	labels := []string{idx.label(name, index)}
	for _, alias := range idx.aliases[nameInView{name.owner.Lower(), view}] {
		labels = append(labels, nameInView{alias, view}.String())
	}
	return labels
}

// checkTarget is an address with a health check.
type checkTarget struct {
	key     uint64
	subject record.Subject
	address netip.Addr
	check   record.Check
}

// poolCache contains parsed POOL records by their data. All records are read again when one
// changes, but most of them are the same.
type poolCache map[string]*parsedPool

type parsedPool struct {
	source           record.Pool
	addresses        []netip.Addr
	subjects         []record.Subject // subject of each address
	groups           [][]record.Subject
	emptyIfUnhealthy bool               // responses are empty if no address is healthy
	weights          map[netip.Addr]int // nil: no weights
	targets          []*checkTarget     // probed addresses; excludes documentation addresses
	used             bool               // is in the index that is being built
}

func parsePool(rdata []byte) (*parsedPool, error) {
	pool, err := record.ParsePool(string(rdata))
	if err != nil {
		return nil, err
	}
	out := &parsedPool{source: pool, weights: pool.Weights, emptyIfUnhealthy: pool.Nothing}
	for i, group := range pool.Groups {
		out.groups = append(out.groups, nil)
		for _, a := range group {
			s := record.SubjectOf(a, &pool.Check)
			out.groups[i] = append(out.groups[i], s)
			out.addresses = append(out.addresses, a)
			out.subjects = append(out.subjects, s)
			if pool.Check.Kind != "" && findRange(documentationRanges, a) == nil {
				out.targets = append(out.targets, &checkTarget{key: subjectKey(s), subject: s, address: a, check: pool.Check})
			}
		}
	}
	return out, nil
}

// buildIndex returns the index of a view.
func (p poolCache) buildIndex(v View) *poolIndex {
	out := &poolIndex{
		targets:            map[uint64]*checkTarget{},
		namesByAddress:     map[netip.Addr][]poolName{},
		namesBySubject:     map[record.Subject][]poolName{},
		namesByAliasTarget: map[record.Subject][]poolName{},
		pools:              map[poolName][]*parsedPool{},
		views:              map[poolPosition]string{},
		aliases:            map[nameInView][]record.Name{},
	}

	for _, pool := range p {
		pool.used = false
	}
	v.EachAddressSource(func(source AddressSource) bool {
		name := poolName{source.Zone, source.Name}
		if source.Type != record.TypePool {
			inView := nameInView{record.Name(source.RData).Lower(), source.View}
			out.aliases[inView] = append(out.aliases[inView], source.Name)

			target := record.SubjectOfTarget(record.Name(source.RData))
			out.namesByAliasTarget[target] = appendName(out.namesByAliasTarget[target], name)
			if out.pools[name] == nil {
				out.pools[name] = []*parsedPool{}
			}
			return true
		}

		pool := p[string(source.RData)]
		if pool == nil {
			var err error
			if pool, err = parsePool(source.RData); err != nil {
				return true // written by a newer release
			}
			p[string(source.RData)] = pool
		}

		pool.used = true
		if source.View != "" {
			out.views[poolPosition{name, len(out.pools[name])}] = source.View
		}
		out.pools[name] = append(out.pools[name], pool)
		for i, a := range pool.addresses {
			out.namesByAddress[a] = appendName(out.namesByAddress[a], name)
			out.namesBySubject[pool.subjects[i]] = appendName(out.namesBySubject[pool.subjects[i]], name)
		}
		for _, s := range pool.targets {
			out.targets[s.key] = s
		}
		return true
	})

	maps.DeleteFunc(p, func(_ string, pool *parsedPool) bool { return !pool.used })
	return out
}

// appendName appends a name unless it is the last one. The records of a name, which may have one
// for each view, are read consecutively.
func appendName(names []poolName, name poolName) []poolName {
	if len(names) > 0 && names[len(names)-1] == name {
		return names
	}
	return append(names, name)
}

// readObservations returns all observations of a view.
func readObservations(v View) map[record.Subject]record.Observation {
	out := map[record.Subject]record.Observation{}
	v.Observations(func(s record.Subject, o record.Observation) bool {
		out[s] = o
		return true
	})
	return out
}

// changedNames calls yield for each name that depends on an observation that differs from before.
func (state *poolState) changedNames(before map[record.Subject]record.Observation, yield func(poolName)) {
	yieldNames := func(s record.Subject) {
		if target, _, ok := s.Alias(); ok { // for any view or zone
			s = record.SubjectOfTarget(target)
		}
		list := slices.Concat(state.namesBySubject[s], state.namesByAliasTarget[s])
		if a, err := netip.ParseAddr(string(s)); err == nil {
			list = state.namesByAddress[a]
		}
		for _, name := range list {
			yield(name)
		}
	}
	for s, o := range state.observed {
		if old, existed := before[s]; !existed || old.State != o.State || !slices.Equal(old.Addresses, o.Addresses) {
			yieldNames(s)
		}
	}
	for s := range before {
		if _, existed := state.observed[s]; !existed {
			yieldNames(s)
		}
	}
}

// reason returns the latest observation that affects a name. It is the reason for changes of its
// addresses, even if another leader made the decision.
func (state *poolState) reason(name poolName) string {
	if len(state.pools[name]) == 0 {
		return "alias: new addresses of its target"
	}

	var last record.Observation
	out := "check: updated addresses"
	for _, p := range state.pools[name] {
		for i, a := range p.addresses {
			override := record.SubjectOf(a, nil)
			if state.observedBefore[override].State != 0 && state.observed[override].State == 0 {
				return fmt.Sprintf("check: %v controlled by health checks", a)
			}

			for _, s := range []record.Subject{override, p.subjects[i]} {
				if o, ok := state.observed[s]; ok && o.Since >= last.Since {
					last = o
					out = fmt.Sprintf("check: %v %v, %s", a, o.State, o.By)
				}
			}
		}
	}
	return record.Author(out)
}

// state returns the state of an address: that of its override, of its health check, or healthy by
// default.
func (state *poolState) state(s record.Subject) record.State {
	address, _, _ := strings.Cut(string(s), " ")
	for _, s := range []record.Subject{record.Subject(address), s} {
		if o := state.observed[s]; o.State != 0 {
			return o.State
		}
	}
	return record.Up
}

// flapTracker derives the flapHistory of all subjects from the decided states. Each node updates it
// with every state it reads.
type flapTracker struct {
	observed map[record.Subject]record.Observation
	flaps    map[record.Subject]*flapHistory
}

func newFlapTracker() *flapTracker {
	return &flapTracker{map[record.Subject]record.Observation{}, map[record.Subject]*flapHistory{}}
}

// update compares a state with the previous one.
func (t *flapTracker) update(state *poolState) {
	for s, current := range state.observed {
		before := t.observed[s]
		if current.State == 0 || (current.State == before.State && current.Until == before.Until) {
			continue
		}
		history := t.flaps[s]
		if history == nil {
			history = new(flapHistory)
			t.flaps[s] = history
		}
		if current.Until != 0 && current.State == record.Down {
			history.recordHold(time.Unix(current.Until, 0))
		} else if (current.State != before.State && before.State != 0) || current.State == record.Down {
			history.recordChange(time.Unix(current.Since, 0))
		}
	}
	for s := range t.flaps {
		if _, exists := state.observed[s]; !exists {
			delete(t.flaps, s)
		}
	}
	t.observed = state.observed
}

// get returns the history of a subject.
func (t *flapTracker) get(s record.Subject) *flapHistory {
	if history := t.flaps[s]; history != nil {
		return history
	}
	return new(flapHistory)
}
