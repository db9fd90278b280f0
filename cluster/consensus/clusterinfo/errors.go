package clusterinfo

import (
	"errors"
	"fmt"
)

// ErrBusy means that the queue is full. The change was not made.
var ErrBusy = errors.New("too many changes are waiting")

// ErrLevel means that the change was not made because it needs a higher feature level than the
// cluster has.
var ErrLevel = errors.New("feature level too low")

// ErrClosed means that the port is closed, which is the last step when a node shuts down.
var ErrClosed = errors.New("node stopped")

var (
	// ErrRevoked is wrapped by the check of pki.Keeper.CheckNodes if the certificate of a peer is revoked.
	ErrRevoked = errors.New("revoked")
	// ErrOwnRevoked is the rejection that this peer gets.
	ErrOwnRevoked = errors.New("it rejects the certificate of this node, which is revoked")
	// ErrOwnRemoved is the rejection that it gets if its disk was also removed from the cluster.
	ErrOwnRemoved = fmt.Errorf("%w, and this node was removed", ErrOwnRevoked)
	// ErrOwnOut is the rejection of a leader that does not count its disk as a member.
	ErrOwnOut = fmt.Errorf("%w, and this disk is no longer a member", ErrOwnRevoked)
)
