package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

type catalogConsumerStatus struct {
	Problem string   `json:"problem"`
	Members int      `json:"members"`
	Zones   int      `json:"zones"`
	Remove  int      `json:"to_remove"`
	Held    bool     `json:"held"`
	Clash   []string `json:"clash"`
}

// CatalogStatus returns the consumer status of the catalog cat.test from the first running node.
func CatalogStatus(t *testing.T, c *eidertest.Cluster) catalogConsumerStatus {
	t.Helper()
	var z struct {
		Catalog *catalogConsumerStatus `json:"catalog"`
	}
	n := c.Nodes[0]
	for i := 1; !n.Running(); i++ {
		n = c.Nodes[i]
	}
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "zone", "show", "--json", "-n", n.ID, "cat.test")), &z))
	require.NotNil(t, z.Catalog, "cat.test is not a consumer catalog")
	return *z.Catalog
}

// externalPrimary is a third-party primary. Updates and transfers use the TSIG key "out".
type externalPrimary struct {
	*otherservers.Server
	Addr string // host:port
	Dir  string
}

const ExternalZone = `$ORIGIN %[1]s.
@ 60 SOA ns.%[1]s. h.%[1]s. 100 1 1 %[2]d 1
@ 60 NS ns.%[1]s.
ns 60 A 192.0.2.53
www 60 A 192.0.2.80
`

// StartPrimary starts Knot or BIND as the primary of zones. It notifies the nodes of c.
func StartPrimary(t *testing.T, m *otherservers.Make, c *eidertest.Cluster, expire int, zones ...string) *externalPrimary {
	t.Helper()
	return StartPrimaryWith(t, m, c, expire, "", nil, zones...)
}

// StartPrimaryWith is StartPrimary with additional configuration, for the server and for each zone.
func StartPrimaryWith(
	t *testing.T, m *otherservers.Make, c *eidertest.Cluster, expire int, config string, zoneConfig map[string]string, zones ...string,
) *externalPrimary {
	t.Helper()
	s := otherservers.Setup{Dir: t.TempDir(), Keys: []otherservers.Key{{Name: "out", Secret: UpdateSecret}}}
	zoneOptions := "allow-update { key out; }; "
	if m == otherservers.Knot {
		s.Config = config + knotPrimaryConfig(c, s.Dir)
		zoneOptions = ""
	} else {
		s.Options = bindPrimaryOptions(c)
		s.Config = config
	}
	for _, z := range zones {
		require.NoError(t, os.WriteFile(filepath.Join(s.Dir, z+".zone"), fmt.Appendf(nil, ExternalZone, z, expire), 0o644))
		s.Zones = append(s.Zones, otherservers.Zone{Apex: z, File: z + ".zone", More: zoneOptions + zoneConfig[z]})
	}
	server := m.StartForTest(t, s)
	p := &externalPrimary{Server: server, Addr: server.Addr, Dir: s.Dir}
	testenv.Until(t, m.Name+" has its zone", func() bool {
		r, err := dns.Exchange(new(dns.Msg).SetQuestion(zones[0]+".", dns.TypeSOA), p.Addr)
		return err == nil && len(r.Answer) == 1
	})
	return p
}

// knotPrimaryConfig configures Knot to notify the nodes, and to allow updates and transfers with
// the key.
func knotPrimaryConfig(c *eidertest.Cluster, dir string) string {
	var b, ids strings.Builder
	b.WriteString("remote:\n")
	for _, n := range c.Nodes {
		fmt.Fprintf(&b, "  - id: n%s\n    address: %s\n    key: out\n", n.ID, strings.Replace(n.Query, ":", "@", 1))
		fmt.Fprintf(&ids, "n%s,", n.ID)
	}
	fmt.Fprintf(&b, "acl:\n  - id: out\n    key: out\n    action: [transfer, update]\ntemplate:\n"+
		"  - id: default\n    storage: %q\n    zonefile-sync: -1\n    zonefile-load: whole\n"+
		"    journal-content: changes\n    semantic-checks: off\n    acl: out\n    notify: [%s]\n",
		dir, strings.TrimSuffix(ids.String(), ","))
	return b.String()
}

// bindPrimaryOptions configures NOTIFY and transfers for BIND. Updates are allowed per zone.
func bindPrimaryOptions(c *eidertest.Cluster) string {
	var also strings.Builder
	for _, n := range c.Nodes {
		host, p, _ := net.SplitHostPort(n.Query)
		fmt.Fprintf(&also, "%s port %s key out; ", host, p)
	}
	return fmt.Sprintf("  allow-transfer { key out; };\n  notify explicit;\n  also-notify { %s};\n  notify-delay 0;\n", also.String())
}

