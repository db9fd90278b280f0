// Package operator defines how the requests of operators access the cluster: they read through a
// store.Reader, and write through a Proposer on behalf of a Caller.
package operator

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

// Proposer proposes changes to the cluster, as *consensus.Node and *client.Client do.
//
// Propose applies the changes independently and in order. It returns their results after the node
// has applied them. If it fails, it returns the results of the first changes, possibly none. The
// error wraps ErrNoLeader if the other changes were not applied and may be retried, or ErrUnknown
// if they may have been applied. Proposing a change again with the same RequestID applies it only
// once.
type Proposer interface {
	Propose(ctx context.Context, changes []record.Change) ([]record.Result, error)
}

// Errors of changes without a result. They equal those of package consensus, so that clients and
// consensus.Node return the same errors.
var (
	// ErrNoLeader: the change was not applied and may be proposed again.
	ErrNoLeader = record.ErrNotDone
	// ErrUnknown: the change may have been applied.
	ErrUnknown = record.ErrUnknown
	// ErrLevel: a node runs a release that does not support the change, which was not applied.
	ErrLevel = clusterinfo.ErrLevel
	// ErrNoResult: a Proposer returned neither a result nor an error.
	ErrNoResult = fmt.Errorf("%w: the cluster returned no result", ErrUnknown)
)

// Outcome classifies an error of a Proposer.
type Outcome uint8

// Outcomes of changes without a result.
const (
	Failed  Outcome = iota // not applied; retrying does not help, for example if the change is too large
	NotDone                // not applied; may be retried
	Unknown                // may have been applied
)

// LacksLeader reports whether a request has failed without effect because there was no leader.
func LacksLeader(err error) bool { return errors.Is(err, ErrNoLeader) }

// OutcomeOf classifies an error of a Proposer. After a timeout, the change may already be in the
// log, so the outcome is unknown.
func OutcomeOf(err error) Outcome {
	switch {
	case errors.Is(err, ErrUnknown):
		return Unknown
	case errors.Is(err, ErrNoLeader), errors.Is(err, clusterinfo.ErrClosed), errors.Is(err, clusterinfo.ErrBusy):
		return NotDone
	case errors.Is(err, record.ErrContended), errors.Is(err, callers.ErrUnconfirmed):
		return NotDone
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return Unknown
	}
	return Failed
}

// DryRunError returns the error of a dry run that has failed with err. Its outcome is never Unknown,
// since a dry run applies nothing.
func DryRunError(err error) error {
	if OutcomeOf(err) != Unknown {
		return err
	}
	return fmt.Errorf("%w: the dry run was interrupted: %s", ErrNoLeader, Unknown.Detail(err))
}

// Detail returns the text of err without the outcome o at its start. It has to read the text, since
// nodes send an error to each other and to clients as its outcome and its whole text.
func (o Outcome) Detail(err error) string {
	switch o {
	case NotDone:
		return strings.TrimPrefix(err.Error(), ErrNoLeader.Error()+": ")
	case Unknown:
		return strings.TrimPrefix(err.Error(), ErrUnknown.Error()+": ")
	}
	return err.Error()
}

// Message returns the text for a client: the outcome, whether to repeat the change, and the detail.
func (o Outcome) Message(detail string) string {
	switch o {
	case NotDone:
		return "not done, may be repeated: " + detail
	case Unknown:
		return "outcome unknown, check before repeating: " + detail
	}
	return detail
}

// OutcomeError is an error with its own text whose outcome is that of Kind.
type OutcomeError struct {
	Text string
	Kind error // ErrNoLeader, ErrUnknown or nil
}

func (e *OutcomeError) Error() string { return e.Text }

func (e *OutcomeError) Unwrap() error { return e.Kind }

// NewRequestID returns 128 random bits, which are unique.
func NewRequestID() (id record.RequestID) {
	rand.Read(id[:]) //nolint:errcheck // crypto/rand.Read never returns an error
	return id
}

// Retryable interprets an error of a Proposer: retry reports whether retrying may help, outcomeKnown
// whether the change was definitely not applied.
func Retryable(err error) (retry, outcomeKnown bool) {
	o := OutcomeOf(err)
	return o == NotDone, o != Unknown
}
