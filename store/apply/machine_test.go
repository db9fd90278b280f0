package apply

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
	"github.com/eider-dns/eider/zonefile"
)

// testMachine is a Machine with its position and index.
type testMachine struct {
	Machine
	at    file.Meta
	index *names.Indexer
}

func newTestMachine() *testMachine {
	m := &testMachine{index: names.New()}
	m.Restore(tree.New())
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

// A change that makes the code panic is refused. The other changes of its batch are applied as if
// it had not existed.
func TestPanicRefusesOneChange(t *testing.T) {
	var states [2]map[string]string
	for i := range states {
		m := newTestMachine()
		var reported []string
		m.Panicked = func(reason string, stack []byte) { reported = append(reported, reason+string(stack)) }
		m.apply([]Entry{{Index: 1, Level: record.LatestLevel(), Changes: [][]byte{encode(t, createZone("a.test."))}}})
		changes := [][]byte{encode(t, addA("x.a.test.", 1)), nil, encode(t, addA("y.a.test.", 1))}
		bomb := addA("boom.a.test.", 1)
		bomb.ID = record.RequestID{1}
		if i == 0 {
			bomb.Ops = append(bomb.Ops,
				record.Op{Kind: record.OpAdd, Owner: record.MustName("bomb.a.test."), Type: record.TypeA, Data: [][]byte{{1, 2, 3, 4}}})
			m.BeforeOp = func(op *record.Op) {
				if strings.HasPrefix(op.Owner.String(), "bomb.") {
					panic("boom")
				}
			}
		} else {
			bomb.ID, bomb.Ops = record.RequestID{}, nil // without an id, no result is stored
		}
		changes[1] = encode(t, bomb)
		res := m.apply([]Entry{{Index: 2, Changes: changes}})[0]
		if res[0].Status != record.OK || res[2].Status != record.OK || res[2].Zones[0].Serial != 3 {
			t.Fatalf("the changes around it: %+v", res)
		}
		if i == 0 {
			if res[1].Status != record.Refused || res[1].Cause != record.CauseFormat {
				t.Fatalf("the change that panicked: %+v", res[1])
			}
			if len(reported) != 1 || !strings.Contains(reported[0], "boom") || !strings.Contains(reported[0], "machine_test.go") {
				t.Errorf("reported: %q", reported)
			}
			if again := m.apply([]Entry{{Index: 3, Changes: changes[1:2]}})[0][0]; fmt.Sprint(again) != fmt.Sprint(res[1]) {
				t.Fatalf("again: %+v", again)
			}
			// The states may only differ in the stored result.
			m.tree.Delete(layout.AppendSeq(nil, layout.Request, 0))
			m.counters.NextRequest--
			m.tree.Put(codec.CountersKey, m.counters.Append(nil))
		}
		states[i] = m.state()
	}
	if !maps.Equal(states[0], states[1]) {
		t.Error("the change that panicked has left data")
	}
}

// The same applies to one of several independent ops.
func TestPanicRefusesOneOp(t *testing.T) {
	m := newTestMachine()
	m.apply([]Entry{{Index: 1, Level: record.LatestLevel(), Changes: [][]byte{encode(t, createZone("a.test."))}}})
	m.BeforeOp = func(op *record.Op) {
		if strings.HasPrefix(op.Owner.String(), "bomb") {
			panic("boom")
		}
	}

	c := record.Change{ID: record.RequestID{1}, Each: true}
	for _, owner := range []string{"x.a.test.", "bomb1.a.test.", "y.a.test.", "bomb2.a.test.", "z.a.test."} {
		c.Ops = append(c.Ops, addA(owner, 1).Ops...)
	}
	preview := NewPreview(m.tree.Root, m.tree.Entries, m.at.Index, m.at.Level, 0)
	preview.m.BeforeOp = m.BeforeOp
	would, err := PreviewChange(preview, c)
	res := record.FormatReasons(m.apply([]Entry{{Index: 2, Level: record.LatestLevel(), Changes: [][]byte{encode(t, c)}}})[0])[0]
	res.Change = 0 // a preview has no change number
	if err != nil || fmt.Sprint(would.Result) != fmt.Sprint(res) {
		t.Errorf("previewed: %+v, %v, done: %+v", would.Result, err, res)
	}
	for i := range c.Ops {
		got := res.ForOp(i, &c.Ops[i])
		bomb := i%2 == 1
		if bomb != (got.Status == record.Refused && strings.Contains(got.Reason, "internal error")) || (!bomb && got.Status != record.OK) {
			t.Errorf("op %d: %+v", i, got)
		}
	}
}

// A panic in the middle of an op with OpNoted does not pass that flag on to later ops. One without
// the flag that adds a disabled record with a lease is not taken as enabling it, and gets a warning.
func TestPanicInNotedOpDoesNotAffectLaterChanges(t *testing.T) {
	const level = record.AttributesLevel
	entry := func(index uint64, writer record.Writer, ops ...record.Op) Entry {
		c := record.Change{Level: level, Ops: ops}
		c.SetWriter(writer)
		return Entry{Index: index, Level: level, Changes: [][]byte{encode(t, c)}}
	}

	add := addA("www.a.test.", 1).Ops[0]
	disable, err := record.NoteOp("", add.Owner, add.Type, add.TTL, nil, add.Data)
	if err != nil {
		t.Fatal(err)
	}
	setUp := []Entry{
		entry(1, record.Writer{}, createZone("a.test.").Ops...),
		entry(2, record.Writer{Lease: 3600}, add),
		entry(3, record.Writer{}, disable, record.RemoveOp("", add.Owner, add.Type, add.Data...)),
	}
	bomb := entry(4, record.Writer{}, add.WithFlags(record.OpNoted))
	later := entry(5, record.Writer{}, add)

	withoutPanic := newTestMachine()
	withoutPanic.apply(setUp)
	withoutPanic.apply([]Entry{later})

	for rule, batches := range map[string][][]Entry{
		"in the same batch": {{bomb, later}},
		"in the next batch": {{bomb}, {later}},
	} {
		t.Run(rule, func(t *testing.T) {
			m := newTestMachine()
			m.apply(setUp)

			// A panic in BeforeOp itself would come before the op has begun. A nil pointer causes one inside.
			change := m.scratch.owners.ch
			m.BeforeOp = func(op *record.Op) {
				if op.HasFlag(record.OpNoted) {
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

			if results[0].Status != record.Refused || !strings.Contains(stack, "dispatchOp") {
				t.Fatalf("the op with OpNoted returned %+v, want a refusal after a panic in dispatchOp:\n%s", results[0], stack)
			}
			if got := record.FormatReasons(results)[1]; got.Status != record.OK || !strings.Contains(got.Reason, "keeps its lease") {
				t.Errorf("the later change returned %+v, want OK with a warning about the lease", got)
			}
			if !maps.Equal(m.state(), withoutPanic.state()) {
				t.Error("the state differs from that of a machine without the panic")
			}
		})
	}
}

// For any input, nothing panics, and two machines end in the same state.
func FuzzApply(f *testing.F) {
	f.Add(encode(f, addA("x.a.test.", 1)))
	f.Add(encode(f, createZone("b.test.")))
	f.Add(encode(f, record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: record.MustName("a.test.")}}}))
	load := record.LoadID{1}
	f.Add(encode(f, record.Change{ID: load, Ops: []record.Op{
		{Kind: record.OpLoadBegin, Owner: record.MustName("a.test."), Load: load},
		{Kind: record.OpLoadAdd, Owner: record.MustName("a.test."), Type: record.TypeSOA, Data: [][]byte{soaOf("a.test.", 5)}, Load: load},
		{
			Kind: record.OpLoadAdd, Owner: record.MustName("a.test."), Type: record.TypeNS,
			Data: [][]byte{[]byte(record.MustName("ns."))}, Load: load,
		},
		{Kind: record.OpLoadCommit, Load: load},
	}}))
	f.Add(encode(f, record.Change{
		Pre: []record.Precondition{
			{Kind: record.PreRRsetEquals, Owner: record.MustName("a.test."), Type: record.TypeNS, Data: [][]byte{{0}}},
		},
		Ops: []record.Op{{
			Kind: record.OpReplaceRRset, Owner: record.MustName("a.test."), Type: record.TypeRRSIG,
			Data: [][]byte{append(make([]byte, 18), 0)},
		}},
	}))
	apex := record.MustName("a.test.")
	set := func(n record.ZoneSetting, value string) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: n, Data: [][]byte{[]byte(value)}}
	}
	create := createZone("cat.").Ops[0]
	catalog := set(record.ZoneCatalog, record.CatalogProducer)
	catalog.Owner = create.Owner
	member := set(record.ZoneMember, string(record.Member{Catalog: create.Owner, Group: "g"}.Encode()))
	pulled := addA("x.a.test.", 3).Ops[0]
	pulled.Flags = record.OpTransferred | record.OpLenient
	soa := record.Op{Kind: record.OpAdd, Flags: pulled.Flags, Owner: apex, Type: record.TypeSOA, Data: [][]byte{soaOf("a.test.", 77)}}
	for _, ops := range [][]record.Op{
		{set(record.ZoneSerialPolicy, string(record.SerialDate)), set(record.ZoneZONEMD, "sha384"), addA("x.a.test.", 4).Ops[0]},
		{set(record.ZoneJournal, string(record.JournalBounds{Count: 1, Age: 1, Bytes: 1}.Append(nil))), addA("x.a.test.", 4).Ops[0]},
		{create, catalog, member},
		{create, catalog, member, {Kind: record.OpZoneDelete, Owner: apex}},
		{set(record.ZoneCatalog, record.CatalogProducer), member},
		{set(record.ZoneSecondary, "{}"), pulled, soa},
		{set(record.ZoneSecondary, "{}"), set(record.ZoneRefresh, "{}"), {Kind: record.OpLoadCommit, Flags: record.OpTransferred, Load: load}},
	} {
		c := record.Change{
			By:  "someone",
			Pre: []record.Precondition{{Kind: record.PreZoneSettingIs, Owner: apex, Type: record.ZoneNotify}},
			Ops: ops,
		}
		f.Add(encode(f, c))
	}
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
					if strings.Contains(res.Reason, "cannot digest") {
						t.Fatalf("a panic: %s", res.Reason)
					}
				}
			}
			for key, val := range m.state() {
				if err := codec.Check([]byte(key), []byte(val)); err != nil {
					t.Fatal(err)
				}
			}
			states[i] = m.state()
		}
		if !maps.Equal(states[0], states[1]) {
			t.Fatal("two machines differ")
		}
	})
}

func encode(tb testing.TB, c record.Change) []byte {
	tb.Helper()
	b, err := c.AppendBinary(nil)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func createZone(apex string) record.Change {
	return record.Change{Ops: []record.Op{{
		Kind: record.OpZoneCreate, Owner: record.MustName(apex), TTL: 300,
		Data: [][]byte{soaOf(apex, 1), []byte(record.MustName("ns." + apex))},
	}}}
}

func soaOf(apex string, serial uint32) []byte {
	soa, err := zonefile.ParseRData(record.TypeSOA, fmt.Sprintf("ns.%[1]v admin.%[1]v %[2]d 1 1 1 1", record.MustName(apex), serial))
	if err != nil {
		panic(err)
	}
	return soa
}

func addA(owner string, n int) record.Change {
	return record.Change{Ops: []record.Op{{
		Kind: record.OpAdd, Owner: record.MustName(owner), Type: record.TypeA, TTL: 60,
		Data: [][]byte{{10, byte(n >> 16), byte(n >> 8), byte(n)}},
	}}}
}
