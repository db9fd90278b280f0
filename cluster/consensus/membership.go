package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// MemberOp is a request to change the members of the cluster.
type MemberOp = clusterinfo.MemberOp

// MemberKind is the operation of a MemberOp.
type MemberKind = clusterinfo.MemberKind

// Operations of MemberOp.
const (
	MemberJoin               = clusterinfo.MemberJoin
	MemberRemove             = clusterinfo.MemberRemove
	MemberPromote            = clusterinfo.MemberPromote
	MemberDemote             = clusterinfo.MemberDemote
	MemberCleanup            = clusterinfo.MemberCleanup
	MemberUpgrade            = clusterinfo.MemberUpgrade
	MemberMoved              = clusterinfo.MemberMoved
	memberList    MemberKind = "list" // return the members that the leader knows

	memberInvitation MemberKind = "invitation" // record a step of the invitation of node ID, or of a rekey (invitationStep)
)

const (
	// MinCleanup is the minimum time after which unreachable nodes are removed, so that a
	// restarting node is not.
	MinCleanup = 10 * time.Second
	// MaxCleanup is the maximum time. A longer one is probably a wrong unit.
	MaxCleanup = 90 * 24 * time.Hour
	// CleanupVoters is the number of voters at which the automatic removal of voters stops.
	CleanupVoters = 3
	// memberTimeout is the timeout of an operation without a deadline.
	memberTimeout = 10 * time.Second
	// maxJoinRequests is the number of join requests that are remembered for the operator.
	maxJoinRequests = 16
)

// Members describes the members of the cluster, as far as a node knows them.
type Members = clusterinfo.Members

// Member describes one node.
type Member = clusterinfo.Member

// JoinRequest is a node that asked to join without being expected.
type JoinRequest = clusterinfo.JoinRequest

// memberRequest is the request of callMember.
type memberRequest struct {
	MemberOp
	Invitation invitationStep `json:"invitation,omitzero"`
	// UpToLevel is the highest feature level that a MemberUpgrade may set, or 0 for any. A leader that supports
	// more ignores the request, which would end the return to the previous release. For a leader of release
	// 1.7.0, which does not know this field, the request is a plain one.
	UpToLevel uint16 `json:"up_to_level,omitempty"`
}

// isForEarlierRelease reports whether only a leader of an earlier release may perform the request.
func (op *memberRequest) isForEarlierRelease() bool {
	return op.UpToLevel != 0 && op.UpToLevel < FeatureLevel
}

// memberResult is the response of callMember.
type memberResult struct {
	Index   uint64   `json:"index,omitempty"`
	Error   string   `json:"error,omitempty"`
	Retry   bool     `json:"again,omitempty"` // nothing has been changed; retry with the next leader
	Members *Members `json:"members,omitempty"`

	NoMember bool `json:"no_member,omitempty"` // the node of the operation is not a member
}

// errRetry is wrapped by errors after which the operation may succeed later or with another leader.
var errRetry = errors.New("not yet")

// ChangeMembers asks the leader to perform an operation. It returns the log index of the change. It
// can be called on any node. If the error says that the outcome is unknown, it is safe to repeat
// the operation.
func (n *Node) ChangeMembers(ctx context.Context, op MemberOp) (uint64, error) {
	if op.Kind == MemberUpgrade {
		if older := n.nodesBelowLevel(ctx, FeatureLevel); older != "" {
			return 0, fmt.Errorf("the upgrade can only be finished when every node runs the new release%s", older)
		}
	}

	result, err := n.requestMemberOp(ctx, memberRequest{MemberOp: op})
	return result.Index, err
}

// Members returns the members that the leader knows or, without a leader, those that this node
// knows. An empty node that waits for its admission reports the Founding of the cluster that it has found.
func (n *Node) Members(ctx context.Context) Members {
	ctx, cancel := context.WithTimeout(ctx, n.ScaleTimeout(statusTimeout))
	defer cancel()

	if result, err := n.requestMemberOp(ctx, memberRequest{MemberOp: MemberOp{Kind: memberList}}); err == nil && result.Members != nil {
		return *result.Members
	}

	list := n.members.list()
	if peer := n.state.foundMember.Load(); peer != nil && list.Founding == "" && !n.identity.Get().Admitted {
		list.Founding = peer.Founding.String()
	}
	if !n.identity.Get().Admitted {
		list.Refusal = n.state.refusals.failedHandshake()
	}
	return list
}

