package consensus

import (
	"context"
	"errors"
	"fmt"
)

// Ask sends a request to a node of the cluster, or to this node, and returns the response of its
// Options.Asked. Nodes of older releases return an error.
func (n *Node) Ask(ctx context.Context, id string, request []byte) ([]byte, error) {
	if id == n.id {
		return n.onRequest(request)
	}
	if _, ok := n.addresses.members()[id]; !ok {
		return nil, fmt.Errorf("there is no node %s in the cluster", id)
	}
	return n.calls.Call(ctx, id, callRequest, request)
}

func (n *Node) onRequest(request []byte) ([]byte, error) {
	if n.onAppRequest == nil {
		return nil, errors.New("this node does not support such requests")
	}
	return n.onAppRequest(request)
}

// MaxNote is the maximum length of a message for Tell, in bytes.
const MaxNote = 512

// Tell passes a message to Options.Told of the current leader, which may be this node. The message
// is not part of the log, and is lost if the leader fails.
func (n *Node) Tell(ctx context.Context, message []byte) error {
	if len(message) > MaxNote {
		return fmt.Errorf("message of %d bytes is too long; the limit is %d", len(message), MaxNote)
	}
	r, to, _, err := n.state.findLeader()
	switch {
	case r != nil:
		return n.onLeaderMessage(message)
	case errors.Is(err, errNoLeaderKnown):
		return fmt.Errorf("%w: %w", ErrNoLeader, err)
	case err != nil:
		return err
	}
	_, err = n.calls.Call(ctx, to.id, callLeaderMessage, message)
	return err
}

func (n *Node) onLeaderMessage(message []byte) error {
	if n.onMessage == nil || len(message) > MaxNote {
		return errors.New("this node does not accept such messages")
	}
	return n.onMessage(message)
}
