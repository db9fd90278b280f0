// Package resolver queries the recursive resolvers of this host.
//
// It does not cache answers, and does not follow referrals or aliases itself.
package resolver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"
)

// Timeout is the time limit for one server.
const Timeout = 5 * time.Second

// Servers is a list of resolvers that are tried in order. If it is empty, the current servers in
// /etc/resolv.conf are used. It is safe for concurrent use.
type Servers []netip.AddrPort

// Ask returns the first reply with NOERROR or NXDOMAIN for an absolute name. If all fail, it
// returns the error of the last resolver.
func (s Servers) Ask(ctx context.Context, name string, t uint16) (*dns.Msg, error) {
	return s.ask(ctx, new(dns.Msg).SetQuestion(name, t))
}

// AskUnvalidated is like Ask, but also gets records that fail DNSSEC validation. Use it only to diagnose.
func (s Servers) AskUnvalidated(ctx context.Context, name string, t uint16) (*dns.Msg, error) {
	m := new(dns.Msg).SetQuestion(name, t)
	m.CheckingDisabled = true
	return s.ask(ctx, m)
}

func (s Servers) ask(ctx context.Context, m *dns.Msg) (reply *dns.Msg, err error) {
	servers, err := s.orSystem()
	if err != nil {
		return nil, err
	}

	m.SetEdns0(dns.DefaultMsgSize, false)
	for _, server := range servers {
		if reply, err = Exchange(ctx, "udp", m, server); err != nil {
			continue
		}
		if reply.Rcode == dns.RcodeSuccess || reply.Rcode == dns.RcodeNameError {
			return reply, nil
		}
		err = fmt.Errorf("resolver %v returned %s", server, dns.RcodeToString[reply.Rcode])
	}
	return nil, err
}

func (s Servers) orSystem() (Servers, error) {
	if len(s) > 0 {
		return s, nil
	}
	conf, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	if err != nil {
		return nil, fmt.Errorf("cannot determine the resolvers of this host: %w", err)
	}
	for _, server := range conf.Servers {
		if addr, err := netip.ParseAddrPort(net.JoinHostPort(server, conf.Port)); err == nil {
			s = append(s, addr)
		}
	}
	if len(s) == 0 {
		return nil, errors.New("cannot determine the resolvers of this host: /etc/resolv.conf contains none")
	}
	return s, nil
}

// Exchange sends a query to one server, and repeats it over TCP if the reply is truncated. It
// returns an error if no valid reply arrives within Timeout.
func Exchange(ctx context.Context, network string, m *dns.Msg, to netip.AddrPort) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	c := dns.Client{Net: network, Timeout: Timeout}
	reply, _, err := c.ExchangeContext(ctx, m, to.String())
	if err == nil && reply.Truncated && network == "udp" {
		return Exchange(ctx, "tcp", m, to)
	}
	return reply, err
}

// Addresses returns all addresses in the answer section, regardless of their owners: resolvers only
// include those that the aliases lead to.
func Addresses(reply *dns.Msg) (out []netip.Addr) {
	for _, rr := range reply.Answer {
		var ip net.IP
		switch rr := rr.(type) {
		case *dns.A:
			ip = rr.A
		case *dns.AAAA:
			ip = rr.AAAA
		}
		if addr, ok := netip.AddrFromSlice(ip); ok {
			out = append(out, addr.Unmap())
		}
	}
	return out
}

// Owners returns the owner names in the answer section of a response.
func Owners(reply *dns.Msg) (names []string) {
	for _, rr := range reply.Answer {
		names = append(names, rr.Header().Name)
	}
	return names
}

// ErrLoopback reports the addresses that WithoutHostsFile has dropped.
var ErrLoopback = errors.New("ignored a loopback address from the resolver of the system, which may have read it from /etc/hosts; " +
	SetResolversAdvice)

// SetResolversAdvice is the remedy if the resolver of the system differs from the Internet.
const SetResolversAdvice = "name a recursive resolver with `eider config set resolvers=ADDRESS`"

// WithoutHostsFile drops the loopback addresses from a result of the system's resolvers, and then also
// returns ErrLoopback. A local stub answers from /etc/hosts, where the host's own name has such an address.
func (s Servers) WithoutHostsFile(addrs []netip.Addr) ([]netip.Addr, error) {
	if len(s) > 0 || !slices.ContainsFunc(addrs, netip.Addr.IsLoopback) {
		return addrs, nil
	}
	return slices.DeleteFunc(slices.Clone(addrs), netip.Addr.IsLoopback), ErrLoopback
}

// LookUp returns the addresses of an absolute name, without those of /etc/hosts. If the query for one
// family fails, it returns the other with the error. Without an error, an empty result means that the
// name has no address.
func (s Servers) LookUp(ctx context.Context, name string) (addrs []netip.Addr, firstErr error) {
	for _, t := range []uint16{dns.TypeA, dns.TypeAAAA} {
		reply, err := s.Ask(ctx, name, t)
		switch {
		case err != nil:
			firstErr = cmp.Or(firstErr, err)
		case isReferral(reply):
			firstErr = cmp.Or(firstErr, errors.New("the resolver does not offer recursion"))
		default:
			addrs = append(addrs, Addresses(reply)...)
		}
	}

	addrs, err := s.WithoutHostsFile(addrs)
	return addrs, cmp.Or(firstErr, err)
}

// isReferral reports whether a reply is neither an answer nor a negative response (RFC 2308 section 2.2).
func isReferral(reply *dns.Msg) bool {
	hasAuthority := func(t uint16) bool {
		return slices.ContainsFunc(reply.Ns, func(rr dns.RR) bool { return rr.Header().Rrtype == t })
	}
	isEmpty := reply.Rcode == dns.RcodeSuccess && len(reply.Answer) == 0
	return isEmpty && hasAuthority(dns.TypeNS) && !hasAuthority(dns.TypeSOA)
}
