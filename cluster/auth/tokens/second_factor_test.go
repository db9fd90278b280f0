package tokens

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pquerna/otp/hotp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/settinglist"
)

// testSealer is a Sealer with a trivial cipher.
type testSealer struct{}

func (testSealer) Seal(bound, text []byte) ([]byte, error) {
	out := []byte("sealed")
	for i, c := range text {
		out = append(out, c^0x55^bound[i%len(bound)])
	}
	return out, nil
}

func (testSealer) Open(bound, sealed []byte) ([]byte, error) {
	out, err := testSealer{}.Seal(bound, sealed[len("sealed"):])
	return out[len("sealed"):], err
}

// Codes from RFC 6238 appendix B, truncated to six digits, are valid one step before and after
// their time.
func TestRFC6238Codes(t *testing.T) {
	secret := secretEncoding.EncodeToString([]byte("12345678901234567890"))
	for at, code := range map[int64]string{
		59:          "287082",
		1111111109:  "081804",
		1111111111:  "050471",
		1234567890:  "005924",
		2000000000:  "279037",
		20000000000: "353130",
	} {
		for off, want := range map[int64]bool{-2 * codeStep: false, -codeStep: true, 0: true, codeStep: true, 2 * codeStep: false} {
			if at+off < 0 {
				continue
			}

			step, ok := findStep(secret, code, time.Unix(at+off, 0))
			assert.Equal(t, want, ok, "%s, %d s off", code, off)
			if ok {
				assert.Equal(t, at/codeStep, step, "%s, %d s off", code, off)
			}
		}
	}
}

// newUserWithFactor adds the user alice with a second factor. code returns the current code of her
// app.
func newUserWithFactor(t *testing.T) (p *UserStore, s *testSettings, now *time.Time, code func() string, paper []string) {
	t.Helper()
	k, s, now := newTestStore()
	k.Secret = testSealer{}
	p = NewUserStore(k)
	p.attempts.rounds = 10
	_, invite, _, err := p.Add(t.Context(), "alice", callers.Admin)
	require.NoError(t, err)

	_, err = p.SetPassword(t.Context(), invite, longEnough)
	require.NoError(t, err)

	enrolment := NewFactor("alice", "Eider test")
	want := "otpauth://totp/Eider%20test:alice?issuer=Eider%20test&secret=" + enrolment.Secret
	assert.Equal(t, want, enrolment.URL)

	code = func() string {
		text, err := hotp.GenerateCode(enrolment.Secret, uint64(now.Unix()/codeStep))
		require.NoError(t, err)
		return text
	}

	_, _, err = p.SetFactor(t.Context(), "alice", longEnough, enrolment.Secret, "000")
	assert.ErrorIs(t, err, ErrWrongCode)

	before, _ := p.Named("alice")
	after, paper, err := p.SetFactor(t.Context(), "alice", longEnough, enrolment.Secret, code())
	require.NoError(t, err)
	require.Len(t, paper, recoveryCodeCount)
	require.True(t, after.Factor)
	require.NotEqual(t, before.Mark, after.Mark)

	var listed []byte
	view := k.View()
	EachSealed(view, func(sealed settinglist.Sealed) bool {
		listed, err = k.Secret.Open(sealed.AdditionalData, sealed.Ciphertext)
		return true
	})

	view.Close()
	assert.Equal(t, enrolment.Secret, secretEncoding.EncodeToString(listed), "the encrypted value")

	for id, v := range s.values {
		assert.NotContains(t, v, enrolment.Secret, "setting %x contains a secret", id)
		assert.NotContains(t, v, strings.ReplaceAll(paper[0], "-", ""), "setting %x contains a secret", id)
	}
	return p, s, now, code, paper
}

const longEnough = "correct horse battery"

