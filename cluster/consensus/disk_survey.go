package consensus

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// If a cluster has lost its quorum, a recovery restarts it from the disk of one node, in a new
// *epoch*. Before that, a node compares its disk with those of all running nodes (the *survey*).
//
// It is not enough to query the status of the members. A member is a particular disk, not only an
// ID, and an outdated node refuses the disks that it does not know. For example:
//  1. E is down while D gets a new disk and acknowledges a change.
//  2. A, B and C are lost, so only D's new disk has that change.
//  3. E returns. It knows only D's old disk, and refuses the new one.
//
// So the survey uses *hellos* ([callHello]), in which two nodes describe themselves. A hello needs
// neither a membership nor a running Raft.

// removedDiskText is the [Disk.Error] of a *fenced* disk: one that was removed from the cluster.
const removedDiskText = "its disk was removed from the cluster"

// Disks returns the disks of this node, its members, and all other nodes that respond, sorted by ID. Those
// that a recovery must not use have an Error. If the cluster has shut this node out, it returns no others.
func (n *Node) Disks(ctx context.Context) []Disk {
	var members []NodeStatus
	var query sync.WaitGroup
	query.Go(func() { members = n.ClusterStatus(ctx) })
	peers := n.surveyPeers(ctx)
	query.Wait()

	local := n.peers.localInfo()
	n.addDisk(&local)
	own := *local.Disk
	if reason := findExclusion(local, peers, members); reason != "" {
		own.Error = reason
		return []Disk{own}
	}

	fenced := slices.Clone(local.Fenced)
	for _, peer := range peers {
		fenced = append(fenced, peer.Fenced...)
	}

	byID := map[string][]Disk{n.id: {own}} // a replaced host has the ID of its successor
	for _, peer := range peers {
		// A peer does not describe its disk to a node that it regards as removed. That removal belongs
		// to an earlier epoch, since [findExclusion] has not reported it.
		if peer.Disk == nil {
			continue
		}

		d := *peer.Disk
		if err := checkComparable(&d, &own); err != nil && own.Error == "" {
			d.Error = cmp.Or(d.Error, err.Error())
		}
		if slices.Contains(fenced, peer.Incarnation) || slices.Contains(fenced, peer.Former) {
			d.Error = removedDiskText
		}
		byID[d.ID] = append(byID[d.ID], d)
	}
	for _, member := range members {
		switch {
		case byID[member.ID] != nil:
		case member.Reachable:
			byID[member.ID] = []Disk{diskOfStatus(member.Status, peerInfo{})}
		default:
			byID[member.ID] = []Disk{{ID: member.ID, Location: member.Address, Error: member.Error}}
		}
	}

	ids := slices.Collect(maps.Keys(byID))
	config.SortIDs(ids)
	var disks []Disk
	for _, id := range ids {
		disks = append(disks, byID[id]...)
	}
	return disks
}

// surveyPeers returns one response of each other node with the name of this cluster, sorted by address. It
// also queries the members that the responses list, since this node may have missed their admission.
func (n *Node) surveyPeers(ctx context.Context) []peerInfo {
	local := n.identity.Get()
	request := n.peers.probeRequest()
	request.Former = local.FormerIncarnation
	request.WantsDisk = true

	byProcess := map[datadir.Token]peerInfo{}
	isQueried := map[string]bool{n.self.RaftLoc: true}
	for hints := n.addresses.Hints(); len(hints) > 0 && ctx.Err() == nil; {
		for _, h := range hints {
			isQueried[h.Address] = true
		}

		var listed []addressbook.Hint
		n.peers.sendToAll(ctx, hints, request, n.ScaleTimeout(peerTimeout), func(_ addressbook.Hint, peer peerInfo) {
			if peer.Name != local.Name || peer.Process == n.peers.process || peer.IsDuplicate {
				return
			}
			byProcess[peer.Process] = peer
			for id, address := range peer.Addresses {
				if !isQueried[address] && address != addressbook.Placeholder(id) {
					listed = append(listed, addressbook.Hint{ID: id, Address: address})
				}
			}
		})
		hints = listed
	}
	return slices.SortedFunc(maps.Values(byProcess), func(a, b peerInfo) int { return cmp.Compare(a.Address, b.Address) })
}

// findExclusion returns the reason why the other nodes have shut the local one out, or "".
func findExclusion(local peerInfo, peers []peerInfo, members []NodeStatus) string {
	for _, peer := range peers {
		if peer.Removed && peer.Epoch >= local.Epoch {
			return removedDiskText + ", as reported by node " + peer.ID
		}
	}
	for _, member := range members {
		if member.Failure == clusterinfo.FailureRevoked {
			return "its certificate is revoked, as reported by node " + member.ID
		}
	}
	return ""
}

// addDisk adds the fields that a survey needs to the information about this node.
func (n *Node) addDisk(info *peerInfo) {
	d := diskOfStatus(n.Status(), *info)
	d.Voters = info.Voters
	id := n.identity.Get()
	d.LacksLog = id.LostLogID != (datadir.Token{}) && !id.Admitted
	info.Disk = &d
	info.Addresses = n.addresses.members()

	t := n.settings.table()
	if t == nil {
		return
	}
	info.Fenced = t.table.Fenced

	// A node that has lost its identity knows its epoch only from its data.
	if point := t.table.Recovered; point != nil && point.Epoch > d.Epoch {
		d.Epoch = point.Epoch
		d.Recovery = point.Recovery.String()
		d.Founding = ""
	}
}

// diskOfStatus describes the disk of a running node. hello is zero if the node has sent none.
func diskOfStatus(s Status, hello peerInfo) Disk {
	d := Disk{
		ID:         s.ID,
		Location:   s.Address,
		Cluster:    s.Cluster,
		ClusterID:  s.ClusterID,
		Founding:   foundingText(hello.Founding, s.Epoch),
		Epoch:      s.Epoch,
		Recovery:   s.Recovery,
		LastTerm:   s.LastTerm,
		LastIndex:  s.LastIndex,
		Applied:    s.Applied,
		Checkpoint: min(s.Durable, s.Applied),
		StateSum:   s.StateSum,
		Voter:      s.Voter,
		Leader:     s.Leader,
		Voters:     s.Voters,

		IsIncomplete: s.IsCatchingUp,
	}

	if d.LastIndex < d.Applied { // Raft is not running
		d.LastIndex = d.Applied
		d.LastTerm = max(hello.Term, hello.appliedTerm())
	}
	if d.LastIndex == 0 {
		d.Error = errNoData.Error()
	}
	return d
}
