package protocol_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Without its primary, a zone expires on every node and stays expired across a restart. It recovers
// when the primary returns, with any serial. A zone that was never transferred returns SERVFAIL.
func TestRacedSecondaryExpires(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t, "out.test", "never.test")
	p := StartPrimary(t, otherservers.BIND, c, 6, "out.test")
	primaryAddr := strings.Replace(p.Addr, ":", "@", 1) + "%out"
	Run(t, c, "zone", "create", "out.test", "primaries="+primaryAddr)
	Run(t, c, "zone", "create", "never.test", "primaries="+primaryAddr)

	query := func(n *eidertest.Node, zone string) (rcode int, ede bool) {
		r, err := n.Ask("udp", "www."+zone+".", dns.TypeA)
		if err != nil {
			return -1, false
		}
		for _, option := range r.IsEdns0().Option {
			e, ok := option.(*dns.EDNS0_EDE)
			ede = ede || (ok && e.InfoCode == dns.ExtendedErrorCodeInvalidData)
		}
		return r.Rcode, ede
	}

	p.WaitInSync(t, c, "out.test")
	for _, n := range c.Nodes {
		rcode, ede := query(n, "never.test")
		assert.Equal(t, dns.RcodeServerFailure, rcode, "zone that was never transferred")
		assert.True(t, ede, "extended error")
		rcode, _ = query(n, "out.test")
		assert.Equal(t, dns.RcodeSuccess, rcode, "transferred zone")
	}

	// The zone expires without its primary.
	p.Stop()
	for _, n := range c.Nodes {
		testenv.Until(t, "the zone has expired", func() bool {
			rcode, ede := query(n, "out.test")
			return rcode == dns.RcodeServerFailure && ede
		})

		lines, _ := TransferOf(n.Query, "out.test", "out.")
		assert.Empty(t, lines, "node %s transfers an expired zone", n.ID)
		assert.True(t, ZoneDetails(t, c, n, "out.test").Secondary.Expired, "node %s does not report the zone as expired", n.ID)
	}

	// It stays expired after a restart.
	c.Nodes[0].Kill()
	require.NoError(t, c.Nodes[0].Start())
	testenv.Until(t, "node 0 answers", func() bool { rcode, _ := query(c.Nodes[0], "zone.test"); return rcode == dns.RcodeSuccess })
	rcode, _ := query(c.Nodes[0], "out.test")
	assert.Equal(t, dns.RcodeServerFailure, rcode, "after a restart")

	// The primary returns with a lower serial.
	newZone := strings.Replace(fmt.Sprintf(ExternalZone, "out.test", 3600), " 100 ", " 50 ", 1) + "anew 60 A 192.0.2.50\n"
	require.NoError(t, os.WriteFile(filepath.Join(p.Dir, "out.test.zone"), []byte(newZone), 0o644))
	require.NoError(t, p.Restart())
	require.NoError(t, p.Await())
	p.WaitInSync(t, c, "out.test") // like BIND, accept the lower serial
	for _, n := range c.Nodes {
		WaitData(t, n, "anew.out.test.", dns.TypeA, "192.0.2.50")
	}
}

// `zone load --from-primary` imports a zone once, keeps its serial and makes it a primary zone.
func TestLoadFromPrimary(t *testing.T) {
	SkipIfSigned(t, "it compares serials with an external primary")
	t.Parallel()
	for _, m := range []*otherservers.Make{otherservers.Knot, otherservers.BIND} {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			c := StartSecondaryCluster(t, "out.test")
			p := StartPrimary(t, m, c, 3600, "out.test")
			primaryAddr := strings.Replace(p.Addr, ":", "@", 1)
			out := Run(t, c, "zone", "load", "out.test", "--from-primary", primaryAddr, "--key", "out")
			assert.Contains(t, out, "serial=100", "loaded")
			p.WaitInSync(t, c, "out.test")
			Run(t, c, "record", "add", "x.out.test", "60", "A", "192.0.2.1")
			for _, tt := range []struct {
				name, want string
				args       []string
			}{
				{"without its key", "the primary returned", []string{"out.test", "--from-primary", primaryAddr}},
				{"unknown zone", "none.test", []string{"none.test", "--from-primary", primaryAddr, "--key", "out"}},
				{"unknown key", "nokey", []string{"out.test", "--from-primary", primaryAddr, "--key", "nokey"}},
				{"primary is down", "refused", []string{"out.test", "--from-primary", "127.0.0.1@1"}},
			} {
				out, err := c.Run(append([]string{"zone", "load", "-c", c.Config}, tt.args...)...)
				require.Error(t, err, out)
				assert.Contains(t, out, tt.want, tt.name)
			}
		})
	}
}

// An import from a primary does not overwrite concurrent changes unless it is forced.
func TestLoadFromPrimaryOverChanges(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", "moved.test")
	edits := 0
	primary := &dns.Server{Addr: "127.0.0.1:0", Net: "tcp", Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		edits++
		Run(t, c, "record", "add", fmt.Sprintf("edit%d.moved.test", edits), "A", "192.0.2.9")
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		for _, text := range []string{"SOA ns. h. 100 60 60 600 60", "NS ns.", "SOA ns. h. 100 60 60 600 60"} {
			rr, _ := dns.NewRR("moved.test. 60 " + text)
			m.Answer = append(m.Answer, rr)
		}
		w.WriteMsg(m)
	})}
	load := []string{"zone", "load", "-c", c.Config, "moved.test", "--from-primary", resolvertest.Start(t, primary)}
	out, err := c.Run(load...)
	require.Error(t, err, out)
	assert.Contains(t, out, "it was changed in the meantime; nothing was done: load it again, or use --force")
	WaitData(t, c.Nodes[0], "edit1.moved.test.", dns.TypeA, "192.0.2.9")
	out, err = c.Run(append(load, "--force")...)
	require.NoError(t, err, out)
	assert.Contains(t, out, "serial=100", "with --force")
}
