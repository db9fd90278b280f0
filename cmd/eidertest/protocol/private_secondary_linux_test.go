package protocol_test

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// The text of connect makes each server answer the clients of the rules, and no others: not even the nodes,
// which still learn its serial.
func TestConnectedSecondaryKeepsAZonePrivate(t *testing.T) {
	t.Parallel()
	RequireServers(t, otherservers.NSD, otherservers.Knot, otherservers.BIND)
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "key add vpn",
		"zone create corp.test --ns ns.example.net.", "acl add --zone corp.test --prefix 127.0.9.0/24,fd00::/8 --allow query",
		"zone create keys.test --ns ns.example.net.", "acl add --zone keys.test --key vpn --allow query")
	zones := []string{"corp.test.", "keys.test."}

	ports, err := eidertest.FreePorts(3)
	require.NoError(t, err)
	var servers []*otherservers.Server
	for i, name := range []string{"nsd", "knot", "bind"} {
		s := otherservers.Setup{Dir: t.TempDir(), Port: ports[i]}
		if name == "knot" {
			s.Config = fmt.Sprintf("template:\n  - id: default\n    storage: %q\n", s.Dir)
		}

		for _, zone := range zones {
			key := name + "-" + strings.TrimSuffix(zone, ".")
			text := Connect(t, c, name, zone, "--address", fmt.Sprint("127.0.0.1@", ports[i]), "--credential", key)
			s.Config += strings.ReplaceAll(text, "/var/lib/nsd", s.Dir)
		}
		servers = append(servers, otherservers.Named(name).StartForTest(t, s))
	}
	for _, zone := range zones {
		Run(t, c, "record", "set", zone, "TXT", "secret", "--wait", "2m")
	}

	for _, tt := range []struct {
		rule, from, zone string
		answers          int
	}{
		{rule: "a client of the rule", from: "127.0.9.1", zone: "corp.test.", answers: 1},
		{rule: "another client", from: "127.0.8.1", zone: "corp.test."},
		{rule: "the address of the nodes", from: "127.0.0.1", zone: "corp.test."},
		{rule: "a zone that only a key may query", from: "127.0.9.1", zone: "keys.test."},
	} {
		dialer := net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(tt.from)}}
		client := dns.Client{Dialer: &dialer, Timeout: time.Minute}
		for _, s := range servers {
			m, _, err := client.Exchange(new(dns.Msg).SetQuestion(tt.zone, dns.TypeTXT), s.Addr)
			require.NoError(t, err, "%s at %s", tt.rule, s.Name)
			assert.Len(t, m.Answer, tt.answers, "%s at %s", tt.rule, s.Name)
		}
	}
}