func TestSecondFactor(t *testing.T) {
	p, _, now, code, paper := newUserWithFactor(t)
	try := func(rule, shown string, want error) {
		t.Helper()
		_, err := p.SignIn(t.Context(), "alice", longEnough, shown)
		assert.ErrorIs(t, err, want, rule)
	}

	try("none", "", ErrCodeRequired)
	try("the code that enabled the factor", code(), ErrUsedCode)

	*now = now.Add(codeStep * time.Second)
	old := code()
	try("the next code", old, nil)
	try("the same code again", old, ErrUsedCode)

	*now = now.Add(codeStep * time.Second)
	try("an earlier code", old, ErrUsedCode)

	try("a recovery code", paper[3], nil)
	try("the same recovery code again", paper[3], ErrWrongCode)
	try("a recovery code in upper case without dashes", strings.ToUpper(strings.ReplaceAll(paper[4], "-", "")), nil)
	user, _ := p.Named("alice")
	assert.Equal(t, recoveryCodeCount-2, user.RecoveryCodes)

	_, err := p.ChangePasswordWithCode(t.Context(), "alice", longEnough, longEnough+" 2", "")
	assert.ErrorIs(t, err, ErrCodeRequired, "a change of the password")

	_, invite, _, err := p.Reset(t.Context(), "alice")
	require.NoError(t, err)
	_, err = p.SetPassword(t.Context(), invite, longEnough)
	assert.ErrorIs(t, err, ErrCodeRequired, "an invitation")

	_, err = p.SetPasswordWithCode(t.Context(), invite, longEnough, code())
	assert.NoError(t, err)

	*now = now.Add(codeStep * time.Second)
	user, err = p.DisableFactor(t.Context(), "alice", longEnough, code())
	require.NoError(t, err)
	assert.False(t, user.Factor, "after removing the factor")

	try("afterwards", "", nil)
}

// Wrong codes are counted on all nodes together. After five, each one causes a lockout that
// doubles, during which the correct code is rejected, too.
func TestWrongCodesCauseLockout(t *testing.T) {
	p, _, now, code, _ := newUserWithFactor(t)
	other := NewUserStore(p.store) // another node
	other.attempts.rounds = 10
	for i := range freeFailures {
		node := []*UserStore{p, other}[i%2]
		_, err := node.SignIn(t.Context(), "alice", longEnough, "12345x")
		require.ErrorIs(t, err, ErrWrongCode, "attempt %d", i+1)
	}

	for _, wait := range []time.Duration{
		time.Minute, 2 * time.Minute, 4 * time.Minute, 8 * time.Minute, 16 * time.Minute, 32 * time.Minute, time.Hour, time.Hour,
	} {
		for _, node := range []*UserStore{p, other} {
			_, err := node.SignIn(t.Context(), "alice", longEnough, code())
			require.ErrorIs(t, err, ErrTooManyCodes, "during the lockout of %v", wait)
		}

		*now = now.Add(wait)
		_, err := p.SignIn(t.Context(), "alice", longEnough, "12345x")
		require.ErrorIs(t, err, ErrWrongCode, "after the lockout of %v", wait)
	}

	*now = now.Add(time.Hour)
	_, err := p.SignIn(t.Context(), "alice", longEnough, code())
	assert.NoError(t, err, "the correct code after the lockout")
	_, err = p.SignIn(t.Context(), "alice", longEnough, "12345x")
	assert.ErrorIs(t, err, ErrWrongCode, "a correct code resets the failures")

	_, err = p.RemoveLostFactor(t.Context(), "alice")
	assert.NoError(t, err)
	_, err = p.RemoveLostFactor(t.Context(), "alice")
	assert.ErrorIs(t, err, errNoFactor, "removed twice")
}

// If many clients use the same code at the same time, on several nodes, only one of them is
// accepted.
func TestCodeWorksOnce(t *testing.T) {
	p, _, now, code, _ := newUserWithFactor(t)
	*now = now.Add(codeStep * time.Second)
	sharedCode := code()
	results := make(chan error, 8)
	var all sync.WaitGroup

	for range cap(results) {
		all.Go(func() {
			node := NewUserStore(p.store)
			node.attempts.rounds = 10
			_, err := node.SignIn(context.Background(), "alice", longEnough, sharedCode)
			results <- err
		})
	}

	all.Wait()
	close(results)

	accepted := 0
	for err := range results {
		if err == nil {
			accepted++
		} else {
			assert.ErrorIs(t, err, ErrUsedCode)
		}
	}
	assert.Equal(t, 1, accepted)
}
