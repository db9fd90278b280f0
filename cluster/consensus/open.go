package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// Open starts this node's part of the cluster. It returns when the node has restored the state that
// it had applied, without waiting for other nodes. An error means that the operator must correct
// something first, such as a data directory of another node or an address in use. Later problems
// appear in Status, and the process keeps running.
func Open(ctx context.Context, o Options) (*Node, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := n.openDirectories(&o); err != nil {
		return nil, err
	}

	n.content = newContentMember(n, o.Release)
	n.members = newMemberManager(n, o.MayLead) // before prepare, which passes the parts to the first instance
	n.members.proof = newSecretProof(n.settings, &o)
	n.SetAutoJoin(o.Config.AutoJoin)

	n.ctx, n.cancel = context.WithCancel(context.Background())
	r, err := n.prepare(&o)
	if err != nil {
		n.cancel()
		return nil, err
	}
	n.catchUp.finishIfReached()

	n.createPort(&o)
	if err := n.listen(o); err != nil {
		n.cancel()
		n.port.Close()
		return nil, errors.Join(err, r.close(), n.fsm.hint.Close())
	}

	n.diskLoops.Go(n.disk.retryWrites)
	go n.supervise(r) // closes r and the port, and waits for n.diskLoops
	return n, nil
}

func (o *Options) check() error {
	hasState := o.Load != nil || (o.StateMachine != nil && o.Snapshots != nil)
	if o.Config == nil || !hasState {
		return errors.New("cluster: Config, StateMachine and Snapshots are required")
	}

	// Never fall back to plaintext by mistake.
	if o.Config.TLS() != (o.Keys != nil) {
		return errors.New("cluster: Keys must be set if and only if the configuration has \"tls\"")
	}
	return nil
}

// newNode returns a node and connects its parts. It touches neither the disk nor the network.
func newNode(o *Options) (*Node, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	self, err := o.Config.Node(o.ID)
	if err != nil {
		return nil, err
	}

	dir := cmp.Or(o.Dir, self.DataDir)
	n := &Node{
		resources: resources{
			id:       o.ID,
			self:     self,
			config:   o.Config,
			dir:      dir,
			raftDir:  self.LogDir(dir),
			tuning:   o.Tuning.withDefaults(o.Config, self),
			log:      cmp.Or(o.Log, slog.New(slog.DiscardHandler)).With(slog.String("node", o.ID)),
			jobs:     o.Jobs,
			activity: o.Activity,
			stopped:  make(chan struct{}),
		},
		report:           o.Report,
		onMessage:        o.OnMessage,
		onAppRequest:     o.OnRequest,
		done:             make(chan struct{}),
		recoveryRequests: make(chan recoveryRequest),
		measureRequests:  make(chan struct{}, 1),
		agreedTime:       o.AgreedTime,
	}
	if n.agreedTime == nil {
		n.agreedTime = func(context.Context) (time.Time, bool) { return time.Now(), true }
	}

	n.connectParts()
	n.invitations.node = n
	n.invitations.keys = o.Keys
	n.progress.node = n
	n.guard.node = n
	n.guard.wake = make(chan struct{}, 1)
	for _, node := range o.Config.Nodes {
		n.witnesses.set(node.ID, node.Witness)
	}
	n.SetStaleLimit(self.Stale.Limit)
	return n, nil
}

// openDirectories creates and inspects the directories of the node, and reads its identity.
func (n *Node) openDirectories(o *Options) (err error) {
	for _, dir := range []string{n.dir, n.raftDir} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("create the data directory: %w", err)
		}
	}

	n.inspection = o.Found
	if n.inspection == nil {
		if n.inspection, err = datadir.Inspect(n.dir, n.id, n.config, false, n.log, datadir.StoreFacts{}); err != nil {
			return err
		}
	}
	n.state.quarantined = n.inspection.Quarantined

	if saved := LastContact(n.dir); !saved.IsZero() {
		n.progress.staleness.AsOf = time.Now().Add(-time.Since(saved)) // continues on the monotonic clock
	}

	if err := n.inspection.CheckDirectories(); err != nil {
		return err
	}
	if n.identity, err = n.inspection.OpenIdentity(n.id, n.config, n.log); err != nil {
		return err
	}

	// A node that has yielded to a larger cluster with the same name refuses changes (second_cluster.go).
	// After a restart, that refusal must be in place again before the first change can arrive.
	n.secondCluster.refuseFor(n.identity.Get().LargerCluster)
	return nil
}

