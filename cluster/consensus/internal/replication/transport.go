// Package replication carries the Raft messages of a node: entries, commit notifications,
// heartbeats, votes and snapshots. Its Transport wraps that of the Raft library, and adapts it to
// distant nodes, slow disks and broken connections.
//
// It must not depend on membership or on the state machine.
package replication

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

const (
	// maxAnswerAge limits the age of a response on the pipeline that is returned to the Raft
	// library for a new message, since the library regards it as a sign of life.
	maxAnswerAge = 100 * time.Millisecond
	// transportTimeout is the timeout of a Raft message. Snapshots have their own.
	transportTimeout = 5 * time.Second
	// transportPool is the maximum number of idle connections to a node. Nearby nodes need less
	// than half of them.
	transportPool = 8
)

var (
	errStalled  = errors.New("the log of this node is not writable, so it must not be the leader")
	errDegraded = errors.New("the log of this node has failed, so it must not start an election")
	errHalted   = errors.New("the state machine of this node has stopped, so it must not be the leader")
)

// Options connects a Transport to its node and Raft instance.
type Options struct {
	Health     LogHealth
	Entries    raft.LogStore // log of this node; nil: pipelines do not send missing entries
	RoundTrips *RoundTrips
	Log        *slog.Logger
	Spawn      func(func()) // starts a goroutine that ends when the Raft instance is closed

	// Disk identifies the disk of this node in its requests for votes. It may be empty.
	Disk string
	// CheckMayVote returns an error if this node must not vote, not even for itself. The Transport then
	// neither asks for votes nor grants pre-votes. It may be nil.
	CheckMayVote func() error
	// CheckOwnDisk returns an error if this node must not ask for votes, since its configuration has another
	// disk with its ID. It may be nil.
	CheckOwnDisk func() error
	// CheckElection returns an error if this node must not ask for votes in a term. It may be nil.
	CheckElection func(term uint64) error
	// StandInFor returns the ID under which the library gets the request of a candidate whose log ends at last.
	// The library only uses it to look for the candidate among its voters. nil: the candidate's own ID.
	StandInFor func(candidate raft.ServerID, last raftlog.End) raft.ServerID
	// DiskOf returns the disk that the node counts as another one, or "". It may be nil.
	DiskOf func(id string) string
	// CountsDisk reports whether the responses of a disk count for a server by the latest configuration.
	// disk is "" if it was unknown when the message was sent. nil: always.
	CountsDisk func(id raft.ServerID, disk string) bool

	CheckVoter    func(id raft.ServerID) error             // returns an error if this node must not ask for a vote; may be nil
	Halted        func() bool                              // reports whether the state machine has stopped; nil: never
	IsReplicating func(id raft.ServerID, term uint64) bool // reports whether this leader still replicates to a follower; nil: never
	IsNonVoter    func(id raft.ServerID) bool              // reports whether a member has no vote; nil: never. It requires IsReplicating
	IsFollowing   func(term uint64) bool                   // reports whether this node is a follower in a term; nil: never
	Followers     func() []raft.Server                     // returns the other nodes if this one is the leader; may be nil
	Applied       func() uint64                            // returns the index that Raft has applied
	WritingTerm   func() uint64                            // returns the current term during a write to the log, otherwise 0; may be nil

	// Terms returns the terms of the entries up to an index, which are sent with a snapshot.
	// CheckSnapshot gets them, and may refuse the snapshot. Both may be nil.
	Terms         func(index uint64) progress.Terms
	CheckSnapshot func(progress.Terms) error

	// CallSnapshot passes a payload to Transport.ReceiveSnapshot of another node.
	CallSnapshot func(ctx context.Context, to raft.ServerAddress, payload []byte) ([]byte, error)
}

// Transport wraps Raft's transport. Heartbeats have no fast path. A leader with a stalled disk
// sends nothing. A node whose log has failed does not start an election. A node whose state machine
// has stopped does neither, since it could commit changes but not return their results. All
// optional interfaces remain available through embedding.
type Transport struct {
	*raft.NetworkTransport
	Options
	Notifier *CommitNotifier

	ctx              context.Context // canceled when the Raft instance is closed
	stream           *peerconn.Stream
	config           *raft.Config
	incoming         chan raft.RPC // see Consumer
	lastCampaignTerm atomic.Uint64 // latest term in which this node started an election

	receiverMu sync.Mutex
	receiver   *snapshotReceiver // latest snapshot received in pieces

	heartbeatInterval time.Duration // interval of heartbeats to distant nodes
	confirmations     termConfirmations
	absences          *absenceLog

	mu           sync.Mutex
	lastExchange map[raft.ServerID]exchange
	heartbeats   map[raft.ServerID]*heartbeatState
	reachable    map[raft.ServerID]chan struct{} // closed when an unreachable follower responds (lagging_followers.go)
}

