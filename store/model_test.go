package store_test

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// modelKey identifies an RRset in the model: zone, owner and type as text.
type modelKey struct {
	zone, owner string
	t           record.Type
}

type modelSet struct {
	ttl  uint32
	data map[string]bool // hex
}

// model is a second implementation of the rules for A, TXT and NS records, based on maps.
type model struct {
	serial map[string]uint32
	sets   map[modelKey]modelSet
}

func (m *model) clone() *model {
	c := &model{serial: maps.Clone(m.serial), sets: make(map[modelKey]modelSet)}
	for k, s := range m.sets {
		c.sets[k] = modelSet{ttl: s.ttl, data: maps.Clone(s.data)}
	}
	return c
}

func (m *model) equal(o *model) bool {
	return maps.EqualFunc(m.sets, o.sets, func(a, b modelSet) bool { return a.ttl == b.ttl && maps.Equal(a.data, b.data) })
}

func zoneOf(owner string) string { return owner[len(owner)-len("a.test."):] }

// apply returns the expected effect of a change with these ops.
func (m *model) apply(ops []record.Op) (after *model, status record.Status) {
	next := m.clone()
	removed := 0
	missed := 0
	removeSet := func(k modelKey) {
		removed++
		delete(next.sets, k)
	}

	for _, op := range ops {
		owner := op.Name.Lower().String()
		k := modelKey{zone: zoneOf(owner), owner: owner, t: op.Type}
		set, exists := next.sets[k]
		switch op.Kind {
		case record.OpAdd, record.OpReplaceRRset:
			if !exists || op.Kind == record.OpReplaceRRset {
				keep := set.ttl
				set = modelSet{data: map[string]bool{}}
				if exists && op.Flags&record.OpKeepTTL != 0 {
					set.ttl = keep
				}
			}
			if !exists || op.Flags&record.OpKeepTTL == 0 {
				set.ttl = op.TTL
			}
			if before, existed := m.sets[k]; existed && !exists && op.Flags&record.OpKeepTTL != 0 {
				set.ttl = before.ttl // an earlier op of the change has removed the RRset
			}
			for _, d := range op.Data {
				set.data[hex.EncodeToString(d)] = true
			}
			next.sets[k] = set

		case record.OpRemove:
			hit := false
			for _, d := range op.Data {
				if exists && set.data[hex.EncodeToString(d)] {
					delete(set.data, hex.EncodeToString(d))
					hit = true
				}
			}
			switch {
			case !hit:
				missed++
			case len(set.data) == 0:
				removeSet(k)
			default:
				removed++
			}

		case record.OpRemoveRRset:
			if exists {
				removeSet(k)
			} else {
				missed++
			}

		case record.OpRemoveName:
			found := false
			for o := range next.sets {
				isProtected := owner == k.zone && (o.t == record.TypeNS || o.t == record.TypeSOA)
				if o.owner == owner && !isProtected {
					removeSet(o)
					found = true
				}
			}
			if !found {
				missed++
			}
		}
	}

	for zone := range m.serial {
		if _, ok := next.sets[modelKey{zone: zone, owner: zone, t: record.TypeNS}]; !ok {
			return m, record.Refused
		}
	}

	changed := false
	for zone, serial := range m.serial {
		if !m.zone(zone).equal(next.zone(zone)) {
			next.serial[zone] = serial + 1
			changed = true
		}
	}

	switch {
	case changed:
		return next, record.OK
	case missed > 0 && removed == 0:
		return m, record.NotFound
	}
	return m, record.Unchanged
}

func (m *model) zone(zone string) *model {
	out := &model{sets: make(map[modelKey]modelSet)}
	for k, s := range m.sets {
		if k.zone == zone {
			out.sets[k] = s
		}
	}
	return out
}

// read returns the content of a view as a model. It ignores SOA records, except for their serial.
func read(t *rapid.T, v *store.View) *model {
	m := &model{serial: make(map[string]uint32), sets: make(map[modelKey]modelSet)}
	for z := range v.Zones() {
		apex := z.Apex.String()
		m.serial[apex] = z.Serial
		for set := range v.RRsets(z.ID, "") {
			if set.Type == record.TypeSOA {
				soa, _ := record.ParseSOA(set.Data[0])
				require.Equal(t, z.Serial, soa.Serial)
				continue
			}
			m.patch(apex, set, true)
		}
	}

	return m
}

