package dnssec_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// corruptSignatures applies a signing change with invalid versions of sigs to the store at path.
func corruptSignatures(t *testing.T, path, zone string, sigs ...*dns.RRSIG) {
	t.Helper()
	s, err := store.Open(path, store.Options{})
	require.NoError(t, err)
	defer s.Close()

	require.NoError(t, s.Load(context.Background()))
	apex := record.MustName(zone)
	v := s.View()
	z, _ := v.FindZone(apex)
	v.Close()
	signed := record.Change{By: record.SignedBy, Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: z.Serial + 1}}}

	for _, sig := range sigs {
		sig.Signature = "AAAA" + sig.Signature[4:]
		wire := make([]byte, dns.Len(sig)+1)
		end, err := dns.PackRR(sig, wire, 0, nil, false)
		require.NoError(t, err)
		_, head, err := dns.UnpackDomainName(wire, 0)
		require.NoError(t, err)

		signed.Ops = append(signed.Ops, record.Op{
			Kind: record.OpSign,
			Zone: apex,
			Name: record.MustName(sig.Hdr.Name),
			Type: record.Type(sig.TypeCovered),
			Data: [][]byte{wire[head+10 : end]},
		})
	}

	var changes [][]byte
	for _, c := range []record.Change{{Ops: []record.Op{{Kind: record.OpTouch, Name: apex}}}, signed} {
		b, err := c.AppendBinary(nil)
		require.NoError(t, err)
		changes = append(changes, b)
	}

	at := s.Durable()
	for _, res := range s.Apply([]store.Entry{{Index: at.Index + 1, Term: at.Term, Cluster: s.Cluster(), Changes: changes}})[0] {
		require.Equal(t, record.OK, res.Status, "corrupting the signatures returned %+v, want OK", res)
	}
	require.NoError(t, s.Checkpoint(store.LogPosition{}))
}

