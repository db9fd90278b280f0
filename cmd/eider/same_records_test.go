package main

// The same records must give the same result, by any way and at any size. This test sends each
// content (same_records_table_test.go) in each form through each way (same_records_ways_test.go).
// One such combination is a delivery, and has zones of its own. For example,
//
//	go test ./cmd/eider -run 'TestSameRecordsAtAnySize/^merge$/^over_one_change/owner'
//
// merges an owned record and 280 kB of padding into a zone. The response and the records must be as the
// content expects, the zone must survive a backup and a restore into another cluster, and the text
// that added the records must remove them.

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestSameRecordsByAnyWay(t *testing.T) { testAllWays(t, plainForms) }

func TestSameRecordsAtAnySize(t *testing.T) {
	if testing.Short() {
		t.Skip("takes too much CPU time")
	}
	storetest.LowerThresholds(t)
	testAllWays(t, extendedForms)
}

func TestIntendedDifferencesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/rules.md")
	require.NoError(t, err)
	rules := strings.Join(strings.Fields(string(page)), " ")

	quotes := []string{limitOfFindings}
	for _, d := range intendedDifferences {
		quotes = append(quotes, d.quote)
	}
	for _, quote := range quotes {
		assert.Contains(t, rules, quote, "the exact rules do not say %q", quote)
	}
}

func testAllWays(t *testing.T, forms []form) {
	if eidertest.Signed() {
		t.Skip("decides itself which zones are signed")
	}
	t.Setenv("VISUAL", "cat >")     // the editor replaces the text with standard input
	t.Setenv("TMPDIR", t.TempDir()) // a refused edit keeps its text there

	for _, w := range ways {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			testWay(t, w, forms)
		})
	}
}

func testWay(t *testing.T, w way, forms []form) {
	secretFile := filepath.Join(t.TempDir(), "secret.key")
	node := startRecordsNode(t, secretFile)

	var accepted []*delivery
	for _, d := range deliveries(w, forms) {
		t.Run(d.name, func(t *testing.T) {
			d.t = t
			d.node = node
			if d.deliver() && !t.Failed() {
				accepted = append(accepted, d)
			}
		})
	}

	node.primaryZones.Clear() // a transfer could conceal what the backup lacks
	backup := filepath.Join(t.TempDir(), "backup")
	node.mustRun(t, "", "backup", backup)
	restored := startRecordsNode(t, secretFile)
	restored.mustRun(t, "", "restore", "--yes", backup)

	for _, d := range accepted {
		d.t = t
		d.checkState(restored, "after a restore")
		if !w.has(secondaryZone) {
			d.checkRemoval()
		}
	}
}

// A delivery sends contents in one form through one way.
type delivery struct {
	name     string
	way      way
	form     form
	contents []content // if there are several, all have canShareRequest
	zones    []string

	t    *testing.T
	node *recordsNode
}

func deliveries(w way, forms []form) (list []*delivery) {
	add := func(f form, name string, sent ...content) {
		d := &delivery{name: f.name + "/" + name, way: w, form: f, contents: sent}
		for i := range 1 + f.moreZones {
			d.zones = append(d.zones, fmt.Sprintf("z%d-%d.test.", len(list), i))
		}
		list = append(list, d)
	}

	for _, f := range forms {
		if !f.suits(w) {
			continue
		}

		var together []content
		for _, c := range contentsFor(w, f) {
			switch {
			case f.grouping != separate && c.canShareRequest():
				together = append(together, c)
			case f.grouping != onlyCombined:
				add(f, c.name, c)
			}
		}
		if together != nil {
			add(f, "combined", together...)
		}
	}
	return list
}

// deliver sends the contents and checks the result. It reports whether they were accepted.
func (d *delivery) deliver() bool {
	if !d.way.has(newZone) {
		d.createZones()
	}
	before := d.node.listZone(d.t, d.zones[0])
	got := d.way.send(d)

	if refusal := d.contents[0].refusal; refusal != "" {
		assert.True(d.t, got.isRefused, got.text)
		assert.Regexp(d.t, refusal, got.text)

		after := d.node.listZone(d.t, d.zones[0])
		if d.way.has(allOrNothing) {
			assert.Equal(d.t, strings.Join(before.records, "\n"), strings.Join(after.records, "\n"))
			assert.Zero(d.t, after.padding)
		}
		return false
	}

	require.False(d.t, got.isRefused, got.text)
	d.checkWarnings(got)
	d.checkFields(got, before.serial)
	d.checkState(d.node, "after the request")
	return true
}

// createZones creates the zones with their base records, and the existing records of the contents.
func (d *delivery) createZones() {
	files := d.writeFiles(func(zone string) string { return zoneText(zone, baseSerial, nil) })
	d.node.mustRun(d.t, "", append([]string{"zone", "load"}, files...)...)

	for _, c := range d.contents {
		if c.existing != "" {
			d.node.mustRun(d.t, transaction("ADD", c.existingOptions, d.inAllZones([]string{c.existing})), "console")
		}
	}

	if d.form.isSigned {
		d.node.mustRun(d.t, "", "zone", "set", d.zones[0], "dnssec=on")
		testenv.Until(d.t, "the zone is signed", func() bool { return d.node.listZone(d.t, d.zones[0]).isSigned })
	}
}