// patch adds or removes the records of a set.
func (m *model) patch(zone string, set record.RRset, add bool) {
	if set.Type == record.TypeSOA {
		return
	}
	k := modelKey{zone: zone, owner: set.Name.Lower().String(), t: set.Type}
	s, ok := m.sets[k]
	if !ok {
		s = modelSet{data: map[string]bool{}}
	}

	for _, d := range set.Data {
		if add {
			s.data[hex.EncodeToString(d)] = true
			s.ttl = set.TTL
		} else {
			delete(s.data, hex.EncodeToString(d))
		}
	}

	m.sets[k] = s
	if len(s.data) == 0 {
		delete(m.sets, k)
	}
}

func drawOp(t *rapid.T) record.Op {
	owner := rapid.SampledFrom([]string{"", "x.", "y.", "X.", "deep.x.", "w.deep.x."}).Draw(t, "owner") +
		rapid.SampledFrom([]string{"a.test.", "b.test."}).Draw(t, "zone")
	op := record.Op{
		Kind: rapid.SampledFrom([]record.OpKind{
			record.OpAdd, record.OpAdd, record.OpAdd, record.OpRemove, record.OpRemove, record.OpRemoveRRset,
			record.OpRemoveName, record.OpReplaceRRset,
		}).Draw(t, "kind"),
		Name: name(owner),
		Type: rapid.SampledFrom([]record.Type{record.TypeA, record.TypeTXT, record.TypeNS}).Draw(t, "type"),
		TTL:  rapid.SampledFrom([]uint32{60, 60, 300}).Draw(t, "ttl"),
	}

	if op.Kind == record.OpAdd || op.Kind == record.OpReplaceRRset {
		op.Flags = rapid.SampledFrom([]uint8{0, record.OpKeepTTL}).Draw(t, "flags")
	}
	if op.Kind == record.OpRemoveName || op.Kind == record.OpRemoveRRset {
		return op
	}

	for range rapid.IntRange(1, 3).Draw(t, "n") {
		n := byte(rapid.IntRange(0, 3).Draw(t, "data"))
		switch op.Type {
		case record.TypeA:
			op.Data = append(op.Data, []byte{192, 0, 2, n})
		case record.TypeTXT:
			op.Data = append(op.Data, []byte{1, 'a' + n})
		default:
			op.Data = append(op.Data, []byte(name(fmt.Sprintf("ns%d.test.", n))))
		}
	}

	return op
}

// machine is a store with random crashes, checkpoints and restarts.
type machine struct {
	path string
	s    *store.Store
	held *store.HeldIndexes // nil: names are indexed at once
}

func openMachine(t *rapid.T, path string) *machine { return openRough(t, path, false) }

// openRough is openMachine. If all content counts as large, it is indexed later.
func openRough(t *rapid.T, path string, large bool) *machine {
	s, err := store.Open(path, store.Options{NoSync: true})
	require.NoError(t, err)
	m := &machine{path: path, s: s}
	if large {
		m.held = store.HoldIndexes(s)
	}
	require.NoError(t, s.Load(context.Background()))
	return m
}

// index finishes one of the delayed indexes, if there are any.
func (m *machine) index(t *rapid.T) {
	if m.held == nil || m.held.Waiting() == 0 {
		t.Skip("nothing waits")
	}
	m.held.Finish(rapid.IntRange(0, m.held.Waiting()-1).Draw(t, "index"))
}

// installSnapshotOf replaces the state of m with that of source.
func (m *machine) installSnapshotOf(t *rapid.T, source *machine) {
	require.NoError(t, source.s.Checkpoint(store.LogPosition{}))
	r, err := source.s.Snapshot()
	require.NoError(t, err)
	defer r.Close()

	b, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, r.Size, int64(len(b)))

	install := filepath.Join(filepath.Dir(m.path), "install")
	require.NoError(t, os.WriteFile(install, b, 0o600))
	require.NoError(t, m.s.Replace(install))
}

func TestStoreAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp("", "store")
		require.NoError(t, err)
		defer os.RemoveAll(dir)

		// Both stores get the same entries. Only rough crashes, installs snapshots and delays its indexes.
		large := rapid.Bool().Draw(t, "every content is large")
		rough := openRough(t, filepath.Join(dir, "rough"), large)
		calm := openMachine(t, filepath.Join(dir, "calm"))
		defer func() { rough.s.Close(); calm.s.Close() }()

		var log []store.Entry
		m := &model{serial: map[string]uint32{}, sets: map[modelKey]modelSet{}}
		past := map[string]map[uint32]*model{"a.test.": {}, "b.test.": {}}
		setting := ""
		ids := 0

		push := func(changes ...record.Change) [][]record.Result {
			e := store.Entry{Index: uint64(len(log) + 1), Term: 1, Time: int64(len(log)), Level: record.LatestLevel()}
			for _, c := range changes {
				ids++
				c.ID = record.RequestID{byte(ids), byte(ids >> 8), 1}
				b, err := c.AppendBinary(nil)
				require.NoError(t, err)
				e.Changes = append(e.Changes, b)
			}

			log = append(log, e)
			out := calm.s.Apply([]store.Entry{e})
			require.Equal(t, fmt.Sprint(out[0]), fmt.Sprint(rough.s.Apply(log)[len(log)-1]))
			return out
		}

		for _, zone := range []string{"a.test.", "b.test."} {
			res := push(record.Change{
				Ops: []record.Op{record.CreateZoneOp(name(zone), 60, apexData(zone, 10))},
			})
			require.Equal(t, record.OK, res[0][0].Status)
			m.serial[zone] = 10
			m.patch(zone, record.RRset{Name: name(zone), Type: record.TypeNS, TTL: 60, Data: [][]byte{[]byte(name("ns0.test."))}}, true)
		}

		reopen := func() { // a crash: changes that were not checkpointed are applied again
			rough.s.Close()
			rough = openRough(t, rough.path, large)
			rough.s.Apply(log)
		}

		t.Repeat(map[string]func(*rapid.T){
			"an index is there": func(t *rapid.T) { rough.index(t) },
			"change": func(t *rapid.T) {
				for zone, serial := range m.serial {
					past[zone][serial] = m.zone(zone)
				}

				ops := rapid.SliceOfN(rapid.Custom(drawOp), 1, 4).Draw(t, "ops")
				next, want := m.apply(ops)
				res := push(record.Change{Ops: ops})[0][0]
				require.Equal(t, want, res.Status, res.Reason)

				for _, z := range res.Zones {
					require.Equal(t, next.serial[z.Zone.String()], z.Serial)
				}
				m = next
			},
			"changes in one entry": func(t *rapid.T) {
				var changes []record.Change
				for range rapid.IntRange(2, 4).Draw(t, "n") {
					c := record.Change{Ops: rapid.SliceOfN(rapid.Custom(drawOp), 1, 2).Draw(t, "ops")}
					changes = append(changes, c)
					m, _ = m.apply(c.Ops)
				}

				push(changes...)
			},
			"setting": func(t *rapid.T) {
				value := rapid.SampledFrom([]string{"", "x", "y"}).Draw(t, "value")
				op := record.DeleteSettingOp(testSetting)
				want := record.OK
				if value != "" {
					op.Data = [][]byte{[]byte(value)}
				}
				if value == setting {
					want = record.Unchanged
					if value == "" {
						want = record.NotFound
					}
				}
				require.Equal(t, want, push(record.Change{Ops: []record.Op{op}})[0][0].Status)

				setting = value
			},
			"fold": func(t *rapid.T) {
				require.NoError(t, rough.s.Checkpoint(store.LogPosition{}))
				require.Equal(t, uint64(len(log)), rough.s.Durable().Index)
			},
			"crash":   func(*rapid.T) { reopen() },
			"replace": func(t *rapid.T) { rough.installSnapshotOf(t, calm) },
			"": func(t *rapid.T) {
				roughView := rough.s.View()
				calmView := calm.s.View()
				defer roughView.Close()
				defer calmView.Close()

				for _, v := range []*store.View{roughView, calmView} {
					require.NoError(t, store.CheckIndex(v))
				}
				require.Equal(t, calmView.Digest(), roughView.Digest(), "two stores that applied the same entries differ")
				require.Equal(t, setting, string(roughView.Setting(testSetting)))

				got := read(t, roughView)
				require.True(t, got.equal(m), "the store has %v, the model %v", got.sets, m.sets)
				require.Equal(t, m.serial, got.serial)

				for zone, serials := range past {
					for serial, then := range serials {
						checkJournal(t, roughView, zone, serial, then, m.zone(zone))
					}
				}
			},
		})
	})
}

// checkJournal applies the diffs since a serial to its content and compares the result with the
// current content.
func checkJournal(t *rapid.T, v *store.View, zone string, serial uint32, then, now *model) {
	diffs, ok := v.Journal(name(zone), serial)
	require.True(t, ok, "%s: the journal does not reach back to %d", zone, serial)

	got := then.clone()
	for d := range diffs {
		require.Equal(t, serial, d.From, zone)
		require.Equal(t, record.TypeSOA, d.Removed[0].Type, zone)
		require.Equal(t, record.TypeSOA, d.Added[0].Type, zone)

		serial = d.To
		for _, set := range d.Removed {
			got.patch(zone, set, false)
		}
		for _, set := range d.Added {
			got.patch(zone, set, true)
		}
	}

	z, _ := v.FindZone(name(zone))
	require.Equal(t, z.Serial, serial, zone)
	require.True(t, got.equal(now), "the diffs lead to %v, want %v", got.sets, now.sets)
}
