package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// This file selects the figures of the chart, and writes them to a page of the manual. The page gets
// a table, too, for readers who cannot see the image.

var (
	chartPeers = []string{"gdnsd", "nsd", "knot", "bind", "etcd"}
	peerTitles = map[string]string{
		"gdnsd": "gdnsd", "nsd": "NSD", "knot": "Knot DNS", "bind": "BIND", "etcd": "etcd", "powerdns": "PowerDNS",
	}
)

// chartGroup describes the bars of one figure. Less is better in all of them.
type chartGroup struct {
	title, quantity, unit string
	figure                string
	isRate                bool // the figure counts events per second, and the chart shows microseconds per event
}

var chartGroups = []chartGroup{
	{
		title: "UDP queries at saturation", quantity: "CPU time per query", unit: "µs",
		figure: figureName("saturation", cpuPerQuery),
	},
	{
		title: "UDP queries, Eider with AF_XDP", quantity: "CPU time per query", unit: "µs",
		figure: figureName(xdpWorkload, cpuPerQuery),
	},
	{
		title: "2,000 UDP queries per second", quantity: "CPU time per query", unit: "µs",
		figure: figureName("rate-2000", cpuPerQuery),
	},
	{
		title: "Queries on open TCP connections", quantity: "CPU time per query", unit: "µs",
		figure: figureName("tcp-reused", cpuPerQuery),
	},
	{
		title: "Changes from 64 clients", quantity: "time per change", unit: "µs",
		figure: figureName("64x1", changesPerSecond), isRate: true,
	},
	{
		title: "Changes from one client", quantity: "time per change", unit: "µs",
		figure: figureName("1x1-leader", changesPerSecond), isRate: true,
	},
	{
		title: "Replicated changes, 64 clients", quantity: "time per change", unit: "µs",
		figure: figureName("etcd-64", changesPerSecond), isRate: true,
	},
	{
		title: "Replicated changes, 64 clients", quantity: "CPU time per change", unit: "µs",
		figure: figureName("etcd-64", cpuPerChange),
	},
	{
		title: "Replicated changes, one client", quantity: "time per change", unit: "µs",
		figure: figureName("etcd-1", changesPerSecond), isRate: true,
	},
	{
		title: "Replicated changes, one client", quantity: "CPU time per change", unit: "µs",
		figure: figureName("etcd-1", cpuPerChange),
	},
	{
		title: "Restart with 100,000 hosts", quantity: "time to the first response", unit: "s",
		figure: figureName("100k", firstAnswerSeconds),
	},
	{
		title: "Serving 100,000 hosts", quantity: "memory without mapped files", unit: "MB",
		figure: figureName("100k", anonymousMegabytes),
	},
	{
		title: "Load and sign 200,000 delegations", quantity: "CPU time", unit: "s",
		figure: figureName("sign", cpuSeconds),
	},
	{
		title: "Transfer in of that signed zone", quantity: "CPU time", unit: "s",
		figure: figureName("transfer-in", cpuSeconds),
	},
	{
		title: "Follow a catalog of 20,000 zones", quantity: "CPU time", unit: "s",
		figure: figureName("catalog", cpuSeconds),
	},
	{
		title: "Follow that catalog", quantity: "peak memory", unit: "MB",
		figure: figureName("catalog", peakMegabytes),
	},
}

// measuredGroup is a chartGroup with its results.
type measuredGroup struct {
	chartGroup
	eider float64
	bars  []bar
}

// bar is Eider's cost divided by that of a peer.
type bar struct {
	peer  string
	ratio spread
}

// chart is the content of the image and the table.
type chart struct {
	groups  []measuredGroup
	caption string
}

// newChart returns the chart of those figures in which a summary compares Eider with a peer.
func newChart(s summary) (chart, error) {
	c := chart{caption: s.caption()}
	for _, group := range chartGroups {
		f := s.Figures.find(group.figure)
		if f == nil {
			continue
		}

		measured, err := group.withResults(f)
		if err != nil {
			return c, err
		}
		if len(measured.bars) > 0 {
			c.groups = append(c.groups, measured)
		}
	}
	return c, nil
}