// LogHealth reports problems of the local log.
type LogHealth interface {
	Stalled() bool  // a write has not completed in time
	Degraded() bool // stalled, or the last write failed
}

// exchange is the latest communication of a leader with a follower.
type exchange struct {
	sent, finished time.Time // start and end of the latest exchange
	ok             bool      // the latest exchange got a response
	answered       time.Time // when the latest answered message was sent
	heard          time.Time // when the latest response arrived
}

// NewTransport returns the transport of a Raft instance with the configuration c. ctx must be
// canceled when the instance is closed.
func NewTransport(ctx context.Context, s *peerconn.Stream, c *raft.Config, o Options) *Transport {
	t := &Transport{
		Options:           o,
		ctx:               ctx,
		stream:            s,
		config:            c,
		incoming:          make(chan raft.RPC),
		heartbeatInterval: c.HeartbeatTimeout / heartbeatsPerTimeout,
		absences:          newAbsenceLog(o.Log),
		lastExchange:      map[raft.ServerID]exchange{},
		heartbeats:        map[raft.ServerID]*heartbeatState{},
		reachable:         map[raft.ServerID]chan struct{}{},
	}
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:                  s,
		ServerAddressProvider:   s.Targets(),
		MaxPool:                 transportPool,
		MaxRPCsInFlight:         pipelineDepth,
		Timeout:                 transportTimeout,
		Logger:                  c.Logger,
		MsgpackUseNewTimeFormat: true,
	})
	header := raft.RPCHeader{ProtocolVersion: c.ProtocolVersion, ID: []byte(c.LocalID), Addr: t.EncodePeer(c.LocalID, t.LocalAddr())}
	t.Notifier = &CommitNotifier{trans: t, header: header, created: time.Now(), followers: map[raft.ServerID]*follower{}}
	t.NetworkTransport.SetHeartbeatHandler(t.forwardHeartbeat)
	go t.forwardMessages(ctx.Done())
	return t
}

// SetHeartbeatHandler intentionally does nothing. With Raft's handler, heartbeats change the term and
// state on the goroutine of a connection, concurrently with the main loop. An old leader could then
// assign the term of the new leader to its clients' entries, and logs would silently diverge
// (hashicorp/raft issue 695).
func (t *Transport) SetHeartbeatHandler(func(rpc raft.RPC)) {} //chaos:heartbeat-handler

// AppendEntriesPipeline is disabled for the Raft library, whose pipelining can block a follower
// until the leader restarts (hashicorp/raft issues 611 and 612). appendPipeline uses the embedded
// transport's method.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries sends entries or a heartbeat to a follower. It may shorten args.Entries and lower
// args.LeaderCommitIndex, and it may fill in resp without sending the message (CommitNotifier).
//
// It fails while the local log is stalled. Otherwise, the messages sent after each commit timeout
// would keep the followers attached to a leader that cannot commit anything.
func (t *Transport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	target = t.withDisk(id, target)
	args.Entries = fittingEntries(args.Entries) // the library sends the others next

	// A follower commits up to the end of its log, which may have entries of an earlier leader after
	// those of this message.
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, endIndex(args))

	for _, e := range args.Entries {
		if err := raftlog.CheckSendable(e); err != nil {
			return err
		}
	}

	if isHeartbeat(args) {
		t.delayHeartbeat(id, target, args.Term)
	} else if t.Notifier.skipRepetition(id, target, args) {
		*resp = raft.AppendEntriesResponse{Term: args.Term, LastLog: args.PrevLogEntry, Success: true}
		return nil
	}

	err := errStalled
	sent := time.Now()
	switch {
	case t.isHalted():
		err = errHalted
	case t.Health.Stalled(): // nothing is sent, and err stays errStalled
	case isHeartbeat(args) && t.isDistant(id):
		return t.sendHeartbeats(id, target, args, resp)
	case isHeartbeat(args):
		err = t.sendWatched(id, target, args, resp)
	case t.Notifier.answerFromPipeline(id, target, args, resp):
		return t.checkDisk(id, target)
	default:
		err = sendToDisk(t, t.NetworkTransport.AppendEntries, id, target, args, resp)
	}

	t.recordExchange(id, sent, err)
	if err == nil {
		t.confirmations.record(id, args.Term, sent, resp)
	}

	switch {
	case err == nil && resp.Success:
		t.Notifier.recordAppended(id, target, args, sent)
	case err == nil:
		t.Notifier.recordRejected(id, args.Term)
	case args.PrevLogEntry > 0 || len(args.Entries) > 0: // heartbeats have neither
		t.waitUntilReachable(id, target, args.Term)
	}
	return err
}