// createPort creates the cluster port and the pools of its connections. The port does not listen yet.
func (n *Node) createPort(o *Options) {
	n.names = cmp.Or[addressbook.Resolver](o.Names, addressbook.SystemResolver{})
	n.port = peerconn.New(peerconn.Options{
		Advertise: n.self.RaftLoc,
		Plaintext: n.config.Plaintext,
		Keys:      o.Keys,
		Proof:     n.members.proof.policy,
		Handle:    n.handleCall,
		Log:       n.log,
		Dial:      o.Dial,
		Gate: &peerAdmission{
			identity:    n.identity,
			log:         n.log,
			isFenced:    n.settings.isFenced,
			onConnect:   n.requestMeasurement,
			checkPeer:   n.checkPeer,
			countedDisk: n.addresses.countedDisk,
		},
		Invitations:   &n.invitations.server,
		Locate:        n.addresses.Address,
		Disk:          n.addresses.countedDiskText,
		OnUnreachable: n.search.request,
		OnRefusal:     n.state.refusals.addHandshake,
		Standing:      n.standing,
	})

	if o.Keys != nil {
		o.Keys.OnChange(n.port.CloseUntrusted)
		n.startCertificateRegistry(o.Keys)
	}
	n.members.certificates = n.certificates

	n.calls = peerconn.NewClientPool(n.port)
	n.smallCalls = peerconn.NewClientPool(n.port)
	n.snapshotCalls = peerconn.NewClientPool(n.port)
	n.probeCalls = peerconn.NewClientPool(n.port)
}

// listen opens the cluster port, now or when its name resolves.
func (n *Node) listen(o Options) error {
	if o.Listen == nil {
		o.Listen = peerconn.Listen
	}

	open := func(address string) error {
		listener, err := o.Listen(address, n.config.Plaintext || o.Keys != nil)
		if err != nil {
			return err
		}
		return n.port.Serve(listener)
	}

	if o.Bind == nil {
		return open(n.self.RaftBind())
	}
	return o.Bind(open)
}

// clusterOf returns the cluster to which the state of a state machine belongs, or zero if it is
// unknown.
func clusterOf(sm StateMachine) datadir.Token {
	if b, ok := sm.(interface{ Cluster() [16]byte }); ok {
		return b.Cluster()
	}
	return datadir.Token{}
}

// prepare loads the state and opens the log. It then checks that both belong to this node, and replays the
// entries that the node had applied. After an error, all files that it has opened are closed.
func (n *Node) prepare(o *Options) (*raftInstance, error) {
	if o.Load == nil {
		o.Load = func(*Options) error { return nil }
	}
	if o.Found != nil && o.Found.ReadOnly != "" {
		return n.prepareReadOnly(o)
	}

	r, err := n.loadStateAndOpenLog(o)
	if err != nil {
		return nil, err
	}
	sm := o.StateMachine // Load may have set it
	if err := n.checkStateCluster(sm); err != nil {
		return nil, errors.Join(err, r.close())
	}

	// If its identity or its log is missing or foreign, a node leaves these files untouched until a
	// leader admits it again ([datadir.Inspection.Held]). Until then it has no open log, so the commit
	// hint, which stores the applied index, is opened with the ID of the lost log.
	logID := n.identity.Get().LostLogID
	if r.logs != nil {
		if logID, err = n.logFiles.adopt(r.logs, sm); err != nil {
			return nil, errors.Join(err, r.close())
		}
		if r, err = n.logFiles.markStart(r); err != nil {
			return nil, err
		}
	}
	hint, err := raftlog.OpenHint(n.dir, logID)
	if err != nil {
		return nil, errors.Join(err, r.close())
	}

	n.setStateMachine(sm, hint)
	if sm, ok := sm.(interface{ Halted() error }); ok {
		if err := sm.Halted(); err != nil {
			n.state.setApplyStopped(err)
		}
	}
	n.fsm.loadConfigIndex()
	n.catchUp.beginAfterLostStore()
	return n.restoreState(r)
}

