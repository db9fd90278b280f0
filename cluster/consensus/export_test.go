package consensus

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// FailLog simulates a failed write to the log.
func (n *Node) FailLog() { n.state.running.Load().logs.Failed <- errors.New("no space left on device") }

// AppendBarrier commits an entry that the state machine does not see.
func (n *Node) AppendBarrier() error { return n.state.running.Load().raft.Barrier(0).Error() }

// IsCaughtUp reports whether this leader has seen a node keep up for long enough to become a voter.
func (n *Node) IsCaughtUp(id string) bool { return n.members.isCaughtUp(id) }

// FinishPromotion continues like a poll of this leader that has decided to make a node a voter.
func (n *Node) FinishPromotion(id string) {
	n.members.promote(n.state.running.Load(), id, n.members.isDueForVote)
}

// Promote makes this leader give a non-voter the vote, whatever the polls show.
func (n *Node) Promote(id string) {
	n.members.promote(n.state.running.Load(), id, func(string) bool { return true })
}

// StartElection starts an election although this node has a leader, unless one is in progress.
func (n *Node) StartElection() error {
	if r := n.state.running.Load(); r != nil && r.raft.State() == raft.Follower {
		return r.transport.StartElection()
	}
	return nil
}

// TermOnly leaves the files of a node that was killed while bootstrapping, between the two writes
// of raft.BootstrapCluster.
func TermOnly(dir string, c *config.Config) error {
	s, err := datadir.OpenIdentity(dir, dir, c.Nodes[0].ID, c)
	if err != nil {
		return err
	}

	st, err := raftlog.Open(context.Background(),
		raftlog.Options{Dir: dir, Kind: c.Nodes[0].LogEngine(), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}

	id := datadir.NewToken()
	if err := st.SetID(id); err != nil {
		return err
	}
	if err := s.Change(func(i *datadir.Identity) { i.LogID = id }); err != nil {
		return err
	}
	if err := st.SetUint64([]byte(raftlog.KeyCurrentTerm), 1); err != nil {
		return err
	}

	return st.Close()
}

// YieldToEachOther changes two data directories as if their recoveries had yielded to each other.
func YieldToEachOther(a, b string) error {
	var ids [2]datadir.Identity
	for i, dir := range []string{a, b} {
		var err error
		if ids[i], err = datadir.ReadIdentity(filepath.Join(dir, datadir.IdentityFile)); err != nil {
			return err
		}
	}

	ids[0].YieldedTo = ids[1].Recovery
	ids[1].YieldedTo = ids[0].Recovery
	return errors.Join(ids[0].Write(filepath.Join(a, datadir.IdentityFile)), ids[1].Write(filepath.Join(b, datadir.IdentityFile)))
}

// OldSnapshot copies the leader's newest snapshot. The returned function sends it to another node.
func (n *Node) OldSnapshot() (send func(to *Node) error, err error) {
	meta, body, err := n.snaps.Open(newestSnapshot(n.snaps).ID)
	if err != nil {
		return nil, err
	}
	defer body.Close()

	data, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}

	return func(to *Node) error {
		r := n.state.running.Load()
		args := &raft.InstallSnapshotRequest{
			RPCHeader:          raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.id), Addr: []byte(n.self.RaftLoc)},
			SnapshotVersion:    meta.Version,
			Term:               r.raft.CurrentTerm(),
			LastLogIndex:       meta.Index,
			LastLogTerm:        meta.Term,
			Size:               int64(len(data)),
			Configuration:      raft.EncodeConfiguration(meta.Configuration),
			ConfigurationIndex: meta.ConfigurationIndex,
		}

		var resp raft.InstallSnapshotResponse
		err := r.transport.InstallSnapshot(raft.ServerID(to.id), raft.ServerAddress(to.self.RaftLoc), args, &resp, bytes.NewReader(data))
		if err != nil {
			return err
		}
		if !resp.Success {
			return errors.New("refused")
		}

		return nil
	}, nil
}

// RecordInvitation adds the invitation of a new voter to the history.
func (n *Node) RecordInvitation(ctx context.Context) error {
	return n.invitations.recordStep(ctx, invitation.Terms{ID: "new", Role: invitation.Voter}, invitation.Open, "")
}

// SetLevel sets the feature level, as the first leader of an older release would.
func (n *Node) SetLevel(ctx context.Context, level byte) error {
	op := record.Op{Kind: record.OpSetting, Type: record.SettingLevel, Data: [][]byte{{0, level}}}
	_, err := n.proposer.proposeSetting(ctx, record.SettingLevel, op)
	return err
}

// ProposeAtAnyLevel makes a change at this leader even below MinLevel, as an older release would.
func (n *Node) ProposeAtAnyLevel(ctx context.Context, c record.Change) error {
	_, err := n.proposeAtCurrentLevel(ctx, []record.Change{c})
	return err
}

// RequestMinLevel sends the request of a follower that has not applied MinLevel.
func (n *Node) RequestMinLevel(ctx context.Context) error {
	_, err := n.requestMemberOp(ctx, memberRequest{MemberOp: MemberOp{Kind: MemberUpgrade}, UpToLevel: MinLevel})
	return err
}

