package admin

import (
	"context"
	"errors"

	"github.com/eider-dns/eider/store/record"
)

// Do proposes a change as a caller and waits for the result until ctx is done. A refusal by the
// state machine is a result, not an error. Errors wrap ErrNoLeader if the change was not applied,
// and ErrUnknown if it may have been.
func (s *Server) Do(ctx context.Context, caller Caller, c record.Change) (record.Result, error) {
	ctx = WithCaller(ctx, caller)
	if c.ID == (record.RequestID{}) {
		c.ID = newRequestID()
	}
	setAuthor(ctx, &c)
	s.retainSigningSettings(c)
	results, err := s.proposer.Propose(ctx, []record.Change{c})
	if err == nil && len(results) != 1 {
		err = errNoResult
	}
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// Retryable interprets an error of Do: retry reports whether retrying may help, sure whether the
// change was definitely not applied.
func Retryable(err error) (retry, sure bool) {
	o := outcomeOf(err)
	return o == notDone, o != unknown
}

// ErrNoData: the node has just started and has no data yet.
var ErrNoData = errors.New("the node has no data yet")

// View returns a view of the store, which the caller must close. If a leader confirms it before ctx
// is done, it contains all acknowledged changes. Otherwise confirmed is false, and the view
// contains the data of this node.
func (s *Server) View(ctx context.Context) (view Reader, confirmed bool, err error) {
	confirmed = s.readIndex == nil
	if !confirmed {
		_, err := s.readIndex(ctx)
		confirmed = err == nil
	}
	if view = s.reader(); view == nil {
		return nil, false, ErrNoData
	}
	return view, confirmed, nil
}

// Now returns a view of this node's data, which the caller must close.
func (s *Server) Now() (Reader, error) {
	if view := s.reader(); view != nil {
		return view, nil
	}
	return nil, ErrNoData
}

// Applied waits until this node has applied an index, or ctx is done.
func (s *Server) Applied(ctx context.Context, index uint64) error {
	if s.wait == nil {
		return errors.New("this node cannot wait for an index")
	}
	return s.wait(ctx, index)
}

// Here returns a view of this node's data, or nil if there is none yet.
func (s *Server) Here() Reader { return s.reader() }

var errNoTransfers = errors.New("this node does not transfer zones")

// Refresh makes the leader check the primaries of a secondary zone for updates.
func (s *Server) Refresh(ctx context.Context, apex record.Name) error {
	if s.transfers == nil {
		return errNoTransfers
	}
	return s.transfers.Refresh(ctx, apex, false)
}
