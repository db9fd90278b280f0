package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/util/sleep"
)

// A Client with failover sends each request to its current node. While a request waits, watch probes
// that node. If the node fails or hangs, run sends the request to another one, which becomes current.
//
// The difficulty is that a change must not be applied twice, although a node may fail after it has
// received one. The repetition of a route (repeatable.go) says when a request may be sent again. With
// byRequest, all attempts have one request ID, by which the next node "settles" the earlier ones: it
// finds out whether one of them was applied.

const (
	// probeInterval is the time that a request waits before its node is probed, and between probes.
	probeInterval = 500 * time.Millisecond
	// shortSilence is the time without a response to a probe after which a request moves to another
	// node. A request that cannot be repeated fails after longSilence, since the node may only be busy.
	shortSilence, longSilence = time.Second, 10 * time.Second
	// catchUpTimeout limits the time that another node takes to apply all acknowledged changes. It
	// covers an election.
	catchUpTimeout = 2 * time.Second
	// A node that has no leader responds after about two seconds. The request is repeated up to
	// maxUnavailable times within electionWindow.
	maxUnavailable, electionWindow = 2, 3 * time.Second
	// leaderPollInterval is the time between the probes that wait for the end of an election.
	leaderPollInterval = 100 * time.Millisecond
)

var errNodeHangs = errors.New("the node has stopped responding")

// failover contains the nodes of a cluster among which a Client switches.
type failover struct {
	nodes   []*Client
	current atomic.Pointer[Client]
}

// WithFailover returns a client that uses the selected node, and continues on another of nodes if
// that one fails or hangs. The nodes must belong to one cluster. Closing the client closes all. If no
// node has responded, requests return errors until one does.
func (s Selection) WithFailover(ctx context.Context, nodes []*Client) *Client {
	switch {
	case s.Node == nil && len(nodes) == 0:
		return New(os.DevNull) // no socket, so all requests fail
	case s.Node == nil:
		s.Node = nodes[0]
	case !slices.Contains(nodes, s.Node):
		nodes = append(slices.Clip(nodes), s.Node)
	}

	f := &failover{nodes: nodes}
	f.current.Store(s.Node)
	if s.Node != nodes[0] { // the previous command may have used the first one
		s.catchUp(ctx)
	}

	c := *s.Node
	c.failover = f
	return &c
}

// catchUp waits until the selected node has applied the changes that other nodes have acknowledged.
// Without a quorum, it serves the data that it has.
func (s Selection) catchUp(ctx context.Context) {
	if KnowsLeader(&s.Status) {
		ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		_, _ = s.Node.WithLevel(Level{Consistency: Linearizable, Wait: catchUpTimeout}).UnconfirmedChanges(ctx) // any short read
	}
}

// node returns the client of the node that is in use.
func (c *Client) node() *Client {
	if c.failover == nil {
		return c
	}
	return c.failover.current.Load()
}

// attempt is one transmission of a request to a node.
type attempt struct {
	node    *Client
	request string // text of the operator.Request; empty: none

	sent        atomic.Bool // the node may have received the change
	responded   bool        // the error, if any, is the response of the node
	unavailable bool        // the response says that the node cannot reach a leader, or is stopping
	settled     bool        // the response accounts for the earlier attempts
}

// purpose determines the error of a request that gets no response.
type purpose uint8

const (
	toRead    purpose = iota
	toChange          // in a sandbox, it counts as toPreview
	toPreview         // a dry run
)

// run calls send until it succeeds, or until a failure may not be repeated; how is the rule for that.
// send must record what happened in the attempt. If a change may have been applied, but no response
// says so, the error wraps operator.ErrUnknown.
func (c *Client) run(ctx context.Context, how repetition, why purpose, send func(context.Context, *attempt) error) error {
	if why == toChange && c.sandbox != "" {
		why = toPreview
	}

	f := c.failover
	start := time.Now()
	if how == byRequest && f == nil {
		how = ifNotSent
	}

	request := operator.Request{ID: operator.NewRequestID()}
	sentEarlier := false // an earlier attempt may have reached a node
	errorResponses := 0
	for attempts := 1; ; attempts++ {
		a := &attempt{node: c.node()}
		if how == byRequest {
			a.request = request.String()
		}
		next, err := f.sendWatched(ctx, how, a, send)
		if err == nil {
			return nil
		}

		hasAttemptsLeft := ctx.Err() == nil && attempts < operator.MaxAttempts
		repeat := f != nil && hasAttemptsLeft && how.allowsRepeat(a)
		if a.responded {
			errorResponses++
			repeat = repeat && a.unavailable && mayAwaitElection(ctx, start, errorResponses)
		}
		if repeat && next.Node == nil {
			next = f.selectAfter(ctx, a, why != toRead)
		}

		if !repeat || next.Node == nil {
			return why.finalError(err, a.leavesOutcomeUnknown(sentEarlier))
		}

		if a.sent.Load() { // the next node has to settle only such attempts
			sentEarlier = true
			request.Attempt++
		}
		f.current.Store(next.Node)
		if !a.responded {
			next.catchUp(ctx)
		}
	}
}