// PauseMembers keeps this node from setting a level, binding servers and writing the founding.
func (n *Node) PauseMembers() (resume func()) {
	n.members.mu.Lock()
	return sync.OnceFunc(n.members.mu.Unlock)
}

// WriteFounding writes the first table of members, as a leader of an older release does even without
// a feature level.
func (n *Node) WriteFounding(ctx context.Context) error {
	return n.members.refreshTable(ctx, n.state.running.Load())
}

// Server is a server of a configuration.
type Server struct {
	Disk    string // "": unbound
	IsVoter bool
}

func serversByID(servers []raft.Server) map[string]Server {
	byID := map[string]Server{}
	for _, s := range servers {
		_, disk := raftlog.Split(s.Address)
		byID[string(s.ID)] = Server{Disk: disk, IsVoter: s.Suffrage == raft.Voter}
	}
	return byID
}

// Servers returns the latest configuration.
func (n *Node) Servers() map[string]Server { return serversByID(n.addresses.servers()) }

// Configurations returns all configurations in the log.
func (n *Node) Configurations() (list []map[string]Server) {
	r := n.state.running.Load()
	for index := uint64(1); index <= r.raft.LastIndex(); index++ {
		var e raft.Log
		if r.logs.GetLog(index, &e) == nil && e.Type == raft.LogConfiguration {
			list = append(list, serversByID(raft.DecodeConfiguration(e.Data).Servers))
		}
	}
	return list
}

// CallAsMember asks another node for its status, and then sends it a change and a command.
func (n *Node) CallAsMember(ctx context.Context, id string, c record.Change) (statusErr, changeErr, commandErr error) {
	_, statusErr = n.queryStatus(ctx, id)
	encoded, changeErr := c.AppendBinary(nil)
	if changeErr == nil {
		changeErr = n.proposer.forward(ctx, leader{id: id}, [][]byte{encoded}, 0, nil).Err
	}
	_, commandErr = callJSON[memberResult](ctx, n.calls, id, callMember, memberRequest{MemberOp: MemberOp{Kind: MemberCleanup}})
	return statusErr, changeErr, commandErr
}

// StoreAddress makes the leader store the address of a member that it has not reached there.
func (n *Node) StoreAddress(of *Node, address string) error {
	member := of.peers.localInfo()
	member.Address = address
	return n.members.moveMember(n.state.running.Load(), member, false)
}

// ListDisk adds the disk of another node to the list, as a handshake does.
func (n *Node) ListDisk(of *Node) error {
	return n.identity.VerifyPeer(of.id, of.identity.Get().Incarnation)
}

// UnlistDisk removes another node from the list, so that this leader binds it to no disk.
func (n *Node) UnlistDisk(id string) error {
	return n.identity.Change(func(i *datadir.Identity) { delete(i.Nodes, id) })
}

// AppendBinding makes this leader bind another node. It does not wait for the commit.
func (n *Node) AppendBinding(of *Node) raft.Future {
	address := n.members.raftAddress(of.self.RaftLoc, of.identity.Get().Incarnation)
	return n.state.running.Load().raft.AddNonvoter(raft.ServerID(of.id), address, 0, 0)
}

// Admit returns the decision of this leader on another node. The caller has called PauseMembers.
func (n *Node) Admit(ctx context.Context, other *Node) error {
	return n.members.admit(ctx, n.state.running.Load(), other.peers.localInfo())
}

// ConfirmRead confirms a read at this leader, even in a new cluster.
func (n *Node) ConfirmRead(ctx context.Context) error {
	_, err := n.state.running.Load().reads.confirm(ctx)
	return err
}

// LevelOfEntry returns the feature level of a command in the log.
func (n *Node) LevelOfEntry(index uint64) (uint16, error) {
	var l raft.Log
	if err := n.state.running.Load().logs.GetLog(index, &l); err != nil {
		return 0, err
	}
	entry, err := record.DecodeEntry(l.Data)
	return entry.Level, err
}

// changeLog changes the log of a stopped node.
func changeLog(dir string, node config.Node, change func(*raftlog.Store) error) error {
	st, err := raftlog.Open(context.Background(), raftlog.Options{Dir: dir, Kind: node.LogEngine(), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	return errors.Join(change(st), st.Close())
}

// ClearTerm leaves the log of a node that was killed before it stored its first term.
func ClearTerm(dir string, node config.Node) error {
	return changeLog(dir, node, func(st *raftlog.Store) error { return st.SetUint64([]byte(raftlog.KeyCurrentTerm), 0) })
}

// WriteFirstEntry leaves the log of a node that was killed just after it bootstrapped its cluster.
func WriteFirstEntry(dir string, c *config.Config, node config.Node) error {
	var first raft.Configuration
	for _, member := range c.Nodes {
		first.Servers = append(first.Servers, newServer(member.ID, member.RaftLoc, member.Voter))
	}

	options := raft.DefaultConfig()
	options.LocalID = raft.ServerID(node.ID)
	return changeLog(dir, node, func(st *raftlog.Store) error {
		return raft.BootstrapCluster(options, st, st, raft.NewInmemSnapshotStore(), nil, first)
	})
}
