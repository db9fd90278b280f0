package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/addressbook"
	"github.com/eider-dns/eider/cluster/port"
	"github.com/eider-dns/eider/cluster/raftlog"
)

// Open starts this node's part of the cluster. It returns when the node has restored the state that
// it had applied, without waiting for other nodes. An error means that the operator must correct
// something first, such as a data directory of another node or an address in use. Later problems
// appear in Status, and the process keeps running.
func Open(ctx context.Context, o Options) (*Node, error) {
	if o.Config == nil || (o.Load == nil && (o.StateMachine == nil || o.Snapshots == nil)) {
		return nil, errors.New("cluster: Config, StateMachine and Snapshots are required")
	}
	if o.Config.TLS() != (o.Keys != nil) {
		// Never fall back to plaintext by mistake.
		return nil, errors.New("cluster: Keys must be set if and only if the configuration has \"tls\"")
	}
	self, err := o.Config.Node(o.ID)
	if err != nil {
		return nil, err
	}
	n := &Node{
		resources: resources{
			id:      o.ID,
			self:    self,
			config:  o.Config,
			dir:     cmp.Or(o.Dir, self.DataDir),
			tuning:  o.Tuning.withDefaults(o.Config, self),
			log:     cmp.Or(o.Log, slog.New(slog.DiscardHandler)).With(slog.String("node", o.ID)),
			jobs:    o.Jobs,
			stopped: make(chan struct{}),
		},
		report:           o.Report,
		onMessage:        o.Told,
		onAppRequest:     o.Asked,
		done:             make(chan struct{}),
		recoveryRequests: make(chan recoveryRequest),
		measureRequests:  make(chan struct{}, 1),
		agreedTime:       o.AgreedTime,
	}
	n.invitations.node = n
	n.invitations.keys = o.Keys
	n.activity = o.Activity
	n.connectParts()
	if n.agreedTime == nil {
		n.agreedTime = func(context.Context) (time.Time, bool) { return time.Now(), true }
	}
	for _, node := range o.Config.Nodes {
		n.witnesses.set(node.ID, node.Witness)
	}
	n.raftDir = self.LogDir(n.dir)
	for _, dir := range []string{n.dir, n.raftDir} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, fmt.Errorf("create the data directory: %w", err)
		}
	}
	inspection := o.Found
	if inspection == nil {
		if inspection, err = datadir.Inspect(n.dir, n.id, n.config, false, n.log); err != nil {
			return nil, err
		}
	}
	n.inspection, n.state.quarantined = inspection, inspection.Aside
	n.progress.node, n.content = n, newContentMember(n, o.Release)
	n.guard.node = n
	n.guard.wake = make(chan struct{}, 1)
	n.members = newMembers(n, o.MayLead) // before prepare, which passes the parts to the first instance
	n.SetAutoJoin(o.Config.AutoJoin)
	n.SetStaleLimit(self.Stale.Limit)
	if saved := LastContact(n.dir); !saved.IsZero() {
		n.progress.staleness.AsOf = time.Now().Add(-time.Since(saved)) // continues on the monotonic clock
	}
	if err := n.inspection.CheckDirectories(); err != nil {
		return nil, err
	}
	if n.identity, err = inspection.OpenIdentity(n.id, n.config, n.log); err != nil {
		return nil, err
	}
	n.former.refuseFor(n.identity.Get().LargerCluster) // before the first change can arrive
	n.ctx, n.cancel = context.WithCancel(context.Background())
	r, err := n.prepare(&o)
	if err != nil {
		n.cancel()
		return nil, err
	}
	n.catchUp.check()
	n.names = cmp.Or[addressbook.Resolver](o.Names, addressbook.SystemResolver{})
	n.port = port.New(port.Options{
		Advertise: self.RaftLoc,
		Plaintext: n.config.Plaintext,
		Keys:      o.Keys,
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
		Invitations: &n.invitations.server,
		Locate:      n.addresses.Address, Disk: n.addresses.countedDiskText, OnUnreachable: n.search.request,
		OnRefusal: n.state.refusals.addHandshake, Standing: n.standing,
	})
	if o.Keys != nil {
		o.Keys.OnChange(n.port.CloseUntrusted)
		n.startCertificateRegistry(o.Keys)
	}
	n.calls, n.smallCalls = port.NewClientPool(n.port), port.NewClientPool(n.port)
	n.snapshotCalls, n.probeCalls = port.NewClientPool(n.port), port.NewClientPool(n.port)
	n.members.certificates = n.certificates
	if err := n.listen(o); err != nil {
		n.cancel()
		n.port.Close()
		return nil, errors.Join(err, r.close(), n.fsm.hint.Close())
	}
	n.retrying.Go(n.disk.retryWrites)
	go n.supervise(r) // waits for both
	return n, nil
}

// listen opens the cluster port, now or when its name resolves.
func (n *Node) listen(o Options) error {
	if o.Listen == nil {
		o.Listen = port.Listen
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

// prepare opens the log while the state machine loads its state. It then checks that both belong to
// this node, and replays the entries that the node had applied.
func (n *Node) prepare(o *Options) (*raftInstance, error) {
	if o.Load == nil {
		o.Load = func(*Options) error { return nil }
	}
	if o.Found != nil && o.Found.ReadOnly != "" {
		return n.prepareReadOnly(o)
	}
	loaded := make(chan error, 1)
	go func() { loaded <- o.Load(o) }()
	r, err := n.logFiles.openUnlessHeld()
	if failed := <-loaded; failed != nil {
		if err == nil {
			err = r.close()
		}
		return nil, errors.Join(failed, err)
	}
	sm := o.StateMachine
	n.snaps = o.Snapshots
	if r, err = n.logFiles.replaceDamaged(r, err); err != nil {
		return nil, err
	}
	if id, stateCluster := n.identity.Get(), clusterOf(sm); id.Admitted && stateCluster != (datadir.Token{}) && stateCluster != id.Cluster {
		err := fmt.Errorf("%w: the state in %s belongs to cluster %.8s, but this node to cluster %.8s; "+
			"move it away to rebuild it from the log or from other nodes",
			ErrForeign, n.dir, stateCluster, id.Cluster)
		return nil, errors.Join(err, r.close())
	}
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
			n.state.setHalted(err)
		}
	}
	n.fsm.loadConfigIndex()
	n.catchUp.beginAfterLostStore()
	r, err = n.logFiles.ensureUsable(r)
	if r == nil {
		return nil, errors.Join(err, n.fsm.hint.Close())
	}
	if err != nil {
		n.state.set(stateFailed, err.Error())
		// Acknowledged changes, which the next checkpoint then includes.
		entries := n.fsm.replay(r.logs, r.logs.WholeTo(n.durable()), raftMaxAppend)
		n.log.Info("state restored up to a gap in the log", slog.Uint64("index", sm.Applied()), slog.Int("replayed", entries))
		n.fsm.waiters.publish(sm.Applied())
		if n.addresses.isAlone() && sm.Applied() > 0 { // no other node has more
			n.catchUp.finish()
		}
		return r, nil
	}
	if r.logs == nil {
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

func (n *Node) setStateMachine(sm StateMachine, hint *raftlog.Hint) {
	n.fsm = &fsm{
		sm: sm, hint: hint, snaps: n.snaps, log: n.log, activity: n.activity, onHalt: n.state.setHalted, onProgress: n.catchUp.check,
	}
}
