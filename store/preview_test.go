package store_test

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// previewedStore is a store whose changes are previewed before they are applied.
type previewedStore struct {
	*retainedModel
	last record.Change
}

// previewed returns the previewed effects of consecutive changes.
func previewed(t *rapid.T, v *store.View, now int64, changes []record.Change) ([]record.Result, []store.ZoneDiff) {
	if len(changes) == 1 {
		would, err := v.PreviewChange(changes[0], now)
		if err != nil {
			t.Fatal(err)
		}
		return []record.Result{would.Result}, would.Zones
	}
	r, err := v.Preview(now)
	if err != nil {
		t.Fatal(err)
	}
	results, err := r.Propose(t.Context(), changes)
	if err != nil {
		t.Fatal(err)
	}
	return results, r.Different()
}

// once previews changes, applies them and compares the results.
func (m *previewedStore) once(t *rapid.T, changes ...record.Change) {
	m.now += 1e9
	before := m.calm.s.View()
	defer before.Close()
	sum := before.Digest()
	results, different := previewed(t, before, m.now, changes)
	if before.Digest() != sum {
		t.Fatal("a preview changed its view")
	}
	for i := range changes {
		encoded, err := changes[i].AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		m.log = append(m.log, store.Entry{Index: uint64(len(m.log) + 1), Term: 1, Time: m.now, Level: m.level, Changes: [][]byte{encoded}})
		done := record.FormatReasons(m.calm.s.Apply(m.log[len(m.log)-1:])[0])[0]
		done.Change = 0 // a preview has no change number
		if !reflect.DeepEqual(results[i], done) {
			t.Fatalf("tried: %+v\ndone:  %+v", results[i], done)
		}
	}
	after := m.calm.s.View()
	defer after.Close()
	if err := store.CheckIndex(after); err != nil {
		t.Fatal(err)
	}
	told := map[string]store.ZoneDiff{}
	for _, d := range different {
		told[d.Zone.String()] = d
	}
	for _, zone := range []string{"a.test.", "b.test."} {
		past, had := before.FindZone(name(zone))
		now, has := after.FindZone(name(zone))
		d, differs := told[zone]
		isNewVersion := past.ID != now.ID || past.Serial != now.Serial
		if differs != (isNewVersion || len(d.Attributes) > 0) {
			t.Fatalf("%s was %+v and is %+v; previewed: %+v", zone, past, now, d)
		}
		if !differs {
			continue
		}
		if d.From != past.Serial || (has && d.To != now.Serial) || d.Start == had || d.Deleted == has || d.Cut {
			t.Fatalf("%s was %+v and is %+v; previewed: %+v", zone, past, now, d)
		}
		was := contentOf(before, zone, past.ID)
		for _, set := range d.Removed {
			was.patch(zone, set, false)
		}
		for _, set := range d.Added {
			was.patch(zone, set, true)
		}
		if is := contentOf(after, zone, now.ID); !was.equal(is) {
			t.Fatalf("%s: the diff %+v leads to %v, want %v", zone, d, was.sets, is.sets)
		}
	}
}

// A preview always matches the applied change.
func TestPreviewAgainstApply(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp("", "store")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		calm := openMachine(t, filepath.Join(dir, "store"))
		m := &previewedStore{retainedModel: &retainedModel{t: t, level: record.LatestLevel(), calm: calm}}
		defer func() { m.calm.s.Close() }()
		m.push([]record.Op{{Kind: record.OpZoneCreate, Owner: name("a.test."), TTL: 60, Data: apexData("a.test.", 10)}})
		made := func(ops []record.Op) record.Change {
			m.ids++
			return record.Change{ID: record.RequestID{byte(m.ids), byte(m.ids >> 8), 4}, By: "ann", Ops: ops}
		}
		try := func(t *rapid.T, ops []record.Op) {
			m.last = made(ops)
			if rapid.Bool().Draw(t, "on a serial") {
				v := m.calm.s.View()
				z, _ := v.FindZone(name("a.test."))
				v.Close()
				m.last.Pre = []record.Precondition{
					{Kind: record.PreSerialIs, Owner: name("a.test."), Serial: z.Serial + uint32(rapid.IntRange(0, 1).Draw(t, "off by"))},
				}
			}
			m.once(t, m.last)
		}
		t.Repeat(map[string]func(*rapid.T){
			"one thing": func(t *rapid.T) { try(t, m.draw(t)) },
			"records": func(t *rapid.T) {
				ops := []record.Op{drawOp(t)}
				for range rapid.IntRange(0, 3).Draw(t, "more") {
					ops = append(ops, drawOp(t))
				}
				try(t, ops)
			},
			"several in one change": func(t *rapid.T) { try(t, append(m.draw(t), m.draw(t)...)) },
			"several changes":       func(t *rapid.T) { m.once(t, made(m.draw(t)), made(m.draw(t)), made([]record.Op{drawOp(t)})) },
			"the same again": func(t *rapid.T) {
				if m.last.Ops != nil {
					m.once(t, m.last)
				}
			},
			"after a start": func(t *rapid.T) {
				if err := m.calm.s.Fold(store.LogPosition{}); err != nil {
					t.Fatal(err)
				}
				m.calm.s.Close()
				m.calm = openMachine(t, m.calm.path)
			},
		})
	})
}

// Previews run concurrently with the state machine. Neither blocks or affects the other.
func TestPreviewBesideApply(t *testing.T) {
	s := storetest.New(t)
	s.Must(record.Op{Kind: record.OpZoneCreate, Owner: name("a.test."), TTL: 60, Data: apexData("a.test.", 10)})
	var trying sync.WaitGroup
	done := make(chan struct{})
	stop := sync.OnceFunc(func() { close(done); trying.Wait() })
	defer stop()
	for i := range 2 {
		trying.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-done:
					return
				default:
				}
				v := s.View()
				owner := name(fmt.Sprintf("t%d-%d.a.test.", i, n%50))
				would, err := v.PreviewChange(record.Change{
					Ops: []record.Op{{Kind: record.OpAdd, Owner: owner, Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}}},
				}, 1)
				if err != nil || would.Result.Status != record.OK || len(would.Zones) != 1 || len(would.Zones[0].Added) != 2 {
					t.Errorf("the preview is %+v, %v; want OK with 2 added records in one zone", would, err)
				}
				v.Close()
			}
		})
	}
	for i := range 500 {
		s.Must(record.Op{
			Kind:  record.OpAdd,
			Owner: name(fmt.Sprintf("n%d.a.test.", i%100)),
			Type:  record.TypeA,
			TTL:   60,
			Data:  [][]byte{{192, 0, 2, byte(i)}},
		})
	}
	stop()
	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("a.test."))
	for set := range v.RRsets(z.ID, "") {
		if set.Owner.String()[0] == 't' {
			t.Fatalf("a preview left %v", set.Owner)
		}
	}
}