// mayAwaitElection reports whether a request that began at start may be repeated after another
// response that says that its node is unavailable.
func mayAwaitElection(ctx context.Context, start time.Time, errorResponses int) bool {
	return errorResponses <= maxUnavailable && time.Since(start) < electionWindow && hasTimeLeft(ctx)
}

// selectAfter returns the node for the repetition of a failed attempt, which may be the same one.
func (f *failover) selectAfter(ctx context.Context, failed *attempt, isChange bool) Selection {
	candidates := append(f.others(failed.node), failed.node)
	if failed.responded && isChange { // without a leader, a repetition would only make the outcome unknown
		return awaitLeader(ctx, candidates)
	}
	return selectWithin(ctx, candidates)
}

// leavesOutcomeUnknown reports whether this last attempt or an earlier one may have applied a change.
func (a *attempt) leavesOutcomeUnknown(sentEarlier bool) bool {
	if sentEarlier && !a.settled {
		return true
	}
	return a.sent.Load() && !a.responded
}

// OnOneNode calls do with a client that stays on one node, as a sandbox requires. If that node fails or
// hangs, it cancels the call and repeats it with another node, so do must not change the cluster.
func (c *Client) OnOneNode(ctx context.Context, do func(context.Context, *Client) error) error {
	if c.failover == nil {
		return do(ctx, c)
	}
	return c.run(ctx, harmless, toRead, func(ctx context.Context, a *attempt) error {
		err := do(ctx, a.node.WithLevel(c.level))
		if err != nil {
			probing, cancel := context.WithTimeout(ctx, shortSilence)
			defer cancel()
			_, failure := a.node.Status(probing)
			a.responded = failure == nil
		}
		return err
	})
}

// allowsRepeat reports whether the rule allows another attempt after a has failed.
func (r repetition) allowsRepeat(a *attempt) bool {
	return r != never && (r != ifNotSent || !a.sent.Load())
}

// finalError returns the error of a request whose last attempt has failed with err. isUnanswered means
// that a node may have processed the request without responding.
func (p purpose) finalError(err error, isUnanswered bool) error {
	switch {
	case p == toChange && isUnanswered:
		return unknownOutcome(err)
	case p == toPreview && isUnanswered:
		return operator.DryRunError(&operator.OutcomeError{Text: err.Error(), Kind: operator.ErrUnknown})
	case p == toPreview:
		return operator.DryRunError(err)
	}
	return err
}

// unknownOutcome returns an error that wraps only operator.ErrUnknown, and has the text of err.
func unknownOutcome(err error) error {
	if errors.Is(err, operator.ErrUnknown) {
		return err
	}
	return fmt.Errorf("%w: %s; check the result before you repeat the command", operator.ErrUnknown, operator.Unknown.Detail(err))
}

// sendWatched calls send, and interrupts it if watch finds a better node, which it returns as next. The
// context of send stays valid after a success, for reading a long response. If f is nil, it only calls send.
func (f *failover) sendWatched(
	ctx context.Context, how repetition, a *attempt, send func(context.Context, *attempt) error,
) (next Selection, err error) {
	if f == nil {
		return next, send(ctx, a)
	}

	sending, interrupt := context.WithCancel(ctx)
	watching, stopWatching := context.WithCancel(ctx)
	found := make(chan Selection, 1)
	go func() {
		next := f.watch(watching, a.node, how != never && how != ifNotSent)
		if next.Node != nil {
			interrupt()
		}
		found <- next
	}()

	err = send(sending, a)
	stopWatching()
	next = <-found

	// If watch has found another node, it has interrupted send, which cuts off the rest of a response.
	isCutOff := how == harmless && err == nil
	if next.Node != nil && (!a.responded || isCutOff) {
		a.responded = false
		return next, fmt.Errorf("%s: %w", a.node.address, errNodeHangs)
	}
	return next, err
}

