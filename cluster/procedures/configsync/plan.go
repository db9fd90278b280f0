package configsync

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// The kinds of differences besides those of declared objects.
const (
	kindZone    = "zone" // one without a file
	kindSetting = "setting"
)

// Difference is a change that a plan makes, apart from those of records. It contains no secret.
type Difference struct {
	Action declared.Action `json:"action"`
	Kind   string          `json:"kind"`
	Zone   string          `json:"zone,omitempty"` // of a setting
	Name   string          `json:"name"`
	Value  string          `json:"value,omitempty"` // the algorithm of a key, the clients of a view, or the value of a setting
	Was    string          `json:"was,omitempty"`
}

// Plan lists the changes that make a cluster match a file.
type Plan struct {
	Differences []Difference
	Conflicts   []string // without those of records
	Notes       []string
	// Refusal is set if the cluster has refused a step of the plan in a sandbox.
	Refusal error
	// Warnings are those of the steps in the sandbox.
	Warnings []string

	file    *File
	mayEdit bool
	records *zonesync.Plan
	zones   map[record.Name]client.DeclaredZone // the state before the plan, by apex in lower case

	// These are the arguments of the steps.
	keys        []client.Key
	views       []record.ClientView
	rules       []rule
	removals    []client.DeclaredObject
	secondaries []client.PrivateSecondary
}

func (p *Plan) conflictf(format string, args ...any) {
	p.Conflicts = append(p.Conflicts, fmt.Sprintf(format, args...))
}

func (p *Plan) notef(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// HasChanges reports whether applying the plan would change anything.
func (p *Plan) HasChanges() bool { return len(p.Differences) > 0 || p.records.HasChanges() }

// Err returns why the plan cannot be applied, or nil.
func (p *Plan) Err() error {
	if n := p.conflictCount(); n > 0 {
		return fmt.Errorf("nothing was changed: the plan lists %s", phrase.Count(n, "conflict"))
	}
	if p.Refusal != nil {
		return fmt.Errorf("nothing was changed: %w", p.Refusal)
	}
	return nil
}

func (p *Plan) conflictCount() int { return len(p.Conflicts) + p.records.Count().Conflicts }

// Print writes the plan for a reader, in the form of [zonesync.Plan.Print].
func (p *Plan) Print(w io.Writer) error {
	out := bufio.NewWriter(w)
	isOfZone := func(d Difference) bool { return d.Kind == kindZone || d.Kind == kindSetting }

	printSection(out, "keys, views and rules", slices.DeleteFunc(slices.Clone(p.Differences), isOfZone))
	p.records.PrintZones(out)
	printSection(out, "zone settings", slices.DeleteFunc(slices.Clone(p.Differences), func(d Difference) bool { return !isOfZone(d) }))

	for _, conflict := range p.Conflicts {
		fmt.Fprintf(out, "! conflict: %s\n", printable(conflict))
	}
	for _, note := range p.Notes {
		fmt.Fprintf(out, "  note: %s\n", printable(note))
	}
	if len(p.Conflicts)+len(p.Notes) > 0 {
		fmt.Fprintln(out)
	}

	fmt.Fprintln(out, p.summary())
	return out.Flush()
}

// printable escapes control characters. It keeps the whole text, since a user approves a rule by its line.
func printable(text string) string { return string(operator.AppendEscaped(nil, []byte(text), "")) }

func printSection(w io.Writer, title string, differences []Difference) {
	if len(differences) == 0 {
		return
	}

	fmt.Fprintln(w, title)
	for _, d := range differences {
		fmt.Fprintln(w, printable(d.line()))
	}
	fmt.Fprintln(w)
}

// line begins with a mark, so that tools highlight the plan as a diff.
func (d *Difference) line() string {
	mark := "~"
	comment := ""
	switch {
	case d.Action == declared.Add:
		mark = "+"
	case d.Action == declared.Remove:
		mark = "-"
	case d.Action == declared.Adopt:
		comment = "  ; adopted"
	case d.Was != "":
		comment = "  ; was " + d.Was
	case d.Kind == client.KindKey:
		comment = "  ; new secret"
	}

	switch d.Kind {
	case kindSetting:
		return fmt.Sprintf("%s %s  %s=%s%s", mark, d.Zone, d.Name, d.Value, comment)
	case kindZone:
		return fmt.Sprintf("%s %s  ; new zone", mark, d.Name)
	}
	return strings.TrimRight(fmt.Sprintf("%s %-4s  %s  %s", mark, d.Kind, d.Name, d.Value), " ") + comment
}

func (p *Plan) summary() string {
	type category struct {
		kind   string
		action declared.Action
	}
	counts := map[category]int{}
	for _, d := range p.Differences {
		counts[category{d.Kind, d.Action}]++
	}

	var objects []string
	for _, kind := range []string{client.KindKey, client.KindView, client.KindRule, kindSetting} {
		for _, action := range []declared.Action{declared.Add, declared.Change, declared.Adopt, declared.Remove} {
			if n := counts[category{kind, action}]; n > 0 {
				objects = append(objects, fmt.Sprintf("%s to %s", phrase.Count(n, kind), action))
			}
		}
	}
	if n := counts[category{kindZone, declared.Add}]; n > 0 {
		objects = append(objects, phrase.Count(n, "zone")+" without a file to create")
	}
	if len(p.Conflicts) > 0 {
		objects = append(objects, phrase.Count(len(p.Conflicts), "conflict"))
	}

	if !p.HasChanges() && p.conflictCount() == 0 {
		f := p.file
		return fmt.Sprintf("No changes: the file has %s, %s, %s and %s.", phrase.Count(len(f.zones), "zone"),
			phrase.Count(len(f.keys), "key"), phrase.Count(len(f.views), "view"), phrase.Count(len(f.rules), "rule"))
	}

	zones, records := p.records.SummaryParts()
	var parts []string
	for _, list := range [][]string{objects, zones, records} {
		if len(list) > 0 {
			parts = append(parts, strings.Join(list, ", "))
		}
	}
	return fmt.Sprintf("Plan for the owner %q: %s.", p.file.owner, strings.Join(parts, "; "))
}

// Report is a plan in JSON.
type Report struct {
	Owner       record.OwnerID  `json:"owner"`
	HasChanges  bool            `json:"has_changes"`
	IsApplied   bool            `json:"applied"` // completely
	Differences []Difference    `json:"differences"`
	Conflicts   []string        `json:"conflicts"`
	Notes       []string        `json:"notes"`
	Records     json.RawMessage `json:"records"` // as `eider zone sync --json` prints them
}

// Report returns the plan with the results of its zones, if it was applied.
func (p *Plan) Report(results []zonesync.Result, isApplied bool) (Report, error) {
	var records bytes.Buffer
	err := p.records.WriteJSON(&records, results)
	return Report{
		Owner: p.file.owner, HasChanges: p.HasChanges(), IsApplied: isApplied,
		Differences: p.Differences, Conflicts: p.Conflicts, Notes: p.Notes, Records: records.Bytes(),
	}, err
}
