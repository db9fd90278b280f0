package admin

import (
	"context"
	"net/url"
	"strconv"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// maxAccessBody is the maximum size in bytes of a key, access rule or token in a request.
const maxAccessBody = 16 << 10

// Key is a TSIG key with its secret. It is never logged.
type Key struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Secret    string `json:"secret"` // base64
}

// Changed is the response to a change of keys, access rules, tokens or users.
type Changed struct {
	Index uint64 `json:"index"`
	Rule  int    `json:"rule,omitempty"` // ID of the new rule
}

// AddKey adds a TSIG key to the cluster.
func (c *Client) AddKey(ctx context.Context, k Key) (Changed, error) {
	return v1AddKey.call(ctx, c, nil, k)
}

// RemoveKey removes a TSIG key that is not in use.
func (c *Client) RemoveKey(ctx context.Context, name record.Name) (Changed, error) {
	return v1RemoveKey.call(ctx, c, nameQuery(name.String()), noBody{})
}

// Keys lists the TSIG keys without their secrets.
func (c *Client) Keys(ctx context.Context) ([]access.KeyInfo, error) {
	return v1Keys.call(ctx, c, nil, noBody{})
}

// Key is one TSIG key with its secret.
func (c *Client) Key(ctx context.Context, name record.Name) (Key, error) {
	return v1Key.call(ctx, c, nameQuery(name.String()), noBody{})
}

// AddRule adds an access rule.
func (c *Client) AddRule(ctx context.Context, r access.Rule) (Changed, error) {
	return v1AddRule.call(ctx, c, nil, r)
}

// RemoveRule removes an access rule by its ID.
func (c *Client) RemoveRule(ctx context.Context, id int) (Changed, error) {
	return v1RemoveRule.call(ctx, c, url.Values{"id": {strconv.Itoa(id)}}, noBody{})
}

// Rules lists the access rules.
func (c *Client) Rules(ctx context.Context) ([]access.Rule, error) {
	return v1Rules.call(ctx, c, nil, noBody{})
}

func nameQuery(name string) url.Values { return url.Values{"name": {name}} }
