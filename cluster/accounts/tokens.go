package accounts

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/text"
)

// NewToken is the request to create a token, and the response that contains it.
type NewToken struct {
	Name    string      `json:"name"`
	Role    tokens.Role `json:"role"`
	Life    string      `json:"life,omitempty"` // duration; empty or "never": does not expire
	WaitAll bool        `json:"wait_all,omitempty"`
	Token   string      `json:"token,omitempty"` // only in the response
	Index   uint64      `json:"index,omitempty"`
	Expires time.Time   `json:"expires,omitzero"`

	PreviousExpires time.Time `json:"previous_expires,omitzero"` // after a rotation: of the old secret; zero: at once
}

// Tokens lists the tokens without their secrets.
func (m *Manager) Tokens() ([]tokens.Token, error) { return m.opts.Tokens.List() }

// AddToken creates a token and returns it with its secret.
func (m *Manager) AddToken(ctx context.Context, in NewToken) (NewToken, error) {
	lifetime, err := ParseLifetime(cmp.Or(in.Life, "never"))
	if err != nil {
		unusual, invalid := text.ParseDuration(in.Life)
		if invalid != nil || unusual <= 0 {
			return NewToken{}, fmt.Errorf("life: invalid duration %q; it must be positive, for example \"2160h\"",
				operator.Truncate(in.Life))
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
