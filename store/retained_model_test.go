package store_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// retainedModel records the content of each zone at each of its serials.
type retainedModel struct {
	t           *rapid.T
	rough, calm *machine
	log         []store.Entry
	ids         int
	now         int64
	was         map[string]map[uint32]*model
	level       uint16        // of all entries
	signed      bool          // some zones are signed
	last        []byte        // the last change with independent ops
	answer      string        // its result
	makers      *addressModel // nil: no POOL and ALIAS records
}

func (m *retainedModel) push(changes ...[]record.Op) []record.Result {
	var encoded [][]byte
	for _, ops := range changes {
		encoded = append(encoded, m.encode(record.Change{Ops: ops}))
	}
	return m.pushEncoded(encoded...)
}

func (m *retainedModel) encode(c record.Change) []byte {
	m.ids++
	c.ID = record.RequestID{byte(m.ids), byte(m.ids >> 8), 2}
	c.By = "ann"
	b, err := c.AppendBinary(nil)
	if err != nil {
		m.t.Fatal(err)
	}
	return b
}

func (m *retainedModel) pushEncoded(changes ...[]byte) []record.Result {
	m.now += 1e9
	e := store.Entry{Index: uint64(len(m.log) + 1), Term: 1, Time: m.now, Level: m.level, Changes: changes}
	if m.makers != nil {
		defer func() { m.makers.check(m.t, m.calm.s) }()
	}
	if m.signed {
		defer func() { m.log = append(m.log, e) }()
		return m.applySigned(&e)
	}
	m.log = append(m.log, e)
	return m.calm.s.Apply([]store.Entry{e})[0]
}

// content returns an owner with an address for each bit of n.
func (m *retainedModel) content(zone string, n int) (sets []record.RRset) {
	for i := range 6 {
		if n>>i&1 != 0 {
			sets = append(sets, record.RRset{
				Owner: name(fmt.Sprintf("h%d.%s", i, zone)),
				Type:  record.TypeA,
				TTL:   60,
				Data:  [][]byte{{192, 0, 2, byte(n)}},
			})
		}
	}
	return sets
}

func apexData(zone string, serial byte) [][]byte {
	soa := storetest.RData(record.TypeSOA, "ns.%[1]v admin.%[1]v %[2]d 1 1 1 1", name(zone), serial)
	return [][]byte{soa, []byte(name("ns0.test."))}
}

// draw returns ops with one effect on a zone. They may be invalid.
func (m *retainedModel) draw(t *rapid.T) []record.Op {
	zone := rapid.SampledFrom([]string{"a.test.", "b.test."}).Draw(t, "zone")
	if m.signed && rapid.IntRange(0, 5).Draw(t, "dnssec") == 0 {
		return drawSigning(t, zone)
	}
	apex := name(zone)
	serial := uint32(0)
	v := m.calm.s.View()
	defer v.Close()
	if kept := v.KeptOf(apex); len(kept) > 0 && rapid.Bool().Draw(t, "one of several") {
		serial = kept[rapid.IntRange(0, len(kept)-1).Draw(t, "which")].Serial
	}
	n := rapid.IntRange(0, 63).Draw(t, "content")
	if m.makers != nil && rapid.Bool().Draw(t, "about makers") {
		return m.makers.draw(t, apex, n)
	}
	switch rapid.SampledFrom([]string{
		"add", "add", "remove", "create", "delete", "delete", "load", "load", "undelete", "undelete", "return",
		"journal", "note", "note", "denote",
	}).Draw(t, "what") {
	case "add":
		var ops []record.Op
		for _, set := range m.content(zone, n|1) {
			ops = append(ops, record.Op{
				Kind: record.OpReplaceRRset, Zone: apex, Owner: set.Owner, Type: set.Type, TTL: set.TTL, Data: set.Data,
			})
		}
		return ops
	case "remove":
		return []record.Op{{Kind: record.OpRemoveName, Zone: apex, Owner: name(fmt.Sprintf("h%d.%s", n%6, zone))}}
	case "create":
		return []record.Op{{Kind: record.OpZoneCreate, Owner: apex, TTL: 60, Data: apexData(zone, byte(n))}}
	case "delete":
		return []record.Op{{Kind: record.OpZoneDelete, Owner: apex}}
	case "load":
		m.ids++
		id := record.LoadID{byte(m.ids), byte(m.ids >> 8), 3}
		data := apexData(zone, byte(n))
		ops := []record.Op{
			{Kind: record.OpLoadBegin, Owner: apex, Load: id},
			{Kind: record.OpLoadAdd, Owner: apex, Type: record.TypeSOA, TTL: 60, Data: data[:1], Load: id},
			{Kind: record.OpLoadAdd, Owner: apex, Type: record.TypeNS, TTL: 60, Data: data[1:], Load: id},
		}
		sets := m.content(zone, n)
		if m.makers != nil {
			sets = m.makers.among(t, sets)
		}
		for _, set := range sets {
			ops = append(ops, record.Op{Kind: record.OpLoadAdd, Owner: set.Owner, Type: set.Type, TTL: set.TTL, Data: set.Data, Load: id})
		}
		return append(ops, record.Op{Kind: record.OpLoadCommit, Owner: apex, Load: id})
	case "note":
		op, _ := record.NoteOp(apex, name(fmt.Sprintf("h%d.%s", n%6, zone)), record.TypeA, 60,
			[]record.Comment{{Text: fmt.Sprint(n)}}, [][]byte{{192, 0, 2, byte(n)}})
		return []record.Op{op}
	case "denote":
		return []record.Op{{Kind: record.OpNote, Owner: apex}}
	case "undelete":
		return []record.Op{{Kind: record.OpZoneUndelete, Owner: apex, TTL: serial}}
	case "return":
		return []record.Op{{Kind: record.OpZoneReturn, Owner: apex, TTL: serial}}
	}
	// With a small journal, most loads have no diff, and their previous content is retained.
	bounds := record.JournalBounds{Bytes: rapid.SampledFrom([]uint32{400, 2000, 1 << 20}).Draw(t, "bytes")}
	return []record.Op{{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneJournal, Data: [][]byte{bounds.Append(nil)}}}
}

