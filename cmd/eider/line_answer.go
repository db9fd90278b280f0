package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
)

// lineAnswer is a parsed answer to a line, and the output of --json.
type lineAnswer struct {
	Status string       `json:"status"` // OK, UNCHANGED, NOT-FOUND, REFUSED, ERROR, UNAVAILABLE
	Index  uint64       `json:"index,omitempty"`
	Zones  []zoneSerial `json:"zones,omitempty"`
	Reason string       `json:"reason,omitempty"`

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

type zoneSerial struct {
	Zone   string `json:"zone"`
	Serial uint32 `json:"serial"`
}

// succeeded reports whether the requested state exists.
func (a lineAnswer) succeeded() bool {
	return a.Status == "OK" || a.Status == "UNCHANGED"
}

func parseAnswer(text string) lineAnswer {
	status, rest, _ := strings.Cut(text, " ")
	if name, isError := strings.CutSuffix(status, ":"); isError {
		return lineAnswer{Status: name, Reason: rest}
	}
	a := lineAnswer{Status: status}
	fields, note, hasNote := strings.Cut(rest, "note=")
	for word := range strings.FieldsSeq(fields) {
		key, value, _ := strings.Cut(word, "=")
		switch key {
		case "index":
			a.Index, _ = strconv.ParseUint(value, 10, 64) // zero if the format is unknown
		case "change":
			a.Change, _ = strconv.ParseUint(value, 10, 64)
		case "zone":
			a.Zones = append(a.Zones, zoneSerial{Zone: value})
		case "serial":
			if n, err := strconv.ParseUint(value, 10, 32); err == nil && len(a.Zones) > 0 {
				a.Zones[len(a.Zones)-1].Serial = uint32(n)
			}
		}
	}
	if hasNote {
		a.Reason = note
		if plain, err := strconv.Unquote(note); err == nil {
			a.Reason = plain
		}
	}
	return a
}

func isFailure(status string) bool {
	return status == "REFUSED" || status == "ERROR" || status == "UNAVAILABLE"
}

var lineNumberSuffix = regexp.MustCompile(` \(lines? [0-9][0-9, andmore]*\)(\s*)$`)

// trimLineNumber removes the line number from an error. It is redundant if the user sees the line.
func trimLineNumber(text string) string {
	if !strings.HasPrefix(text, "ERROR: ") {
		return text
	}
	return lineNumberSuffix.ReplaceAllString(text, "$1")
}

// formatNote formats the note at the end of a result.
func formatNote(note string) string {
	if note == "" {
		return ""
	}
	return " note=" + strconv.Quote(note)
}

// formatChangeNumber formats the number that `eider undo` takes. It is the last field before the note.
func formatChangeNumber(change uint64) string {
	if change == 0 {
		return ""
	}
	return fmt.Sprintf(" change=%d", change)
}

// formatResult appends the changed zones, the number of the change and a note to the start of a result.
// The format is that of answers to lines: "OK index=7 zone=example.com. serial=9 change=5".
func formatResult(start string, zones []zoneSerial, change uint64, note string) string {
	for _, z := range zones {
		start += fmt.Sprintf(" zone=%s serial=%d", z.Zone, z.Serial)
	}
	return start + formatChangeNumber(change) + formatNote(note)
}

// printChangeDone prints the result of a change; start begins the line that is printed without
// --json.
func printChangeDone(c *cli.Context, done client.ChangeResult, start string) error {
	if c.Bool("json") {
		return writeJSON(c, done)
	}
	printResultLine(c, "%s", formatResult(start, zoneSerials(done.Zones), done.Change, done.Note))
	return nil
}

func zoneSerials(zones []client.ZoneInfo) (out []zoneSerial) {
	for _, z := range zones {
		out = append(out, zoneSerial{z.Zone, z.Serial})
	}
	return out
}

// printUnchanged prints the outcome of a command that had nothing to do.
func printUnchanged(c *cli.Context, reason string) error {
	return printOutcome(c, lineAnswer{Status: "UNCHANGED", Reason: reason}, "UNCHANGED: %s", reason)
}
