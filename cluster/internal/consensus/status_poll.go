package consensus

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/port"
)

// pollAnswer is the response to a poll of the leader. It must not be modified.
type pollAnswer struct {
	statusAnswer
	checksum uint64 // of its encoding; 0: none
}

// answerChecksum never returns 0.
func answerChecksum(encoded []byte) uint64 {
	sum := sha256.Sum256(encoded)
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// pollMember sends an update to a member, and returns its status. That is previous if it has not changed.
func (m *memberManager) pollMember(ctx context.Context, id string, update leaderUpdate, previous pollAnswer) (pollAnswer, error) {
	update.Known = previous.checksum
	request, err := json.Marshal(update)
	if err != nil {
		return pollAnswer{}, err
	}
	response, err := m.calls.Call(ctx, id, callStatus, request)
	if err != nil {
		return pollAnswer{}, err
	}
	if len(response) == 0 && previous.checksum != 0 {
		return previous, nil
	}
	answer := pollAnswer{checksum: answerChecksum(response)}
	if err := json.Unmarshal(response, &answer.statusAnswer); err != nil {
		return pollAnswer{}, fmt.Errorf("status of node %s: %w", id, err)
	}
	return answer, nil
}

// onPoll applies the leaderUpdate in a request of callStatus, and answers it.
func (n *Node) onPoll(from port.Hello, payload []byte) ([]byte, error) {
	var update leaderUpdate
	if err := json.Unmarshal(payload, &update); err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalidCall, err)
	}
	n.applyLeaderUpdate(from, update)
	answer := statusAnswer{Chain: n.fsm.encodedChain(), IsComparisonDue: n.content.isDue(), Status: n.Status()}
	if answer.HoldsLostChanges {
		answer.Chain = nil // the leader would advise wiping this node
	}
	if update.IsBrief {
		answer.StalenessMS = -1 // it differs each time
	} else {
		answer.Report = n.currentReport()
	}
	response, err := json.Marshal(answer)
	if err == nil && answerChecksum(response) == update.Known {
		return []byte{}, nil
	}
	return response, err
}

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
