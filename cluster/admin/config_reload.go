package admin

import "context"

// Reloaded is the result of reloading the configuration.
type Reloaded struct {
	File    string      `json:"file"`
	Changed []KeyChange `json:"changed"` // in effect now
	Waits   []KeyChange `json:"waits"`   // in effect after a restart
}

// KeyChange is a configuration key whose value changed.
type KeyChange struct {
	Key  string `json:"key"`            // for example "limits.rrl" or "nodes.0.labels"
	From string `json:"from,omitempty"` // JSON; empty: not set and without a default
	To   string `json:"to,omitempty"`
}

// Reload makes the node reload its configuration. If the configuration is invalid, nothing changes.
func (c *Client) Reload(ctx context.Context) (Reloaded, error) {
	return v1Reload.call(ctx, c, nil, noBody{})
}
