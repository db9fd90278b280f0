package migration_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// parentRegistry is a separate cluster that serves the signed parent zone of example.org. Tests
// copy the child's CDS records to it.
type parentRegistry struct {
	*eidertest.Cluster
	t *testing.T
}

func startParentRegistry(t *testing.T) *parentRegistry {
	t.Helper()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	file := WriteFile(t, filepath.Join(t.TempDir(), "org"),
		"$ORIGIN org.\n$TTL 1\n@ SOA ns host 1 60 60 3600 1\n@ NS ns\nns A 127.0.0.1\nexample NS ns1.example\nns1.example A 127.0.0.1\n")
	Run(t, c, "zone", "load", "org="+file)
	Run(t, c, "zone", "set", "org", "dnssec=on")
	return &parentRegistry{c, t}
}

// ds returns the DS records of example.org.
func (r *parentRegistry) ds() []string { return sorted(r.Nodes[0].Data("example.org.", dns.TypeDS)) }

// setDS replaces the DS RRset unless ds is empty.
func (r *parentRegistry) setDS(ds []string) {
	r.t.Helper()
	if len(ds) > 0 && !slices.Equal(sorted(ds), r.ds()) {
		Run(r.t, r.Cluster, append([]string{"record", "set", "example.org", "--ttl", "1", "DS"}, ds...)...)
	}
}

func sorted(list []string) []string { return slices.Sorted(slices.Values(list)) }

// multiSignerStatus is the DNSSEC status of a zone that has other signers.
type multiSignerStatus struct {
	Waits string `json:"waits"`
	Keys  []struct {
		Other bool `json:"other"`
		Shown bool `json:"shown"`
	} `json:"keys"`
	Elsewhere *struct {
		Missing []uint16 `json:"missing"`
		Trusted bool     `json:"trusted"`
	} `json:"elsewhere"`
}

// A zone that BIND or Knot signs with private keys that cannot be exported is migrated by following
// `dnssec status`. Every response from either side validates.
func TestMigrateSignedZoneWithoutKeys(t *testing.T) {
	t.Parallel()
	for _, kind := range signingProviders {
		t.Run(kind.make.Name, func(t *testing.T) {
			t.Parallel()
			migrateWithoutKeys(t, kind)
		})
	}
}

func migrateWithoutKeys(t *testing.T, kind signingProviderKind) {
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	provider := startSigningProvider(t, kind)
	parent := startParentRegistry(t)
	var ds []string

	for _, k := range exampleDNSKEYs(provider.Addr) {
		if k.Flags&dns.SEP != 0 {
			d := k.ToDS(dns.SHA256)
			ds = append(ds, fmt.Sprintf("%d %d %d %s", d.KeyTag, d.Algorithm, d.DigestType, strings.ToUpper(d.Digest)))
		}
	}

	parent.setDS(ds)
	_, anchor := TrustAnchor(t, parent.Cluster, "org")
	balancer := startDNSBalancer(t, provider.Addr)
	stop := MonitorValidation(t,
		StartResolver(t, unbound, anchor, [2]string{"example.org", balancer.addr}, [2]string{"org", parent.Nodes[0].Query}))

	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	nodes := []string{c.Nodes[0].Query, c.Nodes[1].Query, c.Nodes[2].Query}

	at := func(addr string) string { return strings.Replace(addr, ":", "@", 1) }
	withShortPropagation := func(policy string) string { return strings.Replace(policy, "dnssec=on", "dnssec=on,propagation=1s", 1) }
	commands := manualCommands(t, "without keys:", "192.0.2.1", at(provider.Addr), "parent=auto", "parent="+at(parent.Nodes[0].Query))

	for _, command := range commands {
		command[len(command)-1] = withShortPropagation(command[len(command)-1])
		Run(t, c, command...)
	}

	Run(t, c, "dnssec", "check", "example.org") // kzonecheck rejects CNAMEs if a DNSKEY does not sign, whichever the signer

	var status multiSignerStatus
	until := func(what string, cond func() bool) {
		t.Helper()
		testenv.Until(t, what, func() bool {
			parent.setDS(c.Nodes[0].Data("example.org.", dns.TypeCDS))
			var list []multiSignerStatus
			if c.Nodes[0].Get("/v1/dnssec?zone=example.org", &list) != nil {
				return false
			}
			status = list[0]
			return cond()
		})
	}

	until("the status lists missing keys", func() bool {
		return status.Elsewhere != nil && len(status.Elsewhere.Missing) > 0 && status.Waits == "others"
	})
	out := Run(t, c, "dnssec", "status", "example.org")
	assert.Contains(t, out, "ask the other signers to publish the keys")
	assert.Contains(t, out, "do not direct resolvers")

	provider.publishKeys(t, Run(t, c, "dnssec", "ds", "example.org"))
	until("the cluster's keys are trusted", func() bool { return status.Elsewhere.Trusted })
	assert.Len(t, parent.ds(), 2)

	balancer.setServers(append(nodes, provider.Addr)...)
	testenv.Until(t, "both signers receive queries", func() bool {
		return balancer.answeredBy(nodes[2]) > 40 && balancer.answeredBy(provider.Addr) > 40
	})

	balancer.setServers(nodes...)
	Run(t, c, "zone", "set", "example.org", withShortPropagation("dnssec=on"))
	provider.Stop()

	until("the provider's keys are gone", func() bool {
		for _, key := range status.Keys {
			if key.Other && key.Shown {
				return false
			}
		}
		return status.Elsewhere == nil && status.Waits == ""
	})
	assert.Len(t, parent.ds(), 1)

	VerifyZone(t, c, "moved")
	baseline := balancer.answeredBy(nodes[0])
	testenv.Until(t, "more queries reach the cluster", func() bool { return balancer.answeredBy(nodes[0]) > baseline+20 })
	t.Logf("%d responses validated", stop())
}