// Update sends one signed UPDATE.
func (p *externalPrimary) Update(t *testing.T, zone string, fill func(m *dns.Msg)) {
	t.Helper()
	m := new(dns.Msg)
	m.SetUpdate(zone + ".")
	fill(m)
	m.SetTsig("out.", dns.HmacSHA256, 300, time.Now().Unix())
	client := dns.Client{Net: "tcp", TsigSecret: map[string]string{"out.": UpdateSecret}, Timeout: eidertest.Patience}
	r, _, err := client.Exchange(m, p.Addr)
	require.NoError(t, err, "update")
	require.Equal(t, dns.RcodeSuccess, r.Rcode, "update")
}

// TransferOf transfers a zone and returns its sorted records and its serial, or zero values on
// failure.
func TransferOf(addr, zone, key string) (lines []string, serial uint32) {
	m := new(dns.Msg)
	m.SetAxfr(zone + ".")
	tr := dns.Transfer{DialTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second}
	if key != "" {
		tr.TsigSecret = map[string]string{key: UpdateSecret}
		m.SetTsig(key, dns.HmacSHA256, 300, time.Now().Unix())
	}

	c, err := tr.In(m, addr)
	if err != nil {
		return nil, 0
	}
	for e := range c {
		if e.Error != nil {
			for range c {
			}
			return nil, 0
		}
		for _, r := range e.RR {
			if soa, ok := r.(*dns.SOA); ok {
				serial = soa.Serial
			}
			lines = append(lines, strings.ToLower(r.String()))
		}
	}

	slices.Sort(lines)
	return slices.Compact(lines), serial
}

func (p *externalPrimary) Transfer(zone string) ([]string, uint32) {
	return TransferOf(p.Addr, zone, "out.")
}

// StartSecondaryCluster starts three nodes that allow transfers of zones with the key "out".
func StartSecondaryCluster(t *testing.T, zones ...string) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", "out", "--secret", UpdateSecret)
	for _, z := range zones {
		Run(t, c, "acl", "add", "--zone", z, "--key", "out", "--allow", "transfer")
	}
	return c
}

type zoneShowJSON struct {
	Serial    uint32 `json:"serial"`
	Secondary *struct {
		Checked int64  `json:"checked"`
		Expired bool   `json:"expired"`
		Error   string `json:"error"`
	} `json:"secondary"`
}

func ZoneDetails(t *testing.T, c *eidertest.Cluster, n *eidertest.Node, zone string) (z zoneShowJSON) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "zone", "show", "--json", "-n", n.ID, zone)), &z))
	return z
}

// WaitInSync waits until every running node has the primary's serial, and compares the content.
func (p *externalPrimary) WaitInSync(t *testing.T, c *eidertest.Cluster, zone string) {
	t.Helper()
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		var got, want []string
		var a, b uint32
		if err := eidertest.Until("node "+n.ID+" is at the primary's serial", func() bool {
			want, b = p.Transfer(zone)
			got, a = TransferOf(n.Query, zone, "out.")
			return a == b && b != 0
		}); err != nil {
			t.Fatalf("%v: %d, the primary has %d\n%v", err, a, b, ZoneDetails(t, c, n, zone))
		}
		require.Equal(t, want, got, "node %s at serial %d differs from the primary", n.ID, a)
	}
}

// ChangeCatalog adds records to the catalog cat.test, or removes those prefixed with "-".
func (p *externalPrimary) ChangeCatalog(t *testing.T, lines ...string) {
	t.Helper()
	p.Update(t, "cat.test", func(m *dns.Msg) {
		for _, line := range lines {
			text, remove := strings.CutPrefix(line, "-")
			owner, rest, _ := strings.Cut(text, " ")
			rr, err := dns.NewRR(owner + ".cat.test. 0 " + rest)
			require.NoError(t, err)
			if remove {
				m.Remove([]dns.RR{rr})
			} else {
				m.Insert([]dns.RR{rr})
			}
		}
	})
}

// Signs reports whether the server has signed the NS records of a zone.
func (p *externalPrimary) Signs(zone string) bool {
	lines, _ := p.Transfer(zone)
	return strings.Contains(strings.Join(lines, "\n"), "\trrsig\tns ")
}
