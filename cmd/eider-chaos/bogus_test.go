package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

//go:embed bogus/spoil.go.txt
var spoilSource string

// spoiling builds a faulty signer. The first label of a zone selects the signing error.
var spoiling = []edit{
	addFile(ourModule, "nameserver/signing/signer/spoil.go", spoilSource),
	replaceLine("nameserver/signing/signer/sign_entry.go", "validate",
		"ops = spoil(s, z, ops, now); if err := unproved(s.validate(z, ops, now, workers)); err != nil {"),
	replaceLine("nameserver/signing/signer/load_signing.go", "validate-load",
		"ops = spoilLoad(params.Apex, ops); if err := unproved(s.validateLoadStep(content, &params, ops, now)); err != nil {"),
	replaceLine(
		"nameserver/signing/signer/parent_ds.go",
		"make-ds",
		"op(record.OpAdd, spoiledDS(cfg.zone.Apex, dnskey, dnssec.DigestSHA256))",
	),
	replaceLine(
		"nameserver/signing/signer/parent_ds.go",
		"validate-ds",
		"if err := unproved(k.validateDS(view, apex, &d, ops)); err != nil {",
	),
	insertBefore("nameserver/signing/signer/repair.go", "repair", "if err := unrepaired(); err != nil { return err }"),
}

// spoiled lists the signing errors, each with a query whose response fails validation afterwards.
// The query is empty if resolvers may still accept the zone.
var spoiled = []struct {
	zone, name string
	qtype      uint16
	change     string // "" adds spoiled A
	policy     string // "" means "on"
}{
	{zone: "tag", name: "spoiled", qtype: dns.TypeA},
	{zone: "algorithm", name: "spoiled", qtype: dns.TypeA},
	{zone: "expired", name: "spoiled", qtype: dns.TypeA},
	{zone: "future", name: "spoiled", qtype: dns.TypeA},
	{zone: "soon"},
	{zone: "labels", name: "spoiled", qtype: dns.TypeA},
	{zone: "more-labels", name: "spoiled", qtype: dns.TypeA},
	{zone: "ttl", name: "spoiled", qtype: dns.TypeA},
	{zone: "signer", name: "spoiled", qtype: dns.TypeA},
	{zone: "twin", name: "spoiled", qtype: dns.TypeA},
	{zone: "retired", name: "spoiled", qtype: dns.TypeA},
	{zone: "old-data", name: "spoiled", qtype: dns.TypeA},
	{zone: "case", name: "spoiled", qtype: dns.TypeA},
	{zone: "order", name: "spoiled", qtype: dns.TypeA, change: "ADD: spoiled.%[1]s A 192.0.2.9; ADD: spoiled.%[1]s A 192.0.2.8"},
	{zone: "bit", name: "spoiled", qtype: dns.TypeA},
	{zone: "unsigned", name: "spoiled", qtype: dns.TypeA},
	{zone: "old-soa", name: "", qtype: dns.TypeSOA},
	{zone: "unsigned-soa", name: "", qtype: dns.TypeSOA},
	{zone: "no-nsec", name: "spoiled", qtype: dns.TypeTXT},
	{zone: "gap"},
	{zone: "next", name: "u", qtype: dns.TypeA},
	{zone: "types", name: "spoiled", qtype: dns.TypeTXT},
	{zone: "unsigned-nsec", name: "spoiled", qtype: dns.TypeTXT},
	{zone: "left", name: "gone", qtype: dns.TypeA, change: "REMOVE: gone.%[1]s A 192.0.2.1"},
	{zone: "hash-missing", name: "spoiled", qtype: dns.TypeTXT, policy: "on,nsec3"},
	{zone: "hash-next", policy: "on,nsec3"},
	{zone: "hash-types", name: "spoiled", qtype: dns.TypeTXT, policy: "on,nsec3"},
	{zone: "hash-flag", policy: "on,nsec3"},
	{zone: "hash-salt", name: "spoiled", qtype: dns.TypeTXT, policy: "on,nsec3"},
	{zone: "hash-unsigned", name: "spoiled", qtype: dns.TypeTXT, policy: "on,nsec3"},
	{zone: "keys-unsigned", name: "a", qtype: dns.TypeA},
	{zone: "keys-replaced", name: "a", qtype: dns.TypeA},
	{zone: "keys-by-zsk", name: "a", qtype: dns.TypeA, policy: "on,ksk+zsk"},
	{zone: "keys-of-a-tag"},
	{zone: "cds"},
}

// spoilingZone is the unsigned content of every zone.
const spoilingZone = `$TTL 1
@ SOA ns host 1 3600 900 86400 1
@ NS ns
ns A 127.0.0.1
a A 192.0.2.1
b A 192.0.2.1
gone A 192.0.2.1
m A 192.0.2.1
z A 192.0.2.1
`

// faultyCluster is a cluster that runs the faulty signer.
type faultyCluster struct {
	*testing.T
	c       *eidertest.Cluster
	anchors []string // DNSKEY records of the correctly signed zones
}

