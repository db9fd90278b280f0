package tokens

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestUserPasswords(t *testing.T) {
	k, s, now := newTestStore()
	p := NewUserStore(k)
	p.attempts.rounds = 10
	ctx := t.Context()
	const good = "correct horse battery"
	signsIn := func(rule, text string, want bool) {
		t.Helper()
		if got, err := p.CheckPassword(ctx, "alice", text); (err == nil) != want || (want && got.Name != "alice") {
			t.Errorf("%s: CheckPassword = %+v, %v; want alice to be signed in: %t", rule, got, err, want)
		}
	}
	_, invite, _, err := p.Add(ctx, "alice", Admin)
	if err != nil {
		t.Fatal(err)
	}
	signsIn("without a password", "", false)
	if _, err := p.SetPassword(ctx, invite, "too short"); err == nil {
		t.Error("a short password was accepted")
	}
	if _, err := p.SetPassword(ctx, New(), good); err == nil {
		t.Error("a password was set without an invitation")
	}
	alice, err := p.SetPassword(ctx, invite, good)
	if err != nil || !alice.Password {
		t.Fatalf("SetPassword = %+v, %v; want a user with a password", alice, err)
	}
	if _, err := p.SetPassword(ctx, invite, "another password"); err == nil {
		t.Error("an invitation was used twice")
	}
	signsIn("correct password", good, true)
	signsIn("another", good+"x", false)
	for id, v := range s.values {
		if strings.Contains(v, "correct") || strings.Contains(v, invite.Text()) {
			t.Errorf("setting %x contains a secret", id)
		}
	}
	_, invite, _, err = p.Reset(ctx, "alice")
	if err != nil {
		t.Fatal(err)
	}
	signsIn("password from before a reset", good, false)
	if after, _ := p.Named("alice"); after.Mark == alice.Mark {
		t.Error("sessions stay valid after a reset")
	}
	*now = now.Add(invitationLifetime)
	if _, err := p.SetPassword(ctx, invite, good); err == nil {
		t.Error("an expired invitation was accepted")
	}
	if _, err := p.Remove(ctx, "alice"); err != nil {
		t.Fatal(err)
	}
	var missing *NoUserError
	if _, err := p.Remove(ctx, "alice"); !errors.As(err, &missing) {
		t.Errorf("removed twice: %v", err)
	}
}

// The number of wrong passwords per minute is limited for each name, whether the user exists or
// not. Correct passwords are not counted.
func TestWrongPasswordsAreLimited(t *testing.T) {
	k, _, now := newTestStore()
	p := NewUserStore(k)
	p.attempts.rounds = 10
	_, invite, _, err := p.Add(t.Context(), "alice", Read)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.SetPassword(t.Context(), invite, "correct horse battery"); err != nil {
		t.Fatal(err)
	}
	for range 2 * maxFailures {
		if _, err := p.CheckPassword(t.Context(), "alice", "correct horse battery"); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"alice", "nobody"} {
		for i := range 2 * maxFailures {
			if _, err := p.CheckPassword(t.Context(), name, "wrong"); errors.Is(err, ErrTooManyAttempts) != (i >= maxFailures) {
				t.Errorf("%s, attempt %d: %v", name, i+1, err)
			}
		}
	}
	*now = now.Add(time.Minute)
	if _, err := p.CheckPassword(t.Context(), "alice", "correct horse battery"); err != nil {
		t.Errorf("after a minute: %v", err)
	}
}
