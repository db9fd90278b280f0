package tokens

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"sync"
	"time"
	"unicode/utf8"
)

const (
	// Limits of the length of a password: the minimum in characters, the maximum in bytes.
	minPassword = 12
	maxPassword = 1024
	// pbkdf2Rounds is the number of rounds of PBKDF2 with SHA-256. Passwords can be guessed, so
	// each attempt must be expensive.
	pbkdf2Rounds = 600_000
	saltSize     = 16
	// maxHashing is the number of passwords that are hashed at the same time. Each uses a CPU for a
	// fraction of a second, which delays responses to queries.
	maxHashing = 2
	// maxFailures is the number of wrong passwords per name and failureWindow, on each node.
	maxFailures   = 5
	failureWindow = time.Minute
	// maxCountedNames is the number of names with separate failure counts. All others share one
	// count.
	maxCountedNames = 1024
)

var (
	// ErrTooManyAttempts: there were too many wrong passwords for a name.
	ErrTooManyAttempts = fmt.Errorf("too many wrong passwords (%d within a minute); wait a minute, or use `eider web`", maxFailures)
	// ErrInvalidPassword: the password is too short or too long.
	ErrInvalidPassword    = errors.New("invalid password")
	errWrongCredentials   = errors.New("wrong user name or password")
	errCredentialsChanged = errors.New("the password was changed in the meantime; sign in with the new one")
	errInvalidInvitation  = errors.New("invalid or expired invitation link; run `eider user reset NAME` for a new one")
)

// passwordHash is the stored hash of a password.
type passwordHash struct {
	Salt   []byte `json:"salt"`
	Rounds int    `json:"rounds"`
	Hash   []byte `json:"hash"`
}

func (p *passwordHash) hash(text string) ([]byte, error) {
	return pbkdf2.Key(sha256.New, text, p.Salt, p.Rounds, sha256.Size)
}

// attemptLimiter limits the number and cost of password attempts.
type attemptLimiter struct {
	hashSlots chan struct{}
	rounds    int

	mu       sync.Mutex
	failures map[string]*failureCount // by user name
	hashTime time.Duration            // duration of the last hash computation
}

type failureCount struct {
	since time.Time
	n     int
}

func newAttemptLimiter() attemptLimiter {
	return attemptLimiter{
		hashSlots: make(chan struct{}, maxHashing),
		rounds:    pbkdf2Rounds,
		failures:  map[string]*failureCount{},
		hashTime:  200 * time.Millisecond,
	}
}

// withHashSlot calls f once fewer than maxHashing passwords are being hashed.
func (t *attemptLimiter) withHashSlot(ctx context.Context, f func() ([]byte, error)) ([]byte, error) {
	select {
	case t.hashSlots <- struct{}{}:
		defer func() { <-t.hashSlots }()
		return f()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (t *attemptLimiter) hashPassword(ctx context.Context, text string) (*passwordHash, error) {
	if n := utf8.RuneCountInString(text); n < minPassword || len(text) > maxPassword {
		return nil, fmt.Errorf("%w: it has %d characters; use at least %d characters and at most %d bytes",
			ErrInvalidPassword, n, minPassword, maxPassword)
	}
	p := &passwordHash{Salt: make([]byte, saltSize), Rounds: t.rounds}
	_, _ = rand.Read(p.Salt) // never fails
	var err error
	p.Hash, err = t.withHashSlot(ctx, func() ([]byte, error) { return p.hash(text) })
	return p, err
}

// verify compares a password with its hash. If p is nil, it waits as long as a computation would
// take, without using the CPU, so that the response time does not reveal which users exist.
func (t *attemptLimiter) verify(ctx context.Context, name string, p *passwordHash, text string, now time.Time) error {
	if len(text) > maxPassword || len(name) > MaxName {
		return errWrongCredentials
	}
	count, err := t.countAttempt(name, now)
	if err != nil {
		return err
	}
	got, err := t.withHashSlot(ctx, func() ([]byte, error) {
		if p == nil {
			t.mu.Lock()
			pause := time.NewTimer(t.hashTime)
			t.mu.Unlock()
			defer pause.Stop()
			select {
			case <-pause.C:
			case <-ctx.Done():
			}
			return nil, ctx.Err()
		}
		start := time.Now()
		got, err := p.hash(text)
		t.mu.Lock()
		t.hashTime = time.Since(start)
		t.mu.Unlock()
		return got, err
	})
	if err != nil {
		return err
	}
	if p == nil || subtle.ConstantTimeCompare(got, p.Hash) != 1 {
		return errWrongCredentials
	}
	t.mu.Lock()
	count.n--
	t.mu.Unlock()
	return nil
}

// countAttempt counts an attempt as a failure until it succeeds, so that simultaneous attempts
// cannot exceed the limit.
func (t *attemptLimiter) countAttempt(name string, now time.Time) (*failureCount, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.failures) >= maxCountedNames {
		for other, count := range t.failures {
			if now.Sub(count.since) >= failureWindow {
				delete(t.failures, other)
			}
		}
		if t.failures[name] == nil && len(t.failures) >= maxCountedNames {
			name = ""
		}
	}
	count := t.failures[name]
	if count == nil || now.Sub(count.since).Abs() >= failureWindow { // the time steps back when a wrong clock is corrected
		count = &failureCount{since: now}
		t.failures[name] = count
	}
	if count.n >= maxFailures {
		return nil, ErrTooManyAttempts
	}
	count.n++
	return count, nil
}