// loadStateAndOpenLog opens the log while the state machine loads its state.
func (n *Node) loadStateAndOpenLog(o *Options) (*raftInstance, error) {
	loaded := make(chan error, 1)
	go func() { loaded <- o.Load(o) }()
	r, openErr := n.logFiles.openUnlessHeld()

	if loadErr := <-loaded; loadErr != nil {
		if openErr != nil {
			return nil, errors.Join(loadErr, openErr)
		}
		return nil, errors.Join(loadErr, r.close())
	}

	n.snaps = o.Snapshots
	return n.logFiles.replaceDamaged(r, openErr)
}

// checkStateCluster returns an error if a member has the state of another cluster.
func (n *Node) checkStateCluster(sm StateMachine) error {
	id := n.identity.Get()
	stateCluster := clusterOf(sm)
	if !id.Admitted || stateCluster == (datadir.Token{}) || stateCluster == id.Cluster {
		return nil
	}

	return fmt.Errorf("%w: the state in %s belongs to cluster %.8s, but this node to cluster %.8s; "+
		"move it away to rebuild it from the log or from other nodes",
		ErrForeign, n.dir, stateCluster, id.Cluster)
}

// restoreState replays the log as far as it is usable, and returns the instance to continue with. If Raft
// cannot run with the log, it still succeeds: the node answers queries, and its state is [stateFailed].
func (n *Node) restoreState(r *raftInstance) (*raftInstance, error) {
	sm := n.fsm.sm
	r, err := n.logFiles.ensureUsable(r)
	switch {
	case r == nil:
		return nil, errors.Join(err, n.fsm.hint.Close())
	case err != nil:
		n.state.set(stateFailed, err.Error())
		n.replayUpToGap(r)
		return r, nil
	case r.logs == nil:
		n.fsm.waiters.publish(sm.Applied())
		return r, nil
	}

	start := time.Now()
	last, err := r.logs.LastIndex()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("replay the log: %w", err), r.close(), n.fsm.hint.Close())
	}

	entries := n.fsm.replay(r.logs, last, raftMaxAppend)
	n.fsm.waiters.publish(sm.Applied())
	n.log.Info("state restored",
		slog.Uint64("index", sm.Applied()), slog.Int("replayed", entries), slog.Duration("took", time.Since(start)))
	return r, nil
}

// replayUpToGap saves what it can of an unusable log: acknowledged changes, which the next checkpoint then includes.
func (n *Node) replayUpToGap(r *raftInstance) {
	sm := n.fsm.sm
	entries := n.fsm.replay(r.logs, r.logs.WholeTo(n.snapshotIndex()), raftMaxAppend)
	n.log.Info("state restored up to a gap in the log", slog.Uint64("index", sm.Applied()), slog.Int("replayed", entries))
	n.fsm.waiters.publish(sm.Applied())

	if n.addresses.isAlone() && sm.Applied() > 0 { // no other node has more
		n.catchUp.finish()
	}
}

func (n *Node) setStateMachine(sm StateMachine, hint *raftlog.Hint) {
	n.fsm = &fsm{
		sm: sm, hint: hint, snaps: n.snaps, log: n.log, activity: n.activity,
		onApplyStop: n.state.setApplyStopped, onProgress: n.catchUp.finishIfReached,
	}
}
