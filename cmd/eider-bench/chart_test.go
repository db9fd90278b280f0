package main

import (
	"encoding/xml"
	"image/color"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// summaryOfChanges returns a summary in which Eider makes 10,000 changes per second, with these ratios to Knot.
func summaryOfChanges(ratios ...float64) summary {
	changes := &figure{
		Name:   figureName("64x1", changesPerSecond),
		Values: map[string][]float64{"eider": {10_000}},
		Ratios: map[string][]float64{"knot": ratios, baseName: {1}},
	}
	return summary{Host: "2 cores, <A & B>", Figures: figures{changes}}
}

func writePage(t *testing.T, text string) string {
	t.Helper()
	page := filepath.Join(t.TempDir(), "page.md")
	require.NoError(t, os.WriteFile(page, []byte(text), 0o644))
	return page
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func TestPublishReplacesOnlyTheTable(t *testing.T) {
	page := writePage(t, "before\n"+tableStart+"\noutdated\n"+tableEnd+"\nafter\n")

	require.NoError(t, summaryOfChanges(2, 4, 5).publish(page))

	assert.Equal(t, "before\n"+tableStart+`

| measurement | Eider | / gdnsd | / NSD | / Knot DNS | / BIND | / etcd |
|---|---|---|---|---|---|---|
| Changes from 64 clients: time per change | 100 µs |  |  | 0.25 |  |  |

Measured on 2 cores, <A & B>.

`+tableEnd+"\nafter\n", readText(t, page))
}

// summaryOfTasks returns a summary of a host with a task that peers do as well, and one that they do not.
func summaryOfTasks(host string) summary {
	return summary{Host: host, Figures: figures{
		{Name: "task status, CPU ms", Values: map[string][]float64{"eider": {6}, baseName: {1}, "knot": {12}, "nsd": {4}, "bind": {8}}},
		{Name: "task import, CPU ms", Values: map[string][]float64{"eider": {250}}},
		{Name: "task import, growth", Values: map[string][]float64{"eider": {9, 11}, baseName: {28}}},
	}}
}

func TestEverydayTableNamesTheCheapestPeer(t *testing.T) {
	page := writePage(t, everydayStart+tableEnd)

	require.NoError(t, summaryOfTasks("host").publish(page))

	assert.Equal(t, everydayStart+"\n\n"+
		"| work | Eider's CPU time | best peer | Eider / peer | growth at ten times the size |\n|---|---|---|---|---|\n"+
		"| `status` | 6.0 ms | NSD | 1.5 |  |\n"+
		"| `import` of 1,000 zones with a key each | 250 ms |  |  | 10 |\n"+
		"\nMeasured on host.\n\n"+tableEnd, readText(t, page))
}

func TestPublishKeepsOnlyFiguresOfTheSameHost(t *testing.T) {
	earlier := summaryOfChanges(2)
	for host, isKept := range map[string]bool{earlier.Host: true, "another host": false} {
		t.Run(host, func(t *testing.T) {
			page := writePage(t, tableStart+tableEnd+everydayStart+tableEnd)
			require.NoError(t, earlier.publish(page))

			require.NoError(t, summaryOfTasks(host).publish(page))

			saved, err := readSummary(page)
			require.NoError(t, err)
			assert.Equal(t, isKept, saved.Figures.find(earlier.Figures[0].Name) != nil)
			assert.Contains(t, readText(t, page), "Changes from 64 clients")
		})
	}
}

func TestImageHasATextAlternative(t *testing.T) {
	page := writePage(t, tableStart+tableEnd)

	require.NoError(t, summaryOfChanges(2, 4, 5).publish(page))

	var image struct {
		Title       string `xml:"title"`
		Description string `xml:"desc"`
	}
	require.NoError(t, xml.Unmarshal([]byte(readText(t, withExtension(page, ".svg"))), &image))
	assert.Equal(t, chartTitle, image.Title)
	assert.Equal(t, "Changes from 64 clients, time per change: 0.25 times that of Knot DNS (0.20 to 0.50).\n", image.Description)
}

func TestPublishRefusesUnsuitableInput(t *testing.T) {
	tests := []struct {
		name, page, want string
		ratios           []float64
	}{
		{name: "page without a table", page: "# Page", ratios: []float64{1}, want: "no place for the table"},
		{name: "no peer", page: tableStart + tableEnd, want: "no figure compares"},
		{name: "ratio without a logarithm", page: tableStart + tableEnd, ratios: []float64{0}, want: "a ratio to knot is 0"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			page := writePage(t, tt.page)

			err := summaryOfChanges(tt.ratios...).publish(page)

			require.ErrorContains(t, err, tt.want)
			assert.Equal(t, tt.page, readText(t, page))
			assert.NoFileExists(t, withExtension(page, ".svg"))
		})
	}
}

func TestColorOfABar(t *testing.T) {
	tests := []struct {
		name   string
		ratios []float64
		want   color.Color
	}{
		{name: "all rounds won", ratios: []float64{0.8, 0.9}, want: winColor},
		{name: "all rounds lost", ratios: []float64{1.1, 1.2}, want: lossColor},
		{name: "most rounds won", ratios: []float64{0.8, 0.9, 1.1}, want: tieColor},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, bar{ratio: spreadOf(tt.ratios)}.color())
		})
	}
}

func TestManualShowsAllSavedFigures(t *testing.T) {
	const page = "../../docs/project/performance.md"
	saved, err := readSummary(page)
	require.NoError(t, err)

	c, err := newChart(saved)

	require.NoError(t, err)
	for _, group := range chartGroups {
		isShown := slices.ContainsFunc(c.groups, func(shown measuredGroup) bool { return shown.chartGroup == group })
		needsRoot := group.figure == figureName(xdpWorkload, cpuPerQuery)
		assert.True(t, isShown || needsRoot, group.figure)
	}
	assert.Contains(t, readText(t, page), c.table())
	assert.Contains(t, readText(t, page), everydayTable(everydayRows(saved.Figures, "eider")))
	assert.Contains(t, readText(t, withExtension(page, ".svg")), c.description())
}
