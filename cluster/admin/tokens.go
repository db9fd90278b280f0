package admin

import (
	"context"
	"time"

	"github.com/eider-dns/eider/cluster/tokens"
)

// NewToken is the request to create a token, and the response that contains it.
type NewToken struct {
	Name    string      `json:"name"`
	Role    tokens.Role `json:"role"`
	Life    string      `json:"life,omitempty"` // duration; empty: does not expire
	WaitAll bool        `json:"wait_all,omitempty"`
	Token   string      `json:"token,omitempty"` // only in the response
	Index   uint64      `json:"index,omitempty"`
	Expires time.Time   `json:"expires,omitzero"`
}

// AddToken creates a token. If life is 0, it does not expire.
func (c *Client) AddToken(ctx context.Context, name string, role tokens.Role, life time.Duration) (NewToken, error) {
	return c.MakeToken(ctx, NewToken{Name: name, Role: role}, life)
}

// MakeToken is like AddToken, with further options.
func (c *Client) MakeToken(ctx context.Context, in NewToken, life time.Duration) (NewToken, error) {
	if life > 0 {
		in.Life = life.String()
	}
	return v1AddToken.call(ctx, c, nil, in)
}

// RemoveToken removes a token.
func (c *Client) RemoveToken(ctx context.Context, name string) (Changed, error) {
	return v1RemoveToken.call(ctx, c, nameQuery(name), noBody{})
}

// Tokens lists the tokens without their secrets.
func (c *Client) Tokens(ctx context.Context) ([]tokens.Token, error) {
	return v1Tokens.call(ctx, c, nil, noBody{})
}