func (g chartGroup) withResults(f *figure) (measuredGroup, error) {
	measured := measuredGroup{chartGroup: g, eider: median(f.Values["eider"])}
	if g.isRate {
		measured.eider = microsPer(time.Second, 1) / measured.eider
	}

	for _, peer := range chartPeers {
		if len(f.Ratios[peer]) == 0 {
			continue
		}

		ratio := spreadOf(f.Ratios[peer])
		if ratio.lowest <= 0 {
			return measured, fmt.Errorf("cannot draw %q: a ratio to %s is %g; measure it again", f.Name, peer, ratio.lowest)
		}
		if g.isRate {
			ratio = spread{median: 1 / ratio.median, lowest: 1 / ratio.highest, highest: 1 / ratio.lowest}
		}
		measured.bars = append(measured.bars, bar{peer: peer, ratio: ratio})
	}
	return measured, nil
}

// description returns the bars and their ranges as sentences.
func (c chart) description() string {
	var text strings.Builder
	for _, group := range c.groups {
		for _, b := range group.bars {
			fmt.Fprintf(&text, "%s, %s: %.2f times that of %s (%.2f to %.2f).\n",
				group.title, group.quantity, b.ratio.median, peerTitles[b.peer], b.ratio.lowest, b.ratio.highest)
		}
	}
	return text.String()
}

// table returns Eider's values and the median ratios in Markdown.
func (c chart) table() string {
	header := []string{"measurement", "Eider"}
	for _, peer := range chartPeers {
		header = append(header, "/ "+peerTitles[peer])
	}

	var text strings.Builder
	fmt.Fprintf(&text, "| %s |\n|%s\n", strings.Join(header, " | "), strings.Repeat("---|", len(header)))
	for _, group := range c.groups {
		ratios := make([]string, len(chartPeers))
		for _, b := range group.bars {
			ratios[slices.Index(chartPeers, b.peer)] = formatDigits(b.ratio.median, 2)
		}

		value := formatDigits(group.eider, 2) + " " + group.unit
		fmt.Fprintf(&text, "| %s: %s | %s | %s |\n", group.title, group.quantity, value, strings.Join(ratios, " | "))
	}
	return text.String() + "\n" + c.caption + "\n"
}

// A table in a page is between one of the first two lines and the third.
const (
	tableStart    = "<!-- eider-bench writes this table -->"
	everydayStart = "<!-- eider-bench writes the table of everyday work -->"
	tableEnd      = "<!-- end of the table -->"
)

// withTable returns the text of a page with another table after the line start.
func withTable(text, start, table string) (string, error) {
	before, rest, _ := strings.Cut(text, start)
	_, after, ok := strings.Cut(rest, tableEnd)
	if !ok {
		return "", fmt.Errorf("the page has no place for the table; add the lines %q and %q", start, tableEnd)
	}
	return before + start + "\n\n" + table + "\n" + tableEnd + after, nil
}

// redrawChart replaces the image and the tables of a page, as far as their figures are saved.
func redrawChart(page string) error {
	content, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	saved, err := readSummary(page)
	if err != nil {
		return err
	}

	c, err := newChart(saved)
	if err != nil {
		return err
	}
	rows := everydayRows(saved.Figures, "eider")
	if len(c.groups) == 0 && len(rows) == 0 {
		return errors.New("cannot update the page: no figure compares Eider with another server")
	}

	text := string(content)
	if len(rows) > 0 {
		if text, err = withTable(text, everydayStart, everydayTable(rows)+"\n"+saved.caption()+"\n"); err != nil {
			return err
		}
	}
	if len(c.groups) > 0 {
		if text, err = withTable(text, tableStart, c.table()); err != nil {
			return err
		}
		if err := c.writeSVG(withExtension(page, ".svg")); err != nil {
			return err
		}
	}
	return os.WriteFile(page, []byte(text), 0o644)
}