// drawEach returns a change with independent ops. Some of them are refused.
func (m *retainedModel) drawEach(t *rapid.T) record.Change {
	c := record.Change{Each: true}
	for range rapid.IntRange(1, 40).Draw(t, "ops") {
		zone := rapid.SampledFrom([]string{"a.test.", "b.test."}).Draw(t, "zone")
		n := rapid.IntRange(0, 63).Draw(t, "content")
		op := record.Op{
			Kind: rapid.SampledFrom([]record.OpKind{
				record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpRemoveName, record.OpReplaceRRset,
			}).Draw(t, "kind"),
			Owner: name(fmt.Sprintf("h%d.%s", n%6, zone)),
			Type:  record.TypeA,
			TTL:   60,
		}
		switch n {
		case 0:
			op.Owner, op.Type = name(zone), record.TypeNS // possibly the last name server
			op.Data = [][]byte{[]byte(name("ns0.test."))}
		case 1:
			op.Type, op.Data = record.TypeCNAME, [][]byte{[]byte(name("c.test."))}
		default:
			op.Data = [][]byte{{192, 0, 2, byte(n)}}
		}
		if op.Kind == record.OpRemoveName {
			op.Type = 0
		}
		if op.Kind == record.OpRemoveName || op.Kind == record.OpRemoveRRset {
			op.Data = nil
		}
		c.Ops = append(c.Ops, op)
	}
	return c
}

// contentOf returns the content with an id.
func contentOf(v *store.View, zone string, id uint32) *model {
	m := &model{sets: map[modelKey]modelSet{}}
	for set := range v.RRsets(id, "") {
		m.patch(zone, set, true)
	}
	return m
}

func (m *retainedModel) check(t *rapid.T) {
	m.rough.s.Apply(m.log)
	a := m.rough.s.View()
	b := m.calm.s.View()
	defer a.Close()
	defer b.Close()
	if a.Digest() != b.Digest() {
		t.Fatal("two stores that applied the same entries differ")
	}
	for _, v := range []*store.View{a, b} {
		if err := store.CheckIndex(v); err != nil {
			t.Fatal(err)
		}
		if err := store.CheckKept(v); err != nil {
			t.Fatal(err)
		}
	}
	for z := range a.Zones() {
		zone := z.Apex.String()
		now := contentOf(a, zone, z.ID)
		if then := m.was[zone][z.Serial]; then != nil && !then.equal(now) {
			t.Fatalf("%s at serial %d is %v, and was %v", zone, z.Serial, now.sets, then.sets)
		}
		m.was[zone][z.Serial] = now
		for serial, then := range m.was[zone] {
			if _, ok := a.Journal(z.Apex, serial); ok {
				checkJournal(t, a, zone, serial, then.served(), now.served())
			}
		}
	}
	for k := range a.Kept() {
		zone := k.Apex.String()
		if then := m.was[zone][k.Serial]; then != nil && !then.equal(contentOf(a, zone, k.ID)) {
			t.Fatalf("%s is retained at serial %d as %v, and was %v", zone, k.Serial, contentOf(a, zone, k.ID).sets, then.sets)
		}
	}
}

