package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/testenv"
)

func numberedLines(format string, count int) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, format+"\n", i)
	}
	return b.String()
}

func printedChange(out string) string {
	return strings.TrimPrefix(regexp.MustCompile(` change=\d+`).FindString(out), " change=")
}

// startUpgradedNode returns a node that has raised its feature level.
func startUpgradedNode(t *testing.T) adviceNode {
	n := startAdviceNode(t)
	testenv.Until(t, "the feature level is set", func() bool {
		out, _ := n.paste("eider cluster status --json")
		return strings.Contains(out, fmt.Sprintf(`"cluster_level":%d`, consensus.FeatureLevel))
	})
	return n
}

// replace runs `zone replace` until the signer does not change the zone at the same time.
func (n adviceNode) replace(args string) (out string) {
	n.t.Helper()
	var status int
	testenv.Until(n.t, "the zone does not change", func() bool {
		out, status = n.paste("eider zone replace " + args)
		return !strings.Contains(out, "in the meantime")
	})
	require.Equal(n.t, exit.OK, status, "%s failed: %s", args, out)
	return out
}

func TestLargeReplacementOfASignedZoneCanBeUndone(t *testing.T) {
	t.Parallel()
	n := startUpgradedNode(t)
	n.must("eider zone load a.test="+n.file(zoneStart+"app 60 POOL 192.0.2.1*2 192.0.2.2*1\n"+numberedLines("h%d A 192.0.2.9", 100)),
		"eider zone set a.test parent=off dnssec=on journal=bytes:4096")
	n.must("eider undo "+printedChange(n.replace("a.test "+n.file(zoneStart))), "eider dnssec check a.test")
	got := strings.Count(n.must("eider record list"), "192.0.2.9")
	assert.Equal(t, 100, got, "%d records have returned", got)
}

func TestOnlyCommandsThatAnUndoReversesPrintANumber(t *testing.T) {
	t.Parallel()
	n := startUpgradedNode(t)
	backup := suggest.Word(filepath.Join(n.dir, "backup"))
	n.must("eider zone load a.test="+n.file(zoneStart)+" b.test="+n.file(zoneStart), "eider record add --owner git app.a.test A 192.0.2.1",
		"eider backup "+backup, "eider record set --owner git app.a.test A 192.0.2.2", "eider record add app.b.test A 192.0.2.3")
	for _, tt := range []struct {
		command   string
		hasNumber bool
	}{
		{"restore --yes --zone b.test " + backup, true},
		{"restore --yes --zone a.test " + backup, false},
		{"zone load --with-owners b.test=" + n.file(zoneStart+"new A 192.0.2.4 ; owner=git\n"), true},
		{"zone set b.test zonemd=sha384 --confirm 1h", true},
		{"zone set b.test zonemd=sha384", false},
		{"zone set a.test parent=off dnssec=on", false},
	} {
		before := n.records()
		out := n.must("eider " + tt.command)
		number := printedChange(out)
		require.Equal(t, tt.hasNumber, number != "", "whether %s prints a change number: %s", tt.command, out)
		if tt.hasNumber {
			n.must("eider undo --force=owner " + number)
			left := difference(before, n.records())
			assert.Empty(t, left, "the undo of %s leaves %s", tt.command, left)
		}
	}
}

func TestTransferKeepsMoreOwnersThanFitIntoAChange(t *testing.T) {
	t.Parallel()
	n := startUpgradedNode(t)
	const count = 1000
	owner := strings.Repeat("o", 250)
	n.must("eider zone load --owner " + owner + " a.test=" + n.file(zoneStart+numberedLines("h%d A 192.0.2.8", count)))
	args := "--from-transfer --force=owner a.test " + n.file(zoneStart+numberedLines("h%d A 192.0.2.9", count))
	refusal, exitStatus := n.paste("eider zone replace --confirm 1h " + args)
	assert.NotEqual(t, exit.OK, exitStatus, "--confirm: %s", refusal)
	out := n.replace(args)
	owned := regexp.MustCompile(`192.0.2.9\s; owner=o`).FindAllString(n.must("eider record list"), -1)
	require.Len(t, owned, count, "%d records have their owner after", len(owned))
	assert.Empty(t, printedChange(out), "%d records have their owner after", len(owned))
}

func TestTransferNamesTheSignaturesThatItDrops(t *testing.T) {
	t.Parallel()
	n := startUpgradedNode(t)
	tests := []struct {
		serial                 int
		records, setting, want string
	}{
		{serial: 1, records: "", want: "does not renew, since it has no keys for them; the first expires 2037-01-01T00:00:00Z"},
		{serial: 900, records: "", want: "stays unsigned"},
		{serial: 1, records: "app 60 POOL 192.0.2.1\n", want: "stays unsigned"},
		{serial: 1, records: "", setting: "dnssec=on", want: "drops these DNSKEY records"},
	}

	for i, tt := range tests {
		const start = "$TTL 60\n@ SOA ns.other. admin.other. %d 3600 900 604800 300\n@ NS ns.other.\n"
		zone := fmt.Sprintf("z%d.test", i)
		n.must("eider zone load "+zone+"="+n.file(fmt.Sprintf(start, tt.serial)+tt.records),
			"eider zone set "+zone+" parent=off "+tt.setting)

		out := n.replace("--from-transfer " + zone + " " + n.file(fmt.Sprintf(start, 100)+"new A 192.0.2.9\n"+
			"@ DNSKEY 257 3 15 "+strings.Repeat("A", 43)+"=\n"+
			"@ RRSIG SOA 15 2 60 20370101000000 20200101000000 1040 @ "+strings.Repeat("A", 86)+"==\n"))

		dump := n.must("eider zone dump " + zone)
		isUnsigned := !strings.Contains(dump, "RRSIG") && !strings.Contains(dump, "DNSKEY")
		assert.Contains(t, out, tt.want, "%+v", tt)
		assert.Contains(t, dump, "192.0.2.9", "%+v", tt)
		assert.Equal(t, tt.want == "stays unsigned", isUnsigned, "%+v", tt)
	}
}
