package consensus

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/port"
)

// Failure is the reason why a node is unreachable.
type Failure = clusterinfo.Failure

// The failures. Certificates are checked with the clock of the node that connects.
const (
	FailureNoResponse     = clusterinfo.FailureNoResponse
	FailureNotListening   = clusterinfo.FailureNotListening
	FailureExpired        = clusterinfo.FailureExpired
	FailureNotYetValid    = clusterinfo.FailureNotYetValid
	FailurePeerClock      = clusterinfo.FailurePeerClock
	FailureOwnCertificate = clusterinfo.FailureOwnCertificate
	FailureHandshake      = clusterinfo.FailureHandshake
)

// describeFailure returns the kind of an error of a call to another node, and a text for operators.
func describeFailure(err error) (Failure, string) {
	text := err.Error()
	if notSent, ok := err.(*port.NotSentError); ok { //nolint:errorlint // the text of a wrapper must stay
		text = notSent.Cause.Error()
	}
	var validity *pki.ValidityError
	var network net.Error
	var op *net.OpError
	switch {
	case errors.Is(err, pki.ErrPeerClock):
		return FailurePeerClock, text
	case errors.Is(err, clusterinfo.ErrOwnRevoked):
		return clusterinfo.FailureRevoked, text
	case errors.Is(err, pki.ErrOwnExpired):
		return FailureOwnCertificate, text
	case errors.As(err, &validity) && validity.IsExpired():
		return FailureExpired, text
	case errors.As(err, &validity):
		return FailureNotYetValid, text
	case errors.Is(err, syscall.ECONNREFUSED):
		return FailureNotListening, text
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &network) && network.Timeout():
		return FailureNoResponse, "timed out"
	case errors.As(err, &op) && op.Op == "dial", errors.Is(err, context.Canceled), !errors.Is(err, port.ErrNotSent):
		return FailureNoResponse, text
	}
	return FailureHandshake, text
}
