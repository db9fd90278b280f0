package fairshare

import (
	"context"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// Origin is the source of a request. The zero value is a client without an address.
type Origin struct {
	Addr    netip.Addr
	IsProxy bool   // Addr is that of a proxy that has not named its client
	Browser string // identifies a browser in which the user of the request has signed in before; empty: a stranger

	// Peer is the other end of the connection, in the format of http.Request.RemoteAddr. It differs
	// from Addr if a proxy has named the client.
	Peer string
	// RuleAddr is the address that the prefixes of access rules must contain. If it is zero, none does.
	RuleAddr netip.Addr
}

// Network returns the key of the client's network, or "" for a proxy, which has many clients.
func (o Origin) Network() string {
	if o.IsProxy {
		return ""
	}
	return ratelimit.ClientNetwork(o.Addr).String()
}

type (
	originKey struct{}
	connKey   struct{}
)

// WithOrigin returns a context for OriginOf.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the origin of a request.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

// Conn is a connection that its listener may close to make room, unless it is busy.
type Conn interface{ SetBusy(bool) }

// WithConn returns a context for SetBusy.
func WithConn(ctx context.Context, c Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// SetBusy protects the connection of a request from eviction, or ends the protection. Only a limited
// number of requests may have it, and none of a stranger.
func SetBusy(ctx context.Context, isBusy bool) {
	if c, ok := ctx.Value(connKey{}).(Conn); ok {
		c.SetBusy(isBusy)
	}
}
