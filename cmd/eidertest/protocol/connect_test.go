package protocol_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Each secondary gets the texts for two zones. Only NOTIFY can bring it the change in time.
// Knot DNS adds no signatures, although it signs its other zones.
func TestConnectedSecondariesFollowChanges(t *testing.T) {
	t.Parallel()
	RequireServers(t, otherservers.NSD, otherservers.Knot, otherservers.BIND)
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	zones := []string{"plain.test.", `a\"b\;c'd#e{f.test.`}
	for _, zone := range zones {
		Run(t, c, "zone", "create", zone, "--ns", "ns.example.net.")
		Run(t, c, "record", "set", zone, "SOA", "ns.example.net. admin.example.net. 100 86400 3600 1209600 60")
	}

	ports, err := eidertest.FreePorts(3)
	require.NoError(t, err)
	var servers []*otherservers.Server
	for i, name := range []string{"nsd", "knot", "bind"} {
		s := otherservers.Setup{Dir: t.TempDir(), Port: ports[i]}
		if name == "bind" {
			s.Options = "dnssec-policy default;\n"
		}
		if name == "knot" {
			s.Config = fmt.Sprintf("template:\n  - id: default\n    storage: %q\n    dnssec-signing: on\n", s.Dir)
		}

		for _, zone := range zones {
			text := Connect(t, c, name, zone, "--address", fmt.Sprint("127.0.0.1@", ports[i]))
			s.Config += strings.ReplaceAll(text, "/var/lib/nsd", s.Dir)
		}
		servers = append(servers, otherservers.Named(name).StartForTest(t, s))
	}

	for _, text := range []string{"first", "second"} {
		for _, zone := range zones {
			Run(t, c, "record", "set", zone, "TXT", text)
			for _, s := range servers {
				testenv.Until(t, fmt.Sprintf("%s serves %q in %s", s.Name, text, zone), func() bool {
					m, err := dns.Exchange(new(dns.Msg).SetQuestion(zone, dns.TypeTXT).SetEdns0(1232, true), s.Addr)
					return err == nil && len(m.Answer) == 1 && m.Answer[0].(*dns.TXT).Txt[0] == text
				})
			}
		}
	}
}

func TestConnectedKeysAreRefusedElsewhere(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	const challenge, service = "_acme-challenge.app.zone.test. TXT x", "a.app.zone.test. A 192.0.2.1"
	records := []string{
		challenge, service, "_acme-challenge.other.zone.test. TXT x", "x._acme-challenge.app.zone.test. TXT x",
		"_acme-challenge.app.zone.test. MX 0 .", "other.zone.test. A 192.0.2.1", "b.app.zone.test. NS ns.example.net.",
	}

	for client, allowed := range map[string]string{
		"certbot": challenge, "lego": challenge, "cert-manager": challenge, "external-dns": service,
		"bind": "", "knot": "", "nsd": "",
	} {
		args := []string{client, "--credential", client, "app.zone.test"}
		if allowed == "" {
			args = []string{client, "--credential", client, "zone.test", "--address", "127.0.0.1@9"}
		}
		secret := regexp.MustCompile(`[A-Za-z0-9+/]{43}=`).FindString(Connect(t, c, args...))
		sender := dns.Client{Net: "tcp", Timeout: time.Minute, TsigSecret: map[string]string{client + ".": secret}}

		for _, text := range records {
			rr, err := dns.NewRR(strings.Replace(text, "TXT x", "TXT "+client, 1))
			require.NoError(t, err)
			m := new(dns.Msg).SetUpdate("zone.test.")
			m.Insert([]dns.RR{rr})
			got, _, err := sender.Exchange(m.SetTsig(client+".", dns.HmacSHA256, 300, time.Now().Unix()), c.Nodes[0].Query)
			require.NoError(t, err)
			want := dns.RcodeRefused
			if text == allowed {
				want = dns.RcodeSuccess
			}
			assert.Equal(t, want, got.Rcode, "%s adds %s", client, text)
		}
	}
}

// Secondaries for all zones get current and new zones with their changes, but no private ones.
func TestSecondariesForAllZones(t *testing.T) {
	t.Parallel()
	RequireServers(t, otherservers.Knot, otherservers.BIND)
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "zone create old.test --ns ns.example.net.", "zone create private.test --ns ns.example.net.",
		"acl add --zone private.test --prefix 127.0.0.0/8 --allow query")

	ports, err := eidertest.FreePorts(2)
	require.NoError(t, err)
	var servers []*otherservers.Server
	for i, name := range []string{"knot", "bind"} {
		s := otherservers.Setup{Dir: t.TempDir(), Port: ports[i]}
		s.Config = Connect(t, c, name, "--all-zones", "--address", fmt.Sprint("127.0.0.1@", ports[i]))
		s.Config = strings.Replace(s.Config, "    dnssec-signing:", fmt.Sprintf("    storage: %q\n    dnssec-signing:", s.Dir), 1)
		servers = append(servers, otherservers.Named(name).StartForTest(t, s))
	}

	// Changes of an old and of a new zone arrive.
	Run(t, c, "zone", "create", "new.test", "--ns", "ns.example.net.")
	for _, zone := range []string{"old.test.", "new.test."} {
		Run(t, c, "record", "set", zone, "TXT", "changed", "--wait", "2m")
		for _, s := range servers {
			m, err := dns.Exchange(new(dns.Msg).SetQuestion(zone, dns.TypeTXT), s.Addr)
			require.NoError(t, err, "after --wait, %s lacks the change of %s", s.Name, zone)
			assert.Len(t, m.Answer, 1, "after --wait, %s lacks the change of %s", s.Name, zone)
		}
	}

	for _, s := range servers {
		m, err := dns.Exchange(new(dns.Msg).SetQuestion("private.test.", dns.TypeSOA), s.Addr)
		require.NoError(t, err, "%s serves the private zone", s.Name)
		assert.Empty(t, m.Answer, "%s serves the private zone", s.Name)
	}

	Run(t, c, "zone", "set", "old.test", "notify=off")
	WantTexts(t, Run(t, c, "connect", "nsd", "--all-zones", "--address", "127.0.0.1@9"), "notify=off or only:", "ignores it: old.test.;")
}
