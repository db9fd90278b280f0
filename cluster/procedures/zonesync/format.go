package zonesync

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// maxNameColumn is the maximum width of the column of names. Longer names shift their own line.
const maxNameColumn = 40

// Print writes the plan for a reader. Lines of records begin with their mark, so that tools
// highlight the text as a diff.
func (p *Plan) Print(w io.Writer) error {
	out := bufio.NewWriter(w)
	p.PrintZones(out)
	fmt.Fprintln(out, p.summary())
	return out.Flush()
}

// PrintZones is Print without the summary.
func (p *Plan) PrintZones(w io.Writer) {
	for _, z := range p.Zones {
		z.print(w)
	}
}

func (z *ZonePlan) print(w io.Writer) {
	title := "zone"
	if z.Create {
		title = "new zone"
	}
	fmt.Fprintf(w, "%s %s (%s)\n", title, z.Apex, cmp.Or(operator.Sanitize(z.File), "no file"))

	nameWidth := 0
	ttlWidth := 0
	typeWidth := 0
	for i := range z.Changes {
		c := &z.Changes[i]
		nameWidth = min(max(nameWidth, len(c.Name.String())), maxNameColumn)
		ttlWidth = max(ttlWidth, len(fmt.Sprint(max(c.TTL, c.OldTTL))))
		typeWidth = max(typeWidth, len(zonefile.TypeString(c.Type)))
	}

	for i := range z.Changes {
		c := &z.Changes[i]
		name := c.Name.String()
		typeName := zonefile.TypeString(c.Type)
		printRecords := func(mark string, ttl uint32, list [][]byte, comment string) {
			for _, data := range list {
				fmt.Fprintf(w, "%s %-*s  %*d  %-*s  %s%s\n",
					mark, nameWidth, name, ttlWidth, ttl, typeWidth, typeName, zonefile.FormatRData(c.Type, data), comment)
			}
		}

		printRecords("-", c.OldTTL, c.Remove, "")
		printRecords("+", c.TTL, c.Add, "")
		if c.OldTTL != c.TTL {
			printRecords("~", c.TTL, c.Keep, fmt.Sprintf("  ; TTL was %d", c.OldTTL))
			printRecords("~", c.TTL, c.Adopt, fmt.Sprintf("  ; adopted, TTL was %d", c.OldTTL))
		} else {
			printRecords("~", c.TTL, c.Adopt, "  ; adopted")
		}
		for _, other := range c.Others {
			printRecords(" ", c.TTL, [][]byte{other.RData}, "  ; stays: a record "+describeOwnership(other))
		}
	}

	for _, conflict := range z.Conflicts {
		fmt.Fprintf(w, "! conflict: %s\n", printable(conflict))
	}
	for _, note := range z.Notes {
		fmt.Fprintf(w, "  note: %s\n", printable(note))
	}
	fmt.Fprintln(w)
}

// printable removes control characters, which a saved plan may contain.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || (r >= 0x7f && r < 0xa0) {
			return '?'
		}
		return r
	}, text)
}

// SummaryParts returns the numbers in the summary of the plan, such as "2 zones to change".
func (p *Plan) SummaryParts() (zones, records []string) {
	n := p.Count()
	count := func(list *[]string, n int, noun, rest string) {
		if n > 0 {
			*list = append(*list, phrase.Count(n, noun)+rest)
		}
	}

	count(&zones, n.Created, "zone", " to create")
	count(&zones, n.Changed, "zone", " to change")
	if p.skipped+n.Conflicts == 0 {
		count(&zones, p.InSync, "zone", " in sync")
	} else { // a reader would take "in sync" for the result of the whole sync
		count(&zones, p.InSync, "zone", " without differences")
	}
	count(&zones, p.skipped, "zone", " with skipped lines")
	count(&zones, n.Conflicts, "conflict", "")

	count(&records, n.Added, "record", " to add")
	count(&records, n.Removed, "record", " to remove")
	count(&records, n.Adopted, "record", " to adopt")
	count(&records, n.TTLs, "TTL", " to change")
	return zones, records
}

func (p *Plan) summary() string {
	zones, records := p.SummaryParts()
	if len(records) == 0 {
		return "No changes: " + strings.Join(zones, ", ") + "."
	}
	title := "Plan"
	if p.Owner != "" {
		title += fmt.Sprintf(" for the owner %q", p.Owner)
	}
	return title + ": " + strings.Join(zones, ", ") + "; " + strings.Join(records, ", ") + "."
}

// describeStale compares what a planned change expects with the current RRset.
func describeStale(planned *RRsetChange, current ownedSet) string {
	t := planned.Type
	expected := record.SortRData(t, slices.Concat(planned.Keep, planned.Adopt, planned.Remove))
	want := describeRecords(t, planned.OldTTL, expected, nil)
	found := describeRecords(t, current.TTL, current.Data, current.ownerships)
	if want == found {
		return fmt.Sprintf("%s %s: its disabled records or other attributes have changed", planned.Name, zonefile.TypeString(t))
	}
	return fmt.Sprintf("%s %s: expected %s; found %s", planned.Name, zonefile.TypeString(t), want, found)
}

// maxDescribedRecords is the maximum number of records of an RRset in an error.
const maxDescribedRecords = 5

func describeRecords(t record.Type, ttl uint32, list [][]byte, ownerships record.Ownerships) string {
	if len(list) == 0 {
		return "no records"
	}
	var texts []string
	for _, data := range list[:min(len(list), maxDescribedRecords)] {
		text := zonefile.FormatRData(t, data)
		if ownership := ownerships.Of(t, data); ownership.Owner != "" || ownership.Expires != 0 {
			text += " " + describeOwnership(ownership)
		}
		texts = append(texts, text)
	}
	if len(list) > len(texts) {
		texts = append(texts, fmt.Sprintf("%d more", len(list)-len(texts)))
	}
	return fmt.Sprintf("%s (TTL %d)", strings.Join(texts, ", "), ttl)
}
