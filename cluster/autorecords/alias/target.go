package alias

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store/record"
)

// target is the state of a target. It is guarded by Follower.mu.
type target struct {
	addressHistory
	name         record.Name
	audience     record.Audience // the clients that get its addresses
	denied       bool            // the audience may not query the zone of the target
	externalName record.Name     // the name that is sent to resolvers; empty for a target in a zone of this cluster
	querying     bool            // a query is running
	hasNewResult bool            // a query has ended since the last updateTarget
	nextQuery    time.Time       // time of the next query
	isPartial    bool            // the last query has found addresses, even if it has an error
	isWithdrawn  bool            // its last addresses must not be kept, such as those of /etc/hosts
	emptyResults int             // the number of consecutive queries that the resolvers have answered without an address
	err          error           // error of the last query
	failingSince time.Time       // time of the first failure; zero without one

	hadTypes    map[record.Type]bool // the address types that it or its names have had during this term
	failedTypes []record.Type        // those whose last query has failed, if that is the only error
}

// isDown reports whether the names with this target lose their addresses, instead of keeping them.
func (t *target) isDown() bool { return t.denied || (t.isWithdrawn && len(t.addresses) == 0) }

// isHarmless reports whether the last query has found addresses, and has only failed for a type that
// neither the target nor its names have had.
func (t *target) isHarmless() bool { return len(t.failedTypes) == 1 && !t.hadTypes[t.failedTypes[0]] }

var errLoop = errors.New("its ALIAS records form a loop")

// setLocal sets the addresses from zones of this cluster.
func (t *target) setLocal(now time.Time, l *lookupResult) {
	t.denied = false
	switch {
	case l.isLoop:
		t.withdraw()
		t.setError(now, errLoop)
	case len(l.addresses) > 0:
		t.addresses = withinLimit(sorted(l.addresses))
		t.setError(now, nil)
	case l.isEmptied && !l.isEmptyPool && len(t.addresses) == 0: // another ALIAS may wait for its first lookup
		t.setError(now, ErrNoAddress)
	default:
		t.withdraw()
		t.setError(now, ErrNoAddress)
	}
}

// withdraw removes all addresses, so that the names with this target lose theirs.
func (t *target) withdraw() {
	t.isWithdrawn = true
	t.addressHistory = addressHistory{}
}

// countResult withdraws the addresses once the resolvers have confirmed that the target has none. A failure
// proves nothing, and a single empty result may fall between the removal of an address and its replacement.
func (t *target) countResult(replies *addressReplies) {
	if len(replies.addresses) > 0 || replies.err != nil {
		t.emptyResults = 0
		return
	}

	t.emptyResults++
	if t.emptyResults >= emptyResultsToWithdraw {
		t.withdraw()
	}
}

// withinLimit returns at most record.MaxObserved addresses. Each family has a right to half of them.
func withinLimit(addresses []netip.Addr) []netip.Addr {
	ipv4 := slices.DeleteFunc(slices.Clone(addresses), netip.Addr.Is6)
	ipv6 := slices.DeleteFunc(slices.Clone(addresses), netip.Addr.Is4)

	reserved := min(len(ipv6), record.MaxObserved/2)
	ipv4 = ipv4[:min(len(ipv4), record.MaxObserved-reserved)]
	ipv6 = ipv6[:min(len(ipv6), record.MaxObserved-len(ipv4))]
	return append(ipv4, ipv6...)
}

// revoke removes all addresses, since the audience may not query their zone.
func (t *target) revoke(now time.Time, zone record.Name) {
	t.denied = true
	t.withdraw()
	t.setError(now, fmt.Errorf("%w: %v", ErrAccessDenied, zone))
}

func (t *target) setError(now time.Time, err error) {
	if err != nil && t.failingSince.IsZero() {
		t.failingSince = now
	} else if err == nil {
		t.failingSince = time.Time{}
	}
	t.err = err
	t.failedTypes = nil
}

// addressTypes are the types that an ALIAS provides.
var addressTypes = [...]record.Type{record.TypeA, record.TypeAAAA}

