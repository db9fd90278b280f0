package parent

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store/record"
)

// Delegation contains the records for a zone at one name server of its parent zone.
type Delegation struct {
	Server string // name of the server, or its address
	Err    error
	// NS contains the names of the name servers in lower case, with their glue addresses. It is
	// empty if the zone is not delegated.
	NS map[string][]netip.Addr
	DS [][]byte // sorted RDATA
	// DSTTL is the TTL of DS, or of its absence, in seconds; 0 if it is unknown.
	DSTTL uint32
	// IsFromChild reports that the server also has the zone itself, and has sent the NS records of that
	// zone. They do not show what the parent zone has.
	IsFromChild bool
}

// Delegations queries the given servers for the delegation of a zone, or else all name servers of
// the parent zone, whose apex it then returns. Unlike DS, it does not combine their responses.
func (a *Asker) Delegations(
	ctx context.Context, zone record.Name, servers []netip.AddrPort,
) (apex record.Name, out []Delegation, err error) {
	answer, find, err := a.findServers(ctx, zone, servers)
	if err != nil {
		return "", nil, err
	}
	out = make([]Delegation, len(find))
	var all sync.WaitGroup
	for i := range find {
		all.Go(func() {
			d := &out[i]
			d.Server = answer.Servers[i].Name
			var addrs []netip.AddrPort
			addrs, d.Err = find[i](ctx)
			if d.Err == nil {
				d.Err = d.query(ctx, zone, addrs)
			}
		})
	}
	all.Wait()
	return answer.Parent, out, nil
}

// query fills in the records, using the first address that responds.
func (d *Delegation) query(ctx context.Context, zone record.Name, addrs []netip.AddrPort) error {
	m := new(dns.Msg).SetQuestion(zone.String(), dns.TypeNS).SetEdns0(dns.DefaultMsgSize, false)
	m.RecursionDesired = false
	err := errors.New("no address found")
	for _, addr := range addrs[:min(len(addrs), maxAddresses)] {
		var reply *dns.Msg
		if reply, err = resolver.Exchange(ctx, "tcp", m, addr); err != nil {
			continue
		}
		if d.NS, err = parseReferral(reply, zone); err != nil {
			continue
		}
		d.IsFromChild = len(d.NS) > 0 && reply.Authoritative && len(reply.Answer) > 0

		if reply, err = resolver.Exchange(ctx, "tcp", newDSQuery(zone), addr); err != nil {
			continue
		}
		if d.DS, d.DSTTL, err = parseDS(reply, zone); err != nil {
			continue
		}

		// Such a server still answers the query for DS records from the parent zone.
		if d.IsFromChild && reply.Rcode == dns.RcodeNameError {
			d.NS = nil
			d.IsFromChild = false
		}
		return nil
	}
	return err
}

// parseReferral returns the name servers of a zone with their glue addresses. A server that also
// has the child zone sends the NS records of that zone as an answer, not as a referral.
func parseReferral(reply *dns.Msg, zone record.Name) (map[string][]netip.Addr, error) {
	if reply.Rcode != dns.RcodeSuccess && reply.Rcode != dns.RcodeNameError {
		return nil, fmt.Errorf("response code %s", dns.RcodeToString[reply.Rcode])
	}
	servers := map[string][]netip.Addr{}
	for _, rr := range append(reply.Answer, reply.Ns...) {
		if ns, ok := rr.(*dns.NS); ok && dns.CanonicalName(ns.Hdr.Name) == dns.CanonicalName(zone.String()) && len(servers) < maxServers {
			servers[dns.CanonicalName(ns.Ns)] = nil
		}
	}
	if len(servers) == 0 && !reply.Authoritative {
		return nil, errors.New("the server does not have the parent zone")
	}
	for _, rr := range reply.Extra {
		name := dns.CanonicalName(rr.Header().Name)
		if glue, ok := servers[name]; ok {
			servers[name] = append(glue, resolver.Addresses(&dns.Msg{Answer: []dns.RR{rr}})...)
		}
	}
	return servers, nil
}
