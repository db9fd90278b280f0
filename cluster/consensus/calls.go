package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// Methods of the cluster port.
const (
	callHello         peerconn.Method = 'h' // exchange peerInfo
	callAdmit         peerconn.Method = 'a' // join the cluster (leader only)
	callCheckHistory  peerconn.Method = 'b' // check whether the caller's state is a prefix of the recovered history (leader only)
	callPropose       peerconn.Method = 'p' // propose changes (leader only)
	callStatus        peerconn.Method = 's' // return the status; the leader includes a leaderUpdate
	callTransfer      peerconn.Method = 't' // transfer leadership (leader only)
	callLeaderMessage peerconn.Method = 'n' // pass a message to the leader's Options.OnMessage
	callRead          peerconn.Method = 'r' // return the index for a linearizable read (leader only)
	callMember        peerconn.Method = 'm' // change the members of the cluster (leader only)
	callInvitations   peerconn.Method = 'v' // return the invitations, or cancel those for the node in the payload
	callRequest       peerconn.Method = 'q' // pass a request to Options.OnRequest (Node.Request)
	callLeaderSilence peerconn.Method = 'l' // return the time since the last contact with a leader
	callSnapshot      peerconn.Method = 'i' // receive a piece of a snapshot
	callContent       peerconn.Method = 'c' // take a step in the comparison of data
	callExport        peerconn.Method = 'x' // return a piece of the state that repairs the caller
	callProbe         peerconn.Method = 'g' // return a progress.Voter to a leader whose entries wait
	callTarget        peerconn.Method = 'e' // record the leaderTarget
)

// isOpenToAll reports whether a node may make a call before it is a member.
func isOpenToAll(m peerconn.Method) bool {
	return m == callHello || m == callAdmit || m == callCheckHistory
}

// handleCall answers a call of another node.
func (n *Node) handleCall(ctx context.Context, from peerconn.Hello, m peerconn.Method, payload []byte) ([]byte, error) {
	if from.Service == peerconn.ServiceJoin && !isOpenToAll(m) {
		return nil, fmt.Errorf("call %q is for members of the cluster", byte(m))
	}
	if err := n.checkCaller(from, m); err != nil {
		return nil, err
	}

	switch m {
	case callHello, callAdmit, callCheckHistory:
		return n.handlePeerInfoCall(ctx, from, m, payload)
	case callSnapshot, callExport, callProbe, callLeaderSilence, callTransfer:
		r := n.state.running.Load()
		if r == nil {
			return nil, n.state.notRunningError()
		}
		return r.handleCall(ctx, from, m, payload)
	case callPropose:
		return n.proposer.onPropose(ctx, payload)
	case callRead:
		return n.reader.onRead(ctx, payload)
	case callStatus:
		return n.onStatus(from, payload)
	case callLeaderMessage:
		return nil, n.onLeaderMessage(payload)
	case callInvitations:
		return json.Marshal(n.invitations.onCall(string(payload)))
	case callRequest:
		return n.onRequest(payload)
	case callContent:
		return n.content.onCall(ctx, from, payload)
	case callTarget:
		return n.onTarget(from, payload)
	case callMember:
		return n.onMember(ctx, from, payload)
	}
	return nil, unknownCallError(m)
}

// handlePeerInfoCall answers the calls whose request is a peerInfo.
func (n *Node) handlePeerInfoCall(ctx context.Context, from peerconn.Hello, m peerconn.Method, payload []byte) ([]byte, error) {
	var peer peerInfo
	if err := json.Unmarshal(payload, &peer); err != nil {
		return nil, fmt.Errorf("%w: %w", errInvalidCall, err)
	}
	if peer.ID != from.ID || peer.Incarnation != from.Incarnation || len(peer.Address) > maxAddress {
		return nil, fmt.Errorf("%w: sender does not match the connection", errInvalidCall)
	}
	peer.connection = from

	switch m {
	case callHello:
		return json.Marshal(n.onHello(ctx, peer, from.Host))
	case callCheckHistory:
		return n.onCheckHistory(peer)
	case callAdmit:
		return n.onAdmit(ctx, peer)
	}
	return nil, unknownCallError(m)
}

// handleCall answers the calls that need a running Raft.
func (r *raftInstance) handleCall(ctx context.Context, from peerconn.Hello, m peerconn.Method, payload []byte) ([]byte, error) {
	switch m {
	case callSnapshot:
		return r.transport.ReceiveSnapshot(ctx, payload)
	case callExport:
		return r.comparer.onExport(payload)
	case callProbe:
		return r.onProbe(ctx, from.ID)
	case callLeaderSilence:
		return json.Marshal(r.leaderSilence())
	case callTransfer:
		ctx, cancel := context.WithTimeout(ctx, admitTimeout)
		defer cancel()
		return nil, r.transferLeadership(ctx, string(payload))
	}
	return nil, unknownCallError(m)
}

func unknownCallError(m peerconn.Method) error {
	return fmt.Errorf("%w %q", peerconn.ErrUnknownCall, byte(m))
}

// callJSON makes a call to node id whose request and response are JSON.
func callJSON[T any](ctx context.Context, pool *peerconn.ClientPool, id string, m peerconn.Method, request any) (response T, err error) {
	payload, err := json.Marshal(request)
	if err != nil {
		return response, err
	}

	encoded, err := pool.Call(ctx, id, m, payload)
	if err != nil {
		return response, err
	}

	err = json.Unmarshal(encoded, &response)
	return response, err
}

// Request sends a request to a node of the cluster, or to this node, and returns the response of its
// Options.OnRequest.
func (n *Node) Request(ctx context.Context, id string, request []byte) ([]byte, error) {
	if id == n.id {
		return n.onRequest(request)
	}
	if _, ok := n.addresses.members()[id]; !ok {
		return nil, fmt.Errorf("there is no node %s in the cluster", id)
	}
	return n.calls.Call(ctx, id, callRequest, request)
}

func (n *Node) onRequest(request []byte) ([]byte, error) {
	if n.onAppRequest == nil {
		return nil, errors.New("this node does not support such requests")
	}
	return n.onAppRequest(request)
}

// MaxMessage is the maximum length of a message for SendToLeader, in bytes.
const MaxMessage = 512

// SendToLeader passes a message to Options.OnMessage of the current leader, which may be this node. The message
// is not part of the log, and is lost if the leader fails.
func (n *Node) SendToLeader(ctx context.Context, message []byte) error {
	if len(message) > MaxMessage {
		return fmt.Errorf("message of %d bytes is too long; the limit is %d", len(message), MaxMessage)
	}

	r, to, _, err := n.state.findLeader()
	switch {
	case r != nil:
		return n.onLeaderMessage(message)
	case errors.Is(err, errNoLeaderKnown):
		return fmt.Errorf("%w: %w", ErrNoLeader, err)
	case err != nil:
		return err
	}

	_, err = n.calls.Call(ctx, to.id, callLeaderMessage, message)
	return err
}

func (n *Node) onLeaderMessage(message []byte) error {
	if n.onMessage == nil || len(message) > MaxMessage {
		return errors.New("this node does not accept such messages")
	}
	return n.onMessage(message)
}
