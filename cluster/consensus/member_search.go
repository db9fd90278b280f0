package consensus

import (
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/addressbook"
)

// Limits of the pause between searches. A new announcement ends the pause.
const (
	minSearchDelay = 500 * time.Millisecond
	maxSearchDelay = 16 * time.Second
)

// memberSearch looks for members that do not answer at their stored address, or announce another.
// It is safe for concurrent use.
type memberSearch struct {
	*resources
	addresses *addressBook
	peers     *peerFinder

	wake chan struct{} // has room for one

	mu     sync.Mutex
	wanted map[string]bool // IDs for the next search
}

// request schedules a search for a member, which may be this node.
func (s *memberSearch) request(id string) {
	s.mu.Lock()
	s.wanted[id] = true
	s.mu.Unlock()
	signal(s.wake)
}

// searchAtCaller looks for a member that has called from a host which its name did not have at the last
// lookup, as after the replacement of a pod. The search resolves the name again. A cache may still hide the new
// address, so over TLS it also tries that of the caller, which is never stored.
func (n *Node) searchAtCaller(caller peerInfo, host string) {
	_, port, err := net.SplitHostPort(caller.Address)
	known := n.names.Known(caller.Address)
	source := net.JoinHostPort(host, port)
	isLiteral := slices.Contains(known, caller.Address)
	if err != nil || isLiteral || len(known) == 0 || slices.Contains(known, source) {
		return
	}

	if n.config.TLS() {
		n.addresses.announce(caller.ID, source)
	}
	n.search.request(caller.ID)
}

// run searches on request until r is closed. It passes the responses to onFound, by address.
func (s *memberSearch) run(r *raftInstance, onFound func(*raftInstance, []string, map[string]peerInfo)) {
	for delay := minSearchDelay; ; delay = min(2*delay, maxSearchDelay) {
		idleSince := time.Now()
		select {
		case <-s.wake:
		case <-r.ctx.Done():
			return
		}

		s.mu.Lock()
		ids := slices.Sorted(maps.Keys(s.wanted))
		clear(s.wanted)
		s.mu.Unlock()

		if time.Since(idleSince) > maxSearchDelay {
			delay = minSearchDelay
		}
		index := s.fsm.configIndex.Load()
		onFound(r, ids, s.find(r, ids))
		if s.fsm.configIndex.Load() != index {
			delay = minSearchDelay
		}

		select {
		case <-time.After(delay):
		case <-s.addresses.announced:
			delay = minSearchDelay
		case <-r.ctx.Done():
			return
		}
	}
}

// find tries all addresses of some members, and selects one for each. It returns the responses by address.
func (s *memberSearch) find(r *raftInstance, ids []string) map[string]peerInfo {
	stored := map[string]string{}
	for _, id := range ids {
		stored[id] = s.addresses.stored(id)
	}

	hints := s.hintsFor(ids)
	if !slices.ContainsFunc(hints, func(h addressbook.Hint) bool { return h.Address != stored[h.ID] }) {
		return nil // Raft already tries the only address
	}

	found := s.peers.probe(r.ctx, hints, peerTimeout)
	for _, id := range ids {
		s.selectAddress(r, id, stored[id], found)
	}
	return found
}

// hintsFor returns the addresses at which some members may be.
func (s *memberSearch) hintsFor(ids []string) []addressbook.Hint {
	belongsToOther := map[string]bool{} // by address
	for id, address := range s.addresses.members() {
		belongsToOther[address] = !slices.Contains(ids, id)
	}

	hints := slices.DeleteFunc(s.addresses.Hints(), func(h addressbook.Hint) bool {
		if h.ID == "" {
			return belongsToOther[h.Address]
		}
		return !slices.Contains(ids, h.ID)
	})
	if slices.Contains(ids, s.id) {
		hints = append(hints, addressbook.Hint{ID: s.id, Address: s.self.RaftLoc})
	}
	return hints
}

// selectAddress decides from the responses where this node dials a member.
func (s *memberSearch) selectAddress(r *raftInstance, id, stored string, found map[string]peerInfo) {
	var answered []string
	for address, peer := range found {
		if peer.ID == id {
			answered = append(answered, address)
		}
	}

	before := s.port.Target(id)
	s.addresses.Select(id, stored, answered)
	if s.port.Target(id) != before {
		r.stream.Disconnect(before)
		s.log.Info("node found at another address", slog.String("peer", id), slog.String("address", s.addresses.Address(id)))
	}

	if s.addresses.Address(id) != s.addresses.stored(id) {
		s.request(id) // it may return to the stored address
	}
}
