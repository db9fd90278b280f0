package poolcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// maxResponse is the maximum number of bytes that are read from a response, including the
	// header.
	maxResponse = 16 << 10
	// maxProbeTime is the maximum duration of a probe. TCP retransmits a lost first packet after
	// one second, and again after three.
	maxProbeTime = 3 * time.Second
)

// Dialer opens a TCP connection.
type Dialer func(ctx context.Context, to netip.AddrPort) (net.Conn, error)

// Dial is the default Dialer. It uses neither a resolver nor a proxy.
func Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", to.String())

	// The system returns the same errors if this node has no route, and if a router on the way has none.
	isUnreachable := errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTDOWN)
	if isUnreachable && shouldReach(sourceFor(to), to.Addr()) {
		return nil, fmt.Errorf("%w: %w", syscall.EHOSTUNREACH, err)
	}
	return conn, err
}

// sourceFor returns the address from which this node connects to another, or the zero Addr if it has
// no route. It sends no packet.
func sourceFor(to netip.AddrPort) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr()
}

// shouldReach reports whether a source address is expected to reach a target. A default route proves
// little: hosts without IPv6 and their containers often have one, with a link-local or private source.
func shouldReach(source, target netip.Addr) bool {
	if !source.IsValid() || source.IsLinkLocalUnicast() {
		return false
	}
	return !isPrivate(source) || isPrivate(target)
}

func isPrivate(addr netip.Addr) bool { return findRange(privateRanges, addr.Unmap()) != nil }

// Prober probes addresses that its Policy allows.
type Prober struct {
	Policy *TargetPolicy
	Dial   Dialer
	Node   string // ID of the node, for the logs of web servers
	// Resolve returns the addresses of the host name in a redirect; nil: redirects to other host
	// names fail.
	Resolve func(ctx context.Context, name string) ([]netip.Addr, error)
}

// Outcome is the result of a probe. No data of the response is kept.
type Outcome uint8

// Results of a probe. localFailure, forbidden and lookupFailed say nothing about the address. Nodes
// exchange these numbers, so they must not change.
const (
	notProbed    Outcome = iota // no probe yet
	healthy                     // the address is healthy
	refused                     // connection refused
	timedOut                    // no response in time
	noRoute                     // no route to the address
	closedEarly                 // the connection was closed early
	tlsFailed                   // the TLS handshake failed
	notHTTP                     // the response is not HTTP, or its header is too long
	badStatus                   // unexpected HTTP status
	textMissing                 // the response does not contain the expected text
	localFailure                // this node has no network for the address, or no free sockets
	forbidden                   // the [TargetPolicy] of this node does not allow the address
	badRedirect                 // a redirect that cannot be followed; the address is unhealthy
	lookupFailed                // the resolvers did not answer for the host of a redirect
	outcomeCount                // number of outcomes
)

var outcomeTexts = [outcomeCount]string{
	notProbed:    "not probed yet",
	healthy:      "up",
	refused:      "connection refused",
	timedOut:     "no response in time",
	noRoute:      "no route to host",
	closedEarly:  "the connection was closed before a response",
	tlsFailed:    "TLS handshake failed",
	notHTTP:      "the response is not HTTP, or its header is longer than 16 KiB",
	badStatus:    "unexpected HTTP status",
	textMissing:  "the first 16 KiB of the response do not contain the expected text",
	localFailure: "not probed: this node has no network for the address, or no free sockets",
	forbidden:    "not probed: check_allow of this node does not allow it",
	badRedirect:  "redirected to a name without addresses, or to an address that check_allow does not allow",
	lookupFailed: "not probed: the resolvers of this node failed to look up the host of a redirect",
}

func (o Outcome) String() string {
	if o < outcomeCount {
		return outcomeTexts[o]
	}
	return fmt.Sprintf("outcome %d of a newer release", uint8(o))
}

// health reports whether the address is healthy. conclusive is false if the outcome does not tell.
func (o Outcome) health() (isHealthy, conclusive bool) {
	return o == healthy, (o > notProbed && o < localFailure) || o == badRedirect
}

// connect opens all connections of this package. It asks the policy about the exact address
// immediately before.
func (p *Prober) connect(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	shouldProbe, err := p.Policy.ShouldProbe(to)
	if err != nil {
		return nil, err
	}
	if !shouldProbe {
		return nil, fmt.Errorf("%v: %w: it is a documentation address", to, ErrForbidden)
	}
	return p.Dial(ctx, to)
}

// Probe probes an address once. The timeout is maxProbeTime, but at most half of the probe
// interval.
func (p *Prober) Probe(ctx context.Context, a netip.Addr, c *record.Check) Outcome {
	ctx, cancel := context.WithTimeout(ctx, min(maxProbeTime, c.Every()/2))
	defer cancel()
	if c.Kind != record.CheckTCP {
		return p.probeHTTP(ctx, a, c)
	}
	conn, err := p.connect(ctx, netip.AddrPortFrom(a, c.Port))
	if err != nil {
		return connectOutcome(err)
	}
	conn.Close()
	return healthy
}

// connectOutcome returns the outcome for a failed connection.
func connectOutcome(err error) Outcome {
	switch {
	case errors.Is(err, ErrForbidden):
		return forbidden
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	case isTimeout(err), errors.Is(err, syscall.ETIMEDOUT):
		return timedOut
	case errors.Is(err, syscall.EHOSTUNREACH):
		return noRoute
	case errors.Is(err, syscall.ECONNRESET):
		return closedEarly
	}
	return localFailure // ENETUNREACH without IPv6, EMFILE, EADDRNOTAVAIL, or a local firewall
}

// readOutcome returns the outcome for an unreadable response. It drops the error, since errors of
// net/http contain data of the response.
func readOutcome(err error) Outcome {
	switch {
	case isTimeout(err):
		return timedOut
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return closedEarly
	}
	return notHTTP
}

// isTimeout reports whether err is a timeout.
func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}
