package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// AddLeased adds a record with a lease through a node.
func AddLeased(t *testing.T, node *eidertest.Node, lease, record string) {
	t.Helper()
	var got []string
	testenv.Until(t, "the record is added", func() bool {
		var err error
		got, err = node.Lines("BEGIN expires="+lease, "ADD: "+record, "COMMIT")
		require.NoError(t, err)
		return !strings.HasPrefix(got[len(got)-1], "UNAVAILABLE")
	})
	require.Regexp(t, "^(OK|UNCHANGED)", got[len(got)-1], "node %s, %s: %q", node.ID, record, got)
}

// StartOwnKeysCluster starts n nodes. The keys "one" and "two" may update and transfer their own
// records in zone.test, and "all" the whole zone. Leases can be as short as a second.
func StartOwnKeysCluster(t *testing.T, n int) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, n, map[string]any{"secret_file": "secret.key", "limits": map[string]any{"update_lease_min": "1s"}})
	Run(t, c, "key", "init-secret")
	for key, flag := range map[string]string{"one": "--own", "two": "--own", "all": ""} {
		Run(t, c, "key", "add", key, "--secret", UpdateSecret)
		Run(t, c, strings.Fields("acl add --zone zone.test --allow update,transfer --key "+key+" "+flag)...)
	}
	Run(t, c, "cluster", "wait", "--all")
	return c
}

// KeyClient sends messages for zone.test that are signed with a key.
type KeyClient struct {
	T    *testing.T
	Node *eidertest.Node
	Key  string
}

// Exchange repeats m until it gets a response, and verifies its signature.
func (k KeyClient) Exchange(m *dns.Msg) (r *dns.Msg) {
	k.T.Helper()
	client := dns.Client{Timeout: eidertest.Patience / 4, TsigSecret: map[string]string{k.Key + ".": UpdateSecret}}
	var err error
	if eidertest.Until("a response", func() bool {
		r, _, err = client.Exchange(m.Copy().SetTsig(k.Key+".", dns.HmacSHA256, 300, time.Now().Unix()), k.Node.Query)
		return err == nil
	}) != nil || r.IsTsig() == nil {
		k.T.Fatalf("key %s: %v\n%v", k.Key, err, r)
	}
	return r
}

// Update sends lines such as "+a A 192.0.2.1", "-a A 192.0.2.1" or "-a" with an optional lease. It
// checks the response code and a part of the extended error, and returns the granted lease.
func (k KeyClient) Update(lease *dns.EDNS0_UL, rcode int, reason string, lines ...string) (granted *dns.EDNS0_UL) {
	k.T.Helper()
	m := new(dns.Msg).SetUpdate("zone.test.").SetEdns0(1232, false)
	if lease != nil {
		m.IsEdns0().Option = []dns.EDNS0{lease}
	}
	for _, line := range lines {
		if !strings.Contains(line, " ") {
			m.RemoveName([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: line[1:] + ".zone.test."}}})
			continue
		}
		rr, err := dns.NewRR("$ORIGIN zone.test.\n$TTL 300\n" + line[1:])
		require.NoError(k.T, err)
		if line[0] == '+' {
			m.Insert([]dns.RR{rr})
		} else {
			m.Remove([]dns.RR{rr})
		}
	}

	r := k.Exchange(m)
	text := ""
	for _, option := range r.IsEdns0().Option {
		switch o := option.(type) {
		case *dns.EDNS0_EDE:
			text = o.ExtraText
		case *dns.EDNS0_UL:
			granted = o
		}
	}

	hasExpectedText := strings.Contains(text, reason) && (reason != "" || text == "")
	if r.Rcode != rcode || !hasExpectedText {
		k.T.Fatalf("key %s, %q: got %s %q, want %s %q", k.Key, lines, dns.RcodeToString[r.Rcode], text, dns.RcodeToString[rcode], reason)
	}
	return granted
}

// Transfer returns the records of a transfer as relative name, type and, for addresses, rdata.
func (k KeyClient) Transfer(m *dns.Msg) string {
	k.T.Helper()
	client := dns.Client{Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{k.Key + ".": UpdateSecret}}
	r, _, err := client.Exchange(m.SetTsig(k.Key+".", dns.HmacSHA256, 300, time.Now().Unix()), k.Node.Query) // fits into one message
	require.NoError(k.T, err)
	var records []string
	for _, rr := range r.Answer {
		text := strings.TrimSuffix(rr.Header().Name, "zone.test.") + dns.TypeToString[rr.Header().Rrtype]
		if a, ok := rr.(*dns.A); ok {
			text += "=" + a.A.String()
		}
		records = append(records, text)
	}
	return strings.Join(records, " ")
}

const UpdateSecret = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

// StartUpdateCluster starts three nodes. The key "ddns" may update all of zone.test, and "acme" the
// TXT records under _acme-challenge.
func StartUpdateCluster(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	for _, args := range []string{
		"key init-secret",
		"key add ddns --secret " + UpdateSecret,
		"key add acme --algorithm hmac-sha512 -n 1",
		"acl add --zone zone.test --key ddns --allow update",
		"acl add --zone zone.test --key acme --allow update --name subtree:_acme-challenge.zone.test --type TXT -n 2",
	} {
		Run(t, c, strings.Fields(args)...)
	}
	return c
}

// WaitRules waits until every node has both rules.
func WaitRules(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	for _, n := range c.Nodes {
		testenv.Until(t, "both rules", func() bool {
			var rules []any
			return n.Get("/v1/rules", &rules) == nil && len(rules) == 2
		})
	}
}

// ListZone transfers zone.test and returns its serial and its sorted records without the SOA.
func ListZone(addr string, key string) (serial uint32, content string, err error) {
	m := new(dns.Msg)
	m.SetAxfr("zone.test.")
	tr := &dns.Transfer{DialTimeout: 2 * time.Second, ReadTimeout: 5 * time.Second}
	if key != "" {
		m.SetTsig(key+".", dns.HmacSHA256, 300, time.Now().Unix())
		tr.TsigSecret = map[string]string{key + ".": UpdateSecret}
	}
	envelopes, err := tr.In(m, addr)
	if err != nil {
		return 0, "", err
	}

	var records []string
	for e := range envelopes {
		if e.Error != nil {
			err = e.Error
			continue
		}

		for _, rr := range e.RR {
			if soa, ok := rr.(*dns.SOA); ok {
				serial = soa.Serial
				continue
			}
			records = append(records, strings.ToLower(strings.Join(strings.Fields(rr.String()), " ")))
		}
	}
	slices.Sort(records)
	return serial, strings.Join(records, "\n"), err
}
