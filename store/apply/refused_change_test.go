package apply_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Otherwise the result of a change would depend on the others that a node applies together with it.
func TestRefusedRemovalOfLastPoolKeepsItsAddressesGenerated(t *testing.T) {
	s := storetest.New(t)
	s.Must(loadOps(t, 1, "a 60 POOL 192.0.2.1")...)

	results := s.Apply(
		record.Change{Ops: ownerOps(t, "clear a POOL; add b 60 A 192.0.2.2; add @ 60 CNAME other.test.")},
		record.Change{Ops: ownerOps(t, "clear a A")})

	assert.Equal(t, record.Refused, results[0].Status, "the removal of the pool, with an invalid CNAME")
	assert.Equal(t, record.Refused, results[1].Status, "the removal of its addresses")
}

func TestMalformedEncodingChangesNothing(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	before := digest(s.Store)
	ops := storetest.Add(t, "x.example.org. 60 A 192.0.2.1", "y.example.org. 60 A 192.0.2.2")
	valid, err := (&record.Change{Level: record.LatestLevel(), Ops: ops}).AppendBinary(nil)
	require.NoError(t, err)

	tests := map[string][]byte{
		"an unknown version": slices.Concat([]byte{255}, valid[1:]),
		"a trailing byte":    slices.Concat(valid, []byte{0}),
	}
	for length := range valid {
		tests[fmt.Sprintf("only %d bytes", length)] = valid[:length]
	}

	for rule, encoded := range tests {
		res := s.Store.Apply([]store.Entry{{Index: s.Applied() + 1, Term: 1, Changes: [][]byte{encoded}}})[0][0]

		require.Equal(t, record.Refused, res.Status, rule)
		require.Equal(t, record.CauseFormat, res.Cause, rule)
		require.Equal(t, before, digest(s.Store), rule)
	}
}

func TestMalformedOpRefusesItsWholeChange(t *testing.T) {
	add := storetest.Op(t, record.OpAdd, "x.example.org. 60 A 192.0.2.1")
	root := record.Root
	observation := [][]byte{[]byte(record.SubjectOfTarget(name("target.test."))), {}, {}}

	tests := map[string][]record.Op{
		"a writer before an ordinary op": {record.Writer{ID: "git"}.Op(), add},
		"a marker with a name":           {{Kind: record.OpOverride, Name: add.Name}},
		"a marker with a zone":           {{Kind: record.OpOverride, Name: root, Zone: name("example.org.")}},
		"a marker with a type":           {{Kind: record.OpOverride, Name: root, Type: record.TypeA}},
		"a marker with flags":            {{Kind: record.OpOverride, Name: root, Flags: record.OpKeepTTL}},
		"a marker with data":             {{Kind: record.OpOverride, Name: root, Data: add.Data}},
		"an unknown override":            {{Kind: record.OpOverride, Name: root, TTL: 255}},
		"a confirmation without a time":  {{Kind: record.OpConfirm, Name: root}},
		"an observation with a name":     {{Kind: record.OpObserve, Name: add.Name, Data: observation}},
		"an observation with a TTL":      {{Kind: record.OpObserve, Name: root, TTL: 1, Data: observation}},
		"an observation without a value": {{Kind: record.OpObserve, Name: root, Data: observation[:2]}},
		"an invalid subject":             {{Kind: record.OpObserve, Name: root, Data: [][]byte{{255}, {}, {}}}},
		"invalid attributes":             {{Kind: record.OpAttributes, Name: add.Name, Type: add.Type, Data: [][]byte{{}, {255}}}},
	}

	var rows []opsRow
	for rule, ops := range tests {
		rows = append(rows, opsRow{rule: rule, ops: append([]record.Op{add}, ops...), status: record.Refused, cause: record.CauseFormat})
	}
	runOps(t, rows)
}
