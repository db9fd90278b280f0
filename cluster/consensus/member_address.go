package consensus

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// checkAddresses requests a search for each member that announces another address than the stored one.
func (m *memberManager) checkAddresses(servers []raft.Server, answers map[string]Status) {
	for _, s := range servers {
		id := string(s.ID)
		address := answers[string(s.ID)].Address
		if id == m.id {
			address = m.self.RaftLoc
		}
		if address != "" && address != addressOf(s) {
			m.addresses.announce(id, address)
			m.search.request(id)
		}
	}
}

// recordAddresses stores the announced addresses after a search for some members, if this node is
// the leader. found contains the members that have answered, by address.
func (m *memberManager) recordAddresses(r *raftInstance, ids []string, found map[string]peerInfo) {
	for _, id := range ids {
		stored := m.addresses.stored(id)
		member := found[m.addresses.Address(id)]
		if id == m.id {
			member = m.peers.localInfo()
		}
		if member.ID != id || member.Address == stored || r.mayAppend() != nil {
			continue
		}

		// isInUse means that some member answers at the new address. That may be the moving member itself.
		other, isInUse := found[member.Address]
		switch {
		case id == m.id && m.peers.isRunningAt(stored, m.identity.Get()):
			m.state.requestHalt(m.validator.duplicateError(stored))
		case isInUse && other.Process != member.Process:
			m.log.Warn("new address of a node rejected: another node uses it",
				slog.String("peer", id), slog.String("address", member.Address))
		case !isInUse && found[stored].ID == id:
			m.log.Warn("new address of a node rejected: it only answers at the previous one",
				slog.String("peer", id), slog.String("address", member.Address))
		default:
			if err := m.moveMember(r, member, isInUse || id == m.id); err != nil {
				m.log.Warn("failed to update the address of a node", slog.String("peer", id), slog.Any("err", err))
			}
		}
	}
}

// moveMember stores the address of a member. With mayDisplace, it first takes that address from another
// member, since no order of single changes swaps two addresses.
func (m *memberManager) moveMember(r *raftInstance, member peerInfo, mayDisplace bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.bindServers(r.ctx, r); err != nil {
		return err
	}

	c, index := r.configuration()
	server := findServer(c, member.ID)
	if server == nil || (member.ID != m.id && !m.peers.isKnownMember(member)) { // removed or readmitted since the search
		return nil
	}

	// The library compares addresses with their disks, so it would store one address for two members.
	i := slices.IndexFunc(c.Servers, func(s raft.Server) bool { return s.ID != server.ID && addressOf(s) == member.Address })
	if i >= 0 && !mayDisplace {
		return fmt.Errorf("the address %s belongs to node %s", member.Address, c.Servers[i].ID)
	}
	if err := m.checkMayChangeServers(r.ctx, r); err != nil {
		return err
	}

	setAddress := func(s raft.Server, address string) error {
		_, disk := raftlog.Split(s.Address)
		change := r.raft.AddNonvoter(s.ID, raftlog.Bind(address, disk), index, changeTimeout) // a voter keeps its vote
		if err := r.await(change); err != nil {
			return err
		}
		index = change.Index()
		m.log.Info("node address updated", slog.String("peer", string(s.ID)), slog.String("address", address))
		return nil
	}
	if i >= 0 {
		if err := setAddress(c.Servers[i], addressbook.Placeholder(string(c.Servers[i].ID))); err != nil {
			return err
		}
	}
	return setAddress(*server, member.Address)
}