// addressReplies is the combined result of the queries for all address types of a name.
type addressReplies struct {
	addresses   []netip.Addr
	ttl         uint32      // the lowest of all answers, in seconds; at most maxQueryInterval
	deniedZone  record.Name // the first result of deniedZoneIn, or ""
	failedTypes []record.Type
	err         error // of the last query that failed, or resolver.ErrLoopback
}

// queryAddresses queries the resolvers for each address type of externalName.
func (f *Follower) queryAddresses(ctx context.Context, t *target, externalName record.Name) addressReplies {
	servers := f.options.Resolvers()
	replies := addressReplies{ttl: uint32(maxQueryInterval / time.Second)}

	for _, kind := range addressTypes {
		reply, err := servers.Ask(ctx, externalName.String(), uint16(kind))
		if err == nil && isEvasive(reply) {
			err = errNoRecursion
		}
		if err != nil {
			replies.err = fmt.Errorf("%v %v: %w", externalName, kind, err)
			replies.failedTypes = append(replies.failedTypes, kind)
			continue
		}

		replies.addresses = append(replies.addresses, resolver.Addresses(reply)...)
		replies.deniedZone = cmp.Or(replies.deniedZone, f.deniedZoneIn(resolver.Owners(reply), t.audience))
		for _, rr := range reply.Answer {
			replies.ttl = min(replies.ttl, rr.Header().Ttl)
		}
	}

	var dropped error
	replies.addresses, dropped = servers.WithoutHostsFile(replies.addresses)
	replies.err = cmp.Or(dropped, replies.err)
	return replies
}

var errNoRecursion = errors.New("the resolver does not recurse; check the setting resolvers")

// isEvasive reports whether a reply has no answer only because the server neither has the name nor looks it up.
func isEvasive(reply *dns.Msg) bool {
	isSOA := func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeSOA }
	isDenial := reply.Rcode == dns.RcodeNameError || slices.ContainsFunc(reply.Ns, isSOA)
	return len(reply.Answer) == 0 && !isDenial && !reply.RecursionAvailable && !reply.Authoritative
}

// typeOf returns the type of the record for an address.
func typeOf(addr netip.Addr) record.Type {
	if addr.Is4() {
		return record.TypeA
	}
	return record.TypeAAAA
}

// query queries resolvers for the addresses of a target. If the query for one type fails, the
// addresses of that type are kept, and the target is reported.
func (f *Follower) query(ctx context.Context, t *target, name, externalName record.Name) {
	select {
	case f.querySlots <- struct{}{}:
		defer func() { <-f.querySlots }()
	case <-ctx.Done():
		return
	}

	replies := f.queryAddresses(ctx, t, externalName)
	if ctx.Err() != nil {
		return
	}

	now := time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()

	t.querying = false
	t.hasNewResult = true
	if t.externalName != externalName {
		return // zones of this cluster have changed in the meantime
	}

	wait := minQueryInterval
	if replies.deniedZone != "" {
		t.revoke(now, replies.deniedZone)
		t.nextQuery = now.Add(wait)
		return
	}
	t.denied = false

	// An earlier release may have published the loopback address.
	if errors.Is(replies.err, resolver.ErrLoopback) && len(t.addresses) > 0 {
		t.addresses = slices.DeleteFunc(slices.Clone(t.addresses), netip.Addr.IsLoopback)
		t.isWithdrawn = len(t.addresses) == 0
	}

	for _, a := range t.addresses {
		t.hadTypes[typeOf(a)] = true
	}

	t.countResult(&replies)
	err := replies.err
	t.isPartial = len(replies.addresses) > 0
	if found := replies.addresses; len(found) > 0 {
		for _, a := range t.addresses {
			if slices.Contains(replies.failedTypes, typeOf(a)) {
				found = append(found, a)
			}
		}
		t.update(now, withinLimit(found))

		if err == nil {
			wait = max(wait, time.Duration(replies.ttl)*time.Second)
		}
	} else {
		err = cmp.Or(err, ErrNoAddress)
	}

	if err != nil && t.err == nil {
		f.options.Log.Warn("failed to resolve an ALIAS target", slog.String("target", name.String()), slog.Any("err", err))
	}
	t.setError(now, err)
	if t.isPartial && !errors.Is(err, resolver.ErrLoopback) {
		t.failedTypes = replies.failedTypes
	}
	t.nextQuery = now.Add(wait)
}
