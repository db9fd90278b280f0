package zones_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

const zoneHead = "$TTL 1\n@ SOA ns1.zone.test. h 1 2h 15m 2w 1\n@ NS ns1.zone.test.\n"

// replacements returns the commands that replace the content of a zone with a file, by their names.
func replacements(t *testing.T, c *eidertest.Cluster, zone string) map[string]func(text string) {
	file := func(text string) string { return WriteFile(t, filepath.Join(c.Dir, zone+".zone"), text) }
	return map[string]func(string){
		"load":    func(text string) { RunEider(t, c, "zone", "load", file(text)) },
		"replace": func(text string) { RunEider(t, c, "zone", "replace", zone, file(text)) },
		"sync":    func(text string) { RunEider(t, c, "zone", "sync", "--yes", file(text)) },
		"import":  func(text string) { RunEider(t, c, "api", "POST", "/eider/v1/zones/"+zone+"/import", text) },
	}
}

// generatedAt returns the number of generated records of an RRset.
func generatedAt(c *eidertest.Cluster, name, typ string) int {
	out, _ := c.Run("record", "list", "--json", name, typ)
	return strings.Count(out, `"generated":true`)
}

func TestReplacingAZoneKeepsAutomaticPTRs(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "zone", "create", AutoZone, "reverse=auto")
	const name = "1." + AutoZone

	for command, replace := range replacements(t, c, AutoZone) {
		WantLine(t, c.Nodes[0], "ADD: mail.zone.test. 60 A 198.51.100.1", "OK")
		WaitPTR(t, c.Nodes, "198.51.100.1", "mail.zone.test.")
		WantLine(t, c.Nodes[0], "ADD: a.zone.test. 60 A 198.51.100.1", "OK") // it would get a new record
		dump := RunEider(t, c, "zone", "dump", AutoZone)

		for _, text := range []string{zoneHead + "9 PTR manual.zone.test.\n", dump, zoneHead + "$GENERATE 1-5000 h$ TXT x\n", zoneHead} {
			replace(text)
			require.Equal(t, 1, generatedAt(c, name, "PTR"), "%s: the record is not automatic after\n%s", command, text)
			WaitPTR(t, c.Nodes, "198.51.100.1", "mail.zone.test.")
		}

		// An equal record in the file makes the PTR record a manual one.
		replace(zoneHead + "1 60 PTR mail.zone.test.\n")
		require.Zero(t, generatedAt(c, name, "PTR"), "%s: an equal record of the file is still automatic", command)

		WantLine(t, c.Nodes[0], "REMOVE: a.zone.test. A", "OK")
		replace(zoneHead)
		WaitPTR(t, c.Nodes, "198.51.100.1", "mail.zone.test.")
		WantLine(t, c.Nodes[0], "REMOVE: mail.zone.test. A", "OK")
		WaitPTR(t, c.Nodes, "198.51.100.1")
		replace(dump) // revives nothing
		out, _ := c.Run("record", "list", name)
		require.NotContains(t, out, "mail.zone.test.", command)
	}

	// A merge keeps the automatic record, too.
	WantLine(t, c.Nodes[0], "ADD: mail.zone.test. 60 A 198.51.100.1", "OK")
	WaitPTR(t, c.Nodes, "198.51.100.1", "mail.zone.test.")
	RunEider(t, c, "api", "POST", "/eider/v1/zones/"+AutoZone+"/import?mode=merge", "1 60 TXT x\n")
	assert.Equal(t, 1, generatedAt(c, name, "PTR"), "the record is not automatic after a merge")
}

