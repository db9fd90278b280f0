package zoneload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/record"
)

// unusualRecords are records that zones rarely contain, and some invalid ones.
var unusualRecords = []string{
	"www CNAME ns1", "x CNAME ns1\nx CNAME ns2", "d DNAME other.test.\nbelow.d A 192.0.2.9", "d DNAME other.test.",
	"@ DS 1 13 2 " + strings.Repeat("ab", 32),
	"WWW 60 A 192.0.2.8", "WWW A 192.0.2.8", "www A 192.0.2.1", "@ MX 10 Mail\n@ MX 10 mail", "Up.Case TXT Text",
	"sub NS ns.sub\nns.sub A 192.0.2.7", "*.wild A 192.0.2.6",
	"a\\000b A 192.0.2.5", "@ CNAME other.test.", "@ TYPE65280 \\# 2 abcd", "@ ZONEMD 5 1 241 " + strings.Repeat("ab", 12),
	"www RRSIG A 13 3 300 20500101000000 20200101000000 1 @ YWJj",
}

// randomZones writes zone files, including duplicates, child zones, and unusual or invalid records.
func randomZones(t *testing.T, r *rand.Rand, n int) (paths []string) {
	dir := t.TempDir()
	for i := range n {
		apex := fmt.Sprintf("z%d.test.", r.IntN(n))
		if r.IntN(8) == 0 {
			apex = "Sub." + apex
		}
		text := zoneFileText(apex)
		for range r.IntN(3) {
			text += fmt.Sprintf("h%d A 192.0.2.%d\n", r.IntN(9), r.IntN(9))
		}
		if r.IntN(3) == 0 {
			text += unusualRecords[r.IntN(len(unusualRecords))] + "\n"
		}
		if r.IntN(30) == 0 {
			text = strings.Replace(text, "@ NS ns1\n", "", 1)
		}
		paths = append(paths, writeFile(t, dir, fmt.Sprintf("%d.zone", i), text))
	}
	return paths
}

// storeContent returns the visible content of a store.
func storeContent(p *zonetest.Proposer) string {
	v := p.View()
	defer v.Close()
	var b strings.Builder
	for z := range v.Zones() {
		fmt.Fprintf(&b, "%v %d\n", z.Apex, z.Serial)
		for set := range v.RRsets(z.ID, "") {
			fmt.Fprintf(&b, "  %v %v %d %x %x\n", set.Name, set.Type, set.TTL, set.Data, set.Sigs)
		}
		for h := range v.History(z.Apex) {
			fmt.Fprintf(&b, "  %d to %d by %s: %t, %d and %d\n", h.From, h.To, h.By, h.Start, len(h.Removed), len(h.Added))
		}
	}
	return b.String()
}

// batchCounter counts changes with several zones.
type batchCounter struct {
	*zonetest.Proposer
	batches int
}

func (c *batchCounter) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	for i := range changes {
		if changes[i].Independent {
			c.batches++
		}
	}
	return c.Proposer.Propose(ctx, changes)
}

// Zones that are loaded in one change have the same content and results as separately loaded ones,
// whatever happens to the others.
func TestLoadingTogetherEqualsSeparateLoads(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(seed, 1))
			before := randomZones(t, r, 30)
			files := randomZones(t, r, 100)
			stores := [2]*zonetest.Proposer{zonetest.NewProposer(t), zonetest.NewProposer(t)}
			l := Loader{IfAbsent: r.IntN(2) == 0, Lenient: r.IntN(3) == 0}
			checksVersions := r.IntN(2) == 0
			var reported [2][]string

			for i, d := range stores {
				_, err := loadFiles(t, Loader{Proposer: d}, before...)
				require.NoError(t, err)
				for n := range 10 {
					apex := record.MustName(fmt.Sprintf("z%d.test", n))
					_, err := d.Propose(t.Context(), []record.Change{{Ops: []record.Op{{Kind: record.OpZoneDelete, Name: apex}}}})
					require.NoError(t, err)
				}

				l := l
				counter := &batchCounter{Proposer: d}
				l.Proposer = counter
				if i == 1 {
					l.Proposer = plainCluster{counter}
				}
				if checksVersions {
					l.Held = versionsIn(d)
				}

				sources, err := ParseSources(files)
				require.NoError(t, err)
				err = l.Load(t.Context(), sources, func(loaded Loaded) {
					reported[i] = append(reported[i], fmt.Sprintf("%s %v: %d records, serial %d, unchanged %t, %q, %v",
						filepath.Base(loaded.Source.Path), loaded.Zone, loaded.Records, loaded.Serial, loaded.Unchanged, loaded.Note,
						loaded.Err))
				})
				require.NoError(t, err)
				assert.Equal(t, i == 0, counter.batches > 0, "whether zones have shared a change")
			}

			assert.Len(t, reported[0], len(files))
			assert.Equal(t, reported[1], reported[0])
			assert.Equal(t, storeContent(stores[1]), storeContent(stores[0]))
		})
	}
}

// lossyProposer loses every other response.
type lossyProposer struct {
	*zonetest.Proposer
	calls int
}

func (p *lossyProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	results, err := p.Proposer.Propose(ctx, changes)
	p.calls++
	if p.calls%2 == 1 {
		return nil, fmt.Errorf("the response was lost: %w", operator.ErrUnknown)
	}
	return results, err
}

// Changes that are proposed again after a lost response are applied once, with the original result.
func TestLoadIsRetriedOnce(t *testing.T) {
	dir := t.TempDir()
	for i := range 50 {
		writeFile(t, dir, fmt.Sprintf("z%d.test.zone", i), zoneFileText(fmt.Sprintf("z%d.test.", i)))
	}
	d := zonetest.NewProposer(t)
	got, err := loadFiles(t, Loader{Proposer: &lossyProposer{Proposer: d}, IfAbsent: true}, dir)
	require.NoError(t, err)
	for _, line := range got {
		assert.Regexp(t, "^loaded ", line)
	}
	require.Len(t, got, 50)
	assert.Equal(t, 50, strings.Count(storeContent(d), " by file "))
}

// plainCluster refuses changes with several zones, and applies a load with one op for each RRset.
type plainCluster struct{ operator.Proposer }

func (p plainCluster) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	changes = slices.Clone(changes)
	for i := range changes {
		if changes[i].Independent {
			return nil, errors.New("the change has several zones")
		}
		changes[i].Ops = unpackLoadSets(changes[i].Ops)
	}
	return p.Proposer.Propose(ctx, changes)
}

// A large zone whose ops contain many RRsets each has the same content and results as with one op
// per RRset.
func TestLargeLoadEqualsSeparateOps(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}

	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 5))
		text := zoneFileText("z.test.")
		for i := range 4000 {
			text += fmt.Sprintf("h%d %d A 192.0.2.%d\n", r.IntN(3000), 300, i%250)
		}
		for range r.IntN(4) {
			text += unusualRecords[r.IntN(len(unusualRecords))] + "\n"
		}

		path := writeFile(t, t.TempDir(), "z.test.zone", text)
		lenient := r.IntN(2) == 0
		var reported, contents [2]string

		for i := range reported {
			d := zonetest.NewProposer(t)
			p := operator.Proposer(d)
			if i == 1 {
				p = plainCluster{d}
			}
			got, err := loadFiles(t, Loader{Proposer: p, Lenient: lenient}, path)
			reported[i] = fmt.Sprint(got, err)
			contents[i] = storeContent(d)
		}

		assert.Equal(t, reported[1], reported[0], "seed %d", seed)
		assert.Equal(t, contents[1], contents[0], "seed %d", seed)
	}
}
