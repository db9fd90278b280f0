package tokens

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/pquerna/otp/hotp"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A second factor is a secret shared with an authenticator app, which generates a new code from it
// every 30 seconds (TOTP, RFC 6238). Recovery codes replace it if the device is lost.
const (
	factorSecretSize  = 20 // bytes of the secret, as recommended by RFC 4226 section 4
	codeDigits        = 6
	codeStep          = 30 // validity of a code in seconds
	codeDrift         = 1  // accepted clock difference of the device, in steps
	recoveryCodeCount = 10
	recoveryCodeSize  = 10 // bytes of a recovery code: with 80 random bits, a single hash is sufficient
	recoveryGroupSize = 4  // letters between two dashes

	// freeFailures is the number of consecutive wrong codes at which the first lockout starts. Each
	// further one doubles the lockout, up to maxCodeWait. Someone who knows the password can then
	// try 24 of a million codes per day.
	freeFailures = 5
	minCodeWait  = time.Minute
	maxCodeWait  = time.Hour
)

var (
	// ErrCodeRequired: the password is correct, but the user also needs a code.
	ErrCodeRequired = errors.New("a code of the second factor is required")
	// ErrWrongCode: the code is wrong.
	ErrWrongCode = errors.New("invalid code; enter the current code of your authenticator app, or a recovery code")
	// ErrUsedCode: the code was used before, on any node.
	ErrUsedCode = errors.New("this code was used already; wait for the next one")
	// ErrTooManyCodes: there were too many consecutive wrong codes, on any node.
	ErrTooManyCodes = errors.New("too many wrong codes")
	errNoSealer     = errors.New("second factors require \"secret_file\" in the configuration of this node")
	errHasFactor    = errors.New("the user already has a second factor; remove it first")
	errNoFactor     = errors.New("the user has no second factor")
)

// Sealer encrypts secrets with a key that all nodes share. *access.Secret implements it.
type Sealer interface {
	Seal(bound, text []byte) ([]byte, error)
	Open(bound, sealed []byte) ([]byte, error)
}

// secondFactor is the stored data of a second factor.
type secondFactor struct {
	Sealed         []byte    `json:"sealed"`          // the encrypted secret
	LastStep       int64     `json:"used"`            // step of the last accepted code; codes up to this step are rejected
	RecoveryHashes [][]byte  `json:"paper,omitempty"` // hashes of the unused recovery codes
	Failures       int       `json:"wrong,omitempty"` // number of consecutive wrong codes
	LastFailure    time.Time `json:"since,omitzero"`  // time of the last wrong code
}

// sealContext binds an encrypted secret to its user, so that it is invalid for others.
func sealContext(name string) []byte { return []byte("eider second factor\n" + name) }

// EachSealed passes the encrypted part of each second factor to yield. It stops and returns false if
// yield does. The labels name no users, since only administrators may list them.
func EachSealed(view settinglist.Reader, yield func(settinglist.Sealed) bool) bool {
	for slot, u := range userList.All(view) {
		if u.Factor == nil {
			continue
		}
		s := settinglist.Sealed{
			Label: "a second factor", AdditionalData: sealContext(u.Name), Ciphertext: u.Factor.Sealed, Setting: userList.Setting(slot),
			Replacement: func() string { return suggest.Command("eider user remove-2fa %v", u.Name) },
		}
		if !yield(s) {
			return false
		}
	}
	return true
}

// Enrolment is a new second factor that is not stored yet.
type Enrolment struct {
	Secret string `json:"secret"` // in base32, for manual entry
	URL    string `json:"url"`    // for a QR code; contains all parameters
}

var secretEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// NewFactor generates a secret for a user. SetFactor stores it. issuer is the name of the cluster
// in the authenticator app.
func NewFactor(name, issuer string) Enrolment {
	secret := make([]byte, factorSecretSize)
	_, _ = rand.Read(secret) // never fails
	e := Enrolment{Secret: secretEncoding.EncodeToString(secret)}
	q := url.Values{"secret": {e.Secret}, "issuer": {issuer}}
	e.URL = "otpauth://totp/" + url.PathEscape(issuer+":"+name) + "?" + strings.ReplaceAll(q.Encode(), "+", "%20")
	return e
}

// findStep returns the time step of a code: the number of periods of codeStep since 1970. It tries
// the steps within codeDrift of now. secret is in base32.
func findStep(secret, code string, now time.Time) (step int64, ok bool) {
	for i := now.Unix()/codeStep - codeDrift; i <= now.Unix()/codeStep+codeDrift; i++ {
		expected, err := hotp.GenerateCode(secret, uint64(i))
		if err == nil && subtle.ConstantTimeCompare([]byte(expected), []byte(code)) == 1 {
			step = i
			ok = true
		}
	}
	return step, ok
}

