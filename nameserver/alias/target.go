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

	"github.com/eider-dns/eider/nameserver/lookup"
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
	isWithdrawn  bool            // its only addresses came from /etc/hosts
	err          error           // error of the last query
	failingSince time.Time       // time of the first failure; zero without one
}

// setLocal sets the addresses from zones of this cluster.
func (t *target) setLocal(now time.Time, found []netip.Addr) {
	var err error
	if len(found) == 0 {
		err = ErrNoAddress
	} else {
		found = sorted(found)
		t.addresses = found[:min(len(found), record.MaxObserved)]
	}
	t.denied = false
	t.setError(now, err)
}

// revoke removes all addresses, since the audience may not query their zone.
func (t *target) revoke(now time.Time, zone record.Name) {
	t.denied = true
	t.addresses = nil
	t.setError(now, fmt.Errorf("%w: %v", ErrAccessDenied, zone))
}

func (t *target) setError(now time.Time, err error) {
	if err != nil && t.failingSince.IsZero() {
		t.failingSince = now
	} else if err == nil {
		t.failingSince = time.Time{}
	}
	t.err = err
}

// addressTypes are the types that an ALIAS provides.
var addressTypes = [...]record.Type{record.TypeA, record.TypeAAAA}

// lookupResult is the result of resolving a target in the zones of this cluster.
type lookupResult struct {
	addresses    []netip.Addr
	externalName record.Name // the name to resolve outside of the cluster; empty: none
	deniedZone   record.Name // the zone of the addresses, if the audience may not query it
}

// nameRecorder collects the names that lookups visit, and their ancestors.
type nameRecorder struct {
	lookup.Reader
	names map[record.Name]bool
}

// Zone is called for the name in the question, and for each name to which a CNAME or DNAME record leads.
func (r *nameRecorder) Zone(key []byte) (record.ZoneRef, bool) {
	if name, err := record.NameFromKey(key); err == nil {
		for ; !r.names[name]; name = name.Parent() { // the root is its own parent
			r.names[name] = true
		}
	}
	return r.Reader.Zone(key)
}

// resolveLocal resolves a target in the zones of this cluster that are visible to its audience.
func (f *Follower) resolveLocal(view View, name record.Name, a record.Audience) (l lookupResult) {
	reader := readerFor(view, a)
	recorder := &nameRecorder{reader, f.lookedUp}
	for _, t := range addressTypes {
		q := lookup.Question{Name: []byte(name), Type: t}
		lookup.Resolve(recorder, &q, &f.answer)
		if reader.deniedZone != "" {
			return lookupResult{deniedZone: reader.deniedZone}
		}
		switch f.answer.Outcome {
		case lookup.Refused, lookup.Unavailable, lookup.Referral:
			return lookupResult{externalName: name}
		case lookup.Chain:
			last := &f.answer.Answer[len(f.answer.Answer)-1]
			next := last.Target
			if last.Set != nil {
				data := last.Set.Data()
				data.Next()
				next = data.RData()
			}
			return lookupResult{externalName: record.Name(next).Lower()}
		case lookup.Success:
			for _, e := range f.answer.Answer {
				if e.Type != t {
					continue
				}
				for data := e.Set.Data(); data.Next(); {
					if a, ok := netip.AddrFromSlice(data.RData()); ok {
						l.addresses = append(l.addresses, a)
					}
				}
			}
		}
	}
	return l
}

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

// failedForTypeOf reports whether the query for the type of an address has failed.
func (r *addressReplies) failedForTypeOf(addr netip.Addr) bool {
	if addr.Is4() {
		return slices.Contains(r.failedTypes, record.TypeA)
	}
	return addr.Is6() && slices.Contains(r.failedTypes, record.TypeAAAA)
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

	err := replies.err
	t.isPartial = len(replies.addresses) > 0
	if found := replies.addresses; len(found) > 0 {
		for _, a := range t.addresses {
			if replies.failedForTypeOf(a) {
				found = append(found, a)
			}
		}
		t.update(now, found[:min(len(found), record.MaxObserved)])

		if err == nil {
			wait = max(wait, time.Duration(replies.ttl)*time.Second)
		}
	} else {
		err = cmp.Or(err, ErrNoAddress)
	}

	if err != nil && t.err == nil {
		f.options.Log.Warn("failed to resolve an ALIAS target; its names keep their addresses",
			slog.String("target", name.String()), slog.Any("err", err))
	}
	t.setError(now, err)
	t.nextQuery = now.Add(wait)
}