// startFaultyCluster starts n nodes with one signed, still valid zone per signing error.
func startFaultyCluster(t *testing.T, bin string, n int, env ...string) *faultyCluster {
	c, err := eidertest.New(bin, t.TempDir(), n, map[string]any{"secret_file": "secret.key", "timeouts": map[string]any{"propose": "1m"}})
	require.NoError(t, err)
	cluster := &faultyCluster{T: t, c: c}
	t.Cleanup(c.StopAll)
	for _, node := range c.Nodes {
		node.Env = append(node.Env, env...)
	}
	cluster.run("key", "init-secret")
	cluster.must(c.StartAll())
	cluster.run("cluster", "wait", "--all")

	file := filepath.Join(c.Dir, "zone")
	cluster.must(os.WriteFile(file, []byte(spoilingZone), 0o600))
	parentFile := filepath.Join(c.Dir, "above")
	cluster.must(os.WriteFile(parentFile, []byte(spoilingZone+"kid NS ns.kid\nns.kid A 127.0.0.1\n"), 0o600))
	load := []string{"zone", "load", "ds.test=" + parentFile, "kid.ds.test=" + file, "load.test=" + file}
	for _, s := range spoiled {
		load = append(load, s.zone+".test="+file)
	}

	cluster.run(load...)
	for _, s := range spoiled {
		cluster.run("zone", "set", s.zone+".test", "parent=off", "dnssec="+cmp.Or(s.policy, "on"))
		cluster.addAnchor(s.zone + ".test.")
	}

	for _, zone := range []string{"ds.test", "load.test"} {
		cluster.run("zone", "set", zone, "dnssec=on,propagation=1s")
		cluster.addAnchor(zone + ".")
	}
	return cluster
}

// load replaces load.test with a zone large enough to be signed in steps before the commit.
func (c *faultyCluster) load() (out string, err error) {
	c.Helper()
	var large strings.Builder
	large.WriteString(spoilingZone + "spoiled A 192.0.2.9\n")
	for i := range 5000 { // more than 8192 signatures
		fmt.Fprintf(&large, "h%d A 192.0.2.1\n", i)
	}
	file := filepath.Join(c.c.Dir, "large")
	c.must(os.WriteFile(file, []byte(large.String()), 0o600))
	return c.c.Run("zone", "replace", "-c", c.c.Config, "load.test", file)
}

func (c *faultyCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *faultyCluster) run(args ...string) string {
	c.Helper()
	out, err := c.c.Run(append(args, "-c", c.c.Config)...)
	isUndecided := func() bool { return strings.Contains(out, "outcome unknown") || strings.Contains(out, "not done") }
	for end := time.Now().Add(eidertest.Patience); err != nil && isUndecided() && time.Now().Before(end); {
		out, err = c.c.Run(append(args, "-c", c.c.Config)...) // the commands are idempotent
	}

	require.NoError(c, err, "%v: %s", args, out)
	return out
}

// addAnchor records the KSK of a zone as a trust anchor.
func (c *faultyCluster) addAnchor(zone string) {
	c.Helper()
	c.must(eidertest.Until("the keys of "+zone, func() bool {
		for _, data := range c.c.Nodes[0].Data(zone, dns.TypeDNSKEY) {
			if strings.HasPrefix(data, "257 ") {
				c.anchors = append(c.anchors, zone+" IN DNSKEY "+data)
				return true
			}
		}
		return false
	}))
}

// change sends the lines and returns the response to the last. All others must succeed.
func (c *faultyCluster) change(zone, lines string) string {
	c.Helper()
	if lines == "" {
		lines = "ADD: spoiled.%[1]s A 192.0.2.9"
	}
	answers, err := c.c.Nodes[0].Lines(strings.Split(strings.ReplaceAll(lines, "%[1]s", zone+".test"), "; ")...)
	c.must(err)
	for _, a := range answers[:len(answers)-1] {
		if !strings.HasPrefix(a, "OK") {
			c.Fatalf("%s: %s", zone, a)
		}
	}
	return answers[len(answers)-1]
}