func hashRecoveryCode(code string) []byte {
	sum := sha256.Sum256([]byte("eider code on paper\x00" + code))
	return sum[:]
}

// newRecoveryCodes generates recovery codes and their hashes.
func newRecoveryCodes() (codes []string, hashes [][]byte) {
	for range recoveryCodeCount {
		b := make([]byte, recoveryCodeSize)
		_, _ = rand.Read(b) // never fails
		text := strings.ToLower(secretEncoding.EncodeToString(b))
		hashes = append(hashes, hashRecoveryCode(text))

		var groups []string
		for part := range slices.Chunk([]byte(text), recoveryGroupSize) {
			groups = append(groups, string(part))
		}
		codes = append(codes, strings.Join(groups, "-"))
	}
	return codes, hashes
}

// lockout returns the remaining time during which all codes are rejected.
func (f *secondFactor) lockout(now time.Time) time.Duration {
	if f.Failures < freeFailures {
		return 0
	}

	wait := maxCodeWait
	if doublings := f.Failures - freeFailures; doublings < 6 { // six doublings exceed maxCodeWait
		wait = min(minCodeWait<<doublings, maxCodeWait)
	}
	return max(0, f.LastFailure.Add(wait).Sub(now))
}

// verify checks a code. It returns the data to store, or nil if nothing has changed. ErrWrongCode
// comes with data to store, which counts the failure. secret returns the decrypted secret.
func (f secondFactor) verify(secret func() (string, error), code string, now time.Time) (updated *secondFactor, err error) {
	if wait := f.lockout(now); wait > 0 {
		return nil, fmt.Errorf("%w: wait for %v, or ask an administrator to run `eider user remove-2fa`",
			ErrTooManyCodes, wait.Round(time.Second))
	}

	code = strings.ToLower(strings.NewReplacer("-", "", " ", "").Replace(code))
	isRecoveryCode := len(code) != codeDigits
	if isRecoveryCode {
		hash := hashRecoveryCode(code)
		remaining := slices.DeleteFunc(slices.Clone(f.RecoveryHashes), func(stored []byte) bool {
			return subtle.ConstantTimeCompare(stored, hash) == 1
		})
		if len(remaining) < len(f.RecoveryHashes) {
			f.RecoveryHashes = remaining
			f.Failures = 0
			f.LastFailure = time.Time{}
			return &f, nil
		}
	} else {
		encoded, err := secret()
		if err != nil {
			return nil, fmt.Errorf("cannot decrypt the second factor: %w; use a recovery code instead", err)
		}

		step, ok := findStep(encoded, code, now)
		if ok && step <= f.LastStep {
			return nil, ErrUsedCode
		}
		if ok {
			f.LastStep = step
			f.Failures = 0
			f.LastFailure = time.Time{}
			return &f, nil
		}
	}

	f.Failures++
	f.LastFailure = now.UTC().Truncate(time.Second)
	return &f, ErrWrongCode
}

func (s *UserStore) openSecret(u *storedUser) (string, error) {
	if s.store.Secret == nil {
		return "", errNoSealer
	}
	secret, err := s.store.Secret.Open(sealContext(u.Name), u.Factor.Sealed)
	return secretEncoding.EncodeToString(secret), err
}

// verifyCode verifies a code of the user that matches. It returns after the outcome is committed,
// so that each code works only once and each wrong code is counted, on any node.
func (s *UserStore) verifyCode(ctx context.Context, matches userFilter, code string) error {
	if code == "" {
		return ErrCodeRequired
	}

	var result error
	hasFactor := userFilter{matches.name, func(u *storedUser) bool { return matches.condition(u) && u.Factor != nil }}
	_, err := s.update(ctx, errCredentialsChanged, hasFactor, func(u *storedUser) error {
		u.Factor, result = u.Factor.verify(func() (string, error) { return s.openSecret(u) }, code, s.store.now())
		if u.Factor == nil { // there is nothing to store
			return result
		}
		return nil
	})
	if err != nil {
		return err
	}
	return result
}

// verifyFactor is like verifyCode, but succeeds if no user matches, or the user has no second factor.
func (s *UserStore) verifyFactor(ctx context.Context, matches userFilter, code string) error {
	if u, ok := s.find(matches); !ok || u.Factor == nil {
		return nil
	}
	return s.verifyCode(ctx, matches, code)
}