// After any sequence of deletions, loads and restores, in any batches: a serial identifies one
// version of a zone, journals are correct, retained versions have their original content, and no
// unused content remains.
func TestRetainedVersionsAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { keptAgainstModel(t, false, nil) })
}

func keptAgainstModel(t *rapid.T, signed bool, makers *addressModel) {
	dir, err := os.MkdirTemp("", "store")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	large := rapid.Bool().Draw(t, "every content is large")
	m := &retainedModel{
		t:      t,
		level:  drawLevel(t, signed, makers),
		signed: signed,
		makers: makers,
		rough:  openRough(t, filepath.Join(dir, "rough"), large),
		calm:   openMachine(t, filepath.Join(dir, "calm")),
		was:    map[string]map[uint32]*model{"a.test.": {}, "b.test.": {}},
	}
	defer func() { m.rough.s.Close(); m.calm.s.Close() }()
	m.push([]record.Op{{Kind: record.OpZoneCreate, Owner: name("a.test."), TTL: 60, Data: apexData("a.test.", 10)}})
	t.Repeat(map[string]func(*rapid.T){
		"one thing": func(t *rapid.T) { m.push(m.draw(t)) },
		"several in one change": func(t *rapid.T) {
			var ops []record.Op
			for range rapid.IntRange(2, 4).Draw(t, "n") {
				next := m.draw(t)
				if len(ops) > 0 && next[0].Type == record.ZoneDNSSEC && next[0].Kind == record.OpZoneSetting {
					continue // the change that turns signing on or off has no other effects on the zone, and is committed alone
				}
				ops = append(ops, next...)
				if next[0].Type == record.ZoneDNSSEC && next[0].Kind == record.OpZoneSetting {
					break
				}
			}
			m.push(ops)
		},
		"several changes in one entry": func(t *rapid.T) {
			var changes [][]record.Op
			for range rapid.IntRange(2, 4).Draw(t, "n") {
				changes = append(changes, m.draw(t))
			}
			m.push(changes...)
		},
		"several that are each on their own": func(t *rapid.T) {
			b := m.encode(m.drawEach(t))
			if res := m.pushEncoded(b)[0]; res.Cause != record.CauseSigning {
				m.last, m.answer = b, fmt.Sprint(res)
			}
		},
		"those again": func(t *rapid.T) {
			if m.last == nil {
				t.Skip("there were none")
			}
			if again := fmt.Sprint(m.pushEncoded(m.last)[0]); again != m.answer {
				t.Fatalf("sent again, it has the result %s, before %s", again, m.answer)
			}
		},
		"several entries in one batch": func(t *rapid.T) {
			for range rapid.IntRange(2, 4).Draw(t, "n") {
				m.push(m.draw(t)) // rough gets them in one batch, calm one by one
			}
		},
		"an index is there": func(t *rapid.T) { m.rough.index(t) },
		"time passes":       func(t *rapid.T) { m.now += 20 * 24 * 3600e9 },
		"fold": func(t *rapid.T) {
			m.rough.s.Apply(m.log)
			if err := m.rough.s.Fold(store.LogPosition{}); err != nil {
				t.Fatal(err)
			}
		},
		"crash": func(t *rapid.T) {
			m.rough.s.Close()
			m.rough = openRough(t, m.rough.path, large)
		},
		"replace": func(t *rapid.T) {
			if err := m.calm.s.Fold(store.LogPosition{}); err != nil {
				t.Fatal(err)
			}
			r, err := m.calm.s.Snapshot()
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			b, err := io.ReadAll(r)
			if err != nil {
				t.Fatal(err)
			}
			install := filepath.Join(dir, "install")
			if err := os.WriteFile(install, b, 0o600); err != nil {
				t.Fatal(err)
			}
			if err := m.rough.s.Replace(install); err != nil {
				t.Fatal(err)
			}
		},
		"": m.check,
	})
}
