package e2e

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// WaitData waits until a node answers exactly want for name and type, in any order.
func WaitData(t *testing.T, n *eidertest.Node, name string, qtype uint16, want ...string) {
	t.Helper()
	slices.Sort(want)
	var got []string
	err := eidertest.Until("the expected answer", func() bool {
		got = n.Data(name, qtype)
		slices.Sort(got)
		return slices.Equal(got, want)
	})
	if err != nil {
		t.Fatalf("node %s, %s %s: got %q, want %q", n.ID, name, dns.TypeToString[qtype], got, want)
	}
}

// ZoneSerial returns the serial that a node serves for a zone.
func ZoneSerial(t *testing.T, n *eidertest.Node, apex string) (serial uint32) {
	t.Helper()
	testenv.Until(t, "the node serves the SOA record", func() bool {
		r, err := n.Ask("udp", apex, dns.TypeSOA)
		if err != nil || len(r.Answer) != 1 {
			return false
		}
		serial = r.Answer[0].(*dns.SOA).Serial
		return true
	})
	return serial
}

// WaitRcode waits until all running nodes respond to an SOA query for zone with rcode.
func WaitRcode(t *testing.T, c *eidertest.Cluster, zone string, rcode int) {
	t.Helper()
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		got := -1
		err := eidertest.Until(zone+" at node "+n.ID, func() bool {
			r, err := n.Ask("udp", zone+".", dns.TypeSOA)
			if err != nil {
				return false
			}
			got = r.Rcode
			return r.Rcode == rcode && (rcode != dns.RcodeSuccess || len(r.Answer) == 1)
		})
		require.NoError(t, err, "%v: rcode %d, want %d", err, got, rcode)
	}
}

// ServedSerial returns the serial of a zone, or 0 if it is not served.
func ServedSerial(n *eidertest.Node, apex string) uint32 {
	if r, err := n.Ask("tcp", apex, dns.TypeSOA); err == nil && len(r.Answer) > 0 {
		return r.Answer[0].(*dns.SOA).Serial
	}
	return 0
}

// DialFrom connects a UDP socket to a node from the given source address. On Linux all of
// 127.0.0.0/8 is local, so tests can simulate clients in many prefixes.
func DialFrom(t *testing.T, n *eidertest.Node, address string) net.Conn {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(address)}}
	c, err := d.Dial("udp", n.Query)
	if err != nil {
		t.Skipf("needs %s: %v", address, err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// ExchangeOnce sends one query and returns the response, or nil if none arrives within d.
func ExchangeOnce(t *testing.T, c net.Conn, m *dns.Msg, d time.Duration) *dns.Msg {
	t.Helper()
	m.Id = dns.Id()
	conn := dns.Conn{Conn: c, UDPSize: 1232}
	require.NoError(t, conn.WriteMsg(m))
	require.NoError(t, c.SetReadDeadline(time.Now().Add(d)))
	for {
		r, err := conn.ReadMsg()
		var timeout net.Error
		switch {
		case errors.As(err, &timeout) && timeout.Timeout():
			return nil
		case err != nil:
			t.Fatal(err)
		case r.Id == m.Id:
			return r
		}
	}
}

// ExchangeUntilAnswered repeats a query until it gets a response.
func ExchangeUntilAnswered(t *testing.T, c net.Conn, m *dns.Msg) (r *dns.Msg) {
	t.Helper()
	testenv.Until(t, "a response", func() bool { r = ExchangeOnce(t, c, m, 5*time.Second); return r != nil })
	return r
}

func NewQuery(name string, cookie string) *dns.Msg {
	m := new(dns.Msg)
	m.SetQuestion(name, dns.TypeA)
	m.RecursionDesired = false
	m.SetEdns0(1232, false)
	if cookie != "" {
		m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_COOKIE{Code: dns.EDNS0COOKIE, Cookie: cookie})
	}
	return m
}

// FloodAttempts is the number of attempts per flood test. An overloaded host sometimes loses packets and
// leaders anyway; a node without flood protection loses them every time.
const FloodAttempts = 3

// FirstAnswer returns the RDATA of the first answer record, or "" if there is none.
func FirstAnswer(addr, name string, qtype uint16) string {
	m := new(dns.Msg)
	m.SetQuestion(dns.Fqdn(name), qtype)
	c := dns.Client{Timeout: time.Second}
	r, _, err := c.Exchange(m, addr)
	if err != nil || r.Rcode != 0 || len(r.Answer) == 0 {
		return ""
	}
	return strings.TrimPrefix(r.Answer[0].String(), r.Answer[0].Header().String())
}

// WaitAddressesFrom waits until every node returns these addresses to the client at from.
func WaitAddressesFrom(t *testing.T, c *eidertest.Cluster, from, name string, want ...string) {
	t.Helper()
	for _, node := range c.Nodes {
		testenv.Until(t, fmt.Sprintf("%s from %s is %q", name, from, want), func() bool {
			_, data := QueryFromClient(t, node, from, name, dns.TypeA)
			return slices.Equal(data, want)
		})
	}
}

const AutoZone = "100.51.198.in-addr.arpa"

// WaitPTR waits until the nodes return exactly these names for an address.
func WaitPTR(t *testing.T, nodes []*eidertest.Node, addr string, want ...string) {
	t.Helper()
	name, err := dns.ReverseAddr(addr)
	require.NoError(t, err)
	for _, node := range nodes {
		WaitData(t, node, name, dns.TypePTR, want...)
	}
}

// HasAddress returns a condition that a node serves address for name. An empty address means that
// the name or zone does not exist.
func HasAddress(name, address string) func(*eidertest.Node) bool {
	return func(n *eidertest.Node) bool {
		r, err := n.Ask("udp", name, dns.TypeA)
		if err != nil {
			return false
		}
		if address == "" {
			return r.Rcode != dns.RcodeSuccess
		}
		return len(r.Answer) == 1 && strings.HasSuffix(r.Answer[0].String(), address)
	}
}

// QueryFromClient queries a node from a loopback address with the given EDNS options. It returns
// the rcode and the sorted RDATA of the answer section.
func QueryFromClient(
	t *testing.T, node *eidertest.Node, from, name string, qtype uint16, options ...dns.EDNS0,
) (rcode string, data []string) {
	t.Helper()
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	if len(options) > 0 {
		m.SetEdns0(1232, false)
		m.IsEdns0().Option = options
	}
	client := dns.Client{Timeout: eidertest.Patience, Dialer: &net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(from)}}}
	r, _, err := client.Exchange(m, node.Query)
	require.NoError(t, err)
	for _, rr := range r.Answer {
		data = append(data, strings.TrimPrefix(rr.String(), rr.Header().String()))
	}
	slices.Sort(data)
	return dns.RcodeToString[r.Rcode], data
}

const OfficeIP, OutsideIP = "127.0.0.2", "127.0.0.1"
