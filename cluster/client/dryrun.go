package client

import (
	"context"
	"errors"
)

// InSandbox calls try with the client of a new sandbox. It returns the effect on the sandbox, even together
// with an error of try. It is for commands that list the differences themselves.
func InSandbox(ctx context.Context, node *Client, try func(*Client) error) (*Effect, error) {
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
