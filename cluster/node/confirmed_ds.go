package node

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// With `eider dnssec ds-seen`, a user *confirms* that the parent zone has the DS record of a key.
// The command names only a key tag, so a digest that was mistyped at the registrar would go
// unnoticed. The node that gets the command therefore asks the leader to verify the delegation once
// (delegation_watch.go).

// confirmedDSMessage starts a message that makes the leader verify a delegation; the apex follows.
const confirmedDSMessage = 'v'

// confirmationDelay is the time between a confirmation and its verification. The result must be later than the
// confirmation, whose time comes from another node, and must not change the response to the command.
const confirmationDelay = 5 * time.Second

// noSystemResolversEnv names the variable with which test environments keep the zones that they confirm
// from being compared with the public DNS.
const noSystemResolversEnv = "EIDER_DS_SEEN_NO_SYSTEM_RESOLVERS"

// verifyingSigner is the signer of the admin server. It requests a verification after each
// confirmation. Dry runs use another signer, and thus request none.
type verifyingSigner struct {
	*signer.Signer
	log       *slog.Logger
	raft      *deferredRaft
	store     *store.Store
	resolvers func() resolver.Servers
}

// SawDS implements admin.Signer.
func (s verifyingSigner) SawDS(ctx context.Context, apex record.Name, tags []uint16, ttl time.Duration) error {
	if err := s.Signer.SawDS(ctx, apex, tags, ttl); err != nil {
		return err
	}
	if !mayVerify(s.store, s.resolvers(), apex) {
		return nil
	}

	// The confirmation is committed, so the command must not fail.
	if err := s.raft.sendToLeader(ctx, append([]byte{confirmedDSMessage}, apex...)); err != nil {
		s.log.Info("failed to request the verification of a delegation", slog.String("zone", apex.String()), slog.Any("err", err))
	}
	return nil
}

// mayVerify reports whether a confirmed zone may be verified. It is false only in tests
// ([noSystemResolversEnv]).
func mayVerify(state *store.Store, resolvers resolver.Servers, apex record.Name) bool {
	view := state.View()
	defer view.Close()

	servers, _ := signer.ParseParent(string(view.ZoneSetting(apex, record.ZoneParent))) // none without addresses
	usesSystemResolvers := len(servers) == 0 && len(resolvers) == 0
	return !usesSystemResolvers || os.Getenv(noSystemResolversEnv) == ""
}

// verifyEarlierConfirmation repeats the verification when the leader starts to rely on a confirmation.
func (n *Node) verifyEarlierConfirmation(apex record.Name) {
	if mayVerify(n.store, n.resolvers(), apex) {
		n.delegations.verifyConfirmed(apex)
	}
}

// confirmation is a request to verify a zone whose DS records a user has confirmed.
type confirmation struct {
	apex record.Name
	due  time.Time // the earliest time of the verification, on the local clock
}

// confirmationQueue contains confirmations in the order of their arrival. It is safe for concurrent use.
type confirmationQueue struct {
	mu       sync.Mutex
	list     []confirmation
	isQueued map[record.Name]bool
}

// add adds a zone, unless it is waiting already.
func (q *confirmationQueue) add(apex record.Name) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.isQueued == nil {
		q.isQueued = map[record.Name]bool{}
	}
	if !q.isQueued[apex] {
		q.isQueued[apex] = true
		q.list = append(q.list, confirmation{apex, time.Now().Add(confirmationDelay)})
	}
}

// takeDue removes the first zone if it is due. Otherwise it returns "" and the time to wait.
func (q *confirmationQueue) takeDue() (apex record.Name, wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.list) == 0 {
		return "", dailyInterval
	}
	first := q.list[0]
	wait = time.Until(first.due)
	if wait > 0 {
		return "", wait
	}

	q.list = q.list[1:]
	delete(q.isQueued, first.apex)
	return first.apex, 0
}

// verifyConfirmed makes the leader verify a zone once. It does not block.
func (w *delegationWatch) verifyConfirmed(apex record.Name) {
	w.confirmed.add(apex)
	w.wake()
}
