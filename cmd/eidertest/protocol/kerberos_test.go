package protocol_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/access/gss/gsstest"
)

var dnsService = gsstest.Service{Principal: "DNS/ns1.zone.test@ZONE.TEST", Version: 2}

const (
	machineRule = "--zone zone.test --realm ZONE.TEST --name self --type A,AAAA"
	pc1, pc2    = "PC1$@ZONE.TEST", "PC2$@ZONE.TEST"
)

// startKerberosCluster starts nodes with the keytab of dnsService, and with rules for updates.
func startKerberosCluster(t *testing.T, nodes int, rules ...string) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, nodes, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	importServices(t, c, dnsService)
	for _, rule := range rules {
		Run(t, c, strings.Fields("acl add --allow update "+rule)...)
	}
	return c
}

func importServices(t *testing.T, c *eidertest.Cluster, services ...gsstest.Service) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keytab")
	require.NoError(t, os.WriteFile(path, gsstest.Keytab(t, services...), 0o600))
	return Run(t, c, "keytab", "import", path)
}

// negotiateTicket returns a client with a context. It retries during elections.
func negotiateTicket(t *testing.T, node *eidertest.Node, ticket gsstest.Ticket) (client *gsstest.Client, err error) {
	_ = eidertest.Until("a decision", func() bool {
		client = gsstest.New(t, ticket)
		err = client.Negotiate(node.Query)
		return err == nil || errors.Is(err, gsstest.ErrRefused)
	})
	return client, err
}

func negotiateAs(t *testing.T, node *eidertest.Node, principal string) *gsstest.Client {
	t.Helper()
	client, err := negotiateTicket(t, node, gsstest.Ticket{Service: dnsService, Client: principal})
	require.NoError(t, err)
	return client
}

// updateFromSteps parses steps such as "clear NAME; clear NAME A; add NAME A DATA; remove NAME A DATA".
func updateFromSteps(t *testing.T, zone, steps string) *dns.Msg {
	m := new(dns.Msg).SetUpdate(zone)
	for step := range strings.SplitSeq(steps, "; ") {
		words := strings.Fields(step)
		header := dns.RR_Header{Name: words[1] + "." + zone, Rrtype: dns.TypeANY, Class: dns.ClassANY}
		if words[0] == "clear" {
			if len(words) > 2 {
				header.Rrtype = dns.StringToType[words[2]]
			}
			m.Ns = append(m.Ns, &dns.ANY{Hdr: header})
			continue
		}
		rr, err := dns.NewRR(header.Name + " 60 " + strings.Join(words[2:], " "))
		require.NoError(t, err)
		if words[0] == "add" {
			m.Insert([]dns.RR{rr})
		} else {
			m.Remove([]dns.RR{rr})
		}
	}
	return m
}

func wantKerberosUpdate(t *testing.T, client *gsstest.Client, node *eidertest.Node, steps, want string) {
	t.Helper()
	got, err := client.Exchange(dns.Client{Net: "tcp"}, updateFromSteps(t, "zone.test.", steps), node.Query)
	require.NoError(t, err, "node %s, %s\n%s", node.ID, steps, node.Log())
	require.Equal(t, want, got, "node %s, %s\n%s", node.ID, steps, node.Log())
}

func TestRacedKerberosContextWorksAtEveryNode(t *testing.T) {
	t.Parallel()
	c := startKerberosCluster(t, 3, machineRule+" --own")
	leader := c.Nodes[LeaderIndex(t, c)]
	client := negotiateAs(t, leader, "pc1$@ZONE.TEST")
	for i, node := range c.Nodes {
		wantKerberosUpdate(t, client, node, fmt.Sprintf("clear pc1; add pc1 A 192.0.2.%d", i), "NOERROR")
	}
	replay := *client
	replay.KeyName = "other.test."
	err := replay.Negotiate(FollowerOf(t, c).Query)
	assert.ErrorIs(t, err, gsstest.ErrRefused, "a replayed token at another node")
	for _, node := range c.Nodes {
		node.Kill()
	}
	audit := filepath.Join(t.TempDir(), "audit")
	require.NoError(t, leader.Own(map[string]any{"audit_file": audit}))
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	wantKerberosUpdate(t, client, leader, "clear pc1; add pc1 A 192.0.2.9", "NOERROR")
	WaitOutput(t, "owner=principal:"+pc1, func() string { return Run(t, c, "record", "list", "pc1.zone.test") })
	WaitOutput(t, `"who":"principal `+pc1, func() string { text, _ := os.ReadFile(audit); return string(text) })
}

