package protocol_test

import (
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/access/gss/gsstest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A query that a context signs gets a signed response at every node, with the rights of an unsigned query.
func TestKerberosContextSignsQueries(t *testing.T) {
	t.Parallel()
	c := startKerberosCluster(t, 3, machineRule)
	RunLines(t, c, "key add shared", "zone create closed.test", "acl add --zone closed.test --realm ZONE.TEST --allow update",
		"acl add --zone closed.test --key shared --allow query", "acl add --zone zone.test --prefix 127.0.0.0/8 --allow transfer")
	client := negotiateAs(t, c.Nodes[0], pc1)
	RequireSameStores(t, c)
	want := func(client *gsstest.Client, node int, network, name string, qtype uint16, want string) {
		t.Helper()
		got, err := client.Exchange(dns.Client{Net: network}, new(dns.Msg).SetQuestion(name, qtype), c.Nodes[node].Query)
		assert.NoError(t, err, "node %d, %s over %s", node, name, network)
		assert.Equal(t, want, got, "node %d, %s over %s", node, name, network)
	}
	for node := range c.Nodes {
		want(client, node, "udp", "zone.test.", dns.TypeSOA, "NOERROR")
		want(client, node, "tcp", "pc1.zone.test.", dns.TypeA, "NXDOMAIN")
		want(client, node, "tcp", "closed.test.", dns.TypeSOA, "REFUSED")
	}
	want(client, 1, "tcp", "zone.test.", dns.TypeAXFR, "REFUSED") // signed, so that the sequence numbers have no gap
	want(client, 1, "tcp", "none.test.", dns.TypeAXFR, "REFUSED")
	wantKerberosUpdate(t, client, c.Nodes[1], "add pc1 A 192.0.2.1", "NOERROR")
	want(client, 1, "udp", "pc1.zone.test.", dns.TypeA, "NOERROR")

	namesake := gsstest.New(t, gsstest.Ticket{Service: dnsService, Client: pc2})
	namesake.KeyName = "shared."
	want(namesake, 0, "tcp", "zone.test.", dns.TypeSOA, "BADKEY")
	testenv.Until(t, "a context with the name of the key", func() bool {
		namesake = gsstest.New(t, gsstest.Ticket{Service: dnsService, Client: pc2})
		namesake.KeyName = "shared."
		return namesake.Negotiate(c.Nodes[0].Query) == nil
	})
	want(namesake, 0, "tcp", "closed.test.", dns.TypeSOA, "REFUSED") // it is not the TSIG key with that name
	namesake.KeyName = client.KeyName
	want(namesake, 0, "tcp", "zone.test.", dns.TypeSOA, "BADSIG")
	client.Ahead = time.Hour
	want(client, 0, "tcp", "zone.test.", dns.TypeSOA, "BADTIME")
	client.Ahead = 0
	Run(t, c, "keytab", "remove", dnsService.Principal, "--kvno", "2")
	RequireSameStores(t, c)
	want(client, 0, "tcp", "zone.test.", dns.TypeSOA, "BADKEY")
}
