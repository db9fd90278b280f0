package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/cluster"
)

// Errors of changes without a result. They equal those of package cluster, so that Client and
// cluster.Node return the same errors.
var (
	// ErrNoLeader: the change was not applied and may be proposed again.
	ErrNoLeader = cluster.ErrNoLeader
	// ErrUnknown: the change may have been applied.
	ErrUnknown = cluster.ErrUnknown
	// ErrLevel: a node runs a release that does not support the change, which was not applied.
	ErrLevel = cluster.ErrLevel
	// errNoResult: a Proposer returned neither a result nor an error.
	errNoResult = fmt.Errorf("%w: the cluster returned no result", ErrUnknown)
)

// outcome classifies an error of a Proposer.
type outcome uint8

const (
	failed  outcome = iota // not applied; retrying does not help, for example if the change is too large
	notDone                // not applied; may be retried
	unknown                // may have been applied
)

// outcomeOf classifies an error of a Proposer. After a timeout, the change may already be in the
// log, so the outcome is unknown.
func outcomeOf(err error) outcome {
	switch {
	case errors.Is(err, ErrUnknown):
		return unknown
	case errors.Is(err, ErrNoLeader), errors.Is(err, cluster.ErrStopped), errors.Is(err, cluster.ErrBusy):
		return notDone
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return unknown
	}
	return failed
}
