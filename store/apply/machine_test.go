package apply

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// testMachine is a Machine with its position and index.
type testMachine struct {
	Machine
	at    dbfile.Meta
	index *nameindex.Indexer
}

func newTestMachine() *testMachine {
	m := &testMachine{index: nameindex.New()}
	m.Restore(btree.New())
	return m
}

func (m *testMachine) apply(batch []Entry) [][]record.Result {
	results, _ := m.Apply(batch, &m.at, m.index)
	return results
}

// state returns all keys and values.
func (m *testMachine) state() map[string]string {
	state := map[string]string{}
	for key, val := range (scan.Reader{Root: m.tree.Root}).Prefix(nil) {
		state[string(key)] = string(val)
	}
	return state
}

// newMachineWithBomb returns a machine with the zone a.test. It panics at each op for a name that
// starts with "bomb".
func newMachineWithBomb(t *testing.T) *testMachine {
	t.Helper()
	m := newTestMachine()
	m.apply([]Entry{{Index: 1, Level: record.LatestLevel(), Changes: [][]byte{encode(t, createZone("a.test."))}}})
	m.BeforeOp = func(op *record.Op) {
		if strings.HasPrefix(op.Name.String(), "bomb") {
			panic("boom")
		}
	}
	return m
}

// A change that makes the code panic is refused. The other changes of its batch are applied as if
// it had not existed.
func TestPanicRefusesOneChange(t *testing.T) {
	m := newMachineWithBomb(t)
	var reported []string
	m.Panicked = func(reason string, stack []byte) { reported = append(reported, reason+string(stack)) }

	first := encode(t, addA("x.a.test.", 1))
	bomb := encode(t, record.Change{ID: record.RequestID{1}, Ops: append(addA("b.a.test.", 1).Ops, addA("bomb.a.test.", 1).Ops...)})
	last := encode(t, addA("y.a.test.", 1))

	results := m.apply([]Entry{{Index: 2, Changes: [][]byte{first, bomb, last}}})[0]

	t.Run("only that change is refused", func(t *testing.T) {
		assert.Equal(t, record.OK, results[0].Status)
		assert.Equal(t, record.Refused, results[1].Status)
		assert.Equal(t, record.CauseFormat, results[1].Cause)
		require.Equal(t, record.OK, results[2].Status)
		assert.EqualValues(t, 3, results[2].Zones[0].Serial)
	})

	t.Run("the panic is reported with its stack", func(t *testing.T) {
		require.Len(t, reported, 1)
		assert.Contains(t, reported[0], "boom")
		assert.Contains(t, reported[0], "machine_test.go")
	})

	t.Run("a repeated request has the same result", func(t *testing.T) {
		repeated := m.apply([]Entry{{Index: 3, Changes: [][]byte{bomb}}})[0][0]
		assert.Equal(t, fmt.Sprint(results[1]), fmt.Sprint(repeated))
	})

	t.Run("it leaves nothing but its stored result", func(t *testing.T) {
		withoutPanic := newMachineWithBomb(t)
		withoutPanic.apply([]Entry{{Index: 2, Changes: [][]byte{first, encode(t, record.Change{}), last}}})

		m.tree.Delete(keyformat.AppendSeq(nil, keyformat.Request, 0))
		m.counters.NextRequest--
		m.tree.Put(codec.CountersKey, m.counters.Append(nil))
		assert.Equal(t, withoutPanic.state(), m.state())
	})
}

// The same applies to one of several independent ops.
func TestPanicRefusesOneOp(t *testing.T) {
	m := newMachineWithBomb(t)
	c := record.Change{ID: record.RequestID{1}, Independent: true}
	for _, owner := range []string{"x.a.test.", "bomb1.a.test.", "y.a.test.", "bomb2.a.test.", "z.a.test."} {
		c.Ops = append(c.Ops, addA(owner, 1).Ops...)
	}

	preview := NewPreview(m.tree.Root, m.tree.Entries, m.at.Index, m.at.Level, 0)
	preview.m.BeforeOp = m.BeforeOp
	previewed, err := PreviewChange(preview, c)
	require.NoError(t, err)

	res := record.FormatReasons(m.apply([]Entry{{Index: 2, Level: record.LatestLevel(), Changes: [][]byte{encode(t, c)}}})[0])[0]
	res.Change = 0 // a preview has no change number
	assert.Equal(t, fmt.Sprint(res), fmt.Sprint(previewed.Result))

	for i := range c.Ops {
		got := res.ForOp(i, &c.Ops[i])
		if isBomb := i%2 == 1; isBomb {
			assert.Equal(t, record.Refused, got.Status, "op %d", i)
			assert.Contains(t, got.Reason, "internal error", "op %d", i)
		} else {
			assert.Equal(t, record.OK, got.Status, "op %d", i)
		}
	}
}

