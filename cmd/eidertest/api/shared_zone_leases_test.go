package api_test

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// leaseGrant is a request for a lease. Its acknowledged time is zero if the outcome is unknown.
type leaseGrant struct {
	acknowledged time.Time
	end          time.Time // earliest permitted end
}

// leaseEnd describes the removal of a record at the nodes that were up to date.
type leaseEnd struct {
	name                 string
	minSpread, maxSpread time.Duration // bounds of the time between the first and the last node
	delay                time.Duration // between the earliest permitted end and the last node
}

// leaseUpdate returns an UPDATE that adds an address with a lease (RFC 9664).
func leaseUpdate(name, address string, seconds uint32) *dns.Msg {
	m := new(dns.Msg).SetUpdate("zone.test.")
	m.Insert(parseRecords(name + " 60 A " + address))
	opt := m.SetEdns0(1232, false).IsEdns0()
	opt.Option = append(opt.Option, &dns.EDNS0_UL{Code: dns.EDNS0UL, Lease: seconds})
	return m
}

// requestLease calls send, which requests a lease for a name, and records the outcome.
func (s *sharedZone) requestLease(name string, send func() error) (leaseGrant, error) {
	grant := leaseGrant{end: time.Now().Add(time.Duration(s.pace.lease) * time.Second)}
	err := send()
	if err == nil {
		grant.acknowledged = time.Now()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.grants[name] = append(s.grants[name], grant)
	return grant, err
}

// holdLease registers a name, renews its lease several times, and watches it end.
func (s *sharedZone) holdLease(name, address string, renewals int) {
	var grant leaseGrant
	for i := range renewals + 1 {
		if i > 0 {
			Pause(s.t.Context(), time.Duration(s.pace.lease)*time.Second/3)
		}
		err := eidertest.Until("a lease for "+name, func() bool {
			var err error
			grant, err = s.requestLease(name, func() error {
				return sendWithKey(s.anyNode(), "lease", leaseUpdate(name, address, s.pace.lease))
			})
			return err == nil || s.t.Failed()
		})
		assert.NoError(s.t, err)
	}
	Pause(s.t.Context(), time.Until(grant.end)-200*time.Millisecond)
	s.watchLeaseEnd(name, grant.end)
}

// watchLeaseEnd polls all nodes until they have removed a name.
func (s *sharedZone) watchLeaseEnd(name string, earliest time.Time) {
	var mu sync.Mutex
	var present, absent []time.Time // for each node, the last and the first such moment
	var polls sync.WaitGroup
	for i, node := range s.cluster.Nodes {
		polls.Go(func() {
			epoch := s.epochs[i].Load()
			var seen time.Time
			for deadline := time.Now().Add(eidertest.Patience); epoch%2 == 0 && s.epochs[i].Load() == epoch &&
				!s.t.Failed(); Pause(s.t.Context(), 25*time.Millisecond) {
				sent := time.Now()
				switch data := node.Data(name, dns.TypeA); {
				case sent.After(deadline):
					assert.Fail(s.t, "a lease does not end", "%s at node %s", name, node.ID)
				case len(data) > 0:
					seen = sent
				case data != nil:
					mu.Lock()
					if !seen.IsZero() {
						present = append(present, seen)
						absent = append(absent, time.Now())
					}
					mu.Unlock()
					return
				}
			}
		})
	}
	polls.Wait()
	if len(present) < 2 {
		return
	}
	slices.SortFunc(present, time.Time.Compare)
	slices.SortFunc(absent, time.Time.Compare)
	last := len(present) - 1
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaseEnds = append(s.leaseEnds,
		leaseEnd{name, present[last].Sub(absent[0]), absent[last].Sub(present[0]), absent[last].Sub(earliest)})
}

// checkLeaseEnd requires that a name had a lease, and that all leases that were acknowledged before
// its removal had ended.
func (s *sharedZone) checkLeaseEnd(name string, removed time.Time) {
	assert.NotEmpty(s.t, s.grants[name], "%s expired without a lease", name)
	for _, grant := range s.grants[name] {
		if !grant.acknowledged.IsZero() && grant.acknowledged.Before(removed) {
			assert.False(s.t, removed.Before(grant.end), "the lease of %s ended %v early", name, grant.end.Sub(removed))
		}
	}
}

func (s *sharedZone) logLeaseEnds() {
	if len(s.leaseEnds) == 0 {
		return
	}
	summary := func(value func(leaseEnd) time.Duration) string {
		var list []time.Duration
		for _, end := range s.leaseEnds {
			list = append(list, value(end).Round(time.Millisecond))
		}
		slices.Sort(list)
		return fmt.Sprintf("minimum %v, median %v, 99%% %v, maximum %v",
			list[0], list[len(list)/2], list[len(list)*99/100], list[len(list)-1])
	}
	s.t.Logf("watched the end of %d leases", len(s.leaseEnds))
	s.t.Logf("time between the first and the last node, at most: %s", summary(func(e leaseEnd) time.Duration { return e.maxSpread }))
	s.t.Logf("delay at the last node: %s", summary(func(e leaseEnd) time.Duration { return e.delay }))
}