// Each symptom is provoked, and then fixed with the commands from its row in docs/dnssec.md or from
// `dnssec status`.
func TestManualDNSSECTroubleshooting(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its zones itself")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	RunShell(t, c, "eider key init-secret -c "+c.Config)

	waitMetric := func(alert, metric string, want float64) {
		t.Helper()
		testenv.Until(t, fmt.Sprintf("%s: %v zones", alert, want), func() bool {
			n, err := node.Figure(metric)
			return err == nil && n == want
		})
	}

	zones := []string{"long.test", "lost.top.test", "top.test"}
	zoneFiles := []struct{ apex, expire, more string }{
		{apex: zones[0], expire: "9999999", more: ""},
		{apex: zones[1], expire: "3600", more: ""},
		{apex: "plain.top.test", expire: "3600", more: ""},
		{
			apex:   zones[2],
			expire: "3600",
			more:   "plain NS ns.plain\nns.plain A 127.0.0.1\nplain DS 1 13 2 " + strings.Repeat("00", 32) + "\n",
		},
	}

	for _, z := range zoneFiles {
		file := WriteFile(t, filepath.Join(c.Dir, z.apex),
			fmt.Sprintf("$ORIGIN %s.\n$TTL 1\n@ SOA ns host 1 60 60 %s 1\n@ NS ns\nns A 127.0.0.1\n%s", z.apex, z.expire, z.more))
		RunShell(t, c, "eider zone load "+z.apex+"="+file)
	}

	for _, zone := range zones {
		RunShell(t, c, "eider zone set "+zone+" dnssec=on")
	}
	importZoneWithNSEC3Iterations(t, c, "iterated.test")

	// Fixes that `dnssec status` suggests.
	for _, tt := range []struct{ symptom, zone, word, editor string }{
		{symptom: "`status` asks for a lower EXPIRE", zone: "long.test", word: "reduce the EXPIRE", editor: "sed -i s/9999999/604800/"},
		{symptom: "`status` warns about NSEC3 iterations", zone: "iterated.test", word: "without iterations"},
		{symptom: "resolvers reject an unsigned zone", zone: "top.test", word: "remove the DS of plain.top.test."},
		{
			symptom: "resolvers reject a child zone",
			zone:    "top.test",
			word:    "NS records for lost.top.test.",
			editor:  `sed -i "\$a lost.top.test. 60 NS ns.lost.top.test."`,
		},
	} {
		fix := ""
		testenv.Until(t, tt.symptom, func() bool {
			for line := range strings.Lines(RunShell(t, c, "eider dnssec status "+tt.zone)) {
				if strings.Contains(line, tt.word) {
					fix = CommandsIn(line)[0]
				}
			}
			return fix != ""
		})

		if tt.editor != "" {
			fix += " --yes"
		}
		RunShell(t, c, fix, "EDITOR="+tt.editor)
		testenv.Until(t, "resolved: "+tt.symptom, func() bool {
			return !strings.Contains(RunShell(t, c, "eider dnssec status "+tt.zone), tt.word)
		})
	}

	// `ds-seen` lists the tags that it accepts.
	out, err := TryShell(t, c, "eider dnssec ds-seen long.test 1")
	tag := regexp.MustCompile(`valid tags: (\d+)`).FindStringSubmatch(out)
	require.Error(t, err, "ds-seen with an unknown key tag: %s", out)
	require.NotNil(t, tag, out)

	RunShell(t, c, "eider dnssec ds-seen long.test "+tag[1])
	RunShell(t, c, "eider dnssec ds-seen long.test none")

	// The secret is missing temporarily, then permanently.
	secret := filepath.Join(c.Dir, "secret.key")
	restart := func(whileStopped func()) {
		t.Helper()
		_, err := node.Stop()
		require.NoError(t, err)
		whileStopped()
		require.NoError(t, node.Start())
	}

	restart(func() { require.NoError(t, os.Rename(secret, secret+".away")) })
	waitMetric("EiderZoneKeysClosed", "eider_dnssec_zones_closed", 4)
	require.NoError(t, os.Rename(secret+".away", secret))
	waitMetric("EiderZoneKeysClosed", "eider_dnssec_zones_closed", 0)
	restart(func() { require.NoError(t, os.Remove(secret)) })
	waitMetric("EiderZoneKeysClosed", "eider_dnssec_zones_closed", 4)

	for i, zone := range append(zones, "iterated.test") {
		for _, line := range CommandsIn(ManualRow(t, "dnssec", "the `secret_file` is lost on all nodes")) {
			if strings.Contains(line, "ZONE") || i == 0 {
				RunShell(t, c, strings.ReplaceAll(line, "ZONE", zone))
			}
		}
	}

	waitMetric("EiderZoneKeysClosed", "eider_dnssec_zones_closed", 0)

	// An invalid signature in the stores of all nodes.
	soa := SignatureOver(t, node, "top.test.", dns.TypeSOA)
	a := SignatureOver(t, node, "ns.top.test.", dns.TypeA)
	restart(func() { corruptSignatures(t, filepath.Join(node.DataDir, "store.db"), "top.test.", soa, a) })
	waitMetric("EiderZoneFaulty", "eider_dnssec_zones_faulty", 1)
	fix := CommandsIn(ManualRow(t, "dnssec", "`cluster status` reports that responses"))
	out, err = TryShell(t, c, strings.NewReplacer("ZONE", "top.test", "NODE", "0").Replace(fix[0]))
	require.Error(t, err, "%s: %s", fix[0], out)
	assert.Contains(t, out, "ns.top.test. A has an invalid signature")

	RunShell(t, c, strings.ReplaceAll(fix[len(fix)-1], "ZONE", "top.test"))

	waitMetric("EiderZoneFaulty", "eider_dnssec_zones_faulty", 0)
}

// importZoneWithNSEC3Iterations imports a zone that BIND signed with 100 NSEC3 iterations, and its
// key.
func importZoneWithNSEC3Iterations(t *testing.T, c *eidertest.Cluster, apex string) {
	t.Helper()
	RequireProgram(t, "dnssec-signzone", "Debian: bind9-utils")
	WriteFile(t, filepath.Join(c.Dir, apex), "$TTL 60\n@ SOA ns h 1 60 60 3600 1\n@ NS ns\nns A 192.0.2.1\n")
	for _, line := range []string{
		"dnssec-keygen -q -a ECDSAP256SHA256 -f KSK " + apex,
		"dnssec-signzone -S -z -3 ab -H 100 -o " + apex + " -f signed " + apex,
		"eider zone load " + apex + "=signed",
		"eider dnssec import " + apex + " K" + apex + ".*.private",
		"eider zone set " + apex + " dnssec=on",
	} {
		RunShell(t, c, line)
	}
}
