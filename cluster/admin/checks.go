package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Checks provides the health of pool addresses, as *poolcheck.Checker does.
type Checks interface {
	Addresses(ctx context.Context) []poolcheck.Address
	// Changes returns the changes that apply an override.
	Changes(w poolcheck.Override, by string) ([]record.Change, error)
	Paused() (since time.Time, paused bool)
	EmptiedByDrain(address netip.Addr) []string
	ServedDespiteDrain(address netip.Addr) map[netip.Addr][]string
	Outdated(most int) (first []poolcheck.Outdated, all int)
	UnhealthyPools(most int) (first []poolcheck.UnhealthyPool, all int)
}

var errNoChecks = errors.New("this node runs no health checks")

// CheckedAddresses returns all pool addresses with their state on each node.
func (o *poolOps) CheckedAddresses(ctx context.Context) ([]poolcheck.Address, error) {
	if o.checks == nil {
		return nil, errNoChecks
	}
	return o.checks.Addresses(ctx), nil
}

// OverrideAddress overrides the state of a pool address, regardless of health checks. The result
// contains all changed zones. Its reason lists the names whose responses still contain a drained
// address.
func (o *poolOps) OverrideAddress(
	ctx context.Context,
	caller operator.Caller,
	override poolcheck.Override,
) (total record.Result, err error) {
	if o.checks == nil {
		return total, errNoChecks
	}
	changes, err := o.checks.Changes(override, caller.Who)
	if err != nil {
		return total, err
	}
	if override.State == record.Drained {
		total.Reason = o.drainedAddressNote(override.Address)
	}
	ctx = operator.WithCaller(ctx, caller)
	for i := range changes {
		operator.SetAuthor(ctx, &changes[i])
	}
	total.Status = record.Unchanged
	if len(changes) == 0 {
		return total, nil
	}
	results, err := o.proposer.Propose(ctx, changes) // together, so that the leader's own changes do not interfere
	for _, res := range results {
		switch res.Status {
		case record.Refused:
			return res, nil
		case record.OK:
			total.Status = record.OK
		}
		total.Index = max(total.Index, res.Index)
		total.Zones = append(total.Zones, res.Zones...)
	}
	return total, err
}

// drainedAddressNote returns a note that lists the names whose responses still contain a drained
// address or become empty, or "" if there are none.
func (o *poolOps) drainedAddressNote(address netip.Addr) string {
	const maxNames = 3
	var notes []string
	served := o.checks.ServedDespiteDrain(address)
	for _, drained := range slices.SortedFunc(maps.Keys(served), netip.Addr.Compare) {
		format := "%v remains in the responses for %s until another address is healthy"
		if drained != address {
			format = "%v is drained, too, but is in the responses for %s until another address is healthy"
		}
		notes = append(notes, fmt.Sprintf(format, drained, phrase.ListFirst(served[drained], maxNames, ", ")))
	}
	if emptied := o.checks.EmptiedByDrain(address); len(emptied) > 0 {
		notes = append(notes, fmt.Sprintf("no %s record is left for %s",
			addresses.TypeOf(address), phrase.ListFirst(emptied, maxNames, ", ")))
	}
	return phrase.ListFirst(notes, maxNames, "; ")
}

// Pool is a POOL record.
type Pool struct {
	Name    record.Name
	TTL     uint32 // seconds
	Pool    record.Pool
	Answers []netip.Addr // current responses contain these; with weights, each client gets one of them
	View    string       // empty: the pool is for all clients
}

// Pools returns the pools of a zone in canonical order.
func Pools(view store.Reader, z record.Zone) (out []Pool) {
	for source := range view.AddressSourcesOf(z) {
		if source.Type != record.TypePool {
			continue
		}
		if p, err := record.ParsePool(string(source.RData)); err == nil { // records of a later release are skipped
			out = append(out, Pool{source.Name, source.TTL, p, view.ServedAddresses(&p), source.View})
		}
	}
	return out
}
