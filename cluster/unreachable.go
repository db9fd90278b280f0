package cluster

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/port"
)

// Failure is the reason why a node is unreachable.
type Failure string

// The failures. Certificates are checked with the clock of the node that connects.
const (
	FailureNoResponse     Failure = "no_response"     // a timeout or another network error
	FailureNotListening   Failure = "not_listening"   // its host refuses the connection
	FailureExpired        Failure = "expired"         // its certificate has expired
	FailureNotYetValid    Failure = "not_yet_valid"   // its certificate is not valid yet
	FailurePeerClock      Failure = "peer_clock"      // by its clock, the certificate of this node is invalid
	FailureOwnCertificate Failure = "own_certificate" // the certificate of this node has expired
	FailureHandshake      Failure = "handshake"       // any other rejection, by either node
)

// ConcernsValidity reports whether the node runs, but a clock or the validity period of a
// certificate prevents the connection.
func (f Failure) ConcernsValidity() bool {
	return f == FailureExpired || f == FailureNotYetValid || f == FailurePeerClock || f == FailureOwnCertificate
}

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
