package accounts

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
)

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
