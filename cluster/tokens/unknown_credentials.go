package tokens

import (
	"context"
	"errors"
	"time"

	"github.com/eider-dns/eider/store/slots"
)

// confirmTimeout limits the time that an unknown credential waits for the leader. It covers an election.
const confirmTimeout = 3 * time.Second

// ErrUnconfirmed means that a credential may be valid, although this node does not know it.
var ErrUnconfirmed = errors.New("this node does not know the credential, but may lack recent changes; try again, or use another node")

// AwaitCurrent is called before an unknown credential is refused. It waits until this node has all
// acknowledged changes, or returns ErrUnconfirmed.
func (s *Store) AwaitCurrent() error {
	// Callers share a request to the leader, so a client that disconnects must not cancel it.
	ctx, cancel := context.WithTimeout(context.Background(), confirmTimeout)
	defer cancel()
	switch {
	case s.Confirm != nil && !s.Confirm(ctx):
		return ErrUnconfirmed
	case s.Confirm == nil && s.CatchUp != nil:
		s.CatchUp(ctx)
	}
	return nil
}

// awaitUsers is AwaitCurrent for a node that has never had a user. It does not depend on a name, since the
// response must not reveal which users exist.
func (s *UserStore) awaitUsers() error {
	view, _ := slots.OrEmpty(s.store.View())
	used := userList.Used(view)
	view.Close()
	if used > 0 {
		return nil
	}
	return s.store.AwaitCurrent()
}
