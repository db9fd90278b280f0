package accounts

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/usertext"
)

// NewToken is the request to create a token, and the response that contains it.
type NewToken struct {
	Name    string       `json:"name"`
	Role    callers.Role `json:"role"`
	Life    string       `json:"life,omitempty"` // duration; empty or "never": does not expire
	WaitAll bool         `json:"wait_all,omitempty"`
	Token   string       `json:"token,omitempty"` // only in the response
	Index   uint64       `json:"index,omitempty"`
	Expires time.Time    `json:"expires,omitzero"`

	PreviousExpires time.Time `json:"previous_expires,omitzero"` // after a rotation: of the old secret; zero: at once
}

// Tokens lists the tokens without their secrets.
func (m *Manager) Tokens() ([]tokens.Token, error) { return m.opts.Tokens.List() }

// AddToken creates a token and returns it with its secret.
func (m *Manager) AddToken(ctx context.Context, in NewToken) (NewToken, error) {
	lifetime, err := ParseLifetime(cmp.Or(in.Life, "never"))
	if err != nil {
		unusual, invalid := usertext.ParseDuration(in.Life)
		if invalid != nil || unusual <= 0 {
			return NewToken{}, fmt.Errorf("life: invalid duration %q; it must be positive, for example \"2160h\"",
				phrase.Truncate(in.Life))
		}
		lifetime = unusual // the API accepts any positive duration
		operator.Warn(ctx, "life: "+err.Error())
	}
	secret, res, err := m.opts.Tokens.AddToken(ctx, tokens.Token{Name: in.Name, Role: in.Role, WaitAll: in.WaitAll}, lifetime)
	if err != nil {
		return NewToken{}, err
	}
	out := NewToken{Name: in.Name, Role: in.Role, WaitAll: in.WaitAll, Token: secret.Text(), Index: res.Index}
	if lifetime > 0 {
		out.Expires = m.now().Add(lifetime).UTC().Truncate(time.Second)
	}
	return out, nil
}

// RemoveToken removes a token.
func (m *Manager) RemoveToken(ctx context.Context, name string) (record.Result, error) {
	return m.opts.Tokens.Remove(ctx, name)
}

// DefaultKeep is the default of TokenRotation.Keep.
const DefaultKeep = "1d"

// TokenRotation is the request to give a token a new secret. Both fields are durations.
type TokenRotation struct {
	Keep string `json:"keep,omitempty"` // the old secret stays valid for this time; "0": not at all
	Life string `json:"life,omitempty"` // of the new secret, or "never"; empty: that of the old one
}

// RotateToken gives a token a new secret, and returns it.
func (m *Manager) RotateToken(ctx context.Context, name string, in TokenRotation) (NewToken, error) {
	keep, err := ParseKeep(cmp.Or(in.Keep, DefaultKeep))
	if err != nil {
		return NewToken{}, fmt.Errorf("keep: %w", err)
	}
	var lifetime *time.Duration
	if in.Life != "" {
		life, err := ParseLifetime(in.Life)
		if err != nil {
			return NewToken{}, fmt.Errorf("life: %w", err)
		}
		lifetime = &life
	}
	done, err := m.opts.Tokens.Rotate(ctx, name, keep, lifetime)
	if err != nil {
		return NewToken{}, err
	}
	t := done.Token
	if done.EndedOldest {
		operator.Warn(ctx, "token "+name+" has too many valid secrets, so the oldest one stops working at once")
	}
	if !t.PreviousExpires.IsZero() && t.PreviousExpires.Before(t.Rotated.Add(keep)) {
		operator.Warn(ctx, "the old secret of token "+name+" expires sooner than requested: "+
			"it outlasts neither its own expiration nor the new secret")
	}
	return NewToken{
		Name: t.Name, Role: t.Role, WaitAll: t.WaitAll, Token: done.Secret.Text(), Index: done.Index,
		Expires: t.Expires, PreviousExpires: t.PreviousExpires,
	}, nil
}