// Each cause is named by the log, and by the status if an operator can fix it.
func TestKerberosRefusals(t *testing.T) {
	t.Parallel()
	c := startKerberosCluster(t, 1, machineRule, "--zone zone.test --realm OTHER.TEST")
	node := c.Nodes[0]
	service := func(principal string, version uint8, keyType int32) gsstest.Service {
		return gsstest.Service{Principal: principal, Version: version, Type: keyType}
	}
	rotated := service(dnsService.Principal, 3, 0)
	alias := service("DNS/ns2.zone.test@ZONE.TEST", 2, 0)
	third := service("DNS/ns1.third.test@THIRD.TEST", 1, 0)
	rotated.Password = "new"
	importServices(t, c, third)
	for _, tt := range []struct {
		cause  string
		ticket gsstest.Ticket
	}{
		{"ticket_expired", gsstest.Ticket{Service: dnsService, Client: pc1, Valid: -time.Minute}},
		{"realm", gsstest.Ticket{Service: dnsService, Client: "PC1$@OTHER.TEST"}},
		{"service_name", gsstest.Ticket{Service: alias, Client: pc1}},
		{"key_version", gsstest.Ticket{Service: rotated, Client: pc1}},
		{"encryption_type", gsstest.Ticket{Service: service(dnsService.Principal, 2, gsstest.RC4), Client: pc1}},
		{"clock", gsstest.Ticket{Service: dnsService, Client: pc1, Ahead: 6 * time.Minute}},
		{"no_rule", gsstest.Ticket{Service: third, Client: "alice@THIRD.TEST"}},
	} {
		_, err := negotiateTicket(t, node, tt.ticket)
		assert.ErrorIs(t, err, gsstest.ErrRefused, "%s: the negotiation returned %v, want ErrRefused", tt.cause, err)
		WaitOutput(t, "cause="+tt.cause, node.Log)
	}
	for _, cause := range []string{"realm", "service_name", "key_version", "encryption_type", "clock", "no_rule"} {
		WaitOutput(t, "("+cause+", last attempt", func() string { out, _ := c.Run("cluster", "health", "-c", c.Config); return out })
	}
	importServices(t, c, rotated, alias)
	for _, s := range []gsstest.Service{dnsService, rotated, alias} {
		_, err := negotiateTicket(t, node, gsstest.Ticket{Service: s, Client: pc1})
		require.NoError(t, err)
	}

	client := negotiateAs(t, node, pc1)
	replay := *client
	assert.ErrorIs(t, replay.Negotiate(node.Query), gsstest.ErrRefused, "a replayed token was not refused")
	WaitOutput(t, "cause=replay", node.Log)
	thief := gsstest.New(t, gsstest.Ticket{Service: dnsService, Client: pc2})
	thief.KeyName = client.KeyName
	assert.ErrorIs(t, thief.Negotiate(node.Query), gsstest.ErrRefused, "a valid context was replaced")
	wantKerberosUpdate(t, thief, node, "add pc1 A 192.0.2.1", "BADSIG")
	client.Ahead = time.Hour
	wantKerberosUpdate(t, client, node, "add pc1 A 192.0.2.1", "BADTIME")
	client.Ahead = 0
	wantKerberosUpdate(t, client, node, "add pc1 A 192.0.2.1", "NOERROR")

	short, err := negotiateTicket(t, node, gsstest.Ticket{Service: rotated, Client: pc1, Valid: 10 * time.Second})
	require.NoError(t, err)
	WaitOutput(t, "BADKEY", func() string {
		rcode, _ := short.Exchange(dns.Client{}, updateFromSteps(t, "zone.test.", "add pc1 A 192.0.2.1"), node.Query)
		return rcode
	})

	other, err := negotiateTicket(t, node, gsstest.Ticket{Service: rotated, Client: pc1})
	require.NoError(t, err)
	backup := filepath.Join(t.TempDir(), "backup")
	Run(t, c, "backup", backup)
	Run(t, c, "keytab", "remove", dnsService.Principal, "--kvno", "2")
	wantKerberosUpdate(t, client, node, "add pc1 A 192.0.2.2", "BADKEY")
	importServices(t, c, service("DNS/later.zone.test@ZONE.TEST", 1, 0))
	Run(t, c, "restore", "--exact", "--yes", backup)
	out := Run(t, c, "keytab", "list")
	assert.NotContains(t, out, "later", "after an exact restore")
	assert.Equal(t, 2, strings.Count(out, dnsService.Principal), "after an exact restore")
	wantKerberosUpdate(t, client, node, "add pc1 A 192.0.2.2", "BADKEY")
	wantKerberosUpdate(t, other, node, "add pc1 A 192.0.2.3", "NOERROR")
	WaitData(t, node, "pc1.zone.test.", dns.TypeA, "192.0.2.1", "192.0.2.3")
}

