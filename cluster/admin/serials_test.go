package admin

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// replaceZoneOps returns the ops that replace z.test with a zone with a number of hosts.
func replaceZoneOps(t *testing.T, id record.LoadID, hosts int) []record.Op {
	t.Helper()
	apex := record.MustName("z.test")
	lines := []string{"z.test. 300 SOA ns.z.test. h.z.test. 1 3600 600 86400 60", "z.test. 300 NS ns.z.test."}
	for i := range hosts {
		lines = append(lines, fmt.Sprintf("load%d.z.test. 300 A 192.0.2.%d", i, id[0]))
	}
	ops := []record.Op{{Kind: record.OpLoadBegin, Owner: apex, Load: id}}
	for _, line := range lines {
		o := parseOp(t, record.OpLoadAdd, 0, line)
		o.Load = id
		ops = append(ops, o)
	}
	return append(ops, record.Op{Kind: record.OpLoadCommit, Owner: apex, Load: id})
}

// Rollbacks work across loads, deletions and other rollbacks, using diffs or, without these,
// retained content. They may only fail if the content is no longer stored.
func TestRollbackOverLoads(t *testing.T) {
	for _, tt := range []struct {
		journal string
		seed    uint64
	}{
		{"", 1},
		{"journal=bytes:3000", 2}, // loads exceed this limit and have no diff
		// Covers a rollback that starts from restored content and is followed by another one to the
		// same content.
		{"journal=bytes:3000", 16828356350984140291},
	} {
		journal := tt.journal
		seed := tt.seed
		d, c := newStoreClient(t)
		apex := record.MustName("z.test")
		if journal != "" {
			ops, err := zoneconfig.ParseSettings(apex, []string{journal})
			if err != nil {
				t.Fatal(err)
			}
			applyOps(t, c, ops...)
		}
		ctx := t.Context()
		r := rand.New(rand.NewPCG(seed, 2))
		contents := map[uint32]string{}
		var serials []uint32
		recordSerial := func() {
			serial, text := zoneText(t, d)
			if previous, known := contents[serial]; known && previous != text {
				t.Fatalf("seed %d: serial %d has a second content", seed, serial)
			} else if !known {
				contents[serial], serials = text, append(serials, serial)
			}
		}
		recordSerial()
		rollbacksOverLoads := 0
		lastLoad := 0
		for i := range 120 {
			switch {
			case i%12 == 5:
				applyOps(t, c, replaceZoneOps(t, record.LoadID{byte(i)}, 100)...)
				lastLoad = len(serials)
			case i%40 == 20:
				applyOps(t, c, record.Op{Kind: record.OpZoneDelete, Owner: apex})
				applyOps(t, c, record.Op{Kind: record.OpZoneUndelete, Owner: apex})
			case i%40 == 30:
				applyOps(t, c, record.Op{Kind: record.OpZoneDelete, Owner: apex})
				data, err := zoneconfig.DefaultZoneData(apex)
				if err != nil {
					t.Fatal(err)
				}
				applyOps(t, c, record.Op{Kind: record.OpZoneCreate, Owner: apex, TTL: 300, Data: data})
			case i%7 == 6:
				target := r.IntN(len(serials))
				_, err := c.Rollback(ctx, apex, serials[target])
				var answer *client.RequestError
				switch _, text := zoneText(t, d); {
				case err == nil && text != contents[serials[target]]:
					t.Fatalf("seed %d, %s, to serial %d: got\n%s\nwant\n%s",
						seed, journal, serials[target], text, contents[serials[target]])
				case err == nil && target < lastLoad:
					rollbacksOverLoads++
				case err != nil &&
					(!errors.As(err, &answer) || answer.Status != http.StatusConflict ||
						!strings.Contains(err.Error(), history.ErrSerialUnavailable.Error())):
					t.Fatalf("seed %d, %s, to serial %d: %v", seed, journal, serials[target], err)
				case err != nil && journal == "":
					t.Fatalf("seed %d, to serial %d, which the journal reaches: %v", seed, serials[target], err)
				}
			default:
				applyOps(t, c, randomOp(t, r))
			}
			recordSerial()
		}
		if rollbacksOverLoads == 0 {
			t.Errorf("seed %d, %s: no rollback crossed a load", seed, journal)
		}
		// The difference between two serials equals the difference between their contents.
		for range 20 {
			a := r.IntN(len(serials))
			b := r.IntN(len(serials))
			a, b = min(a, b), max(a, b)
			added := map[string]bool{}
			removed := map[string]bool{}
			if _, err := c.Diff(ctx, apex, serials[a], &serials[b], func(l history.DiffLine) error {
				if l.Type != "SOA" {
					map[string]map[string]bool{"+": added, "-": removed}[l.Sign][l.Owner+" "+l.Type+" "+l.RData] = true
				}
				return nil
			}); err != nil {
				if !strings.Contains(err.Error(), history.ErrSerialUnavailable.Error()) {
					t.Errorf("seed %d: diff from %d to %d: %v", seed, serials[a], serials[b], err)
				}
				continue
			}
			for _, side := range []struct {
				in, not  string
				reported map[string]bool
			}{{contents[serials[b]], contents[serials[a]], added}, {contents[serials[a]], contents[serials[b]], removed}} {
				for line := range strings.Lines(side.in) {
					if f := strings.Fields(line); f[3] == "A" && side.reported[f[0]+" A "+f[4]] == strings.Contains(side.not, line) {
						t.Errorf("seed %d, %s: from serial %d to %d: %s", seed, journal, serials[a], serials[b], line)
					}
				}
			}
		}
	}
}
