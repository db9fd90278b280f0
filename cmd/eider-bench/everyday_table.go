package main

import (
	"fmt"
	"strings"
)

// everydayRow is the result of a task for one Eider binary.
type everydayRow struct {
	title        string
	milliseconds float64
	peer         string  // with the least CPU time; empty if no peer has done the task
	ratio        float64 // to that peer
	growth       float64 // from a tenth of the size; 0 if the task has no size
}

// everydayRows returns the rows of the tasks that a binary has done.
func everydayRows(measured figures, binary string) (rows []everydayRow) {
	for _, t := range everydayTasks {
		cpu := measured.find(figureName(t.subject(), cpuMilliseconds))
		if cpu == nil {
			continue
		}

		row := everydayRow{title: t.title, milliseconds: median(cpu.Values[binary])}
		for _, peer := range everydayPeers {
			if ratio := median(quotients(cpu.Values[binary], cpu.Values[peer])); ratio > row.ratio {
				row.peer = peer
				row.ratio = ratio
			}
		}
		if growth := measured.find(figureName(t.subject(), growthQuantity)); growth != nil {
			row.growth = median(growth.Values[binary])
		}
		rows = append(rows, row)
	}
	return rows
}

// everydayTable returns the rows in Markdown.
func everydayTable(rows []everydayRow) string {
	cell := func(value float64) string {
		if value == 0 {
			return ""
		}
		return formatDigits(value, 2)
	}

	var text strings.Builder
	text.WriteString("| work | Eider's CPU time | best peer | Eider / peer | growth at ten times the size |\n|---|---|---|---|---|\n")
	for _, row := range rows {
		fmt.Fprintf(&text, "| %s | %s ms | %s | %s | %s |\n",
			row.title, cell(row.milliseconds), peerTitles[row.peer], cell(row.ratio), cell(row.growth))
	}
	return text.String()
}
