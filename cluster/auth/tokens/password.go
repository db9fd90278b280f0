package tokens

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
)

const (
	// Limits of the length of a password: the minimum in characters, the maximum in bytes.
	minPassword = 12
	maxPassword = 1024
	// pbkdf2Rounds is the number of rounds of PBKDF2 with SHA-256. Passwords can be guessed, so
	// each attempt must be expensive.
	pbkdf2Rounds = 600_000
	saltSize     = 16
)

var (
	// ErrTooManyAttempts: there were too many wrong passwords, or too many are waiting to be checked.
	ErrTooManyAttempts = fmt.Errorf("too many wrong passwords (%d within a minute); wait a minute, or use `eider web`", maxFailures)
	// ErrInvalidPassword: the password is too short or too long.
	ErrInvalidPassword = errors.New("invalid password")
	// ErrWrongCredentials: the user does not exist, or has another password.
	ErrWrongCredentials   = errors.New("wrong user name or password")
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

func (p *passwordHash) matches(text string) bool {
	got, err := p.hash(text)
	return err == nil && subtle.ConstantTimeCompare(got, p.Hash) == 1
}

// hashPassword hashes the new password of a user who has proved their identity.
func (l *attemptLimiter) hashPassword(ctx context.Context, name, text string) (*passwordHash, error) {
	if n := utf8.RuneCountInString(text); n < minPassword || len(text) > maxPassword {
		return nil, fmt.Errorf("%w: it has %d characters; use at least %d characters and at most %d bytes",
			ErrInvalidPassword, n, minPassword, maxPassword)
	}
	p := &passwordHash{Salt: make([]byte, saltSize), Rounds: l.rounds}
	_, _ = rand.Read(p.Salt) // never fails
	release, err := acquireHashSlot(ctx, l.known, fairshare.Client{Credential: name})
	if err != nil {
		return nil, err
	}
	defer release()
	p.Hash, err = p.hash(text)
	return p, err
}
