package admin

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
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
	ops := []record.Op{{Kind: record.OpLoadBegin, Name: apex, Load: id}}
	for _, line := range lines {
		o := parseOp(t, record.OpLoadAdd, 0, line)
		o.Load = id
		ops = append(ops, o)
	}
	return append(ops, record.Op{Kind: record.OpLoadCommit, Name: apex, Load: id})
}

// assertDiffEqualsContents checks that the difference between two serials equals that between their contents,
// if both are still stored.
func assertDiffEqualsContents(t *testing.T, c *client.Client, contents map[uint32]string, from, to uint32) {
	t.Helper()

	reported := map[string]bool{}
	_, err := c.Diff(t.Context(), record.MustName("z.test"), from, &to, func(l history.DiffLine) error {
		reported[l.Sign+l.Name+" "+l.Type+" "+l.RData] = true
		return nil
	})
	if err != nil {
		assert.ErrorContains(t, err, history.ErrSerialUnavailable.Error())
		return
	}

	assertReported := func(sign, content, other string) {
		for line := range strings.Lines(content) {
			if fields := strings.Fields(line); fields[3] == "A" {
				assert.Equal(t, !strings.Contains(other, line), reported[sign+fields[0]+" A "+fields[4]], "%s %s", sign, line)
			}
		}
	}
	assertReported("+", contents[to], contents[from])
	assertReported("-", contents[from], contents[to])
}

// Rollbacks work across loads, deletions and other rollbacks, using diffs or, without these,
// retained content. They may only fail if the content is no longer stored.
func TestRollbackOverLoads(t *testing.T) {
	tests := []struct {
		journal string
		seed    uint64
	}{
		{journal: "", seed: 1},
		{journal: "journal=bytes:3000", seed: 2}, // loads exceed this limit and have no diff
		// Covers a rollback that starts from restored content and is followed by another one to the
		// same content.
		{journal: "journal=bytes:3000", seed: 16828356350984140291},
	}

	for _, tt := range tests {
		journal := tt.journal
		seed := tt.seed
		d, c := newStoreClient(t)
		apex := record.MustName("z.test")
		if journal != "" {
			ops, err := zoneconfig.ParseSettings(apex, []string{journal})
			require.NoError(t, err)
			applyOps(t, c, ops...)
		}

		ctx := t.Context()
		r := rand.New(rand.NewPCG(seed, 2))
		contents := map[uint32]string{}
		var serials []uint32

		recordSerial := func() {
			serial, text := zoneText(t, d)
			if _, isKnown := contents[serial]; !isKnown {
				contents[serial] = text
				serials = append(serials, serial)
			}
			require.Equal(t, contents[serial], text, "seed %d: the content of serial %d", seed, serial)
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
				applyOps(t, c, record.Op{Kind: record.OpZoneDelete, Name: apex})
				applyOps(t, c, record.Op{Kind: record.OpZoneUndelete, Name: apex})
			case i%40 == 30:
				applyOps(t, c, record.Op{Kind: record.OpZoneDelete, Name: apex})
				data, err := zoneconfig.DefaultZoneData(apex)
				require.NoError(t, err)
				applyOps(t, c, record.Op{Kind: record.OpZoneCreate, Name: apex, TTL: 300, Data: data})
			case i%7 == 6:
				target := r.IntN(len(serials))
				_, err := c.Rollback(ctx, apex, serials[target])
				if err != nil {
					require.NotEmpty(t, journal, "a complete journal reaches serial %d: %v", serials[target], err)
					var answer *client.RequestError
					require.ErrorAs(t, err, &answer)
					require.Equal(t, http.StatusConflict, answer.Status)
					require.ErrorContains(t, err, history.ErrSerialUnavailable.Error())
					break
				}

				_, text := zoneText(t, d)
				require.Equal(t, contents[serials[target]], text, "seed %d: rollback to serial %d", seed, serials[target])
				if target < lastLoad {
					rollbacksOverLoads++
				}
			default:
				applyOps(t, c, randomOp(t, r))
			}

			recordSerial()
		}
		assert.NotZero(t, rollbacksOverLoads)

		for range 20 {
			a := r.IntN(len(serials))
			b := r.IntN(len(serials))
			assertDiffEqualsContents(t, c, contents, serials[min(a, b)], serials[max(a, b)])
		}
	}
}