// maxMessageBytes limits the data of the entries in a message. It is the size of 64 full entries;
// only single large changes exceed these.
const maxMessageBytes = 4 << 20

// fittingEntries returns the first entries that fit into a message, and at least one.
func fittingEntries(entries []*raft.Log) []*raft.Log {
	size := 0
	for i, e := range entries {
		size += len(e.Data)
		if size > maxMessageBytes && i > 0 {
			return entries[:i]
		}
	}
	return entries
}

// RenewTimeouts is called when a follower reports that more of a large message has arrived. On a
// slow link, the message would otherwise time out and start again forever.
func (t *Transport) RenewTimeouts(follower raft.ServerAddress) {
	t.stream.ExtendDeadlines(follower, time.Now().Add(transportTimeout))
}

// recordExchange records whether a node responded to a message.
func (t *Transport) recordExchange(id raft.ServerID, sent time.Time, err error) {
	if errors.Is(err, errOtherDisk) {
		return // it says nothing about the disk that counts
	}
	if err != nil {
		t.Notifier.resumeRepetitions(id)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	exchange := t.lastExchange[id]
	now := time.Now()
	if err != nil && sent.Before(exchange.answered) {
		return // a later message was answered on another connection
	}

	exchange.finished = now
	exchange.ok = err == nil
	if sent.After(exchange.sent) {
		exchange.sent = sent
	}
	if exchange.ok {
		if sent.After(exchange.answered) {
			exchange.answered = sent
		}
		exchange.heard = now
		t.signalReachable(id)
	}
	t.lastExchange[id] = exchange
}

// hasFreshAnswer reports whether a node responded recently, considering its distance.
func (t *Transport) hasFreshAnswer(id raft.ServerID) bool {
	t.mu.Lock()
	heard := t.lastExchange[id].heard
	t.mu.Unlock()
	return time.Since(heard) < maxAnswerAge+t.contactAllowance(id)
}

func (t *Transport) isHalted() bool { return t.Halted != nil && t.Halted() }

// CheckMayCampaign returns an error if this node must not start an election.
func (t *Transport) CheckMayCampaign() error {
	switch {
	case t.isHalted():
		return errHalted
	case t.Health.Degraded():
		return errDegraded
	}

	if t.CheckOwnDisk != nil {
		if err := t.CheckOwnDisk(); err != nil {
			return err
		}
	}
	return t.checkMayVote()
}

func (t *Transport) checkMayVote() error {
	if t.CheckMayVote == nil {
		return nil
	}
	return t.CheckMayVote()
}

func (t *Transport) checkMayAsk(voter raft.ServerID) error {
	if err := t.CheckMayCampaign(); err != nil || t.CheckVoter == nil {
		return err
	}
	return t.CheckVoter(voter)
}

// RequestVote fails if the local log has failed.
func (t *Transport) RequestVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if err := t.checkMayAsk(id); err != nil {
		return err
	}
	if t.CheckElection != nil {
		if err := t.CheckElection(args.Term); err != nil {
			return err
		}
	}

	t.lastCampaignTerm.Store(args.Term)
	sent := time.Now()
	request := *args // the library passes the same request for all voters
	request.Addr = candidateName(args.ID, t.Disk)
	send := func() error {
		return sendToDisk(t, t.NetworkTransport.RequestVote, id, t.withDisk(id, target), &request, resp)
	}
	err := retryStaleConns(send)
	// A vote takes three writes. A voter with a slow disk repeats its response when it has finished.
	if err != nil && time.Since(sent) >= transportTimeout && t.LastCampaignTerm() == args.Term {
		err = retryStaleConns(send)
	}
	if err == nil { // the new leader then has contact with the voter immediately
		t.recordExchange(id, sent, nil)
	}
	return err
}

