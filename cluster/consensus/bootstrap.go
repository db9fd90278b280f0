package consensus

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// bootstrapper starts a new cluster. It runs on the supervisor's goroutine, before Raft, and only
// for an empty disk. What it has agreed to is in the identity, and thus survives a crash.
type bootstrapper struct {
	*resources
	state *nodeState
}

// hasPermit reports whether `eider setup` has allowed this node to found a cluster.
func (b *bootstrapper) hasPermit() bool {
	if !b.config.NoBootstrap {
		return false
	}
	_, err := os.Stat(filepath.Join(b.dir, datadir.FoundingPermit))
	return err == nil
}

// removePermit keeps a member from founding another cluster after the loss of its other files.
func (b *bootstrapper) removePermit() error {
	if !b.hasPermit() {
		return nil
	}
	return os.Remove(filepath.Join(b.dir, datadir.FoundingPermit))
}

// waitingReason explains the state of an empty node that must not bootstrap.
func (b *bootstrapper) waitingReason() string {
	if b.state.refusals.failedHandshake() != "" {
		return "this node has no data, and cannot join its cluster; " +
			"if it has missed a new certificate or CA, see members.md#renew-the-certificate-of-a-member"
	}

	reason := "this node has no data, and waits for the other members of its cluster"
	if len(b.config.Join) > 0 {
		reason += ", of which none is running at " + strings.Join(b.config.Join, ", ")
	}
	return reason + "; only if no node has data, run `eider setup --new-cluster` on one host, and restore a backup"
}

// tryConfigured makes one attempt to start a cluster with the nodes in the configuration
// file. It starts when a majority of the voters is present and none of them belongs to a cluster,
// after waiting briefly for the others.
func (b *bootstrapper) tryConfigured(r *raftInstance, local peerInfo, answers map[string]peerInfo, start time.Time) (bool, error) {
	ready := 0
	foreign := ""
	for _, node := range b.config.Nodes {
		if !node.Voter {
			continue
		}
		if node.ID == b.id {
			ready++
			continue
		}
		peer, ok := answers[node.ID]
		switch {
		case !ok: // it has not responded
		case peer.Cluster != local.Cluster:
			foreign = node.ID
		case peer.State == helloEmpty || peer.State == helloFresh:
			// A fresh node has only the first entry, which this node is about to write, too.
			ready++
		}
	}

	voters := b.config.Voters()
	if ready <= voters/2 {
		reason := fmt.Sprintf("found %d of %d voters; %d are required to bootstrap the cluster", ready, voters, voters/2+1)
		if foreign != "" {
			reason += fmt.Sprintf("; node %s has a different list of nodes or cluster name in its configuration", foreign)
		}
		b.state.setJoining(reason)
		return false, nil
	}
	if ready < voters && time.Since(start) < b.tuning.Gather {
		return false, nil // nodes that are started together may be slightly late
	}

	var c raft.Configuration
	for _, node := range b.config.Nodes {
		c.Servers = append(c.Servers, newServer(node.ID, node.RaftLoc, node.Voter))
	}
	return true, b.bootstrap(r, c)
}

// bootstrap writes the first entry, which is identical on every node, and records that this node is a member.
func (b *bootstrapper) bootstrap(r *raftInstance, c raft.Configuration) error {
	if err := b.writeFirstEntry(r.logs, c); err != nil {
		return fmt.Errorf("bootstrap: %w", err)
	}

	b.log.Info("cluster bootstrapped", slog.String("cluster", b.config.Cluster), slog.Int("nodes", len(c.Servers)))
	return b.identity.Change(func(i *datadir.Identity) {
		i.Admitted = true
		i.CatchUpTo = 0
	})
}

func (b *bootstrapper) writeFirstEntry(logs *raftlog.Store, c raft.Configuration) error {
	last, err := logs.LastIndex()
	if err != nil {
		return err
	}
	if last > 0 { // a previous start was interrupted before it saved the identity
		return nil
	}

	// A previous start may also have been interrupted between writing the term and the entry.
	// It cannot have voted, since nodes vote only after bootstrapping.
	if voted, _ := logs.GetUint64([]byte(keyVoteTerm)); voted == 0 {
		if err := logs.SetUint64([]byte(raftlog.KeyCurrentTerm), 0); err != nil {
			return err
		}
	}
	return raft.BootstrapCluster(b.raftConfig(), logs, logs, b.snaps, nil, c)
}

func newServer(id, address string, voter bool) raft.Server {
	s := raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(address)}
	if !voter {
		s.Suffrage = raft.Nonvoter
	}
	return s
}

// Bootstrap with an expected number of nodes ("expect"): the nodes know where to look for each
// other and how many there will be, but not the list of nodes. The node with the lowest ID proposes
// a list. The cluster starts when each node on the list has saved its agreement. Since a node
// agrees to only one list, two lists with a common node cannot both start a cluster. The lists are
// exchanged in peerInfo.

