package store_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
		preview, err := v.PreviewChange(changes[0], now)
		require.NoError(t, err)
		return []record.Result{preview.Result}, preview.Zones
	}
	pv, err := v.Preview(now)
	require.NoError(t, err)

	results, err := pv.Propose(t.Context(), changes)
	require.NoError(t, err)
	return results, pv.Differences()
}

// previewAndApply previews changes, applies them and compares the results.
func (s *previewedStore) previewAndApply(t *rapid.T, changes ...record.Change) {
	s.now += 1e9
	before := s.calm.s.View()
	defer before.Close()

	sum := before.Digest()
	results, diffs := previewed(t, before, s.now, changes)
	require.Equal(t, sum, before.Digest(), "a preview changed its view")

	for i := range changes {
		encoded, err := changes[i].AppendBinary(nil)
		require.NoError(t, err)
		s.log = append(s.log, store.Entry{Index: uint64(len(s.log) + 1), Term: 1, Time: s.now, Level: s.level, Changes: [][]byte{encoded}})
		applied := record.FormatReasons(s.calm.s.Apply(s.log[len(s.log)-1:])[0])[0]
		applied.Change = 0 // a preview has no change number
		require.Equal(t, applied, results[i])
	}

	after := s.calm.s.View()
	defer after.Close()
	require.NoError(t, store.CheckIndex(after))

	diffOf := map[string]store.ZoneDiff{}
	for _, d := range diffs {
		diffOf[d.Zone.String()] = d
	}

	for _, zone := range []string{"a.test.", "b.test."} {
		past, had := before.FindZone(name(zone))
		now, has := after.FindZone(name(zone))
		d, differs := diffOf[zone]
		isNewVersion := past.ID != now.ID || past.Serial != now.Serial
		require.Equal(t, isNewVersion || len(d.Attributes) > 0, differs, zone)
		if !differs {
			continue
		}

		require.Equal(t, past.Serial, d.From, zone)
		if has {
			require.Equal(t, now.Serial, d.To, zone)
		}
		require.Equal(t, !had, d.Start, zone)
		require.Equal(t, !has, d.Deleted, zone)
		require.False(t, d.Cut, zone)

		patched := contentOf(before, zone, past.ID)
		for _, set := range d.Removed {
			patched.patch(zone, set, false)
		}
		for _, set := range d.Added {
			patched.patch(zone, set, true)
		}
		require.True(t, patched.equal(contentOf(after, zone, now.ID)), "the diff of %s does not lead to its content", zone)
	}
}

// A preview always matches the applied change.
func TestPreviewAgainstApply(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp("", "store")
		require.NoError(t, err)
		defer os.RemoveAll(dir)

		calm := openMachine(t, filepath.Join(dir, "store"))
		s := &previewedStore{retainedModel: &retainedModel{t: t, level: record.LatestLevel(), calm: calm}}
		defer func() { s.calm.s.Close() }()

		s.push([]record.Op{record.CreateZoneOp(name("a.test."), 60, apexData("a.test.", 10))})
		newChange := func(ops []record.Op) record.Change {
			s.ids++
			return record.Change{ID: record.RequestID{byte(s.ids), byte(s.ids >> 8), 4}, By: "ann", Ops: ops}
		}

		try := func(t *rapid.T, ops []record.Op) {
			s.last = newChange(ops)
			if rapid.Bool().Draw(t, "on a serial") {
				v := s.calm.s.View()
				z, _ := v.FindZone(name("a.test."))
				v.Close()
				s.last.Pre = []record.Precondition{
					{Kind: record.PreSerialIs, Name: name("a.test."), Serial: z.Serial + uint32(rapid.IntRange(0, 1).Draw(t, "off by"))},
				}
			}

			s.previewAndApply(t, s.last)
		}

		t.Repeat(map[string]func(*rapid.T){
			"one thing": func(t *rapid.T) { try(t, s.draw(t)) },
			"records": func(t *rapid.T) {
				ops := []record.Op{drawOp(t)}
				for range rapid.IntRange(0, 3).Draw(t, "more") {
					ops = append(ops, drawOp(t))
				}
				try(t, ops)
			},
			"several in one change": func(t *rapid.T) { try(t, append(s.draw(t), s.draw(t)...)) },
			"several changes": func(t *rapid.T) {
				s.previewAndApply(t, newChange(s.draw(t)), newChange(s.draw(t)), newChange([]record.Op{drawOp(t)}))
			},
			"the same again": func(t *rapid.T) {
				if s.last.Ops != nil {
					s.previewAndApply(t, s.last)
				}
			},
			"after a start": func(t *rapid.T) {
				require.NoError(t, s.calm.s.Checkpoint(store.LogPosition{}))
				s.calm.s.Close()
				s.calm = openMachine(t, s.calm.path)
			},
		})
	})
}

// Previews run concurrently with the state machine. Neither blocks or affects the other.
func TestPreviewBesideApply(t *testing.T) {
	s := storetest.New(t)
	s.Must(record.CreateZoneOp(name("a.test."), 60, apexData("a.test.", 10)))

	var previews sync.WaitGroup
	done := make(chan struct{})
	stop := sync.OnceFunc(func() { close(done); previews.Wait() })
	defer stop()

	for i := range 2 {
		previews.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-done:
					return
				default:
				}

				v := s.View()
				owner := name(fmt.Sprintf("t%d-%d.a.test.", i, n%50))
				preview, err := v.PreviewChange(record.Change{
					Ops: []record.Op{record.AddOp("", owner, record.TypeA, 60, []byte{192, 0, 2, 1})},
				}, 1)
				assert.NoError(t, err)
				assert.Equal(t, record.OK, preview.Result.Status)
				if assert.Len(t, preview.Zones, 1) {
					assert.Len(t, preview.Zones[0].Added, 2)
				}

				v.Close()
			}
		})
	}

	for i := range 500 {
		s.Must(record.AddOp("", name(fmt.Sprintf("n%d.a.test.", i%100)), record.TypeA, 60, []byte{192, 0, 2, byte(i)}))
	}

	stop()
	v := s.View()
	defer v.Close()

	z, _ := v.FindZone(name("a.test."))
	for set := range v.RRsets(z.ID, "") {
		assert.False(t, strings.HasPrefix(set.Name.String(), "t"), "a preview left %v", set.Name)
	}
}
