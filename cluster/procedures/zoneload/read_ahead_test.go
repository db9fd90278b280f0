package zoneload

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Files read in the background have the same results as files read separately: valid, invalid and
// large files, and small files that generate many records.
func TestReadAheadEqualsSeparateReads(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for i := range 5 * readBatchSize {
		apex := fmt.Sprintf("z%03d.test.", i)
		text := zoneFileText(apex)
		switch i % 20 {
		case 3:
			text += "www A 1.2.3\n"
		case 7:
			for n := range 2000 {
				text += fmt.Sprintf("host%d A 192.0.2.1\n", n)
			}
		case 11:
			text = "no zone at all\n"
		case 5: // causes a warning
			text += "www 60 A 192.0.2.77\nwww 61 A 192.0.2.78\n"
		case 15:
			text += fmt.Sprintf("$GENERATE 1-%d h$ A 192.0.2.1\n", 100*i+1)
		}

		paths = append(paths, writeFile(t, dir, apex+"zone", text))
	}

	var want, got []string
	warn := func(dst *[]string) func(zonefile.Warning) {
		return func(w zonefile.Warning) { *dst = append(*dst, w.String()) }
	}

	for _, path := range paths {
		separate, err := loadFiles(t, Loader{Proposer: newFakeCluster(), Check: true, Warn: warn(&want)}, path)
		require.NoError(t, err)
		require.Len(t, separate, 1)
		want = append(want, separate...)
	}

	together, err := loadFiles(t, Loader{Proposer: newFakeCluster(), Check: true, Warn: warn(&got)}, paths...)
	require.NoError(t, err)

	// Errors are reported immediately, other results after the proposal.
	assert.ElementsMatch(t, want, append(got, together...))

	_, err = loadFiles(t, Loader{Proposer: newFakeCluster(), Strict: true}, paths...)
	assert.ErrorContains(t, err, filepath.Base(paths[3]))
}

// errorAfterManyWarnings is the end of a small file whose error does not fit into a zonefile.Report.
var errorAfterManyWarnings = ";$ p POOL 192.0.2.1\n" + strings.Repeat("p A 1.1.1.1\n", zonefile.MaxFindings) +
	"q POOL 192.0.2.1\nq A 192.0.2.2\n"

func TestReadAheadRefusesAnErrorAfterManyWarnings(t *testing.T) {
	dir := t.TempDir()
	paths := []string{writeFile(t, dir, "bad.test.zone", zoneFileText("bad.test.")+errorAfterManyWarnings)}
	for i := range readBatchSize {
		apex := fmt.Sprintf("z%03d.test.", i)
		paths = append(paths, writeFile(t, dir, apex+"zone", zoneFileText(apex)))
	}
	loader := Loader{Proposer: newFakeCluster(), Strict: true, Check: true, Warn: func(zonefile.Warning) {}}

	_, err := loadFiles(t, loader, paths...)

	assert.ErrorContains(t, err, "the POOL of q.bad.test.")
}

func TestReadAheadKeepsTheRecordsOfViews(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for i := range 2 * readBatchSize {
		apex := fmt.Sprintf("z%03d.test.", i)
		paths = append(paths, writeFile(t, dir, apex+"zone", zoneFileText(apex)+"www@office 60 A 10.0.0.2\n"))
	}

	cluster := zonetest.NewProposer(t)
	createView := record.Change{By: "test", Ops: []record.Op{record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`))}}
	results, err := cluster.Propose(t.Context(), []record.Change{createView})
	require.NoError(t, err)
	require.Equal(t, record.OK, results[0].Status)

	lines, err := loadFiles(t, Loader{Proposer: cluster, Check: true, Warn: func(zonefile.Warning) {}}, paths...)
	require.NoError(t, err)

	view := cluster.View()
	defer view.Close()

	zonesWithViews := 0
	for zone := range view.Zones() {
		for range view.InViewsOf(zone) {
			zonesWithViews++
			break
		}
	}
	assert.Equal(t, len(paths), zonesWithViews, "the load began with %q", lines[0])
}
