package parent

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store/record"
)

// queryDS queries a name server for the DS records of a zone, using the first address that
// responds. It returns their sorted RDATA, and the TTL of the records or the negative response. The
// query uses TCP, so that the response, which may complete a key rollover, cannot be spoofed.
func queryDS(ctx context.Context, zone record.Name, addrs []netip.AddrPort) (ds [][]byte, ttl uint32, err error) {
	m := newDSQuery(zone)
	err = errors.New("no address found")
	for _, addr := range addrs[:min(len(addrs), maxAddresses)] {
		var reply *dns.Msg
		if reply, err = resolver.Exchange(ctx, "tcp", m, addr); err != nil {
			continue
		}
		if ds, ttl, err = parseDS(reply, zone); err == nil {
			return ds, ttl, nil
		}
	}
	return nil, 0, err
}

func newDSQuery(zone record.Name) *dns.Msg {
	m := new(dns.Msg).SetQuestion(zone.String(), dns.TypeDS).SetEdns0(dns.DefaultMsgSize, false)
	m.RecursionDesired = false
	return m
}

// parseDS parses an authoritative response with DS records or without any.
func parseDS(reply *dns.Msg, zone record.Name) (ds [][]byte, ttl uint32, err error) {
	switch {
	case reply.Rcode != dns.RcodeSuccess && reply.Rcode != dns.RcodeNameError:
		return nil, 0, fmt.Errorf("response code %s", dns.RcodeToString[reply.Rcode])
	case !reply.Authoritative:
		return nil, 0, errors.New("the server does not have the parent zone")
	}

	for _, rr := range reply.Answer {
		d, ok := rr.(*dns.DS)
		if !ok || dns.CanonicalName(d.Hdr.Name) != dns.CanonicalName(zone.String()) {
			continue
		}

		digest, err := hex.DecodeString(d.Digest)
		if err != nil {
			return nil, 0, fmt.Errorf("invalid DS record: %w", err)
		}
		ttl = max(ttl, d.Hdr.Ttl)
		ds = append(ds, append([]byte{byte(d.KeyTag >> 8), byte(d.KeyTag), d.Algorithm, d.DigestType}, digest...))
	}

	if len(ds) > 0 {
		slices.SortFunc(ds, slices.Compare[[]byte])
		return ds, ttl, nil
	}
	// Without DS records, the SOA record determines for how long that is cached (RFC 2308 section 5).
	for _, rr := range reply.Ns {
		if soa, ok := rr.(*dns.SOA); ok {
			if dns.CanonicalName(soa.Hdr.Name) == dns.CanonicalName(zone.String()) {
				return nil, 0, errors.New("the server has only the zone itself, not the parent zone")
			}
			ttl = max(ttl, min(soa.Hdr.Ttl, soa.Minttl))
		}
	}
	return nil, ttl, nil
}

// addresses returns the addresses of a name server, starting with IPv4.
func (a *Asker) addresses(ctx context.Context, name string) (out []netip.AddrPort, err error) {
	port := a.Port
	if port == 0 {
		port = 53
	}
	for _, t := range []uint16{dns.TypeA, dns.TypeAAAA} {
		reply, failed := resolver.Servers(a.Resolvers).Ask(ctx, name, t)
		if failed != nil {
			err = failed
			continue
		}
		for _, addr := range resolver.Addresses(reply) {
			out = append(out, netip.AddrPortFrom(addr, port))
		}
	}
	if len(out) > 0 {
		return out, nil
	}
	return nil, err
}