// A panic in the middle of an op with OpAnnotated does not pass that flag on to later ops. One without
// the flag that adds a disabled record with a lease is not taken as enabling it, and gets a warning.
func TestPanicInNotedOpDoesNotAffectLaterChanges(t *testing.T) {
	const level = record.AttributesLevel
	entry := func(index uint64, writer record.Writer, ops ...record.Op) Entry {
		c := record.Change{Level: level, Ops: ops}
		c.SetWriter(writer)
		return Entry{Index: index, Level: level, Changes: [][]byte{encode(t, c)}}
	}

	add := addA("www.a.test.", 1).Ops[0]
	disable, err := record.AnnotateOp("", add.Name, add.Type, add.TTL, nil, add.Data)
	require.NoError(t, err)

	setUp := []Entry{
		entry(1, record.Writer{}, createZone("a.test.").Ops...),
		entry(2, record.Writer{Lease: 3600}, add),
		entry(3, record.Writer{}, disable, record.RemoveOp("", add.Name, add.Type, add.Data...)),
	}

	bomb := entry(4, record.Writer{}, add.WithFlags(record.OpAnnotated))
	later := entry(5, record.Writer{}, add)

	withoutPanic := newTestMachine()
	withoutPanic.apply(setUp)
	withoutPanic.apply([]Entry{later})

	tests := map[string][][]Entry{
		"in the same batch": {{bomb, later}},
		"in the next batch": {{bomb}, {later}},
	}

	for rule, batches := range tests {
		t.Run(rule, func(t *testing.T) {
			m := newTestMachine()
			m.apply(setUp)

			// A panic in BeforeOp itself would come before the op has begun. A nil pointer causes one inside.
			change := m.scratch.owners.ch
			m.BeforeOp = func(op *record.Op) {
				if op.HasFlag(record.OpAnnotated) {
					m.scratch.owners.ch = nil
				}
			}

			var stack string
			m.Panicked = func(_ string, at []byte) {
				stack = string(at)
				m.scratch.owners.ch = change
			}

			var results []record.Result
			for _, batch := range batches {
				results = append(results, slices.Concat(m.apply(batch)...)...)
			}

			require.Equal(t, record.Refused, results[0].Status)
			require.Contains(t, stack, "dispatchOp")

			got := record.FormatReasons(results)[1]
			assert.Equal(t, record.OK, got.Status)
			assert.Contains(t, got.Reason, "keeps its lease")
			assert.Equal(t, withoutPanic.state(), m.state(), "the state differs from that of a machine without the panic")
		})
	}
}

