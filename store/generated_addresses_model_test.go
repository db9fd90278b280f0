package store_test

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// A name with a POOL or an ALIAS always has the addresses that this has last generated from the
// observations. Clients never get the POOL or the ALIAS itself.
func TestGeneratedAddressesAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { keptAgainstModel(t, false, newAddressModel(t)) })
}

// The same for zones that the cluster signs at times.
func TestGeneratedAddressesOfSignedZonesAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { keptAgainstModel(t, true, newAddressModel(t)) })
}

// addressModel records the generated addresses of all names.
type addressModel struct {
	level     uint16                                   // of all entries; from 6 on, names without addresses exist
	generated map[string]generatedName                 // by content id and owner
	seen      map[record.Subject][]*record.Observation // the current observation, then those that the next entry may set; nil: none

	served map[record.Name]uint32 // the content id of each zone
}

type generatedName struct {
	source, addresses, shares string
	hasNoAddress              bool // it has a record of type NoAddress
}

func newAddressModel(t *rapid.T) *addressModel {
	m := &addressModel{
		level:     rapid.SampledFrom([]uint16{record.LatestLevel(), record.Level6, record.Level5}).Draw(t, "level"),
		generated: map[string]generatedName{},
		seen:      map[record.Subject][]*record.Observation{},
	}

	for _, s := range subjects {
		m.seen[s] = []*record.Observation{nil}
	}
	return m
}

// drawLevel returns the feature level of all entries: the current one, or the lowest that the model
// describes. Below 5, there are no POOL and ALIAS records, and journals could lead to a wrong state
// after the deletion of a zone whose signing ended in the same entry.
func drawLevel(t *rapid.T, signed bool, sources *addressModel) uint16 {
	if sources != nil {
		return sources.level
	}

	lowest := uint16(record.Level4)
	if signed {
		lowest = record.Level5
	}
	return rapid.SampledFrom([]uint16{record.LatestLevel(), lowest}).Draw(t, "level")
}

// pools are the POOL records of the model, and aliases the targets of its ALIAS records.
var (
	pools = []string{
		"192.0.2.1 192.0.2.2 check=tcp:443",
		"192.0.2.1 2001:db8::1 else 192.0.2.3 check=tcp:443",
		"192.0.2.1 else 192.0.2.2 else nothing check=tcp:443",
		"192.0.2.1 192.0.2.3",
		"192.0.2.1*9 192.0.2.2*1 2001:db8::1*1 2001:db8::2*3 check=tcp:443",
		"192.0.2.1*0 192.0.2.2*2 192.0.2.3*2 else 192.0.2.4 else nothing check=tcp:443",
	}
	aliases  = []string{"lb.test.", "cdn.test."}
	subjects = []record.Subject{
		"192.0.2.1 tcp:443", "192.0.2.2 tcp:443", "2001:db8::1 tcp:443", "192.0.2.1", "192.0.2.3", "lb.test.", "cdn.test.",
	}
)

// drawAddressSource returns the type and rdata of a POOL or an ALIAS.
func drawAddressSource(t *rapid.T) (record.Type, []byte) {
	if rapid.Bool().Draw(t, "alias") {
		return record.TypeAlias, []byte(name(rapid.SampledFrom(aliases).Draw(t, "target")))
	}
	return record.TypePool, []byte(rapid.SampledFrom(pools).Draw(t, "pool"))
}

// draw returns ops on POOL and ALIAS records and on observations. They may be invalid.
func (m *addressModel) draw(t *rapid.T, apex record.Name, n int) []record.Op {
	owner := name(fmt.Sprintf("H%d.%s", n%6, apex))
	if n%7 == 0 {
		owner = apex
	}
	kind, data := drawAddressSource(t)
	op := record.ReplaceOp(apex, owner, kind, uint32(60+n%2), data)

	switch rapid.SampledFrom([]string{
		"set", "set", "add", "remove", "remove one", "a", "remade", "remade", "observe", "observe", "observe",
	}).Draw(t, "maker") {
	case "add":
		op.Kind = record.OpAdd
	case "remove":
		op.Kind = record.OpRemoveRRset
		op.TTL = 0
		op.Data = nil

	case "remove one":
		op.Kind = record.OpRemove
		op.TTL = 0

	case "a":
		op.Kind = record.OpAdd
		op.Type = record.TypeA
		op.Data = [][]byte{{192, 0, 2, 99}}

	case "remade":
		return []record.Op{record.Remake(apex, owner)}
	case "observe":
		return []record.Op{m.drawObservation(t)}
	}

	return []record.Op{op}
}

func (m *addressModel) drawObservation(t *rapid.T) record.Op {
	s := rapid.SampledFrom(subjects).Draw(t, "subject")
	o := &record.Observation{State: rapid.SampledFrom([]record.State{record.Up, record.Down, record.Drained}).Draw(t, "state"), By: "ann"}
	if _, _, target, _ := s.Split(); target != "" {
		o.State = 0
		for i := range rapid.IntRange(1, 3).Draw(t, "addresses") {
			o.Addresses = append(o.Addresses, netip.AddrFrom4([4]byte{198, 51, 100, byte(i)}))
		}
	}

	if rapid.IntRange(0, 3).Draw(t, "gone") == 0 {
		o = nil
	}
	was := m.seen[s][0]
	m.seen[s] = append(m.seen[s], o)
	return record.Observe(s, was, o)
}

