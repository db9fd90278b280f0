package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// These tests use the ways of same_records_test.go for details of responses that its table cannot express.

var (
	smallForm  = form{name: "small"}
	largeForm  = form{name: "large", names: 70, stringsEach: 16}
	signedForm = form{name: "signed", names: 4200, isSigned: true}
)

// detailsNode creates a zone for each delivery.
type detailsNode struct {
	*recordsNode
	zones int
}

func (n *detailsNode) prepare(t *testing.T, wayName string, f form, c content) *delivery {
	n.zones++
	d := &delivery{
		name: wayName + ", " + f.name, form: f, contents: []content{c}, zones: []string{fmt.Sprintf("z%d.test.", n.zones)},
		way: ways[slices.IndexFunc(ways, func(w way) bool { return w.name == wayName })], t: t, node: n.recordsNode,
	}
	d.createZones()
	return d
}

func (d *delivery) wantOnce(got reply, warnings ...string) {
	d.t.Helper()
	for _, want := range warnings {
		if got.isRefused || strings.Count(strings.Join(got.warnings, "\n"), want) != 1 {
			d.t.Errorf("%s: want one warning with %q, got %q in %.900s", d.name, want, got.warnings, got.text)
		}
	}
}

func TestSameDetailsAtAnySize(t *testing.T) {
	n := &detailsNode{recordsNode: startRecordsNode(t, filepath.Join(t.TempDir(), "secret.key"))}
	t.Run("each warning appears once", n.testWarnings)
	t.Run("a merge reports lines", n.testLinesOfMerge)
	t.Run("a lenient file warns about the pool of a name server", n.testLenientNameServer)
	t.Run("a refusal names the new record", n.testRefusal)
	t.Run("an RRset keeps its case", n.testCase)
	t.Run("a merge with an owner adopts records", n.testAdoption)
	t.Run("a name server keeps its stored pool", n.testStoredPool)
	t.Run("typed names are examined", n.testTypedNames)
}

var mistakenContent = content{
	existing: "www.ZONE 60 A 192.0.2.2", isReplaced: true,
	records: []string{"www.ZONE 60 POOL 192.0.2.9", "ZONE 60 MX 1 a,b.test.", `t.ZONE 60 TXT "'v=spf1'"`},
}

func (n *detailsNode) testWarnings(t *testing.T) {
	warnings := []string{"loses 192.0.2.2", "comma", "single quotes"}
	for _, name := range []string{"merge", "import", "sync", "replace", "load"} {
		for _, f := range []form{smallForm, largeForm} {
			d := n.prepare(t, name, f, mistakenContent)
			d.wantOnce(d.way.send(d), warnings...)
		}
	}
	if testing.Short() { // signing takes too much CPU time
		return
	}

	for _, name := range []string{"merge", "API", "PowerDNS"} {
		d := n.prepare(t, name, signedForm, mistakenContent)
		got := d.way.send(d)
		d.wantOnce(got, warnings...)
		if strings.Contains(got.text, "DNSSEC records") {
			t.Errorf("%s: no DNSSEC records were sent, but got %s", d.name, got.text)
		}
	}

	d := n.prepare(t, "add file", signedForm, mistakenContent)
	d.wantOnce(d.command(d.fileText(d.zones[0]), "record", "add", "--file", "-", "--split"), warnings...)
}

func (n *detailsNode) testLinesOfMerge(t *testing.T) {
	d := n.prepare(t, "merge", smallForm, mistakenContent)
	if got := d.way.send(d).text; !strings.Contains(got, `"line":2`) || !strings.Contains(got, `"line":3`) {
		t.Errorf("want warnings in lines 2 and 3, got %s", got)
	}
}

func (n *detailsNode) testLenientNameServer(t *testing.T) {
	const warning = "generates changing addresses"
	d := n.prepare(t, "load", smallForm, content{records: []string{"app.ZONE 60 POOL 192.0.2.5", "ZONE 3600 NS app.ZONE"}})
	file := d.writeFiles(d.fileText)[0]
	d.wantOnce(d.command("", "zone", "replace", "--lenient", d.zones[0], file), warning)
	d.wantOnce(d.command("", "zone", "load", "--lenient", file), warning)

	var out strings.Builder
	runConcurrentlyWith(t.Context(), strings.NewReader(""), &out, &out, []string{"zone", "check", "--lenient", file})
	if !strings.Contains(out.String(), warning) {
		t.Errorf("zone check: want %q, got %s", warning, &out)
	}
}

func (n *detailsNode) testRefusal(t *testing.T) {
	for _, f := range []form{smallForm, largeForm} {
		d := n.prepare(t, "merge", f, content{existing: "c.ZONE 60 CNAME ns1.ZONE", records: []string{"c.ZONE 60 A 192.0.2.1"}})
		if got := d.way.send(d); !strings.Contains(got.text, "the name has a CNAME record") {
			t.Errorf("%s: got %s", d.name, got.text)
		}
	}
}

func (n *detailsNode) testCase(t *testing.T) {
	c := content{existing: "Case.ZONE 60 A 192.0.2.9", isReplaced: true, records: []string{"cASE.ZONE 30 A 192.0.2.9"}}
	want := []string{"Case.ZONE 30 A 192.0.2.9"}
	for _, name := range []string{"merge", "import", "sync", "replace"} {
		for _, f := range []form{smallForm, largeForm} {
			d := n.prepare(t, name, f, c)
			if got := d.way.send(d); got.isRefused {
				t.Fatalf("%s: %s", d.name, got.text)
			}
			if got := n.listZone(t, d.zones[0]).records; !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", d.name, got, want)
			}
		}
	}
}

func (n *detailsNode) testAdoption(t *testing.T) {
	const existing = "l.ZONE 60 A 192.0.2.8"
	for _, options := range []string{"", "owner=git expires=24h"} {
		for _, f := range []form{smallForm, largeForm} {
			d := n.prepare(t, "merge", f, content{existing: existing, existingOptions: options, records: []string{existing}, owner: "git"})
			if got := d.way.send(d); got.isRefused {
				t.Fatalf("%s: %s", d.name, got.text)
			}
			if got := n.listZone(t, d.zones[0]).records; !slices.Equal(got, []string{existing + " owner=git"}) {
				t.Errorf("%s, after %q: got %q, want a permanent record of git", d.name, options, got)
			}
		}
	}
}

func (n *detailsNode) testStoredPool(t *testing.T) {
	for _, f := range []form{smallForm, largeForm} {
		d := n.prepare(t, "merge", f, content{records: []string{"other.ZONE 60 A 192.0.2.8"}})
		lenient := n.run(t, "ns1 60 POOL 192.0.2.5\n", "api", "POST", "/eider/v1/zones/"+d.zones[0]+"/import?mode=merge&lenient=1", "-")
		if !strings.Contains(lenient.text, "generates changing addresses") {
			t.Errorf("want a warning about the name server, got %s", lenient.text)
		}
		if got := d.way.send(d); got.isRefused {
			t.Errorf("%s: %s", d.name, got.text)
		}
	}
}

func (n *detailsNode) testTypedNames(t *testing.T) {
	for line, want := range map[string]string{
		"record add www.a,b.test A 192.0.2.1":        "comma",
		"key add k:MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz": "write only NAME",
	} {
		var out strings.Builder
		runConcurrently(t.Context(), &out, append(strings.Fields(line), "--socket", n.Socket)...)
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: want %q, got %s", line, want, &out)
		}
	}
}