func TestMachinesUpdateOnlyTheirNames(t *testing.T) {
	t.Parallel()
	c := startKerberosCluster(t, 1, machineRule, "--zone zone.test --principal host/*@ZONE.TEST --name subtree:lab.zone.test")
	node := c.Nodes[0]
	WantLines(t, node, "ADD: pc2.zone.test A 192.0.2.2", "ADD: pc2.zone.test TXT note")
	for _, tt := range []struct{ principal, steps, want string }{
		{pc1, "clear pc1; add pc1 A 192.0.2.1", "NOERROR"},
		{"host/pc1.zone.test@ZONE.TEST", "add pc1 AAAA ::1", "NOERROR"},
		{pc1, "clear pc1", "NOERROR"},
		{pc1, "add pc1 TXT x", "REFUSED"},
		{pc1, "add pc1 A 192.0.2.1; add pc2 A 192.0.2.1", "REFUSED"},
		{pc1, "clear pc2", "REFUSED"},
		{pc1, "add a.pc1 A 192.0.2.1", "REFUSED"},
		{pc1, "add a.lab A 192.0.2.1", "REFUSED"},
		{"host/pc1.zone.test@ZONE.TEST", "add a.lab A 192.0.2.1", "NOERROR"},
		{"pc1@ZONE.TEST", "add pc1 A 192.0.2.1", "REFUSED"},
		{"HTTP/pc1.zone.test@ZONE.TEST", "add pc1 A 192.0.2.1", "REFUSED"},
		{pc2, "clear pc2; add pc2 A 192.0.2.3", "REFUSED"}, // it would remove the TXT record
	} {
		wantKerberosUpdate(t, negotiateAs(t, node, tt.principal), node, tt.steps, tt.want)
	}
	WaitOutput(t, pc2+": the update removes", func() string { out, _ := c.Run("cluster", "health", "-c", c.Config); return out })
	WaitData(t, node, "pc1.zone.test.", dns.TypeA)
	WaitData(t, node, "pc1.zone.test.", dns.TypeAAAA)
	WaitData(t, node, "pc2.zone.test.", dns.TypeA, "192.0.2.2")
}

func TestPrincipalsAreFoundByTheirNames(t *testing.T) {
	t.Parallel()
	const principal = "Jürgen M@ZONE.TEST"
	c := startKerberosCluster(t, 1, "--zone zone.test --realm ZONE.TEST --own")
	Run(t, c, "owner", "set", "principal:"+principal, "www.zone.test")
	wantKerberosUpdate(t, negotiateAs(t, c.Nodes[0], principal), c.Nodes[0], "add www A 192.0.2.1", "NOERROR")
	for _, by := range []string{principal, "principal:" + principal} {
		out := Run(t, c, "changes", "--by", by)
		assert.Contains(t, out, "owner=principal:J%C3%BCrgen%20M@ZONE.TEST", "--by %s", by)
	}
}

