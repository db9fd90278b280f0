package tokens

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
)

// The numbers of wrong passwords per name and failureWindow, on each node.
const (
	maxFailures            = 5  // from one network, and from each known browser
	maxUnknownPeerFailures = 20 // from all networks together
	failureWindow          = time.Minute
)

const (
	// strangerSlots is the number of passwords from unknown browsers that are hashed at the same time. Each
	// uses a CPU for a fraction of a second, which delays responses to queries.
	strangerSlots = 2
	// After a wrong password, the slot of a stranger stays unused for restFactor times the duration of the
	// hash, up to maxRest.
	restFactor = 2
	maxRest    = 2 * time.Second
	// maxWaitingHashes is the number of requests that can wait for each pool.
	maxWaitingHashes = 64
)

// attemptLimiter limits the number and cost of password attempts. Known browsers have counters and a
// slot of their own, as with the device cookies of OWASP.
type attemptLimiter struct {
	rounds           int
	strangers, known *fairshare.Pool

	mu sync.Mutex
	// failures has counters only for attempts that wait or were hashed, so the pools limit its size.
	failures map[failureKey]*failureCount
	pruned   time.Time
}

// failureKey identifies a counter. With only a name, it is that of all strangers.
type failureKey struct{ name, network, browser string }

type failureCount struct {
	since time.Time
	n     int
}

func newAttemptLimiter() attemptLimiter {
	return attemptLimiter{
		rounds: pbkdf2Rounds, failures: map[failureKey]*failureCount{},
		strangers: fairshare.NewPool(strangerSlots, maxWaitingHashes), known: fairshare.NewPool(1, maxWaitingHashes),
	}
}

// limitError is ErrTooManyAttempts with another cause.
type limitError string

func (e limitError) Error() string { return string(e) }
func (limitError) Unwrap() error   { return ErrTooManyAttempts }

const otherSignIn = "use a browser in which you have signed in before, or `eider web`"

var errTooManySignIns = limitError("too many sign-ins are waiting; try again, " + otherSignIn)

func acquireHashSlot(ctx context.Context, pool *fairshare.Pool, c fairshare.Client) (release func(), err error) {
	if release, err = pool.Acquire(ctx, c); errors.Is(err, fairshare.ErrFull) {
		err = errTooManySignIns
	}
	return release, err
}

// verify compares a password with its hash. If p is nil, it does the same work, so that neither the
// response nor its time reveals which users exist.
func (l *attemptLimiter) verify(ctx context.Context, name string, p *passwordHash, text string, now time.Time) error {
	origin := fairshare.OriginOf(ctx)
	uncount, err := l.countAttempt(name, origin, now)
	if err != nil {
		return err
	}
	pool := l.strangers
	client := fairshare.Client{Network: origin.Network()}
	if origin.Browser != "" {
		pool = l.known
		client = fairshare.Client{Credential: name}
	}
	release, err := acquireHashSlot(ctx, pool, client)
	if err != nil {
		uncount()
		return err
	}
	if p == nil {
		p = &passwordHash{Salt: make([]byte, saltSize), Rounds: l.rounds}
	}
	start := time.Now()
	switch {
	case p.matches(text):
		release()
		uncount()
		return nil
	case origin.Browser == "":
		time.AfterFunc(min(restFactor*time.Since(start), maxRest), release)
	default:
		release()
	}
	return ErrWrongCredentials
}

// countAttempt counts an attempt as a failure until uncount is called, so that simultaneous attempts
// cannot exceed the limits.
func (l *attemptLimiter) countAttempt(name string, origin fairshare.Origin, now time.Time) (uncount func(), err error) {
	keys := []failureKey{{name: name, browser: origin.Browser}}
	if network := origin.Network(); origin.Browser == "" && network != "" {
		keys = append(keys, failureKey{name: name, network: network})
	}
	isOver := func(since time.Time) bool { return now.Sub(since).Abs() >= failureWindow } // a corrected clock steps back
	l.mu.Lock()
	defer l.mu.Unlock()
	if isOver(l.pruned) {
		maps.DeleteFunc(l.failures, func(_ failureKey, count *failureCount) bool { return isOver(count.since) })
		l.pruned = now
	}
	counts := make([]*failureCount, len(keys))
	for i, key := range keys {
		counts[i] = l.failures[key]
		switch isTotal := key == (failureKey{name: name}); {
		case counts[i] == nil || isOver(counts[i].since):
			counts[i] = &failureCount{since: now}
		case isTotal && counts[i].n >= maxUnknownPeerFailures:
			return nil, limitError(fmt.Sprintf("too many wrong passwords for this name (%d within a minute); wait a minute, %s",
				maxUnknownPeerFailures, otherSignIn))
		case !isTotal && counts[i].n >= maxFailures:
			return nil, ErrTooManyAttempts
		}
	}
	for i, key := range keys {
		counts[i].n++
		l.failures[key] = counts[i]
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for i, key := range keys {
			counts[i].n--
			if counts[i].n == 0 && l.failures[key] == counts[i] {
				delete(l.failures, key)
			}
		}
	}, nil
}