// addApplySeeds adds changes of records, zones, loads, settings and catalogs to the corpus.
func addApplySeeds(f *testing.F) {
	f.Add(encode(f, addA("x.a.test.", 1)))
	f.Add(encode(f, createZone("b.test.")))
	f.Add(encode(f, record.Change{Ops: []record.Op{record.DeleteZoneOp(record.MustName("a.test."))}}))

	load := record.LoadID{1}
	f.Add(encode(f, record.Change{ID: load, Ops: []record.Op{
		record.BeginLoadOp(load, record.MustName("a.test.")),
		record.LoadAddOp(load, record.MustName("a.test."), record.TypeSOA, 0, soaOf("a.test.", 5)),
		record.LoadAddOp(load, record.MustName("a.test."), record.TypeNS, 0, []byte(record.MustName("ns."))),
		{Kind: record.OpLoadCommit, Load: load},
	}}))

	f.Add(encode(f, record.Change{
		Pre: []record.Precondition{
			{Kind: record.PreRRsetEquals, Name: record.MustName("a.test."), Type: record.TypeNS, Data: [][]byte{{0}}},
		},
		Ops: []record.Op{record.ReplaceOp("", record.MustName("a.test."), record.TypeRRSIG, 0, append(make([]byte, 18), 0))},
	}))

	apex := record.MustName("a.test.")
	set := func(n record.ZoneSetting, value string) record.Op {
		return record.SetZoneSettingOp(apex, n, []byte(value))
	}
	create := createZone("cat.").Ops[0]
	catalog := set(record.ZoneCatalog, record.CatalogProducer)
	catalog.Name = create.Name
	member := set(record.ZoneMember, string(record.Member{Catalog: create.Name, Group: "g"}.Encode()))
	pulled := addA("x.a.test.", 3).Ops[0]
	pulled.Flags = record.OpTransferred | record.OpLenient
	soa := record.AddOp("", apex, record.TypeSOA, 0, soaOf("a.test.", 77)).WithFlags(pulled.Flags)

	for _, ops := range [][]record.Op{
		{set(record.ZoneSerialPolicy, string(record.SerialDate)), set(record.ZoneZONEMD, "sha384"), addA("x.a.test.", 4).Ops[0]},
		{set(record.ZoneJournal, string(record.JournalBounds{Count: 1, Age: 1, Bytes: 1}.Append(nil))), addA("x.a.test.", 4).Ops[0]},
		{create, catalog, member},
		{create, catalog, member, record.DeleteZoneOp(apex)},
		{set(record.ZoneCatalog, record.CatalogProducer), member},
		{set(record.ZoneSecondary, "{}"), pulled, soa},
		{
			set(record.ZoneSecondary, "{}"),
			set(record.ZoneRefresh, "{}"),
			{Kind: record.OpLoadCommit, Flags: record.OpTransferred, Load: load},
		},
	} {
		c := record.Change{
			By:  "someone",
			Pre: []record.Precondition{{Kind: record.PreZoneSettingIs, Name: apex, Type: record.ZoneNotify}},
			Ops: ops,
		}
		f.Add(encode(f, c))
	}
}

// For any input, nothing panics, and two machines end in the same state.
func FuzzApply(f *testing.F) {
	addApplySeeds(f)

	f.Fuzz(func(t *testing.T, data []byte) {
		var states [2]map[string]string
		for i := range states {
			m := newTestMachine()
			entries := []Entry{
				{Index: 1, Changes: [][]byte{encode(t, createZone("a.test.")), data}},
				{Index: 2, Changes: [][]byte{data, encode(t, addA("x.a.test.", 2))}},
			}

			var out [][]record.Result
			if i == 0 {
				out = m.apply(entries)
			} else {
				out = [][]record.Result{m.apply(entries[:1])[0], m.apply(entries)[1]}
			}

			for _, results := range out {
				for _, res := range results {
					require.NotContains(t, res.Reason, "cannot digest", "a panic")
				}
			}

			for key, val := range m.state() {
				require.NoError(t, codec.Check([]byte(key), []byte(val)))
			}
			states[i] = m.state()
		}
		require.Equal(t, states[1], states[0], "two machines differ")
	})
}

func encode(tb testing.TB, c record.Change) []byte {
	tb.Helper()
	b, err := c.AppendBinary(nil)
	require.NoError(tb, err)
	return b
}

func createZone(apex string) record.Change {
	return record.Change{
		Ops: []record.Op{record.CreateZoneOp(record.MustName(apex), 300, [][]byte{soaOf(apex, 1), []byte(record.MustName("ns." + apex))})},
	}
}

func soaOf(apex string, serial uint32) []byte {
	soa, err := zonefile.ParseRData(record.TypeSOA, fmt.Sprintf("ns.%[1]v admin.%[1]v %[2]d 1 1 1 1", record.MustName(apex), serial))
	if err != nil {
		panic(err)
	}
	return soa
}

func addA(owner string, n int) record.Change {
	return record.Change{
		Ops: []record.Op{record.AddOp("", record.MustName(owner), record.TypeA, 60, []byte{10, byte(n >> 16), byte(n >> 8), byte(n)})},
	}
}