// among adds POOL and ALIAS records to the addresses of a load, which are ignored then.
func (m *addressModel) among(t *rapid.T, sets []record.RRset) (out []record.RRset) {
	for _, set := range sets {
		if !rapid.Bool().Draw(t, "made") {
			out = append(out, set)
			continue
		}
		kind, data := drawAddressSource(t)
		source := record.RRset{Name: set.Name, Type: kind, TTL: 60, Data: [][]byte{data}}
		if rapid.Bool().Draw(t, "first") {
			out = append(out, source, set)
		} else {
			out = append(out, set, source)
		}
	}

	return out
}

// before records the observations before an entry. draw adds those that the entry may set.
func (m *addressModel) before(s *store.Store) {
	v := s.View()
	defer v.Close()
	for _, subject := range subjects {
		m.seen[subject] = m.seen[subject][:0]
		if o, ok := v.Observation(subject); ok {
			m.seen[subject] = append(m.seen[subject], &o)
		} else {
			m.seen[subject] = append(m.seen[subject], nil)
		}
	}
}

// generatedNamesIn returns the source and the addresses of each name in a content.
func generatedNamesIn(v *store.View, id uint32) map[string]generatedName {
	byOwner := map[string]generatedName{}
	for set := range v.RRsets(id, "") {
		owner := set.Name.Lower().String()
		n := byOwner[owner]
		switch {
		case set.Type.IsAddressSource():
			n.source = fmt.Sprint(set.Type, " ", set.TTL, " ", string(set.Data[0]))
		case set.Type == record.TypeNoAddress:
			n.hasNoAddress = true

		case set.Type.Address():
			for _, d := range set.Data {
				a, _ := netip.AddrFromSlice(d)
				n.addresses += fmt.Sprint(set.TTL, " ", a, " ")
			}
		}

		byOwner[owner] = n
	}
	return byOwner
}

// check verifies all content after an entry. The addresses of a POOL or an ALIAS are unchanged, or
// follow from observations at some point of the entry.
func (m *addressModel) check(t *rapid.T, s *store.Store) {
	v := s.View()
	defer v.Close()

	ids := map[uint32]record.Name{}
	served := map[record.Name]uint32{}
	for z := range v.Zones() {
		ids[z.ID] = z.Apex
		served[z.Apex] = z.ID
	}

	for zv := range v.Retained() {
		ids[zv.ID] = zv.Apex
	}

	next := map[string]generatedName{}
	for id := range ids {
		for owner, n := range generatedNamesIn(v, id) {
			n.shares = sharesAt(v, id, name(owner))
			if n.source == "" {
				// Below level 6, a zone keeps them if it is deleted in the change that sets its POOL.
				if n.shares != "" {
					require.LessOrEqual(t, m.level, uint16(5), "%s in content %d has no POOL, and the shares %q", owner, id, n.shares)
				}
				continue
			}

			key := fmt.Sprint(id, " ", owner)
			next[key] = n

			// A change that exceeds the journal retains a copy of the served version, under a new id.
			isCopy := served[ids[id]] != id && m.generated[fmt.Sprint(m.served[ids[id]], " ", owner)] == n
			if m.generated[key] != n && !isCopy {
				require.True(t, m.follows(n), "%s in content %d has %+v, which follows from no observation", owner, id, n)
			}
			m.requireUnserved(t, v, id, name(owner))
		}
	}

	m.generated = next
	m.served = served
	m.before(s)
}

// sharesAt returns the addresses and weights of the shares of a name for clients in no view.
func sharesAt(v *store.View, id uint32, owner record.Name) (text string) {
	var list []string
	v.Content(id).(validator.ViewContent).InViews(owner.Key(), func(view string, _ record.Type, set record.Set) {
		if of, ok := keyformat.ViewOfShare(view); ok && of == "" {
			a, _ := netip.AddrFromSlice(set.First())
			list = append(list, fmt.Sprintf("%d %v*%d ", set.TTL(), a, int(view[1]&0x7f)<<7|int(view[2]&0x7f)))
		}
	})

	slices.Sort(list)
	return strings.Join(list, "")
}

// requireUnserved checks that no client can get the POOL or the ALIAS.
func (m *addressModel) requireUnserved(t *rapid.T, v *store.View, id uint32, owner record.Name) {
	key := owner.Key()
	sets, _ := v.Node(id, key, nil)
	served := slices.ContainsFunc(sets, func(s record.TypeSet) bool { return s.Type.IsAddressSource() })
	v.EachSet(id, func(_ []byte, t record.Type, _ record.Set) bool {
		served = served || t.IsAddressSource()
		return !served
	})
	require.False(t, served, "%v in content %d is served its POOL or ALIAS", owner, id)
	require.Nil(t, v.Get(id, key, record.TypePool), "%v in content %d is served its POOL or ALIAS", owner, id)
	require.Nil(t, v.Get(id, key, record.TypeAlias), "%v in content %d is served its POOL or ALIAS", owner, id)
}

