// These tests of package dnssec use the store, which imports it. In the directory above, they would
// make Go compile the store a second time.
package dnssec_test

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// content is a minimal in-memory implementation of dnssec.Content.
type content map[string]map[record.Type]record.Set

func (c content) Get(key []byte, t record.Type) record.Set { return c[string(key)][t] }

func (c content) Node(key []byte, dst []record.TypeSet) []record.TypeSet {
	sets := c[string(key)]
	for _, t := range slices.Sorted(maps.Keys(sets)) {
		if t != record.TypeNSEC && t != record.TypeNSEC3 {
			dst = append(dst, record.TypeSet{Type: t, Set: sets[t]})
		}
	}
	return dst
}

// isOwner reports whether a name has records of the given kind.
func (c content) isOwner(of dnssec.Owners, key []byte) bool {
	switch of {
	case dnssec.OfNSEC:
		return c.Get(key, record.TypeNSEC) != nil
	case dnssec.OfNSEC3:
		return c.Get(key, record.TypeNSEC3) != nil
	case dnssec.OfData:
		return len(c.Node(key, nil)) > 0
	}
	return false
}

func (c content) owners(of dnssec.Owners) (keys []string) {
	for key := range c {
		if c.isOwner(of, []byte(key)) {
			keys = append(keys, key)
		}
	}

	slices.Sort(keys)
	return keys
}

func (c content) After(of dnssec.Owners, key, buf []byte) []byte {
	keys := c.owners(of)
	i, found := slices.BinarySearch(keys, string(key))
	if found {
		i++
	}
	if i == len(keys) {
		return nil
	}

	return append(buf[:0], keys[i]...)
}

func (c content) Before(of dnssec.Owners, key, buf []byte) []byte {
	keys := c.owners(of)
	i, _ := slices.BinarySearch(keys, string(key))
	if i == 0 {
		return nil
	}
	return append(buf[:0], keys[i-1]...)
}

func (c content) put(owner record.Name, set record.RRset) {
	key := string(owner.Key())
	if len(set.Data) == 0 {
		delete(c[key], set.Type)
		if len(c[key]) == 0 {
			delete(c, key)
		}
		return
	}

	if c[key] == nil {
		c[key] = map[record.Type]record.Set{}
	}
	set.Name = owner
	c[key][set.Type] = set.Append(nil)
}

func (c content) rrset(owner record.Name, t record.Type) record.RRset {
	if set := c[string(owner.Key())][t]; set != nil {
		return set.RRset(owner, t)
	}
	return record.RRset{Name: owner, Type: t}
}

// apply applies ops like the state machine.
func (c content) apply(t testing.TB, ops []record.Op) {
	t.Helper()
	for _, op := range ops {
		set := c.rrset(op.Name, op.Type)
		require.NotZero(t, op.Flags&record.OpSigner, "%v %v %v is not marked as the signer's", op.Kind, op.Name, op.Type)

		switch op.Kind {
		case record.OpReplaceRRset:
			set = record.RRset{Type: op.Type, TTL: op.TTL, Data: op.Data}
		case record.OpRemoveRRset:
			require.NotEmpty(t, set.Data, "%v %v is removed but does not exist", op.Name, op.Type)
			set.Data = nil
		case record.OpSign:
			require.NotEmpty(t, set.Data, "%v %v is signed but does not exist", op.Name, op.Type)
			set.Sigs = op.Data

		default:
			require.FailNow(t, "unexpected kind of op", op.Kind)
		}

		c.put(op.Name, set)
	}
}

func (c content) clone() content {
	out := content{}
	for key, sets := range c {
		out[key] = maps.Clone(sets)
	}
	return out
}

// sets yields all RRsets in canonical order.
func (c content) sets(yield func(record.RRset) bool) {
	for _, key := range slices.Sorted(maps.Keys(c)) {
		owner, _ := record.NameFromKey([]byte(key))
		for _, t := range slices.Sorted(maps.Keys(c[key])) {
			if !yield(c[key][t].RRset(owner, t)) {
				return
			}
		}
	}
}

func (c content) text(t testing.TB, apex record.Name) string {
	t.Helper()
	soa := c.rrset(apex, record.TypeSOA)
	sets := func(yield func(record.RRset) bool) {
		yield(soa)
		c.sets(func(set record.RRset) bool { return set.Type == record.TypeSOA || yield(set) })
	}

	var b bytes.Buffer
	require.NoError(t, zonefile.Format(&b, apex, sets))
	return b.String()
}

// zoneOf reads a zone file.
func zoneOf(t testing.TB, text string) content {
	t.Helper()
	c := content{}
	for _, set := range storetest.RRsets(t, text) {
		c.put(set.Name, set)
	}
	return c
}