// tryExpect makes one attempt to start a cluster with the expected number of nodes.
func (b *bootstrapper) tryExpect(r *raftInstance, local peerInfo, answers map[string]peerInfo) (isMember bool, err error) {
	list := b.identity.Get().BootstrapList
	if list == nil {
		return false, b.agreeToList(local, answers) // the other nodes see it in the next peerInfo
	}

	count := b.countAgreement(list, answers)
	proposer := list.Nodes[0]
	if count.hasStarted || (proposer.ID == b.id && count.agreed == len(list.Nodes)) {
		var c raft.Configuration
		for _, node := range list.Nodes {
			c.Servers = append(c.Servers, newServer(node.ID, node.Address, node.Voter))
		}
		return true, b.bootstrap(r, c)
	}

	// Only if all nodes are present is it certain that none has started with this list.
	proposerLostDisk := proposer.ID != b.id && answers[proposer.ID].Incarnation != proposer.Incarnation
	if proposerLostDisk && count.present == len(list.Nodes) {
		b.log.Warn("restarted the bootstrap: the node that proposed the list has an empty disk", slog.String("peer", proposer.ID))
		return false, b.saveList(nil, datadir.ClusterToken(b.config))
	}

	b.state.setJoining(fmt.Sprintf("bootstrap: %d of %d nodes have agreed to the list of node %s; all are required",
		count.agreed, len(list.Nodes), proposer.ID))
	return false, nil
}

// agreeToList saves the list to which this node agrees, if there is one yet.
func (b *bootstrapper) agreeToList(local peerInfo, answers map[string]peerInfo) error {
	list, reason := b.chooseList(local, answers)
	if list == nil {
		b.state.setJoining(reason)
		return nil
	}

	if err := b.saveList(list, list.ClusterID()); err != nil {
		return err
	}
	b.log.Info("agreed to bootstrap the cluster", slog.String("decided_by", list.Nodes[0].ID), slog.Int("nodes", len(list.Nodes)))
	return nil
}

func (b *bootstrapper) saveList(list *datadir.BootstrapList, cluster datadir.Token) error {
	return b.identity.Change(func(i *datadir.Identity) {
		i.BootstrapList = list
		i.Cluster = cluster
	})
}

// agreement counts the nodes of a bootstrap list, including this one.
type agreement struct {
	present    int  // have responded
	agreed     int  // have saved this list, on the disk that it names
	hasStarted bool // one of the latter has bootstrapped
}

func (b *bootstrapper) countAgreement(list *datadir.BootstrapList, answers map[string]peerInfo) agreement {
	cluster := list.ClusterID()
	count := agreement{present: 1, agreed: 1}
	for _, node := range list.Nodes {
		peer, ok := answers[node.ID]
		if !ok || node.ID == b.id {
			continue
		}

		count.present++
		if peer.Incarnation == node.Incarnation && peer.Cluster == cluster {
			count.agreed++
			count.hasStarted = count.hasStarted || peer.isMember()
		}
	}
	return count
}

// chooseList returns the list to which this node agrees: one that another node agreed to
// and that includes this node, or its own if this node has the lowest ID of enough nodes.
// Otherwise, it returns the reason for waiting.
func (b *bootstrapper) chooseList(local peerInfo, answers map[string]peerInfo) (*datadir.BootstrapList, string) {
	candidates := map[string]peerInfo{local.ID: local}
	mismatch := ""
	for id, peer := range answers {
		switch {
		case peer.Name != local.Name:
			mismatch = fmt.Sprintf("; node %s belongs to cluster %q", id, peer.Name)
		case peer.BootstrapList.Valid(local.Name) && peer.BootstrapList.Has(local.ID, local.Incarnation):
			return peer.BootstrapList, ""
		case peer.State != helloEmpty || peer.BootstrapList != nil: // it has data, or has agreed to another list
		case peer.Expect != local.Expect:
			mismatch = fmt.Sprintf("; node %s expects %d nodes, this one %d", id, peer.Expect, local.Expect)
		default:
			candidates[id] = peer
		}
	}

	if len(candidates) < local.Expect {
		return nil, fmt.Sprintf("found %d of %d nodes; all are required to bootstrap the cluster%s",
			len(candidates), local.Expect, mismatch)
	}

	ids := slices.Collect(maps.Keys(candidates))
	config.SortIDs(ids)
	list := &datadir.BootstrapList{Name: local.Name}
	for _, id := range ids[:local.Expect] {
		p := candidates[id]
		list.Nodes = append(list.Nodes, datadir.BootstrapNode{ID: p.ID, Address: p.Address, Voter: p.Voter, Incarnation: p.Incarnation})
	}

	if list.Nodes[0].ID != b.id {
		return nil, fmt.Sprintf("waiting for node %s, which has the lowest ID, to bootstrap the cluster%s", list.Nodes[0].ID, mismatch)
	}
	return list, ""
}