// SignIn returns the user with this name if the password is correct, and also the code if they have
// a second factor. Errors wrap ErrTooManyAttempts, ErrTooManyCodes, ErrCodeRequired, ErrWrongCode
// or ErrUsedCode, or report that the cluster is unavailable. Otherwise they do not reveal whether
// the name or the password was wrong.
func (s *UserStore) SignIn(ctx context.Context, name, password, code string) (User, error) {
	user, err := s.CheckPassword(ctx, name, password)
	if err != nil || !user.Factor {
		return user, err
	}
	return user, s.verifyCode(ctx, unchangedSince(user), code)
}

// unchangedSince returns a filter for the user, with the same password and second factor.
func unchangedSince(user User) userFilter {
	return userFilter{user.Name, func(u *storedUser) bool { return u.user().Mark == user.Mark }}
}

// SetFactor stores the second factor of a user, who proves with a code that the authenticator app
// has the secret. Only this call returns the recovery codes.
func (s *UserStore) SetFactor(ctx context.Context, name, password, secret, code string) (user User, codes []string, err error) {
	if user, err = s.CheckPassword(ctx, name, password); err != nil {
		return user, nil, err
	}
	raw, err := secretEncoding.DecodeString(secret)
	if err != nil || len(raw) != factorSecretSize {
		return user, nil, errors.New("invalid secret of a second factor")
	}

	step, ok := findStep(secret, strings.ReplaceAll(code, " ", ""), s.store.now())
	if !ok {
		return user, nil, fmt.Errorf("%w; the clocks of the device and of this node may differ", ErrWrongCode)
	}

	if s.store.Secret == nil {
		return user, nil, errNoSealer
	}
	sealed, err := s.store.Secret.Seal(sealContext(name), raw)
	if err != nil {
		return user, nil, err
	}

	codes, hashes := newRecoveryCodes()
	if user, err = s.changeFactor(ctx, user, &secondFactor{Sealed: sealed, LastStep: step, RecoveryHashes: hashes}); err != nil {
		return user, nil, err
	}
	return user, codes, nil
}

// DisableFactor removes the second factor of a user, who must know the password and a code.
func (s *UserStore) DisableFactor(ctx context.Context, name, password, code string) (user User, err error) {
	if user, err = s.SignIn(ctx, name, password, code); err != nil {
		return user, err
	}
	return s.changeFactor(ctx, user, nil)
}

// changeFactor sets the second factor of a user, or removes it if f is nil. That ends their other
// sessions.
func (s *UserStore) changeFactor(ctx context.Context, user User, f *secondFactor) (User, error) {
	_, err := s.update(ctx, errCredentialsChanged, unchangedSince(user), func(u *storedUser) error {
		switch {
		case f != nil && u.Factor != nil:
			return errHasFactor
		case f == nil && u.Factor == nil:
			return errNoFactor
		}
		u.replaceFactor(f)
		user = u.user()
		return nil
	})
	return user, err
}

// RemoveLostFactor removes the second factor of a user who has lost it.
func (s *UserStore) RemoveLostFactor(ctx context.Context, name string) (record.Result, error) {
	missing := false
	res, err := s.update(ctx, &NoUserError{name}, userFilter{name: name}, func(u *storedUser) error {
		missing = u.Factor == nil
		u.replaceFactor(nil)
		return nil
	})
	if err == nil && missing {
		err = fmt.Errorf("%s: %w", name, errNoFactor)
	}
	return res, err
}

// replaceFactor sets or removes the second factor. A removal is counted: otherwise the user would
// have the same Mark as before the factor, and the sessions of that time would be valid again.
func (u *storedUser) replaceFactor(f *secondFactor) {
	if u.Factor != nil && f == nil {
		u.FactorRemovals++
	}
	u.Factor = f
}

// computeMark returns a value that changes with the password and second factor of a user. A session
// stores it, and is invalid once it differs. It is zero for a user without a password.
func computeMark(u *storedUser) (m callers.Mark) {
	if u.PasswordHash == nil {
		return m
	}

	var factorState []byte
	switch {
	case u.Factor != nil:
		factorState = u.Factor.Sealed
	case u.FactorRemovals > 0:
		factorState = binary.BigEndian.AppendUint32(nil, u.FactorRemovals)
	default:
		copy(m[:], u.PasswordHash.Salt)
		return m
	}

	sum := sha256.Sum256(bytes.Join([][]byte{u.PasswordHash.Salt, factorState}, nil))
	copy(m[:], sum[:])
	return m
}
