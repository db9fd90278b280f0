// Package dryrun tries changes in a sandbox of a node.
package dryrun

import (
	"context"
	"errors"

	"github.com/eider-dns/eider/cluster/client"
)

// InSandbox calls try with the client of a new sandbox. It returns the effect on the sandbox, even together
// with an error of try. It is for commands that list the differences themselves.
func InSandbox(ctx context.Context, node *client.Client, try func(*client.Client) error) (*client.Effect, error) {
	sandbox, err := node.OpenSandbox(ctx)
	if err != nil {
		return nil, err
	}
	defer sandbox.Close()

	refusal := try(sandbox.Client)
	effect, err := sandbox.Effect(ctx)
	if err != nil {
		return nil, errors.Join(refusal, err)
	}
	return &effect, refusal
}