// requestMemberOp sends an operation to the leader and retries it if the leader changes.
func (n *Node) requestMemberOp(ctx context.Context, op memberRequest) (memberResult, error) {
	ctx, cancel := withDefaultTimeout(ctx, memberTimeout)
	defer cancel()
	op.Author, op.Reason = memberAuthor(ctx)

	pause := minBackoff
	mayHaveRun := false // an attempt was sent, but its response was lost

	for {
		result, err := n.requestMemberOpOnce(ctx, op)
		switch {
		case err == nil && result.Error == "":
			return result, nil
		case err == nil && !result.Retry:
			if mayHaveRun && op.Kind == MemberRemove && result.NoMember {
				return result, nil // completed by an earlier attempt
			}
			return result, errors.New(result.Error)
		case err == nil:
			err = errors.New(result.Error)
		case !errors.Is(err, peerconn.ErrNotSent) && !errors.Is(err, errRetry) && !errors.As(err, new(peerconn.RemoteError)):
			mayHaveRun = true
		}

		if ctx.Err() == nil {
			n.state.waitForLeaderChange(ctx, &pause)
		}
		if ctx.Err() != nil || n.ctx.Err() != nil {
			if mayHaveRun {
				return result, fmt.Errorf("%w: %w", ErrUnknown, err)
			}
			return result, fmt.Errorf("%w: %w", ErrNoLeader, err)
		}
	}
}

func (n *Node) requestMemberOpOnce(ctx context.Context, op memberRequest) (memberResult, error) {
	r, l, _, err := n.state.findLeader()
	if err != nil {
		return memberResult{}, fmt.Errorf("%w: %w", errRetry, err)
	}
	if r != nil {
		return n.members.handle(ctx, r, op), nil
	}

	ctx, cancel := context.WithTimeout(ctx, peerconn.TimeLeft(ctx, memberTimeout))
	defer cancel()
	return callJSON[memberResult](ctx, n.calls, l.id, callMember, op)
}

// onMember answers callMember.
func (n *Node) onMember(ctx context.Context, from peerconn.Hello, payload []byte) ([]byte, error) {
	var op memberRequest
	if err := json.Unmarshal(payload, &op); err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalidCall, err)
	}

	r := n.state.running.Load()
	if r == nil || r.raft.State() != raft.Leader {
		return json.Marshal(memberResult{Retry: true, Error: fmt.Sprintf("node %s is not the leader", n.id)})
	}

	if op.Kind != memberList && !op.isForEarlierRelease() {
		n.log.Info("received a membership change",
			slog.String("by", from.ID), slog.String("kind", string(op.Kind)), slog.String("peer", op.ID))
	}

	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	return json.Marshal(n.members.handle(ctx, r, op))
}

// handle performs an operation at the leader and returns its result.
func (m *memberManager) handle(ctx context.Context, r *raftInstance, op memberRequest) memberResult {
	if op.Kind == memberList {
		list := m.list()
		return memberResult{Members: &list}
	}
	if op.isForEarlierRelease() {
		return memberResult{} // this leader needs no request: see raiseToMinLevel
	}

	index, err := m.execute(WithMemberAuthor(ctx, op.Author, op.Reason), r, op)
	if err != nil {
		lostLeadership := errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost)
		retry := errors.Is(err, errRetry) || errors.Is(err, ErrNoLeader) || lostLeadership
		return memberResult{Error: err.Error(), Retry: retry, NoMember: errors.Is(err, unknownMemberError(op.ID))}
	}
	return memberResult{Index: index}
}

// list returns the members that this node knows.
func (m *memberManager) list() Members {
	id := m.identity.Get()
	out := Members{Cluster: id.Name, ClusterID: id.Cluster.String(), Epoch: id.Epoch, Index: m.fsm.configIndex.Load()}

	nodes := map[string]Member{}
	for _, s := range m.addresses.servers() {
		nodes[string(s.ID)] = Member{ID: string(s.ID), Address: addressOf(s), In: true, Voter: s.Suffrage == raft.Voter}
	}

	if t := m.settings.table(); t != nil {
		for id, e := range t.table.Nodes {
			n := nodes[id]
			n.ID = id
			n.Vote = e.Vote
			n.Replaces = e.Replaces
			n.NoCAKey = e.NoCAKey

			// A removal fences the disk, and a recovery forgets it.
			disk, _ := m.identity.Peer(id)
			n.Rejoining = !n.In && disk != noDisk && !t.table.fenced(disk)
			nodes[id] = n
		}
		out.Founding = t.table.Founding.String()
		out.Fenced = len(t.table.Fenced)
		out.Cleanup = t.table.Cleanup
	}

	ids := slices.Collect(maps.Keys(nodes))
	config.SortIDs(ids)
	for _, id := range ids {
		out.Nodes = append(out.Nodes, nodes[id])
	}

	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	out.JoinRequests = slices.Clone(m.joinRequests)
	return out
}
