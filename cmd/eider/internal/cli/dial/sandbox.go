package dial

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// SandboxRequest makes a command connect to a sandbox of the node instead of the node itself.
type SandboxRequest struct {
	Opened *client.Sandbox // nil until the command connects; the requester closes it
}

type sandboxKey struct{}

// WithSandbox returns a context whose connections fulfill the request.
func WithSandbox(ctx context.Context, r *SandboxRequest) context.Context {
	return context.WithValue(ctx, sandboxKey{}, r)
}

// enter opens the sandbox on a node, stores it in r.Opened, and returns its client. After an error, node
// is closed.
func (r *SandboxRequest) enter(c *cli.Context, node *client.Client) (_ *client.Client, err error) {
	ctx, cancel := context.WithTimeout(c.Context, max(c.Duration("timeout"), option.DefaultTimeout))
	defer cancel()

	if r.Opened, err = node.OpenSandbox(ctx); err != nil {
		node.Close()
		return nil, err
	}
	return r.Opened.Client, nil
}
