package output

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
)

// Answer is a parsed answer to a line, and the output of --json.
type Answer struct {
	Status string       `json:"status"` // OK, UNCHANGED, NOT-FOUND, REFUSED, ERROR, UNAVAILABLE
	Index  uint64       `json:"index,omitempty"`
	Zones  []ZoneSerial `json:"zones,omitempty"`
	Reason string       `json:"reason,omitempty"`

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

// ZoneSerial is a zone and its serial after a change.
type ZoneSerial = client.ZoneSerial

// Succeeded reports whether the requested state exists.
func (a Answer) Succeeded() bool {
	return a.Status == "OK" || a.Status == "UNCHANGED"
}

// ParseAnswer parses the answer to an input line. It ignores unknown fields.
func ParseAnswer(text string) Answer {
	status, rest, _ := strings.Cut(text, " ")
	if name, isError := strings.CutSuffix(status, ":"); isError {
		return Answer{Status: name, Reason: rest}
	}

	a := Answer{Status: status}
	fields, note, hasNote := strings.Cut(rest, "note=")
	for word := range strings.FieldsSeq(fields) {
		key, value, _ := strings.Cut(word, "=")
		switch key {
		case "index":
			a.Index, _ = strconv.ParseUint(value, 10, 64) // zero if the format is unknown
		case "change":
			a.Change, _ = strconv.ParseUint(value, 10, 64)
		case "zone":
			a.Zones = append(a.Zones, ZoneSerial{Zone: value})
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

// FormatNote formats the note at the end of a result.
func FormatNote(note string) string {
	if note == "" {
		return ""
	}
	return " note=" + strconv.Quote(note)
}

// FormatChangeNumber formats the number that `eider undo` takes. It is the last field before the note.
func FormatChangeNumber(change uint64) string {
	if change == 0 {
		return ""
	}
	return fmt.Sprintf(" change=%d", change)
}

// FormatResult appends the changed zones, the number of the change and a note to the start of a result.
// The format is that of answers to lines: "OK index=7 zone=example.com. serial=9 change=5".
func FormatResult(start string, zones []ZoneSerial, change uint64, note string) string {
	for _, z := range zones {
		start += fmt.Sprintf(" zone=%s serial=%d", z.Zone, z.Serial)
	}
	return start + FormatChangeNumber(change) + FormatNote(note)
}

// ChangeResult prints the result of a change; start begins the line that is printed without
// --json.
func ChangeResult(c *cli.Context, done client.ChangeResult, start string) error {
	if c.Bool("json") {
		return JSON(c, done)
	}
	ResultLine(c, "%s", FormatResult(start, ZoneSerials(done.Zones), done.Change, done.Note))
	return nil
}

func ZoneSerials(zones []client.ZoneInfo) (out []ZoneSerial) {
	for _, z := range zones {
		out = append(out, ZoneSerial{Zone: z.Zone, Serial: z.Serial})
	}
	return out
}

// Unchanged prints the outcome of a command that had nothing to do.
func Unchanged(c *cli.Context, reason string) error {
	return Outcome(c, Answer{Status: "UNCHANGED", Reason: reason}, "UNCHANGED: %s", reason)
}

// Changed prints the index of a change, or returns err, the error of its request, if that is not nil.
func Changed(c *cli.Context, done client.Changed, err error) error {
	switch {
	case err != nil:
		return err
	case c.Bool("json"):
		return JSON(c, done)
	case done.Rule != 0:
		Line(c, "OK index=%d rule=%d", done.Index, done.Rule)
	default:
		Line(c, "OK index=%d", done.Index)
	}
	return nil
}

// Result prints the result of a change, without --json as text. It returns an error if the
// change failed.
func Result(c *cli.Context, a Answer, text string) error {
	if c.Bool("json") {
		if err := JSON(c, a); err != nil {
			return err
		}
	} else if a.Succeeded() {
		ResultLine(c, "%s", text)
	}

	switch {
	case a.Succeeded():
		return nil
	case c.Bool("json"):
		return exit.QuietError{}
	case a.Reason == "":
		return errors.New(text)
	}
	return fmt.Errorf("%s: %s", strings.ToLower(a.Status), a.Reason)
}
