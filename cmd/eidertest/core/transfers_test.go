package core_test

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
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

// Knot or BIND changes a zone at random while the leader, which transfers it, is killed repeatedly.
// Every node follows the primary's content and serials through IXFR.
func TestSecondaryFollowsPrimary(t *testing.T) {
	t.Parallel()
	for _, m := range []*otherservers.Make{otherservers.Knot, otherservers.BIND} {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			c := StartSecondaryCluster(t, "out.test")
			p := StartPrimary(t, m, c, 3600, "out.test")
			Run(t, c, "zone", "create", "out.test", "primaries="+strings.Replace(p.Addr, ":", "@", 1)+"%out")
			p.WaitInSync(t, c, "out.test")

			rnd := rand.New(rand.NewPCG(1, uint64(len(m.Program))))
			for round := range 60 {
				p.Update(t, "out.test", func(m *dns.Msg) {
					for range 1 + rnd.IntN(5) {
						name := fmt.Sprintf("h%d.out.test.", rnd.IntN(12))
						rr, err := dns.NewRR([]string{
							name + " 60 A 192.0.2." + strconv.Itoa(rnd.IntN(9)),
							name + " 300 TXT \"" + strconv.Itoa(rnd.IntN(5)) + "\"",
							name + " 60 MX 5 www.out.test.",
						}[rnd.IntN(3)])

						require.NoError(t, err)
						switch rnd.IntN(4) {
						case 0:
							m.RemoveName([]dns.RR{rr})
						case 1:
							m.RemoveRRset([]dns.RR{rr})
						default:
							m.Insert([]dns.RR{rr})
						}
					}
				})

				if round%20 == 10 {
					leader := c.Nodes[LeaderIndex(t, c)]
					leader.Kill()
					p.Update(t, "out.test", func(m *dns.Msg) {
						rr, _ := dns.NewRR(fmt.Sprintf("k%d.out.test. 60 A 192.0.2.1", round))
						m.Insert([]dns.RR{rr})
					})

					p.WaitInSync(t, c, "out.test")
					require.NoError(t, leader.Start())
				}
				if round%6 == 0 {
					p.WaitInSync(t, c, "out.test")
				}
			}

			p.WaitInSync(t, c, "out.test")
			ixfr := 0
			for _, n := range c.Nodes {
				ixfr += MetricValue(t, n, `eider_secondary_transfers_total{by="ixfr"}`)
			}
			assert.NotZero(t, ixfr, "no IXFR was used")

			out, err := c.Run("record", "add", "-c", c.Config, "x.out.test", "60", "A", "192.0.2.1")
			require.Error(t, err, "direct change to a secondary zone")
			assert.Contains(t, out, "secondary zone")
		})
	}
}

// external-dns sends an UPDATE to one node and expects to see it in a signed AXFR from another. An
// AXFR without a key, or with an update-only key, is refused.
func TestTransferAfterUpdate(t *testing.T) {
	t.Parallel()
	c := StartUpdateCluster(t)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", "ddns", "--allow", "transfer")
	client := dns.Client{Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{"ddns.": UpdateSecret}}
	for i := range 40 {
		m := new(dns.Msg)
		m.SetUpdate("zone.test.")
		name := fmt.Sprintf("u%d.zone.test.", i)
		m.Insert([]dns.RR{&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: 1, Ttl: 60}, A: net.IPv4(10, 0, 0, byte(i))}})
		m.SetTsig("ddns.", dns.HmacSHA256, 300, time.Now().Unix())
		r, _, err := client.Exchange(m, c.Nodes[i%3].Query)
		require.NoError(t, err, "update %d", i)
		require.Zero(t, r.Rcode, "update %d", i)
		_, content, err := ListZone(c.Nodes[(i+1+i%2)%3].Query, "ddns")
		require.NoError(t, err)
		require.Contains(t, content, name)
	}
	for _, key := range []string{"", "acme"} {
		_, content, err := ListZone(c.Nodes[0].Query, key)
		assert.Error(t, err, "the transfer with key %q succeeded:\n%s", key, content)
	}
}
