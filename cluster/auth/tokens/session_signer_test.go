package tokens

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
	require.NoError(t, err)
	lone, err := alone.Sign(ForSession, want)
	require.NoError(t, err)

	tests := []struct {
		rule    string
		signer  *Signer
		purpose Purpose
		text    string
		at      time.Duration
		isValid bool
	}{
		{rule: "on the same node", signer: a, purpose: ForSession, text: text, at: 0, isValid: true},
		{rule: "on another node", signer: b, purpose: ForSession, text: text, at: 0, isValid: true},
		{rule: "with another secret", signer: other, purpose: ForSession, text: text, at: 0},
		{rule: "on a node without a secret", signer: alone, purpose: ForSession, text: text, at: 0},
		{rule: "for another purpose", signer: a, purpose: ForLink, text: text, at: 0},
		{rule: "after its expiration", signer: a, purpose: ForSession, text: text, at: time.Hour},
		{rule: "changed", signer: a, purpose: ForSession, text: "e" + text, at: 0},
		{rule: "truncated", signer: a, purpose: ForSession, text: text[:len(text)-1], at: 0},
		{rule: "nothing", signer: a, purpose: ForSession, at: 0},
		{rule: "too long", signer: a, purpose: ForSession, text: strings.Repeat("e", 4000) + ".", at: 0},
		{rule: "signed without a secret, on the same node", signer: alone, purpose: ForSession, text: lone, at: 0, isValid: true},
		{rule: "signed without a secret, on another node", signer: NewSigner(none), purpose: ForSession, text: lone, at: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := tt.signer.Verify(tt.purpose, tt.text, now.Add(tt.at))

			if !tt.isValid {
				assert.Error(t, err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, want.Name, got.Name)
			assert.Equal(t, want.Kind, got.Kind)
			assert.Equal(t, want.Mark, got.Mark)
		})
	}
}

// Only signed texts are accepted.
func FuzzOpen(f *testing.F) {
	now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
	s := NewSigner(sharedKey(1))
	good, err := s.Sign(ForSession, Session{Kind: ByToken, Name: "ci", Until: now.Add(time.Hour)})
	require.NoError(f, err)
	f.Add(good)
	f.Add(".")
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := s.Verify(ForSession, text, now); err == nil {
			require.Equal(t, good, text, "%q was accepted as %+v", text, got)
		}
	})
}
