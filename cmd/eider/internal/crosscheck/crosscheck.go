// Package crosscheck has the addresses and queries with which commands compare a cluster with another server.
package crosscheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/nameserver/compare"
	"github.com/eider-dns/eider/nameserver/compare/questions"
	"github.com/eider-dns/eider/nameserver/secondary"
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
				owner, err := record.ParseName(r.Owner)
				if err != nil {
					return err
				}
				t, _ := zonefile.ParseType(r.Type)
				return zone.Record(apex, owner, uint16(t))
			})
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// TransferQuestions generates queries from a zone that the old server transfers.
func TransferQuestions(old *secondary.Client, apex record.Name) compare.Source {
	return func(ctx context.Context, put func(compare.Question) error) error {
		content, err := old.AXFR(ctx, apex)
		if err != nil {
			return fmt.Errorf("zone transfer of %s: %w; use --zone or --zone-file instead", apex, err)
		}

		zone := questions.Zone{Put: put}
		for set := range content.RRsets() {
			if err := zone.Record(apex, set.Owner, uint16(set.Type)); err != nil {
				return err
			}
		}
		return nil
	}
}
