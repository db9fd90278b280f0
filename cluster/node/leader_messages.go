package node

import (
	"context"
	"errors"
	"net/netip"

	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/cluster/node/internal/failover"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// Nodes exchange two kinds of data outside the Raft log. The first byte selects the receiver.
//
//   - A request goes to any member, and has a response (answerNode).
//   - A message goes to the leader, which only returns an error (receiveMessage).
//
// The prefixes are:
//
//	requests: secondariesRequest, worksRequest, probeRequest, inspectionRequest, completeStatusRequest,
//	          problemZonesRequest, addressesRequest; others go to the health checks, and start like JSON
//	messages: notifyMessage, confirmedDSMessage, wrongDSMessage; others go to the incoming transfers
//
// Most are declared next to their senders.

// notifyMessage starts a message that makes the leader notify the secondaries of a zone; the apex
// follows.
const notifyMessage = 'n'

// secondariesRequest starts a request about secondaries.
const secondariesRequest = 's'

// messageRouter passes requests and messages between the components of different nodes.
type messageRouter struct {
	directory   *monitor.Directory
	notifies    *notify.Sender
	inspector   *inspect.Inspector
	delegations *delegationWatch
	transfersIn *secondary.Refresher
	checks      *poolcheck.Checker
	handOver    *failover.HandOver
	reporter    *statusReporter
	answerWorks func() []byte
}

// answerNode answers a request of another node.
func (m *messageRouter) answerNode(request []byte) ([]byte, error) {
	if len(request) == 0 {
		return m.checks.HandleRequest(request)
	}

	body := request[1:]
	switch request[0] {
	case secondariesRequest:
		return m.notifies.HandleLeaderQuery(body)
	case worksRequest:
		return m.answerWorks(), nil
	case probeRequest:
		return m.handOver.HandleRequest(body)
	case inspectionRequest:
		return m.inspector.HandleRequest(body)
	case problemZonesRequest:
		return m.reporter.answerProblemZones(string(body))
	case completeStatusRequest:
		return m.reporter.answerCompleteStatus(string(body))
	case addressesRequest:
		return m.directory.HandleRequest(body)
	default:
		return m.checks.HandleRequest(request)
	}
}

// requestFromLeader sends a request about secondaries to the leader.
func (r *deferredRaft) requestFromLeader(ctx context.Context, request []byte) ([]byte, error) {
	c := r.get()
	if c == nil {
		return nil, errors.New("this node is still starting")
	}

	id := c.Status().Leader
	if id == "" {
		return nil, consensus.ErrNoLeader
	}
	return c.Request(ctx, id, append([]byte{secondariesRequest}, request...))
}

// sendToLeader sends a message to the leader.
func (r *deferredRaft) sendToLeader(ctx context.Context, message []byte) error {
	c := r.get()
	if c == nil {
		return errors.New("this node is still starting")
	}
	return c.SendToLeader(ctx, message)
}

// receiveMessage handles a message to the leader.
func (m *messageRouter) receiveMessage(message []byte) error {
	if string(message) == wrongDSMessage {
		m.delegations.wake()
		return nil
	}

	if len(message) > 1 && message[0] == confirmedDSMessage && record.Name(message[1:]).Valid() {
		m.delegations.verifyConfirmed(record.Name(message[1:]))
		return nil
	}

	if len(message) < 2 || message[0] != notifyMessage {
		return m.transfersIn.OnMessage(message)
	}

	apex := record.Name(message[1:])
	if !apex.Valid() {
		return errors.New("message without a zone")
	}
	m.notifies.Changed([]record.ZoneSerial{{Zone: apex}}, false)
	return nil
}

// notifySecondaries makes the leader notify the secondaries of a zone.
func (r *deferredRaft) notifySecondaries(ctx context.Context, apex record.Name) error {
	return r.sendToLeader(ctx, append([]byte{notifyMessage}, apex...))
}

// addressesRequest starts a request that announces the public addresses of a member.
const addressesRequest = 'a'

func (n *Node) newDirectory() *monitor.Directory {
	return monitor.NewDirectory(monitor.DirectoryOptions{
		Config: n.settings.Config, Cluster: n.raft.get, Prefix: addressesRequest,
		Self:      func() config.Node { return n.activeConfig().node },
		Listeners: func() []netip.AddrPort { return n.dns.Addrs() },
		Lookup:    n.names.Lookup,
	})
}
