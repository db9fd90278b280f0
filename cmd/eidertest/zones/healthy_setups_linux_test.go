package zones_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

// serveInternalResolver makes a resolver with some records that of the system. It has no keys of any zone.
// The test must have its own namespaces, in which all of 192.0.2.0/24 then is local.
func serveInternalResolver(t *testing.T, records ...string) {
	conf := filepath.Join(t.TempDir(), "resolv.conf")
	WriteFile(t, conf, "nameserver 192.0.2.53\n")
	out, err := RunProgram(t, nil, "", "sh", "-ec",
		`ip link set lo up; ip address add 192.0.2.0/24 dev lo; mount --bind "$0" /etc/resolv.conf`, conf)
	require.NoError(t, err, out)

	answer := func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		for _, text := range records {
			rr := resolvertest.RR(text)
			if q := query.Question[0]; rr.Header().Name == q.Name && rr.Header().Rrtype == q.Qtype {
				reply.Answer = append(reply.Answer, rr)
			}
		}
		_ = w.WriteMsg(reply)
	}
	resolvertest.Start(t, &dns.Server{Addr: "192.0.2.53:53", Net: "udp", Handler: dns.HandlerFunc(answer)})
}

// startServerAt starts a node on port 53 of an address, and runs some commands on it.
func startServerAt(t *testing.T, address string, commands ...string) *eidertest.Cluster {
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	node.Query = address + ":53"
	require.NoError(t, node.Own(map[string]any{"query_loc": node.Query, "source_addrs": []string{address}}))
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())

	RunLines(t, c, "cluster wait --all")
	RunLines(t, c, commands...)
	return c
}

// outputOf returns a function that runs a command, and ignores its exit status.
func outputOf(c *eidertest.Cluster, line string) func() string {
	return func() string {
		out, _ := c.Run(append(strings.Fields(line), "-c", c.Config)...)
		return out
	}
}

// startHealthySetups returns a cluster with these zones below example, and starts the servers around it:
//
//	split     the resolver has an internal version of the domain of its name server
//	hidden    only the secondary of a provider is public
//	private   closed, and delegated by an internal zone only
//	copy      the internal copy of a domain that another provider serves
//	two       served by the cluster and, independently, by that provider
func startHealthySetups(t *testing.T) *eidertest.Cluster {
	serveInternalResolver(t, "example. NS nic.example.", "nic.example. A 192.0.2.2",
		"ns.secondary.example. A 192.0.2.7", "ns.independent.example. A 192.0.2.8")
	startServerAt(t, "192.0.2.2", "zone create example --ns nic.example=192.0.2.2",
		"record add ns.corp.example A 192.0.2.1", "record add corp.example NS ns.corp.example.",
		"record add split.example NS ns.corp.example.", "record add hidden.example NS ns.secondary.example.",
		"record add copy.example NS ns.independent.example.",
		"record add two.example NS ns.independent.example.", "record add two.example NS ns.corp.example.")

	atBothProviders := []string{
		"zone create copy.example --ns ns.independent.example",
		"zone create two.example --ns ns.corp.example --ns ns.independent.example",
	}
	startServerAt(t, "192.0.2.8", atBothProviders...)

	c := startServerAt(t, "192.0.2.1", "acl add --zone * --prefix 192.0.2.0/24 --allow transfer",
		"zone create corp.example --ns ns.corp.example=192.0.2.1", "zone create split.example --ns ns.corp.example",
		"zone create hidden.example --ns ns.secondary.example dnssec=on",
		"record add private.corp.example NS ns.corp.example.", "zone create private.corp.example --ns ns.corp.example",
		"acl add --zone private.corp.example --prefix 10.0.0.0/8 --allow query")
	RunLines(t, c, atBothProviders...)

	startServerAt(t, "192.0.2.7", "zone create hidden.example primaries=192.0.2.1")
	WaitOutput(t, `"secondary":"192.0.2.7","has":true`, outputOf(c, "zone propagation --json hidden.example"))
	return c
}

func TestHealthySetupsCauseNoProblems(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	if !RunInNamespaces(t) {
		return
	}
	c := startHealthySetups(t)

	for _, zone := range []string{"split.example", "hidden.example", "private.corp.example", "copy.example", "two.example"} {
		t.Run("commands succeed for "+zone, func(t *testing.T) {
			RunLines(t, c, "record add new."+zone+" A 192.0.2.9 --wait 1m", "zone delegation "+zone)
		})
	}

	t.Run("only the secondary counts", func(t *testing.T) {
		assert.NotEmpty(t, FirstAnswer("192.0.2.7:53", "new.hidden.example", dns.TypeA))
		assert.Regexp(t, `192\.0\.2\.8 .*not counted`, Run(t, c, "zone", "propagation", "two.example"))
	})

	t.Run("--wait names the server that does not count", func(t *testing.T) {
		WaitOutput(t, "did not wait for ns.independent.example. at 192.0.2.8", outputOf(c, "record set x.two.example TXT x --wait 1m"))

		assert.NotContains(t, outputOf(c, "record set x.hidden.example TXT x --wait 1m")(), "did not wait")
	})

	t.Run("the hidden primary offers its DS record", func(t *testing.T) {
		assert.NotContains(t, outputOf(c, "dnssec ds hidden.example")(), "without its keys")
	})

	t.Run("health has no problem", func(t *testing.T) {
		// Once a later change is overdue, so are those above.
		RunLines(t, c, "zone create late.test --ns ns.corp.example notify=127.0.0.1@9")
		WaitOutput(t, "late.test", outputOf(c, "zone propagation"))
		RunLines(t, c, "zone delete --force late.test")

		assert.NotContains(t, Run(t, c, "zone", "propagation"), ".example")
		WaitOutput(t, "OK: no problems", outputOf(c, "cluster health"))
	})

	t.Run("a restore skips no zone", func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "backup")
		Run(t, c, "backup", backup)

		assert.NotContains(t, Run(t, startServerAt(t, "192.0.2.3"), "restore", "--without-keys", backup), "192.0.2.8")
	})
}

func TestLocalStubIsNotTakenForTheInternet(t *testing.T) {
	SkipIfSigned(t, "signatures make no difference")
	t.Parallel()
	if !RunInNamespaces(t) {
		return
	}
	serveInternalResolver(t, "host.example. A 127.0.1.1", "host.example. A 10.0.0.1")
	c := startServerAt(t, "192.0.2.1", "zone create a.test --ns ns.a.test=192.0.2.1", "record add a.test ALIAS host.example.")

	t.Run("an ALIAS drops and reports a loopback address", func(t *testing.T) {
		WaitData(t, c.Nodes[0], "a.test.", dns.TypeA, "10.0.0.1")
		WaitOutput(t, "ignored a loopback address", outputOf(c, "cluster health"))

		assert.NotContains(t, Run(t, c, "zone", "dump", "a.test"), "127.0.1.1")
	})

	t.Run("a hidden top-level domain names the setting", func(t *testing.T) {
		assert.Contains(t, outputOf(c, "zone delegation a.test")(), "resolvers=ADDRESS")
	})
}
