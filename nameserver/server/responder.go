package server

import (
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tap"
)

// responder turns a packet into its reply, for every transport. It owns no socket and starts no
// goroutine. Its entry point is answer.
//
// It is safe for concurrent use, since all state of a query is in the scratch of the caller.
type responder struct {
	options   Options // with defaults. For the options that Reconfigure changes, see policy
	log       *slog.Logger
	chaos     chaos
	keepalive uint16 // value of edns-tcp-keepalive in replies, in units of 100 ms

	// floodHashFactor is odd and random, so that clients cannot predict which prefixes share a slot
	// of counters.floodSources.
	floodHashFactor uint64

	// Other goroutines replace these values while queries are answered.
	policy        atomic.Pointer[policy]        // never nil
	policyLock    sync.Mutex                    // held while the policy is replaced, never by a query
	cookieSecrets atomic.Pointer[CookieSecrets] // nil: cookies are disabled
	clock         clock
	stale         staleness

	stats        *stats
	sharedCounts *counters // of everything except the workers
	pool         sync.Pool // *scratch, for everything except the workers
	taps         tap.Set   // subscribers that observe queries and replies

	oldTLSLog     access.LogLimiter // limits log lines about transfers over TLS 1.2
	proxyErrorLog access.LogLimiter // limits log lines about PROXY headers
}

// newResponder returns a responder with an empty policy. o must have its defaults.
func newResponder(o Options) *responder {
	r := &responder{
		options:         o,
		log:             o.Log,
		chaos:           newChaos(o.Identity, o.Version),
		keepalive:       uint16(min(o.TCPIdle/(100*time.Millisecond), math.MaxUint16)),
		floodHashFactor: rand.Uint64() | 1,
		stats:           new(stats),
	}
	r.clock.set(time.Now())
	r.policy.Store(new(policy))

	r.sharedCounts = r.stats.addWorker()
	r.pool.New = func() any { return newScratch(r.sharedCounts, r.policy.Load()) }
	return r
}

// newWorkerScratch returns the memory of a new worker, with counters of its own.
func (r *responder) newWorkerScratch() *scratch {
	return newScratch(r.stats.addWorker(), r.policy.Load())
}
