package store_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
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
	versions    map[string]map[uint32]*model
	level       uint16        // of all entries
	signed      bool          // some zones are signed
	last        []byte        // the last change with independent ops
	lastResult  string        // its result
	sources     *addressModel // nil: no POOL and ALIAS records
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
	require.NoError(m.t, err)
	return b
}

func (m *retainedModel) pushEncoded(changes ...[]byte) []record.Result {
	m.now += 1e9
	e := store.Entry{Index: uint64(len(m.log) + 1), Term: 1, Time: m.now, Level: m.level, Changes: changes}
	if m.sources != nil {
		defer func() { m.sources.check(m.t, m.calm.s) }()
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
				Name: name(fmt.Sprintf("h%d.%s", i, zone)),
				Type: record.TypeA,
				TTL:  60,
				Data: [][]byte{{192, 0, 2, byte(n)}},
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

	if kept := v.RetainedOf(apex); len(kept) > 0 && rapid.Bool().Draw(t, "one of several") {
		serial = kept[rapid.IntRange(0, len(kept)-1).Draw(t, "which")].Serial
	}
	n := rapid.IntRange(0, 63).Draw(t, "content")
	if m.sources != nil && rapid.Bool().Draw(t, "about makers") {
		return m.sources.draw(t, apex, n)
	}

	switch rapid.SampledFrom([]string{
		"add", "add", "remove", "create", "delete", "delete", "load", "load", "undelete", "undelete", "return",
		"journal", "note", "note", "denote",
	}).Draw(t, "what") {
	case "add":
		var ops []record.Op
		for _, set := range m.content(zone, n|1) {
			ops = append(ops, record.ReplaceOp(apex, set.Name, set.Type, set.TTL, set.Data...))
		}
		return ops

	case "remove":
		return []record.Op{record.RemoveNameOp(apex, name(fmt.Sprintf("h%d.%s", n%6, zone)))}
	case "create":
		return []record.Op{record.CreateZoneOp(apex, 60, apexData(zone, byte(n)))}
	case "delete":
		return []record.Op{record.DeleteZoneOp(apex)}

	case "load":
		return m.drawLoad(t, zone, n)

	case "note":
		op, _ := record.AnnotateOp(apex, name(fmt.Sprintf("h%d.%s", n%6, zone)), record.TypeA, 60,
			[]record.Comment{{Text: fmt.Sprint(n)}}, [][]byte{{192, 0, 2, byte(n)}})
		return []record.Op{op}

	case "denote":
		return []record.Op{{Kind: record.OpAnnotate, Name: apex}}
	case "undelete":
		return []record.Op{record.UndeleteZoneOp(apex, serial)}
	case "return":
		return []record.Op{record.ReturnZoneOp(apex, serial)}
	}

	// With a small journal, most loads have no diff, and their previous content is retained.
	bounds := record.JournalBounds{Bytes: rapid.SampledFrom([]uint32{400, 2000, 1 << 20}).Draw(t, "bytes")}
	return []record.Op{record.SetZoneSettingOp(apex, record.ZoneJournal, bounds.Append(nil))}
}

// drawLoad returns a load of a zone with the serial n and the content n.
func (m *retainedModel) drawLoad(t *rapid.T, zone string, n int) []record.Op {
	apex := name(zone)
	m.ids++
	id := record.LoadID{byte(m.ids), byte(m.ids >> 8), 3}
	data := apexData(zone, byte(n))
	ops := []record.Op{
		record.BeginLoadOp(id, apex),
		record.LoadAddOp(id, apex, record.TypeSOA, 60, data[:1]...),
		record.LoadAddOp(id, apex, record.TypeNS, 60, data[1:]...),
	}

	sets := m.content(zone, n)
	if m.sources != nil {
		sets = m.sources.among(t, sets)
	}
	for _, set := range sets {
		ops = append(ops, record.LoadAddOp(id, set.Name, set.Type, set.TTL, set.Data...))
	}
	return append(ops, record.CommitLoadOp(id, apex, 0))
}

// drawEach returns a change with independent ops. Some of them are refused.
func (m *retainedModel) drawEach(t *rapid.T) record.Change {
	c := record.Change{Independent: true}
	for range rapid.IntRange(1, 40).Draw(t, "ops") {
		zone := rapid.SampledFrom([]string{"a.test.", "b.test."}).Draw(t, "zone")
		n := rapid.IntRange(0, 63).Draw(t, "content")
		op := record.Op{
			Kind: rapid.SampledFrom([]record.OpKind{
				record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpRemoveName, record.OpReplaceRRset,
			}).Draw(t, "kind"),
			Name: name(fmt.Sprintf("h%d.%s", n%6, zone)),
			Type: record.TypeA,
			TTL:  60,
		}

		switch n {
		case 0:
			op.Name = name(zone)
			op.Type = record.TypeNS // possibly the last name server
			op.Data = [][]byte{[]byte(name("ns0.test."))}
		case 1:
			op.Type = record.TypeCNAME
			op.Data = [][]byte{[]byte(name("c.test."))}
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
	roughView := m.rough.s.View()
	calmView := m.calm.s.View()
	defer roughView.Close()
	defer calmView.Close()

	require.Equal(t, calmView.Digest(), roughView.Digest(), "two stores that applied the same entries differ")
	for _, v := range []*store.View{roughView, calmView} {
		require.NoError(t, store.CheckIndex(v))
		require.NoError(t, store.CheckKept(v))
	}

	for z := range roughView.Zones() {
		zone := z.Apex.String()
		now := contentOf(roughView, zone, z.ID)
		if then := m.versions[zone][z.Serial]; then != nil {
			require.True(t, then.equal(now), "%s has two contents at serial %d", zone, z.Serial)
		}
		m.versions[zone][z.Serial] = now

		for serial, then := range m.versions[zone] {
			if _, ok := roughView.Journal(z.Apex, serial); ok {
				checkJournal(t, roughView, zone, serial, then.served(), now.served())
			}
		}
	}

	for zv := range roughView.Retained() {
		zone := zv.Apex.String()
		if then := m.versions[zone][zv.Serial]; then != nil {
			require.True(t, then.equal(contentOf(roughView, zone, zv.ID)), "the retained version %d of %s has changed", zv.Serial, zone)
		}
	}
}

// After any sequence of deletions, loads and restores, in any batches: a serial identifies one
// version of a zone, journals are correct, retained versions have their original content, and no
// unused content remains.
func TestRetainedVersionsAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { keptAgainstModel(t, false, nil) })
}

func keptAgainstModel(t *rapid.T, signed bool, sources *addressModel) {
	dir, err := os.MkdirTemp("", "store")
	require.NoError(t, err)
	defer os.RemoveAll(dir)

	large := rapid.Bool().Draw(t, "every content is large")
	m := &retainedModel{
		t:        t,
		level:    drawLevel(t, signed, sources),
		signed:   signed,
		sources:  sources,
		rough:    openRough(t, filepath.Join(dir, "rough"), large),
		calm:     openMachine(t, filepath.Join(dir, "calm")),
		versions: map[string]map[uint32]*model{"a.test.": {}, "b.test.": {}},
	}
	defer func() { m.rough.s.Close(); m.calm.s.Close() }()

	m.push([]record.Op{record.CreateZoneOp(name("a.test."), 60, apexData("a.test.", 10))})
	t.Repeat(map[string]func(*rapid.T){
		"one thing": func(t *rapid.T) { m.push(m.draw(t)) },
		"several in one change": func(t *rapid.T) {
			var ops []record.Op
			for range rapid.IntRange(2, 4).Draw(t, "n") {
				next := m.draw(t)
				togglesSigning := next[0].Type == record.ZoneDNSSEC && next[0].Kind == record.OpZoneSetting
				if togglesSigning && len(ops) > 0 {
					continue // the change that turns signing on or off has no other effects on the zone, and is committed alone
				}
				ops = append(ops, next...)
				if togglesSigning {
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
				m.last = b
				m.lastResult = fmt.Sprint(res)
			}
		},
		"those again": func(t *rapid.T) {
			if m.last == nil {
				t.Skip("there were none")
			}
			require.Equal(t, m.lastResult, fmt.Sprint(m.pushEncoded(m.last)[0]))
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
			require.NoError(t, m.rough.s.Checkpoint(store.LogPosition{}))
		},
		"crash": func(t *rapid.T) {
			m.rough.s.Close()
			m.rough = openRough(t, m.rough.path, large)
		},
		"replace": func(t *rapid.T) { m.rough.installSnapshotOf(t, m.calm) },
		"":        m.check,
	})
}
