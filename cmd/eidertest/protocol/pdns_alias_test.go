package protocol_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// PowerDNS transfers ALIAS and LUA records with private types. `zone load` converts the ALIAS. For
// a secondary zone, the log and the status list the names without addresses.
func TestPowerDNSComputedRecords(t *testing.T) {
	t.Parallel()
	zone := []string{
		"pdns.test. 60 IN SOA ns.pdns.test. admin.pdns.test. 1 3600 600 86400 60",
		"pdns.test. 60 IN NS ns.pdns.test.",
		`pdns.test. 60 IN TYPE65401 \# 15 03777777047a6f6e65047465737400`,    // www.zone.test.
		`lua.pdns.test. 60 IN TYPE65402 \# 14 00010b6966706f7274757028 2929`, // A "ifportup())"
		"ns.pdns.test. 60 IN A 192.0.2.53",
	}
	primary := &dns.Server{Addr: "127.0.0.1:0", Net: "tcp", Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		lines := zone[:1]
		if q.Question[0].Qtype != dns.TypeSOA {
			lines = append(append([]string{}, zone...), zone[0])
		}
		for _, line := range lines {
			rr, err := dns.NewRR(line)
			if !assert.NoError(t, err) {
				return
			}
			m.Answer = append(m.Answer, rr)
		}
		_ = w.WriteMsg(m) // the client may have disconnected
	})}
	at := strings.Replace(resolvertest.Start(t, primary), ":", "@", 1)

	c := StartCluster(t, 1, nil)
	out := Run(t, c, "zone", "load", "pdns.test", "--from-primary", at)
	assert.Contains(t, out, "lua.pdns.test. has no A from its LUA record")
	assert.NotContains(t, out, "ALIAS")
	WaitData(t, c.Nodes[0], "pdns.test.", dns.TypeA, "192.0.2.80")

	// Another load keeps the records that a transfer cannot have.
	RunLines(t, c, "view set lab 10.0.0.0/8", "record add app.pdns.test POOL 192.0.2.20", "record add in.pdns.test@lab A 10.0.0.1")
	Run(t, c, "zone", "load", "pdns.test", "--from-primary", at)
	assert.Regexp(t, `(?s)ALIAS.*POOL.*10\.0\.0\.1`, Run(t, c, "zone", "dump", "pdns.test"))
	Run(t, c, "zone", "delete", "pdns.test")

	Run(t, c, "zone", "create", "pdns.test", "primaries="+at)
	testenv.Until(t, "cluster status names the ALIAS", func() bool {
		out, _ := c.Run("cluster", "status")
		return strings.Contains(out, "zone pdns.test.: pdns.test. has no address, since PowerDNS sends its ALIAS to www.zone.test. "+
			"as TYPE65401; set outgoing-axfr-expand-alias=yes there")
	})
	assert.True(t, Logs(c.Nodes[0], "name without address in a transferred zone"), "the log does not mention the name without an address")
}
