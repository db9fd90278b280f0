package consensus

import (
	"cmp"
	"context"
	"net"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// Other nodes have three kinds of addresses:
//
//   - The *stored* address is the one in Raft's configuration. It is a placeholder if another member has
//     taken it (moveMember).
//   - An *announced* address was reported in a hello or a poll, and is only a hint.
//   - The address that this node dials (Book.Address) is the stored one, unless a search has found the
//     member elsewhere (member_search.go).
//
// A *hint* is any address that is worth trying, with the ID of the node that is expected there, if known.

// maxAddress is the maximum length of an address that another node sends, in bytes.
const maxAddress = 300

// addressBook supplies the Book with the stored and configured addresses, even while Raft is not
// running. It is safe for concurrent use.
type addressBook struct {
	*resources
	*addressbook.Book
	state *nodeState

	inviter   atomic.Pointer[datadir.FormerPeer] // the last leader, or else the first member, that called this non-member
	announced chan struct{}                      // signals a new address; has room for one
}

func newAddressBook(res *resources, state *nodeState) *addressBook {
	b := &addressBook{resources: res, state: state, announced: make(chan struct{}, 1)}
	b.Book = addressbook.New(addressbook.Sources{Stored: b.stored, Hints: b.possibleAddresses})
	return b
}

// stored returns the address that the cluster has stored for a node, or "" if it has none. It implements
// addressbook.Sources.Stored.
func (b *addressBook) stored(id string) string {
	if s := b.server(id); s != nil {
		if addressOf(*s) == addressbook.Placeholder(id) {
			return ""
		}
		return addressOf(*s)
	}

	if l, _ := b.state.knownLeader(); l.id == id { // this node has not received the configuration yet
		return l.address
	}
	return b.members()[id]
}

// announce adds an address that a member has reported.
func (b *addressBook) announce(id, address string) {
	isValid := len(id) <= config.MaxID && len(address) <= maxAddress
	if isValid && id != b.id && b.Announce(addressbook.Hint{ID: id, Address: address}) {
		signal(b.announced)
	}
}

// servers returns the nodes in Raft's configuration or, while Raft is not running, in the last one
// that was applied. It returns nil before the first start.
func (b *addressBook) servers() []raft.Server {
	if r := b.state.running.Load(); r != nil {
		return r.servers()
	}
	return b.appliedServers()
}

// appliedServers returns the nodes in the last configuration that was applied.
func (b *addressBook) appliedServers() []raft.Server {
	latest := cmp.Or(newestSnapshot(b.snaps), &raft.SnapshotMeta{})
	if b.fsm != nil {
		if entry := b.fsm.configEntry.Load(); entry != nil && entry.Index > latest.Index {
			if c, err := raftlog.Decode(entry.Data); err == nil {
				return c.Servers
			}
		}
	}
	return latest.Configuration.Servers
}

// Alone reports whether this node is the only one of its cluster, so that no other node could
// readmit it.
func (n *Node) Alone() bool { return n.addresses.isAlone() }

func (b *addressBook) isAlone() bool {
	id := b.identity.Get()

	// id.Nodes shows that this node has had peers. Only a leader can rule out that they are still members,
	// since only it certainly has the latest configuration.
	if r := b.state.running.Load(); len(id.Nodes) > 0 && (r == nil || r.raft.State() != raft.Leader) {
		return false
	}

	if s := b.servers(); len(s) > 0 {
		return len(s) == 1 && string(s[0].ID) == b.id
	}

	// There is no configuration of Raft yet, so the configuration file decides.
	return len(b.config.Nodes) == 1 && len(b.config.Join) == 0 && len(id.PreRecoveryPeers) == 0
}

// members returns the address of each node by ID. Before the first start, the nodes are
// those of the configuration file.
func (b *addressBook) members() map[string]string {
	out := map[string]string{}
	for _, s := range b.servers() {
		out[string(s.ID)] = addressOf(s)
	}

	if len(out) == 0 {
		for _, node := range b.config.Nodes {
			out[node.ID] = node.RaftLoc
		}
	}

	out[b.id] = b.self.RaftLoc
	return out
}

// possibleAddresses returns every address at which another node may be, from the configuration file, from
// Raft and from earlier contacts. It implements addressbook.Sources.Hints.
func (b *addressBook) possibleAddresses() (hints []addressbook.Hint) {
	add := func(id, address string) {
		if id != b.id && address != b.self.RaftLoc {
			hints = append(hints, addressbook.Hint{ID: id, Address: address})
		}
	}

	for _, address := range b.config.Join {
		add("", address)
	}
	for _, node := range b.config.Nodes {
		add(node.ID, node.RaftLoc)
	}

	// The inviter is a member that has called this node (secondClusterResolver.observeHello). If the configuration
	// file names other nodes, the operator may have replaced the inviter's cluster.
	followsCaller := len(hints) == 0 || b.config.NoBootstrap
	if leader := b.inviter.Load(); leader != nil && followsCaller && !b.identity.Get().Admitted {
		add(leader.ID, leader.Address)
	}

	for _, s := range b.servers() {
		add(string(s.ID), addressOf(s))
		if string(s.ID) == b.id && addressOf(s) != addressbook.Placeholder(b.id) {
			add("", addressOf(s)) // after a swap, another member is there
		}
	}
	for _, peer := range b.identity.Get().PreRecoveryPeers {
		add(peer.ID, peer.Address)
	}

	leader, _ := b.state.knownLeader()
	add(leader.id, leader.address)
	return hints
}

// expand returns the addresses to dial for a hint. Without an ID, one name may refer to all nodes.
func (b *addressBook) expand(ctx context.Context, h addressbook.Hint) (addresses []string) {
	host, port, err := net.SplitHostPort(h.Address)
	if err != nil || h.ID != "" {
		return []string{h.Address}
	}

	ips, _ := b.names.Lookup(ctx, host) // it may resolve at the next attempt
	for _, ip := range ips[:min(len(ips), config.MaxNodes)] {
		addresses = append(addresses, net.JoinHostPort(ip.Unmap().String(), port))
	}
	return addresses
}

// Addresses returns the addresses of the cluster ports of all nodes, by ID.
func (n *Node) Addresses() map[string]string { return n.addresses.members() }

// PublicAddrs returns the public addresses in the table of members. The result is read-only.
func (n *Node) PublicAddrs() addressbook.Stored {
	if t := n.settings.table(); t != nil {
		return t.table.Public
	}
	return addressbook.Stored{}
}

// StorePublicAddrs replaces the public addresses in the table of members by the result of update. It
// does nothing on a follower, before the table exists, or below MinLevel.
func (n *Node) StorePublicAddrs(ctx context.Context, update func(addressbook.Stored) addressbook.Stored) error {
	t := n.settings.table()
	mayStore := t != nil && n.IsLeader() && n.settings.acceptsChanges()
	if !mayStore || reflect.DeepEqual(update(t.table.Public), t.table.Public) {
		return nil
	}

	_, err := record.Edit(ctx, "the table of members", n.Propose, nil, func() (record.Change, error) {
		c, err := n.settings.planTable(func(t *memberTable) error {
			t.Public = update(t.Public)
			return nil
		})
		level := [][]byte{n.settings.value(record.SettingLevel)}
		c.Pre = append(c.Pre, record.Precondition{Kind: record.PreSettingIs, Type: record.SettingLevel, Data: level})
		return c, err
	})
	return err
}

// storesPublicAddrs reports whether c is from StorePublicAddrs: no other change of the table has a
// precondition on the feature level.
func storesPublicAddrs(c record.Change) bool {
	return slices.EqualFunc(c.Pre, []record.Setting{record.SettingMembers, record.SettingLevel},
		func(p record.Precondition, s record.Setting) bool {
			return p.Kind == record.PreSettingIs && p.Type == s
		})
}

// addRestoredAddr performs MemberMoved.
func (m *memberManager) addRestoredAddr(ctx context.Context, r *raftInstance, op MemberOp) (uint64, error) {
	if err := m.settings.checkAcceptsChanges(); err != nil {
		return 0, err
	}
	return m.updateTable(ctx, r, func(t *memberTable) error {
		t.Public = t.Public.WithRestored(op.ID, op.Addr)
		return nil
	})
}