func TestMachinesOwnTheirRecordsAndExpire(t *testing.T) {
	t.Parallel()
	c := startKerberosCluster(t, 1, machineRule+" --own --expires 2s",
		"--zone zone.test --principal DC1$@ZONE.TEST --own --shared", "--zone zone.test --principal DC2$@ZONE.TEST --own --shared")
	node := c.Nodes[0]
	wantKerberosUpdate(t, negotiateAs(t, node, "WWW$@ZONE.TEST"), node, "clear www; add www A 192.0.2.1", "REFUSED")
	WaitOutput(t, "eider owner set --force 'principal:WWW$@ZONE.TEST'", func() string {
		out, _ := c.Run("cluster", "health", "-c", c.Config)
		return out
	})
	for _, name := range []string{"dc1", "dc2"} {
		steps := fmt.Sprintf("add %s A 192.0.2.1; add _ldap._tcp SRV 0 100 389 %[1]s.zone.test.", name)
		wantKerberosUpdate(t, negotiateAs(t, node, name+"$@ZONE.TEST"), node, steps, "NOERROR")
	}
	wantKerberosUpdate(t, negotiateAs(t, node, pc1), node, "add pc1 A 192.0.2.1", "NOERROR")
	WaitData(t, node, "pc1.zone.test.", dns.TypeA)
	WaitData(t, node, "dc1.zone.test.", dns.TypeA, "192.0.2.1")
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WaitData(t, node, "_ldap._tcp.zone.test.", dns.TypeSRV, "0 100 389 dc1.zone.test.", "0 100 389 dc2.zone.test.")
}

func TestMachinesWriteOnlyTheirPTRRecords(t *testing.T) {
	t.Parallel()
	const zone, rule = "0.0.127.in-addr.arpa.", "--zone 0.0.127.in-addr.arpa --name self --type PTR --own "
	const pc3 = "PC3$@ZONE.TEST"
	c := startKerberosCluster(t, 1, rule+"--realm ZONE.TEST", rule+"--principal "+pc2+" --replace-ptr")
	node := c.Nodes[0]
	Run(t, c, "zone", "create", zone)

	tests := []struct{ rule, principal, network, steps, want, name, target string }{
		{
			rule:      "its own name",
			principal: pc1,
			network:   "tcp",
			steps:     "clear 1 PTR; add 1 PTR PC1.zone.test.",
			want:      "NOERROR",
			name:      "1",
			target:    "PC1.zone.test.",
		},
		{
			rule:      "again",
			principal: pc1,
			network:   "udp",
			steps:     "clear 1; add 1 PTR pc1.zone.test.",
			want:      "NOERROR",
			name:      "1",
			target:    "pc1.zone.test.",
		},
		{
			rule:      "any address",
			principal: pc1,
			network:   "udp",
			steps:     "add 2 PTR pc1.zone.test.",
			want:      "NOERROR",
			name:      "2",
			target:    "pc1.zone.test.",
		},
		{rule: "no other target", principal: pc1, network: "tcp", steps: "add 3 PTR pc2.zone.test.", want: "REFUSED", name: "3"},
		{rule: "no wildcard", principal: pc1, network: "tcp", steps: "add * PTR pc1.zone.test.", want: "REFUSED", name: "3"},
		{rule: "no other type", principal: pc1, network: "tcp", steps: "add 3 TXT x", want: "REFUSED", name: "3"},
		{
			rule:      "replacing needs the option",
			principal: pc3,
			network:   "tcp",
			steps:     "clear 1 PTR; add 1 PTR pc3.zone.test.",
			want:      "REFUSED",
			name:      "1",
			target:    "pc1.zone.test.",
		},
		{
			rule:      "so does removing",
			principal: pc3,
			network:   "tcp",
			steps:     "remove 1 PTR pc1.zone.test.",
			want:      "REFUSED",
			name:      "1",
			target:    "pc1.zone.test.",
		},
		{
			rule:      "replacing needs TCP",
			principal: pc2,
			network:   "udp",
			steps:     "clear 1 PTR; add 1 PTR pc2.zone.test.",
			want:      "REFUSED",
			name:      "1",
			target:    "pc1.zone.test.",
		},
		{
			rule:      "replacing needs the address",
			principal: pc2,
			network:   "tcp",
			steps:     "clear 2 PTR; add 2 PTR pc2.zone.test.",
			want:      "REFUSED",
			name:      "2",
			target:    "pc1.zone.test.",
		},
		{
			rule:      "replacing needs its own name",
			principal: pc2,
			network:   "tcp",
			steps:     "clear 1 PTR; add 1 PTR pc3.zone.test.",
			want:      "REFUSED",
			name:      "1",
			target:    "pc1.zone.test.",
		},
		{
			rule:      "the new holder replaces it",
			principal: pc2,
			network:   "tcp",
			steps:     "clear 1 PTR; add 1 PTR pc2.zone.test.",
			want:      "NOERROR",
			name:      "1",
			target:    "pc2.zone.test.",
		},
		{
			rule:      "and refreshes it",
			principal: pc2,
			network:   "tcp",
			steps:     "add 1 PTR pc2.zone.test.",
			want:      "NOERROR",
			name:      "1",
			target:    "pc2.zone.test.",
		},
		{
			rule:      "the previous one cannot remove it",
			principal: pc1,
			network:   "tcp",
			steps:     "clear 1 PTR",
			want:      "REFUSED",
			name:      "1",
			target:    "pc2.zone.test.",
		},
		{rule: "it removes its own", principal: pc1, network: "tcp", steps: "clear 2 PTR", want: "NOERROR", name: "2"},
	}

	for _, tt := range tests {
		if tt.principal == pc3 { // a comment must not prevent the later replacement
			Run(t, c, "record", "comment", "1."+zone, "PTR", tt.rule)
		}
		client := dns.Client{Net: tt.network}
		got, err := negotiateAs(t, node, tt.principal).Exchange(client, updateFromSteps(t, zone, tt.steps), node.Query)
		target := strings.Join(node.Data(tt.name+"."+zone, dns.TypePTR), " ")
		assert.NoError(t, err, tt.rule)
		assert.Equal(t, tt.want, got, tt.rule)
		assert.Equal(t, tt.target, target, tt.rule)
	}
	WaitOutput(t, "owner=principal:"+pc2, func() string { return Run(t, c, "record", "list", "1."+zone) })
}

