package tokens

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pquerna/otp/hotp"

	"github.com/eider-dns/eider/store/slots"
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
			if ok != want || (ok && step != at/codeStep) {
				t.Errorf("%s, %d s off: step %d, %t", code, off, step, ok)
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
	_, invite, _, err := p.Add(t.Context(), "alice", Admin)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.SetPassword(t.Context(), invite, longEnough); err != nil {
		t.Fatal(err)
	}
	enrolment := NewFactor("alice", "Eider test")
	if want := "otpauth://totp/Eider%20test:alice?issuer=Eider%20test&secret=" + enrolment.Secret; enrolment.URL != want {
		t.Errorf("the URL is %s, want %s", enrolment.URL, want)
	}
	code = func() string {
		text, err := hotp.GenerateCode(enrolment.Secret, uint64(now.Unix()/codeStep))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	if _, _, err := p.SetFactor(t.Context(), "alice", longEnough, enrolment.Secret, "000"); !errors.Is(err, ErrWrongCode) {
		t.Errorf("a factor was set without a valid code: %v", err)
	}
	before, _ := p.Named("alice")
	after, paper, err := p.SetFactor(t.Context(), "alice", longEnough, enrolment.Secret, code())
	if err != nil || len(paper) != recoveryCodeCount || !after.Factor || after.Mark == before.Mark {
		t.Fatalf("SetFactor = %+v, %q, %v; want a factor, a new mark and %d recovery codes", after, paper, err, recoveryCodeCount)
	}
	var listed []byte
	view := k.View()
	EachSealed(view, func(v slots.Sealed) bool {
		listed, err = k.Secret.Open(v.AdditionalData, v.Ciphertext)
		return true
	})
	view.Close()
	if secretEncoding.EncodeToString(listed) != enrolment.Secret {
		t.Errorf("the factor is not among the encrypted values: %v", err)
	}
	for id, v := range s.values {
		if strings.Contains(v, enrolment.Secret) || strings.Contains(v, strings.ReplaceAll(paper[0], "-", "")) {
			t.Errorf("setting %x contains a secret", id)
		}
	}
	return p, s, now, code, paper
}

const longEnough = "correct horse battery"

func TestSecondFactor(t *testing.T) {
	p, _, now, code, paper := newUserWithFactor(t)
	try := func(rule, shown string, want error) {
		t.Helper()
		if _, err := p.SignIn(t.Context(), "alice", longEnough, shown); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", rule, err, want)
		}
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
	if user, _ := p.Named("alice"); user.Paper != recoveryCodeCount-2 {
		t.Errorf("%d recovery codes are left", user.Paper)
	}
	if _, err := p.ChangePasswordWithCode(t.Context(), "alice", longEnough, longEnough+" 2", ""); !errors.Is(err, ErrCodeRequired) {
		t.Errorf("the password was changed without a code: %v", err)
	}
	_, invite, _, err := p.Reset(t.Context(), "alice")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.SetPassword(t.Context(), invite, longEnough); !errors.Is(err, ErrCodeRequired) {
		t.Errorf("an invitation bypassed the second factor: %v", err)
	}
	if _, err := p.SetPasswordWithCode(t.Context(), invite, longEnough, code()); err != nil {
		t.Error(err)
	}
	*now = now.Add(codeStep * time.Second)
	if user, err := p.DisableFactor(t.Context(), "alice", longEnough, code()); err != nil || user.Factor {
		t.Errorf("after removing the factor: %+v, %v", user, err)
	}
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
		if _, err := node.SignIn(t.Context(), "alice", longEnough, "12345x"); !errors.Is(err, ErrWrongCode) {
			t.Fatalf("attempt %d: %v", i+1, err)
		}
	}
	for _, wait := range []time.Duration{
		time.Minute, 2 * time.Minute, 4 * time.Minute, 8 * time.Minute, 16 * time.Minute, 32 * time.Minute, time.Hour, time.Hour,
	} {
		for _, node := range []*UserStore{p, other} {
			if _, err := node.SignIn(t.Context(), "alice", longEnough, code()); !errors.Is(err, ErrTooManyCodes) {
				t.Fatalf("during the lockout of %v: %v", wait, err)
			}
		}
		*now = now.Add(wait)
		if _, err := p.SignIn(t.Context(), "alice", longEnough, "12345x"); !errors.Is(err, ErrWrongCode) {
			t.Fatalf("after the lockout of %v: %v", wait, err)
		}
	}
	*now = now.Add(time.Hour)
	if _, err := p.SignIn(t.Context(), "alice", longEnough, code()); err != nil {
		t.Errorf("the correct code after the lockout: %v", err)
	}
	if _, err := p.SignIn(t.Context(), "alice", longEnough, "12345x"); !errors.Is(err, ErrWrongCode) {
		t.Errorf("a correct code did not reset the failures: %v", err)
	}
	if _, err := p.RemoveLostFactor(t.Context(), "alice"); err != nil {
		t.Error(err)
	}
	if _, err := p.RemoveLostFactor(t.Context(), "alice"); !errors.Is(err, errNoFactor) {
		t.Errorf("removed twice: %v", err)
	}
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
	n := 0
	for err := range results {
		if err == nil {
			n++
		} else if !errors.Is(err, ErrUsedCode) {
			t.Error(err)
		}
	}
	if n != 1 {
		t.Errorf("%d sign-ins succeeded with one code", n)
	}
}
