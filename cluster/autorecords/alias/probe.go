package alias

import (
	"context"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store/record"
)

// EachExternal calls fn for each target that the leader sends to its resolvers, with the name in
// these queries. fn must not call the Follower.
func (f *Follower) EachExternal(fn func(name record.Name, isFailing bool)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.targets {
		if t.externalName != "" && !t.denied {
			fn(t.externalName, t.err != nil && !t.isPartial) // Probe would succeed here, too
		}
	}
}

// Probe reports whether the resolvers of this node return an address for a name. It works on every
// node, and changes nothing.
func (f *Follower) Probe(ctx context.Context, name record.Name) bool {
	servers := f.options.Resolvers()
	found := make(chan bool, len(addressTypes))
	for _, t := range addressTypes {
		go func() {
			reply, err := servers.Ask(ctx, name.String(), uint16(t))
			var addrs []netip.Addr
			if err == nil {
				addrs, _ = servers.WithoutHostsFile(resolver.Addresses(reply))
			}
			found <- len(addrs) > 0
		}()
	}

	for range addressTypes {
		select {
		case hasAddress := <-found:
			if hasAddress {
				return true
			}
		case <-ctx.Done(): // a query that was sent does not end with ctx
			return false
		}
	}
	return false
}
