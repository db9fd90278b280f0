package parent

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store/record"
)

// Keys queries other name servers that sign the zone for its DNSKEY records. It returns their
// sorted RDATA and their TTL in seconds. All servers must return the same records.
func Keys(ctx context.Context, zone record.Name, servers []netip.AddrPort) (dnskeys [][]byte, ttl uint32, err error) {
	sets := make([][][]byte, len(servers))
	ttls := make([]uint32, len(servers))
	errs := make([]error, len(servers))
	var all sync.WaitGroup
	for i, server := range servers {
		all.Go(func() {
			sets[i], ttls[i], errs[i] = queryKeys(ctx, zone, server)
			if errs[i] != nil {
				errs[i] = fmt.Errorf("%v: %w", server, errs[i])
			}
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, 0, fmt.Errorf("%w: %w", errDisagree, err)
	}
	for i := range sets {
		if !slices.EqualFunc(sets[0], sets[i], bytes.Equal) {
			return nil, 0, fmt.Errorf("%w: %v and %v have different DNSKEY records", errDisagree, servers[0], servers[i])
		}
	}
	return sets[0], slices.Max(ttls), nil
}

var errDisagree = errors.New("cannot determine the keys of the other servers that sign the zone")

func queryKeys(ctx context.Context, zone record.Name, server netip.AddrPort) (dnskeys [][]byte, ttl uint32, err error) {
	m := new(dns.Msg)
	m.SetQuestion(zone.String(), dns.TypeDNSKEY)
	m.RecursionDesired = false
	m.SetEdns0(dns.DefaultMsgSize, false)
	reply, err := resolver.Exchange(ctx, "tcp", m, server)
	switch {
	case err != nil:
		return nil, 0, err
	case reply.Rcode != dns.RcodeSuccess:
		return nil, 0, fmt.Errorf("response code %s", dns.RcodeToString[reply.Rcode])
	case !reply.Authoritative:
		return nil, 0, errors.New("the server does not have the zone")
	}
	for _, rr := range reply.Answer {
		k, ok := rr.(*dns.DNSKEY)
		if !ok || dns.CanonicalName(k.Hdr.Name) != dns.CanonicalName(zone.String()) {
			continue
		}
		key, err := base64.StdEncoding.DecodeString(k.PublicKey)
		if err != nil {
			return nil, 0, fmt.Errorf("invalid DNSKEY record: %w", err)
		}
		ttl = max(ttl, k.Hdr.Ttl)
		dnskeys = append(dnskeys, append([]byte{byte(k.Flags >> 8), byte(k.Flags), k.Protocol, k.Algorithm}, key...))
	}
	slices.SortFunc(dnskeys, slices.Compare[[]byte])
	return dnskeys, ttl, nil
}
