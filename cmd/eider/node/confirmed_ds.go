package node

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/sleep"
)

// `eider dnssec ds-seen` confirms only a key tag, so a mistyped digest would go unnoticed. The node that
// gets the command therefore asks the leader to verify the delegation once.

// confirmedDSMessage starts a message that makes the leader verify a delegation; the apex follows.
const confirmedDSMessage = 'v'

// confirmationDelay is the time between a confirmation and its verification. The result must be later than the
// confirmation, whose time comes from another node, and must not change the response to the command.
const confirmationDelay = 5 * time.Second

// noSystemResolversEnv names the variable with which test environments keep the zones that they confirm
// from being compared with the public DNS.
const noSystemResolversEnv = "EIDER_DS_SEEN_NO_SYSTEM_RESOLVERS"

// verifyingSigner is the signer of the admin server. Dry runs have another one, and thus send nothing.
type verifyingSigner struct {
	*signer.Signer
	*resources
}

// SawDS implements admin.Signer.
func (s verifyingSigner) SawDS(ctx context.Context, apex record.Name, tags []uint16, ttl time.Duration) error {
	if err := s.Signer.SawDS(ctx, apex, tags, ttl); err != nil {
		return err
	}
	if !s.mayVerify(apex) {
		return nil
	}

	// The confirmation is committed, so the command must not fail.
	if err := s.sendToLeader(ctx, append([]byte{confirmedDSMessage}, apex...)); err != nil {
		s.log.Info("failed to request the verification of a delegation", slog.String("zone", apex.String()), slog.Any("err", err))
	}
	return nil
}

func (s verifyingSigner) mayVerify(apex record.Name) bool {
	view := s.store.View()
	defer view.Close()

	// A leader of an earlier release would not understand the message.
	if view.Level() < record.DelegationWatchLevel {
		return false
	}

	servers, _ := signer.ParseParent(string(view.ZoneSetting(apex, record.ZoneParent))) // none without addresses
	usesSystemResolvers := len(servers) == 0 && len(s.resolvers()) == 0
	return !usesSystemResolvers || os.Getenv(noSystemResolversEnv) == ""
}

// zoneQueue contains zones in the order of their arrival, each at most once. It is safe for concurrent use.
type zoneQueue struct {
	added chan struct{} // with a buffer of one

	mu       sync.Mutex
	zones    []record.Name
	isQueued map[record.Name]bool
}

func newZoneQueue() *zoneQueue {
	return &zoneQueue{added: make(chan struct{}, 1), isQueued: map[record.Name]bool{}}
}

func (q *zoneQueue) add(apex record.Name) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if !q.isQueued[apex] {
		q.isQueued[apex] = true
		q.zones = append(q.zones, apex)
	}
	signalOnce(q.added)
}

func (q *zoneQueue) removeFirst() (apex record.Name, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.zones) == 0 {
		return "", false
	}

	apex = q.zones[0]
	q.zones = q.zones[1:]
	delete(q.isQueued, apex)
	return apex, true
}

// verifyConfirmed verifies the zones whose DS records users have confirmed, for one term.
func (w *delegationWatch) verifyConfirmed(term context.Context) {
	for term.Err() == nil {
		if apex, ok := w.confirmed.removeFirst(); ok {
			// An equal result is stored, too: the signer believes whichever is later, the result or the confirmation.
			w.verifyUnattended(withStoreMode(term, storeAlways), apex)
			sleep.For(term, maxZonePause)
			continue
		}

		select {
		case <-w.confirmed.added:
			sleep.For(term, confirmationDelay)
		case <-term.Done():
		}
	}
}
