package client

import (
	"context"
)

// SecretFile is the content of a secret_file. It is never logged.
type SecretFile struct {
	Secret string `json:"secret"` // hexadecimal
}

// ExportSecret returns the secret with which the node decrypts the stored keys. It works only on the
// Unix socket, for root and the user of the node.
func (c *Client) ExportSecret(ctx context.Context) (SecretFile, error) {
	return v1ExportSecret.call(ctx, c, nil, NoBody{})
}

// AdoptSecret lets the nodes encrypt new keys with their secret_file, although it does not decrypt
// the stored ones.
func (c *Client) AdoptSecret(ctx context.Context) (Changed, error) {
	return v1AdoptSecret.call(ctx, c, nil, NoBody{})
}
