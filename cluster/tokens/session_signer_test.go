package tokens

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"
)

func sharedKey(key byte) func(string) ([]byte, error) {
	return func(purpose string) ([]byte, error) { return bytes.Repeat([]byte{key, purpose[0]}, 16), nil }
}

// A signature is valid on nodes with the same secret, for its purpose, until the session expires.
func TestSignedSessions(t *testing.T) {
	now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
	want := Session{Kind: ByPassword, Name: "alice", Mark: []byte("12345678"), Until: now.Add(time.Hour)}
	none := func(string) ([]byte, error) { return nil, errors.New("no file") }
	a := NewSigner(sharedKey(1))
	b := NewSigner(sharedKey(1))
	other := NewSigner(sharedKey(2))
	alone := NewSigner(none)
	text, err := a.Sign(ForSession, want)
	if err != nil {
		t.Fatal(err)
	}
	lone, err := alone.Sign(ForSession, want)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		rule string
		s    *Signer
		use  Purpose
		text string
		at   time.Duration
		ok   bool
	}{
		{"on the same node", a, ForSession, text, 0, true},
		{"on another node", b, ForSession, text, 0, true},
		{"with another secret", other, ForSession, text, 0, false},
		{"on a node without a secret", alone, ForSession, text, 0, false},
		{"for another purpose", a, ForLink, text, 0, false},
		{"after its expiration", a, ForSession, text, time.Hour, false},
		{"changed", a, ForSession, "e" + text, 0, false},
		{"truncated", a, ForSession, text[:len(text)-1], 0, false},
		{"nothing", a, ForSession, "", 0, false},
		{"too long", a, ForSession, strings.Repeat("e", 4000) + ".", 0, false},
		{"signed without a secret, on the same node", alone, ForSession, lone, 0, true},
		{"signed without a secret, on another node", NewSigner(none), ForSession, lone, 0, false},
	} {
		got, err := tt.s.Verify(tt.use, tt.text, now.Add(tt.at))
		if (err == nil) != tt.ok || (tt.ok && (got.Name != want.Name || got.Kind != want.Kind || !bytes.Equal(got.Mark, want.Mark))) {
			t.Errorf("%s: Verify = %+v, %v; want the signed session: %t", tt.rule, got, err, tt.ok)
		}
	}
}

// Only signed texts are accepted.
func FuzzOpen(f *testing.F) {
	now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
	s := NewSigner(sharedKey(1))
	good, err := s.Sign(ForSession, Session{Kind: ByToken, Name: "ci", Until: now.Add(time.Hour)})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add(".")
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := s.Verify(ForSession, text, now); err == nil && text != good {
			t.Fatalf("%q was accepted as %+v", text, got)
		}
	})
}