// resolver starts an Unbound that uses only node, and returns a function that queries it.
func (c *faultyCluster) resolver(node *eidertest.Node) func(name string, qtype uint16) *dns.Msg {
	c.Helper()
	path, err := findProgram("unbound")
	if err != nil {
		c.Skip(err)
	}
	dir := c.TempDir()
	free, err := eidertest.FreePorts(1)
	c.must(err)

	text := fmt.Sprintf("server:\n  interface: 127.0.0.1@%d\n  directory: %q\n  username: \"\"\n  chroot: \"\"\n"+
		"  pidfile: \"\"\n  use-syslog: no\n  do-daemonize: no\n  do-ip6: no\n"+
		"  do-not-query-localhost: no\n  local-zone: \"test.\" nodefault\n  num-threads: 1\n  module-config: \"validator iterator\"\n",
		free[0], dir)

	for _, a := range c.anchors {
		text += fmt.Sprintf("  trust-anchor: %q\n", a)
	}
	text += "remote-control:\n  control-enable: no\n"
	for _, a := range c.anchors {
		text += fmt.Sprintf("stub-zone:\n  name: %q\n  stub-addr: %s\n", strings.Fields(a)[0], strings.Replace(node.Query, ":", "@", 1))
	}

	config := filepath.Join(dir, "unbound.conf")
	c.must(os.WriteFile(config, []byte(text), 0o600))
	server, err := otherservers.Run("unbound", dir, fmt.Sprintf("127.0.0.1:%d", free[0]), path, "-d", "-c", config)
	c.must(err)
	c.Cleanup(server.Stop)
	c.must(server.Await())

	return func(name string, qtype uint16) (answer *dns.Msg) {
		c.Helper()
		c.must(eidertest.Until("unbound answers", func() bool {
			m := new(dns.Msg).SetQuestion(name, qtype)
			m.AuthenticatedData = true
			got, _, err := (&dns.Client{Timeout: resolverTimeout}).Exchange(m, server.Addr)
			answer = got
			return err == nil
		}))

		return answer
	}
}

func testName(name, zone string) string { return strings.TrimPrefix(name+"."+zone+".test.", ".") }

// With a faulty signer, no node serves data that resolvers reject, and both the client and the
// operator learn the reason. The first subtest disables validation to prove that a resolver detects
// each of the errors.
func TestLongNothingBogusIsAnswered(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	bin, err := buildEdited(t.TempDir(), spoiling)
	require.NoError(t, err)

	t.Run("without validation", func(t *testing.T) {
		c := startFaultyCluster(t, bin, 1, "EIDER_UNPROVED=1")
		for _, s := range spoiled {
			assert.Regexp(t, "^OK", c.change(s.zone, s.change), s.zone)
		}
		_, err := c.load()
		assert.NoError(t, err, "zone load")

		c.run("zone", "set", "kid.ds.test", "dnssec=on,propagation=1s")
		c.must(eidertest.Until("a wrong DS", func() bool { return len(c.c.Nodes[0].Data("kid.ds.test.", dns.TypeDS)) > 0 }))
		query := c.resolver(c.c.Nodes[0])
		for _, s := range append(spoiled, spoiled[0]) {
			name := testName(s.name, s.zone)
			if s.qtype == 0 {
				continue
			}
			assert.Equal(t, dns.RcodeServerFailure, query(name, s.qtype).Rcode, s.zone)
		}

		for _, name := range []string{"a.kid.ds.test.", "spoiled.load.test."} {
			assert.Equal(t, dns.RcodeServerFailure, query(name, dns.TypeA).Rcode, "resolver accepted %s", name)
		}
	})

	t.Run("with validation", func(t *testing.T) {
		c := startFaultyCluster(t, bin, 3)
		for _, s := range spoiled {
			answer := c.change(s.zone, s.change)
			assert.Contains(t, answer, "resolvers would reject "+s.zone+".test. after this change, so it was not applied", s.zone)
		}

		out, err := c.load()
		require.Error(t, err, "zone load")
		assert.Contains(t, out, "resolvers would reject load.test.")

		c.run("zone", "set", "kid.ds.test", "dnssec=on,propagation=1s")
		c.must(eidertest.Until("the alarms", func() bool {
			logs := ""
			for _, node := range c.c.Nodes {
				logs += node.Log()
			}
			return strings.Contains(logs, "matches none of its keys, so it was not added to ds.test.") &&
				strings.Contains(c.run("cluster", "status"), "Let another node sign")
		}))

		for _, node := range c.c.Nodes {
			query := c.resolver(node)
			for _, s := range spoiled {
				for _, q := range []struct {
					name  string
					qtype uint16
				}{
					{name: s.name, qtype: max(s.qtype, dns.TypeA)},
					{name: "", qtype: dns.TypeSOA},
					{name: "spoiled", qtype: dns.TypeA},
					{name: "gone", qtype: dns.TypeA},
					{name: "n", qtype: dns.TypeMX},
				} {
					m := query(testName(q.name, s.zone), q.qtype)
					assert.NotEqual(t, dns.RcodeServerFailure, m.Rcode, "node %s, %s: resolver rejected %s", node.ID, s.zone, q.name)
					assert.True(t, m.AuthenticatedData, "node %s, %s: resolver rejected %s", node.ID, s.zone, q.name)
				}

				if s.change == "" {
					assert.Empty(t, node.Data("spoiled."+s.zone+".test.", dns.TypeA), "node %s serves a rejected change in %s", node.ID,
						s.zone)
				}
			}
			assert.Empty(t, node.Data("spoiled.load.test.", dns.TypeA), "node %s serves a rejected zone load", node.ID)
			assert.Empty(t, node.Data("kid.ds.test.", dns.TypeDS), "node %s serves a DS that matches no key", node.ID)
		}
	})
}