func TestReplacingAZoneKeepsTheDSOfItsChild(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates its own secret")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunEider(t, c, "key", "init-secret")
	const delegation = zoneHead + "sub NS ns1.zone.test.\n"
	commands := replacements(t, c, "top.test")
	commands["load"](delegation)
	replacements(t, c, "sub.top.test")["load"](zoneHead)
	for _, zone := range []string{"top.test", "sub.top.test"} {
		RunEider(t, c, "zone", "set", zone, "dnssec=on,propagation=1s")
	}

	waitDS := func() {
		testenv.Until(t, "the parent has the DS record", func() bool { return generatedAt(c, "sub.top.test", "DS") == 1 })
	}
	additions := func() int { return strings.Count(RunEider(t, c, "changes", "--zone", "top.test"), "DS of") }
	waitDS()
	const futureDS = "1 13 2 0123456789012345678901234567890123456789012345678901234567890123"
	newest := regexp.MustCompile(`serial=(\d+)->\d+ change=(\d+) by="user`)

	// Undo and rollback restore a manual DS record next to the generated one.
	for _, change := range []func(){
		func() { RunEider(t, c, "record", "ttl", "sub.top.test", "DS", "88") },
		func() { commands["load"](zoneHead) },
		func() { RunEider(t, c, "record", "remove", "sub.top.test", "DS", futureDS) },
	} {
		for _, rollback := range []bool{false, true} {
			RunEider(t, c, "record", "add", "sub.top.test", "77", "DS", futureDS)
			want := RunEider(t, c, "record", "list", "sub.top.test", "DS")
			change()
			last := newest.FindStringSubmatch(RunEider(t, c, "zone", "history", "top.test"))
			if rollback {
				RunEider(t, c, "zone", "rollback", "top.test", last[1])
			} else {
				RunEider(t, c, "undo", last[2])
			}
			require.Equal(t, want, RunEider(t, c, "record", "list", "sub.top.test", "DS"), "the DS records were not restored")
		}
	}

	// Undo restores the generated record alone.
	RunEider(t, c, "record", "remove", "sub.top.test", "DS", futureDS)
	for _, change := range []func(){
		func() { RunEider(t, c, "record", "ttl", "sub.top.test", "DS", "88") },
		func() { commands["load"](zoneHead) },
		func() { RunEider(t, c, "record", "remove", "sub.top.test", "DS"); waitDS() },
	} {
		want := RunEider(t, c, "record", "list", "sub.top.test", "DS")
		change()
		RunEider(t, c, "undo", newest.FindStringSubmatch(RunEider(t, c, "zone", "history", "top.test"))[2])
		require.Equal(t, want, RunEider(t, c, "record", "list", "sub.top.test", "DS"), "the generated record was not restored")
	}

	// A replacement keeps the record as long as the delegation exists.
	for command, replace := range commands {
		before := additions()
		texts := []string{delegation + command + " TXT x\n"}
		if command == "load" { // it is signed in steps
			texts = append(texts, delegation+"$GENERATE 1-4200 h$ TXT x\n", delegation)
		}

		for _, text := range texts {
			replace(text)
			require.Equal(t, 1, generatedAt(c, "sub.top.test", "DS"), "%s removed the DS record", command)
			require.LessOrEqual(t, additions(), before, "%s removed the DS record", command)
			RunEider(t, c, "dnssec", "check", "top.test")
		}

		replace(zoneHead)
		require.Zero(t, generatedAt(c, "sub.top.test", "DS"), "%s kept the DS record without its delegation", command)

		replace(delegation)
		waitDS()
	}
}

func TestReplacingACatalogKeepsItsMembers(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "catalogs are not signed")
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "zone", "create", "catalog.test", "catalog=producer")
	RunEider(t, c, "zone", "set", "zone.test", "member=catalog.test")
	dump := RunEider(t, c, "zone", "dump", "catalog.test")
	for command, replace := range replacements(t, c, "catalog.test") {
		if command == "load" { // it is refused
			continue
		}
		replace(dump)
		replace(zoneHead)
		out := RunEider(t, c, "zone", "dump", "catalog.test")
		assert.Contains(t, out, "PTR\tzone.test.", "%s removed the member", command)
	}
}

func TestZoneSyncLeavesDisabledRecordsDisabled(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	file := WriteFile(t, filepath.Join(c.Dir, "off.test.zone"), zoneHead+"www A 192.0.2.1\nwww A 192.0.2.2\n")
	RunEider(t, c, "zone", "sync", "--yes", file)
	name := record.MustName("www.off.test.")
	address := [][]byte{{192, 0, 2, 1}}
	disable, err := record.AnnotateOp("", name, record.TypeA, 1, nil, address)
	require.NoError(t, err)
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()
	remove := record.Op{Kind: record.OpRemove, Name: name, Type: record.TypeA, Data: address}
	_, err = node.Propose(t.Context(), []record.Change{{Ops: []record.Op{remove, disable}}})
	require.NoError(t, err)
	assert.Contains(t, RunEider(t, c, "zone", "sync", "--yes", file), "192.0.2.1 is disabled", "no note")
	WaitData(t, c.Nodes[0], "www.off.test.", dns.TypeA, "192.0.2.2")
}