// signingProvider is a server that signs example.org, accepts updates and does not export its keys.
type signingProvider struct{ *otherservers.Server }

// signingProviderKind configures a provider with one key and a DNSKEY RRset that accepts other
// keys.
type signingProviderKind struct {
	make  *otherservers.Make
	setup otherservers.Setup
	more  string // per-zone configuration
}

var signingProviders = []signingProviderKind{
	{otherservers.BIND, otherservers.Setup{
		Options: "  allow-transfer { 127.0.0.1; };\n  notify no;\n",
		Config:  "dnssec-policy own { dnskey-ttl 1; keys { csk lifetime unlimited algorithm ecdsap256sha256; }; };\n",
	}, "dnssec-policy own; allow-update { 127.0.0.1; }; "},
	{otherservers.Knot, otherservers.Setup{
		Config: "acl:\n  - id: customers\n    address: 127.0.0.1\n    action: [transfer, update]\n" +
			"policy:\n  - id: own\n    single-type-signing: on\n    dnskey-ttl: 1\n" +
			"    dnskey-management: incremental\n    delete-delay: 1d\n",
	}, "    dnssec-signing: on\n    dnssec-policy: own\n    acl: customers\n    zonefile-sync: -1\n"},
}

func startSigningProvider(t *testing.T, kind signingProviderKind) signingProvider {
	t.Helper()
	setup := kind.setup
	setup.Dir = t.TempDir()
	file := WriteFile(t, filepath.Join(setup.Dir, "example.org"), migrationZone)
	setup.Zones = []otherservers.Zone{{Apex: "example.org", File: file, More: kind.more}}
	server := kind.make.StartForTest(t, setup)
	testenv.Until(t, "the provider has signed the zone", func() bool { return exampleDNSKEYs(server.Addr) != nil })
	return signingProvider{server}
}

// publishKeys adds the keys that `dnssec ds` lists for other signers to the provider's DNSKEY
// RRset.
func (p signingProvider) publishKeys(t *testing.T, out string) {
	t.Helper()
	_, out, _ = strings.Cut(out, "; to be published")
	out, _, _ = strings.Cut(out, "; for the parent")
	m := new(dns.Msg).SetUpdate("example.org.")
	for line := range strings.Lines(out) {
		if rr, err := dns.NewRR(line); err == nil && rr != nil {
			rr.Header().Ttl = 1
			m.Insert([]dns.RR{rr})
		}
	}
	require.NotEmpty(t, m.Ns, "no DNSKEY for other signers in %q", out)
	r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, p.Addr)
	require.NoError(t, err, "the provider rejected the DNSKEY update")
	require.Equal(t, dns.RcodeSuccess, r.Rcode, "the provider rejected the DNSKEY update")
}