// retryStaleConns sends an idempotent message again as long as it fails because of a stale idle
// connection. After a node restarts, or either port closes its unproven connections, the first
// message on each old connection fails, which would lose an election.
func retryStaleConns(send func() error) (err error) {
	for range transportPool + 1 {
		if err = send(); !isStaleConn(err) {
			break
		}
	}
	return err
}

// isStaleConn reports whether an error means that either end had closed the connection.
func isStaleConn(err error) bool {
	isClosedByPeer := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	return isClosedByPeer || errors.Is(err, net.ErrClosed)
}

// TimeoutNow makes a node start an election.
func (t *Transport) TimeoutNow(
	id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return retryStaleConns(func() error {
		return sendToDisk(t, t.NetworkTransport.TimeoutNow, id, t.withDisk(id, target), args, resp)
	})
}

// RequestPreVote fails like RequestVote, before the term is incremented.
func (t *Transport) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if err := t.checkMayAsk(id); err != nil {
		return err
	}
	target = t.withDisk(id, target)
	return retryStaleConns(func() error { return sendToDisk(t, t.NetworkTransport.RequestPreVote, id, target, args, resp) })
}

// LastCampaignTerm returns the latest term in which this node started an election.
func (t *Transport) LastCampaignTerm() uint64 { return t.lastCampaignTerm.Load() }

// AnsweredSince reports whether a node responded to a message that was sent after the given time.
func (t *Transport) AnsweredSince(id raft.ServerID, moment time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lastExchange[id].answered.After(moment)
}

// HasQuorumSince reports whether a majority of the voters, including self, responded to messages
// that were sent after the given time.
func (t *Transport) HasQuorumSince(c raft.Configuration, self raft.ServerID, moment time.Time) bool {
	return t.hasQuorum(c, self, func(_ raft.ServerID, e exchange) bool { return e.answered.After(moment) })
}

// HasLease reports whether a majority of the voters, including this node, responded within the
// lease of a leader. Distant nodes have more time.
func (t *Transport) HasLease(c raft.Configuration) bool {
	now := time.Now()
	return t.hasQuorum(c, t.config.LocalID, func(id raft.ServerID, e exchange) bool {
		return now.Sub(e.finished) < t.config.LeaderLeaseTimeout+t.contactAllowance(id)
	})
}

// QuorumContact returns the latest time since which a majority of the voters, including this node,
// has responded.
func (t *Transport) QuorumContact(servers []raft.Server) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	heard := []time.Time{time.Now()}
	for _, s := range servers {
		if s.Suffrage == raft.Voter && s.ID != t.config.LocalID {
			heard = append(heard, t.lastExchange[s.ID].heard)
		}
	}

	slices.SortFunc(heard, time.Time.Compare)
	// This element and the later ones are the smallest majority.
	return heard[(len(heard)-1)/2]
}

// hasQuorum reports whether a majority of the voters, including self, responded to the latest
// message within the time that inTime checks. An idle leader sends a message to each voter every
// tenth to fifth of the heartbeat timeout, so that failed nodes are detected quickly.
func (t *Transport) hasQuorum(c raft.Configuration, self raft.ServerID, inTime func(raft.ServerID, exchange) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return isMajority(c, func(id raft.ServerID) bool {
		exchange := t.lastExchange[id]
		return id == self || (exchange.ok && inTime(id, exchange))
	})
}

// isMajority reports whether more than half of the voters count.
func isMajority(c raft.Configuration, counts func(raft.ServerID) bool) bool {
	voters := 0
	counted := 0
	for _, s := range c.Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if counts(s.ID) {
			counted++
		}
	}
	return counted > voters/2
}

// EncodePeer returns the address itself. The embedded method would return the target of the cluster
// port, which other releases cannot dial.
func (t *Transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	return []byte(address)
}

// candidateName returns the name under which a voter stores its vote. It takes the place of the address
// in the request. The library repeats a vote for any request with the same name, so that a term could
// have two leaders if another node took the candidate's address, or another disk its ID.
func candidateName(id []byte, disk string) []byte {
	name := "node " + string(id)
	if disk != "" {
		name += " disk " + disk
	}
	return []byte(name)
}

// identifyCandidate returns a received request with a candidateName. A request that names another
// node, or an address, counts as one without a disk.
func identifyCandidate(request raft.RequestVoteRequest) *raft.RequestVoteRequest {
	withoutDisk := candidateName(request.ID, "")
	if !strings.HasPrefix(string(request.Addr), string(withoutDisk)+" ") {
		request.Addr = withoutDisk
	}
	return &request
}