// records returns the records to send, with padding.
func (d *delivery) records() (records []string) {
	for _, c := range d.contents {
		staysInFile := c.existing != "" && !c.isReplaced && !slices.Contains(c.records, c.existing)
		if staysInFile && d.way.has(wholeZone) {
			records = append(records, c.existing)
		}
		records = append(records, c.records...)
	}
	records = append(records, d.form.padding()...)
	if !d.form.isShuffled {
		return records
	}

	shuffled := slices.Clone(records)
	random := rand.New(rand.NewPCG(testenv.Seed(1), 0))
	for len(records) > 1 && slices.Equal(shuffled, records) {
		random.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	}
	return shuffled
}

func (d *delivery) checkWarnings(got reply) {
	if d.way.has(dnsMessages) { // they have no room for warnings
		return
	}

	unexpected := without(got.warnings, []string{"further warnings are omitted"})
	for _, c := range d.contents {
		if c.warning == "" {
			continue
		}
		count := strings.Count(strings.Join(got.warnings, "\n"), c.warning)
		isMissing := count == 0 && !mayOmitWarnings(d.way, d.form)
		require.False(d.t, isMissing)
		assert.LessOrEqual(d.t, count, len(d.zones))
		unexpected = slices.DeleteFunc(unexpected, func(text string) bool { return strings.Contains(text, c.warning) })
	}
	assert.Empty(d.t, unexpected, "unexpected warnings")
}

// checkFields checks the results in JSON. Since the signer and the resolver of ALIAS records can
// change a zone at any time, a serial need not be the latest one.
func (d *delivery) checkFields(got reply, oldSerial uint32) {
	if !d.way.has(jsonResults) {
		return
	}
	assert.NotEmpty(d.t, got.results, "no result in %.600s", got.text)

	changesServedData := slices.ContainsFunc(d.contents, func(c content) bool { return c.existing == "" || c.isReplaced })
	if !changesServedData {
		return
	}
	hasSerial := func(r jsonResult) bool { return len(r.serials()) > 0 }
	assert.True(d.t, slices.ContainsFunc(got.results, hasSerial), "no serial in %+v", got.results)

	for _, r := range got.results {
		assert.Equal(d.t, "OK", r.Status)
		assert.NotZero(d.t, r.Index)
		assert.NotZero(d.t, r.Change)

		for _, z := range r.serials() {
			latest := d.node.serial(d.t, z.Zone)
			assert.Greater(d.t, z.Serial, oldSerial)
			assert.LessOrEqual(d.t, z.Serial, latest)
		}
	}
}

func (d *delivery) checkState(node *recordsNode, when string) {
	var want []string
	for _, c := range d.contents {
		want = append(want, c.state...)
	}
	slices.Sort(want)

	for _, zone := range d.zones {
		got := node.listResolvedZone(d.t, zone)
		assert.Equal(d.t, strings.Join(want, "\n"), strings.Join(got.records, "\n"), when)
		assert.Equal(d.t, d.form.names, got.padding, when)
		assert.Len(d.t, baseRecords, got.base, when)
		assert.Equal(d.t, d.form.isSigned, got.isSigned, when)
		if d.form.isSigned && d.form.grouping != onlyCombined { // thousands of signatures take too long
			node.mustRun(d.t, "", "dnssec", "check", zone)
		}
	}
}

// checkRemoval removes the contents by the text that added them. Only records at the names of other
// existing records may remain.
func (d *delivery) checkRemoval() {
	var sent, want []string
	for _, c := range d.contents {
		isExisting := func(line string) bool { return c.existing != "" && strings.HasPrefix(line, c.existing) }
		switch {
		case c.existing == "" || c.isReplaced || slices.Contains(c.records, c.existing):
			sent = append(sent, c.records...)
		case len(without(c.records, c.state)) > 0: // the way has skipped the records
			want = append(want, c.state...)
		default:
			sent = append(sent, c.records...)
			want = append(want, c.state[slices.IndexFunc(c.state, isExisting)])
		}
	}
	if len(sent) == 0 {
		return
	}
	slices.Reverse(sent) // later records depend on earlier ones
	slices.Sort(want)

	got := d.way.remove(d, d.inAllZones(sent))
	assert.False(d.t, got.isRefused, "%s: the removal was refused: %.600s", d.name, got.text)
	for _, zone := range d.zones {
		remaining := d.node.listZone(d.t, zone).records
		assert.True(d.t, slices.Equal(remaining, want), "%s, after the removal: got %q, want %q", d.name, remaining, want)
	}
}

// without returns the lines that are not in others.
func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}
