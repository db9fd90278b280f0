package apply_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// imported returns a zone with two name servers and a number of hosts.
func imported(t *testing.T, apex string, hosts int) record.Op {
	t.Helper()
	lines := []string{
		apex + " 60 SOA ns." + apex + " admin." + apex + " 7 1 1 1 1",
		apex + " 60 NS ns." + apex,
		apex + " 60 NS ns2." + apex,
	}

	for i := range hosts {
		lines = append(lines, fmt.Sprintf("Host%d.%s 60 A 192.0.2.%d", i, apex, i))
	}

	op, ok := record.ImportZone(name(apex), "of a test", storetest.Add(t, lines...))
	require.True(t, ok, "%s cannot be imported", apex)
	return op
}

// A refused zone does not affect the others. The result contains the zone and the reason.
func TestImportRefusesAlone(t *testing.T) {
	s := storetest.New(t)
	existing := imported(t, "there.test.", 1)
	deleted := imported(t, "gone.test.", 1)
	s.Apply(record.Change{Independent: true, Ops: []record.Op{existing, deleted}})
	s.Must(record.DeleteZoneOp(deleted.Name))

	ifAbsent := existing
	ifAbsent.Flags = record.OpIfAbsent
	withoutSOA := imported(t, "bare.test.", 1)
	withoutSOA.Data = append(withoutSOA.Data[:1:1], withoutSOA.Data[2:]...)

	tests := []struct {
		name   string
		op     record.Op
		status record.Status
		cause  record.Cause
	}{
		{name: "a new zone", op: imported(t, "a.test.", 2), status: record.OK},
		{name: "an existing zone", op: existing, status: record.Refused, cause: record.CauseExists},
		{name: "a new zone after a refusal", op: imported(t, "b.test.", 2), status: record.OK},
		{name: "a deleted zone", op: deleted, status: record.Refused, cause: record.CauseExists},
		{name: "only if absent", op: ifAbsent, status: record.Unchanged},
		{name: "no SOA record", op: withoutSOA, status: record.Refused, cause: record.CauseRule},
		{name: "not an import", op: storetest.Add(t, "x.there.test. 60 A 192.0.2.1")[0], status: record.Refused, cause: record.CauseFormat},
		{name: "a child zone", op: imported(t, "below.b.test.", 2), status: record.OK},
		{name: "a zone of the same change", op: imported(t, "a.test.", 1), status: record.Refused, cause: record.CauseExists},
	}
	change := record.Change{ID: record.RequestID{1}, Independent: true, By: "who: "}
	for _, tt := range tests {
		change.Ops = append(change.Ops, tt.op)
	}

	first := s.Apply(change)[0]
	repeated := s.Apply(change)[0]

	for i, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := first.ForOp(i, &tt.op)
			assert.Equal(t, tt.status, got.Status)
			assert.Equal(t, tt.cause, got.Cause)
			if tt.status != record.OK {
				assert.NotEmpty(t, got.Reason)
			}

			again := repeated.ForOp(i, &tt.op)
			assert.Equal(t, got.Status, again.Status)
			assert.Equal(t, got.Reason, again.Reason)
		})
	}

	v := s.View()
	defer v.Close()
	assert.Len(t, slices.Collect(v.Zones()), 4)
}

func TestImportStartsTheHistory(t *testing.T) {
	s := storetest.New(t)

	s.Apply(record.Change{Independent: true, By: "who: ", Ops: []record.Op{imported(t, "a.test.", 2)}})

	v := s.View()
	defer v.Close()
	history := slices.Collect(v.History(name("a.test.")))
	require.Len(t, history, 1)
	assert.True(t, history[0].Start)
	assert.Equal(t, "who: of a test", history[0].By)
}

// For any input, an import creates a complete zone or nothing, and does not affect the others.
func TestDamagedImports(t *testing.T) {
	s := storetest.New(t)
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 400 {
		bad := imported(t, fmt.Sprintf("bad%d.test.", i), 5)
		at := 1 + r.IntN(len(bad.Data)-1)
		bad.Data[at] = bytes.Clone(bad.Data[at])
		switch r.IntN(5) {
		case 0:
			bad.Data[at] = bad.Data[at][:r.IntN(len(bad.Data[at]))]
		case 1:
			bad.Data[at] = bad.Data[1+r.IntN(len(bad.Data)-1)]
		default:
			bad.Data[at][r.IntN(len(bad.Data[at]))] ^= 1 << r.IntN(8)
		}

		good := imported(t, fmt.Sprintf("good%d.test.", i), 2)
		ops := []record.Op{bad, good}

		res := s.Apply(record.Change{Independent: true, Ops: ops})[0]
		require.Equal(t, record.OK, res.ForOp(1, &ops[1]).Status, "next to a damaged one")
	}

	v := s.View()
	defer v.Close()
	assert.NoError(t, checkIndex(v))

	for z := range v.Zones() {
		require.NotNil(t, v.Get(z.ID, z.Apex.Key(), record.TypeSOA), "%v has no SOA", z.Apex)
		assert.NotNil(t, v.Get(z.ID, z.Apex.Key(), record.TypeNS), "%v has no NS", z.Apex)
	}
}