// follows reports whether addresses follow from any of the recorded observations.
func (m *addressModel) follows(n generatedName) bool {
	if n.hasNoAddress != (n.addresses == "" && m.level >= 6) {
		return false
	}
	kind, rest, _ := strings.Cut(n.source, " ")
	ttl, data, _ := strings.Cut(rest, " ")

	text := func(list []string) (out string) {
		for _, a := range list {
			out += ttl + " " + a + " "
		}
		return out
	}

	if kind == "ALIAS" {
		for _, o := range m.seen[record.SubjectOfTarget(record.Name(data))] {
			if n.shares != "" {
				return false
			}
			if o == nil {
				return true // the existing addresses stay
			}
			var list []string
			for _, a := range o.Addresses {
				list = append(list, a.String())
			}

			if text(list) == n.addresses {
				return true
			}
		}

		return false
	}

	for states := range m.states() {
		list, shares := expected(data, states, m.level)
		for i := range shares {
			shares[i] = ttl + " " + shares[i] + " "
		}
		slices.Sort(shares)
		if text(list) == n.addresses && strings.Join(shares, "") == n.shares {
			return true
		}
	}

	return false
}

// states iterates over all states of the addresses of pools that were possible during an entry.
func (m *addressModel) states() iter.Seq[map[record.Subject]record.State] {
	return func(yield func(map[record.Subject]record.State) bool) {
		states := map[record.Subject]record.State{}
		var choose func(i int) bool
		choose = func(i int) bool {
			if i == len(subjects) {
				return yield(states)
			}

			for _, o := range m.seen[subjects[i]] {
				states[subjects[i]] = 0
				if o != nil {
					states[subjects[i]] = o.State
				}
				if !choose(i + 1) {
					return false
				}
			}

			return true
		}

		choose(0)
	}
}

// expected is a second implementation of the rules for pools. It returns the common addresses and,
// for pools with weights, the share of each address.
func expected(pool string, states map[record.Subject]record.State, level uint16) (list, shares []string) {
	pool, check, checked := strings.Cut(pool, " check=")
	pool, elseNothing := strings.CutSuffix(pool, " else nothing")
	weighted := strings.Contains(pool, "*")
	weigh := func(word string) (a string, weight int) {
		a, text, _ := strings.Cut(word, "*")
		weight, _ = strconv.Atoi(text)
		return a, weight
	}

	state := func(a string) record.State {
		s := states[record.Subject(a)]
		if s == 0 && checked {
			s = states[record.Subject(a+" "+check)]
		}
		return max(s, record.Up)
	}

	groups := strings.Split(pool, " else ")
	type choice struct {
		groups []string
		fits   func(a string) bool
	}

	atWorst := func(worst record.State) func(string) bool { return func(a string) bool { return state(a) <= worst } }
	choices := []choice{{groups: groups, fits: atWorst(record.Up)}}
	if !elseNothing && level >= 6 {
		choices = append(choices, choice{groups: groups, fits: func(a string) bool { // drained and healthy
			return state(a) == record.Drained && (!checked || states[record.Subject(a+" "+check)] <= record.Up)
		}})
		if len(groups) > 1 {
			choices = append(choices, choice{groups: groups[len(groups)-1:], fits: atWorst(record.Down)})
		}
	}

	if !elseNothing {
		choices = append(choices, choice{groups: groups, fits: atWorst(record.Down)}, choice{groups: groups, fits: atWorst(record.Drained)})
	}

	for try := 0; try < 2*len(choices) && len(list) == 0; try++ {
		of := choices[try/2]
		minWeight := 1 - try%2 // first with weights, then without
		families := map[bool][]string{}
		for _, group := range of.groups {
			inGroup := map[bool][]string{}
			for word := range strings.FieldsSeq(group) {
				if a, weight := weigh(word); of.fits(a) && (weight >= minWeight || !weighted) {
					inGroup[strings.Contains(a, ":")] = append(inGroup[strings.Contains(a, ":")], word)
				}
			}

			for isIPv6, words := range inGroup {
				if len(families[isIPv6]) == 0 {
					families[isIPv6] = words
				}
			}
		}

		for _, words := range [][]string{families[false], families[true]} {
			if !weighted {
				list = append(list, words...)
				continue
			}

			heaviest := ""
			maxWeight := 0
			for _, word := range words {
				a, weight := weigh(word)
				weight = max(weight, 1)
				if weight > maxWeight {
					heaviest = a
					maxWeight = weight
				}
				if len(words) > 1 {
					shares = append(shares, fmt.Sprint(a, "*", weight))
				}
			}

			if heaviest != "" {
				list = append(list, heaviest)
			}
		}
	}

	return list, shares
}

// served returns the content that clients can see.
func (m *model) served() *model {
	out := &model{sets: map[modelKey]modelSet{}}
	for k, s := range m.sets {
		if !k.t.IsAddressSource() {
			out.sets[k] = s
		}
	}
	return out
}