func TestKeytabAPI(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	admin := APIClient{T: t, Node: node, Token: APIToken(t, c, "admin", "admin")}
	negotiateOverUDP := func() *dns.Msg {
		client := gsstest.New(t, gsstest.Ticket{Service: dnsService, Client: pc1})
		reply, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(client.Query(), node.Query)
		require.NoError(t, err)
		return reply
	}

	body := func(file []byte) string { return `{"keytab":"` + base64.StdEncoding.EncodeToString(file) + `"}` }
	wantResponse := func(method, path, body string, status int, text string) {
		t.Helper()
		got, response, _ := admin.DoWithRetry(method, "/eider/v1/keytabs"+path, body)
		assert.Equal(t, status, got, "%s %s", method, path)
		assert.Contains(t, response, text, "%s %s", method, path)
	}

	assert.Equal(t, dns.RcodeRefused, negotiateOverUDP().Rcode, "without a keytab, TKEY is an ordinary type")
	if !eidertest.Signed() {
		wantResponse("POST", "", body(gsstest.Keytab(t, dnsService)), http.StatusUnprocessableEntity, "init-secret")
	}

	// A keytab is imported and replaced.
	Run(t, c, "key", "init-secret")
	changed := dnsService
	changed.Password = "other"
	wantResponse("POST", "", body([]byte("text")), http.StatusUnprocessableEntity, "not a keytab")
	wantResponse("POST", "", body(gsstest.Keytab(t, dnsService)), http.StatusOK, `"outcome":"added"`)
	wantResponse("POST", "", body(gsstest.Keytab(t, dnsService)), http.StatusOK, `"outcome":"unchanged"`)
	wantResponse("POST", "", body(gsstest.Keytab(t, changed)), http.StatusOK, `"outcome":"replaced"`)
	wantResponse("GET", "", "", http.StatusOK, `"kvno":2,"encryption_types":["aes256-cts-hmac-sha1-96"],"usable":true`)
	assert.True(t, negotiateOverUDP().Truncated, "a negotiation needs TCP")

	// It is removed.
	wantResponse("POST", "/remove", `{"principal":"`+dnsService.Principal+`","kvno":1}`, http.StatusNotFound, "key version 1")
	wantResponse("POST", "/remove", `{"principal":"`+dnsService.Principal+`"}`, http.StatusOK, "index")
	wantResponse("GET", "", "", http.StatusOK, "[]")
}
