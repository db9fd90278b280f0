package admin

import "context"

// Rotated is the response to a rotation of the cookie secrets.
type Rotated struct {
	Index uint64 `json:"index"`
}

// RotateCookies replaces the secrets of DNS Cookies.
func (c *Client) RotateCookies(ctx context.Context) (Rotated, error) {
	return v1Rotate.call(ctx, c, nil, noBody{})
}