// watch probes a node until ctx is done. It returns another node if this one hangs while the other
// responds, or, for a request that can be repeated, if only the other one knows a leader.
func (f *failover) watch(ctx context.Context, node *Client, canRepeat bool) Selection {
	silence := longSilence
	if canRepeat {
		silence = shortSilence
	}

	for sleep.For(ctx, probeInterval) {
		probing, cancel := context.WithTimeout(ctx, silence)
		status, err := node.Status(probing)
		cancel()

		responds := err == nil
		isGoodEnough := responds && (!canRepeat || KnowsLeader(&status))
		if ctx.Err() != nil || isGoodEnough {
			continue
		}

		other := selectWithin(ctx, f.others(node))
		if ctx.Err() != nil || other.Node == nil {
			continue
		}
		if !responds || KnowsLeader(&other.Status) {
			return other
		}
	}
	return Selection{}
}

// onHang calls interrupt if a node hangs before ctx is done. It is for work that cannot move to
// another node, and does nothing if f is nil.
func (f *failover) onHang(ctx context.Context, node *Client, interrupt func()) {
	if f == nil {
		return
	}
	go func() {
		if f.watch(ctx, node, false).Node != nil {
			interrupt()
		}
	}()
}

// others returns all nodes but one, starting with its successor.
func (f *failover) others(node *Client) []*Client {
	i := slices.Index(f.nodes, node)
	return slices.Concat(f.nodes[i+1:], f.nodes[:i])
}

// selectWithin is Select for a node that knows a leader, limited to longSilence.
func selectWithin(ctx context.Context, nodes []*Client) Selection {
	ctx, cancel := context.WithTimeout(ctx, longSilence)
	defer cancel()
	return Select(ctx, nodes, KnowsLeader)
}

// awaitLeader returns a node that knows a leader, or none if no election ends within catchUpTimeout.
func awaitLeader(ctx context.Context, nodes []*Client) Selection {
	waiting, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for waiting.Err() == nil && hasTimeLeft(ctx) {
		if found := Select(waiting, nodes, KnowsLeader); KnowsLeader(&found.Status) {
			return found
		}
		sleep.For(waiting, leaderPollInterval)
	}
	return Selection{}
}

// hasTimeLeft reports whether the deadline of ctx, without the responseGrace, allows another attempt.
func hasTimeLeft(ctx context.Context) bool {
	deadline, ok := ctx.Value(deadlineKey{}).(time.Time)
	if !ok {
		deadline, ok = ctx.Deadline()
	}
	return !ok || time.Until(deadline) > time.Second
}

const (
	// headStart is the time that a node has to respond before the next one is probed, too.
	headStart = 500 * time.Millisecond
	// preferenceWait is the time that Select waits for a preferred node once another has responded.
	preferenceWait = time.Second
)

// Selection is the result of Select.
type Selection struct {
	Node   *Client // nil if no node has responded
	Status NodeStatus
	Errors []error // by position of the node; nil for those that responded or were not waited for
}

// KnowsLeader reports whether a node can probably commit changes.
func KnowsLeader(st *NodeStatus) bool { return st.Leader != "" }

// Select returns the first node that responds with a preferred status, or else the first one that
// responds before ctx is done. It probes the nodes in order, and does not wait for one that hangs.
func Select(ctx context.Context, nodes []*Client, preferred func(*NodeStatus) bool) Selection {
	type probe struct {
		position int
		status   NodeStatus
		err      error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	best := Selection{Errors: make([]error, len(nodes))}
	probes := make(chan probe, len(nodes))
	var settled <-chan time.Time // nil, and thus blocking, until a node that is not preferred responds

	for started, ended := 0, 0; ended < len(nodes); {
		// Each round starts one more probe. A round ends with the head start, or when any probe ends.
		var next <-chan time.Time
		if started < len(nodes) {
			go func(position int) {
				status, err := nodes[position].Status(ctx)
				probes <- probe{position, status, err}
			}(started)
			started++
			next = time.After(headStart)
		}

		select {
		case <-next:
		case <-settled:
			return best
		case p := <-probes:
			ended++
			best.Errors[p.position] = p.err
			switch {
			case p.err != nil: // wait for the other nodes
			case preferred(&p.status):
				best.Node = nodes[p.position]
				best.Status = p.status
				return best
			case best.Node == nil:
				best.Node = nodes[p.position]
				best.Status = p.status
				settled = time.After(preferenceWait)
			}
		}
	}
	return best
}
