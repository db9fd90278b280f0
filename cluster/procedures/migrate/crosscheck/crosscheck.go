// Package crosscheck has the addresses and queries with which commands compare a cluster with another server.
package crosscheck

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/questions"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// DefaultRate is a light load for any nameserver, in queries per second.
const DefaultRate = 5000

// PrimaryAddress returns the address at which a primary answers plain queries.
func PrimaryAddress(p secondary.Primary) string {
	if p.TLS {
		return netip.AddrPortFrom(p.Addr.Addr(), 53).String()
	}
	return p.Addr.String()
}

// NodeAddress returns the address at which the connected node answers queries.
func NodeAddress(ctx context.Context, node *client.Client) (string, error) {
	st, err := node.Status(ctx)
	if err != nil {
		return "", err
	}

	for _, text := range st.QueryAddrs {
		at, err := netip.ParseAddrPort(text)
		if err != nil {
			continue
		}
		if !at.Addr().IsUnspecified() {
			return text, nil
		}

		// The node listens on all addresses. Use the host of the connection, or loopback for a Unix socket.
		host := map[bool]string{true: "127.0.0.1", false: "::1"}[at.Addr().Is4()]
		if network, addr := client.SplitAddr(node.Addr()); network != "unix" {
			if h, _, err := net.SplitHostPort(addr); err == nil {
				host = h
			}
		}
		return net.JoinHostPort(host, fmt.Sprint(at.Port())), nil
	}
	return "", errors.New("the node does not answer queries")
}

// IsNode reports whether a node of the cluster is known to answer the queries that this host sends to an address.
func IsNode(ctx context.Context, node *client.Client, address string) bool {
	target, err := netip.ParseAddrPort(address)
	if err != nil {
		return false
	}
	if own, _ := NodeAddress(ctx, node); own == address { // a witness has none
		return true
	}

	status, _ := node.Cluster(ctx) // without it, nothing is known
	network, _ := client.SplitAddr(node.Addr())
	for i := range status.Nodes {
		n := &status.Nodes[i]
		isOnThisHost := network == "unix" && n.ID == status.Responder
		if slices.ContainsFunc(n.QueryAddrs, func(listener string) bool { return receives(listener, target, isOnThisHost) }) {
			return true
		}
	}
	return false
}

// receives reports whether a listener is known to get the packets that this host sends to target.
func receives(listener string, target netip.AddrPort, isOnThisHost bool) bool {
	at, err := netip.ParseAddrPort(listener)
	switch {
	case err != nil || at.Port() != target.Port():
		return false
	case !isOnThisHost:
		return at == target && !target.Addr().IsLoopback()
	case !at.Addr().IsUnspecified() || (at.Addr().Is4() && target.Addr().Is6()):
		return at == target
	}
	return target.Addr().IsLoopback() || CommonSourceAddress(target.String()) == target.Addr()
}

// CommonSourceAddress returns a local address from which both servers can be queried, so that both
// apply the same view. It returns the zero Addr if there is none.
func CommonSourceAddress(servers ...string) (from netip.Addr) {
	for _, at := range servers {
		// Dialing UDP sends nothing, but makes the system choose a source address.
		conn, err := net.Dial("udp", at)
		if err != nil {
			return netip.Addr{}
		}
		own := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
		_ = conn.Close()
		switch {
		case from.IsValid() && from.Is4() != own.Is4():
			return netip.Addr{}
		case !from.IsValid() || from.IsLoopback(): // a non-loopback address also reaches the local host
			from = own
		}
	}
	return from
}

// ExchangeUDPThenTCP sends a query over UDP, and over TCP if there is no complete response. timeout is for TCP.
func ExchangeUDPThenTCP(ctx context.Context, m *dns.Msg, addr string, timeout time.Duration) (r *dns.Msg, err error) {
	r, _, err = (&dns.Client{Timeout: time.Second}).ExchangeContext(ctx, m, addr)
	if err != nil || r.Truncated {
		r, _, err = (&dns.Client{Net: "tcp", Timeout: timeout}).ExchangeContext(ctx, m, addr)
	}
	return r, err
}

// QueryType returns the type of the records that clients get from a stored one, for questions.Zone.
func QueryType(t record.Type, data []byte) uint16 {
	switch {
	case t == secondary.TypePowerDNSAlias:
		return uint16(record.TypeAlias)
	case t == secondary.TypePowerDNSLUA && len(data) >= 2:
		return binary.BigEndian.Uint16(data)
	case t == record.TypeView:
		inner, ok := record.SplitInView(data)
		if ok && (!inner.Type.Meta() || inner.Type.IsAddressSource()) {
			return uint16(inner.Type)
		}
	}
	return uint16(t)
}

// ClusterQuestions generates queries from the given zones of the cluster, or from all.
func ClusterQuestions(node *client.Client, zones []record.Name) compare.Source {
	return func(ctx context.Context, put func(compare.Question) error) error {
		if len(zones) == 0 {
			_, err := node.Zones(ctx, func(z client.ZoneInfo) error {
				apex, err := record.ParseName(z.Zone)
				zones = append(zones, apex)
				return err
			})
			if err != nil {
				return err
			}
		}

		zone := questions.Zone{Put: put}
		for _, apex := range zones {
			_, err := node.Records(ctx, client.Filter{Zone: apex}, func(r history.Record) error {
				return putListed(&zone, apex, r)
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// putListed generates the queries for a record that a node has listed.
func putListed(zone *questions.Zone, apex record.Name, r history.Record) error {
	withoutView := r.Name[:strings.LastIndexByte(r.Name, '.')+1] // as in www.example.org.@office
	owner, err := record.ParseName(withoutView)
	if err != nil {
		return err
	}

	t, _ := zonefile.ParseType(r.Type)
	var data []byte
	switch {
	case r.Type == record.NothingText:
		t = record.TypeView
	case t == secondary.TypePowerDNSLUA:
		data, _ = zonefile.ParseRData(t, r.RData) // the node has formatted it
	}
	return zone.Record(apex, owner, QueryType(t, data))
}

// TransferQuestions generates queries from a zone that the old server transfers.
func TransferQuestions(old *secondary.Client, apex record.Name) compare.Source {
	return func(ctx context.Context, put func(compare.Question) error) error {
		content, err := old.AXFR(ctx, apex)
		if err != nil {
			return fmt.Errorf("zone transfer of %s: %w; use --zone or --zone-file instead", apex, err)
		}
		return PutContent(content, put)
	}
}

// PutContent generates the queries for the records of a zone.
func PutContent(content *draft.Content, put func(compare.Question) error) error {
	zone := questions.Zone{Put: put}
	for set := range content.RRsets() {
		for _, data := range set.Data {
			if err := zone.Record(content.Apex(), set.Name, QueryType(set.Type, data)); err != nil {
				return err
			}
		}
	}
	return nil
}
