package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cluster/node/internal/tuning"
	"github.com/eider-dns/eider/store"
)

// A starting node passes three marks, which different code waits for:
//
//   - It is answering (Node.answeringSince) once the query server runs. That needs only the
//     checkpoint on disk, so a node without a quorum gets this far.
//   - It is ready (deferredRaft.ready) once Raft has started. Until then, changes wait.
//   - It is serving (deferredRaft.serving) once its store is complete. A store that started empty
//     is withheld until it has caught up: all views show an empty state instead of a past one.
//
// Their order varies. After a clean stop, a node is serving at once, answers while Raft starts, and
// is then ready. A node that joins is usually answering and ready before it is serving.
//
// A stop ends the sources of changes first, then Raft, and the queries last. steps.go has the order.

// stopTimeout is the maximum duration of a stop, unless the last checkpoint takes longer. After that,
// the remaining queries get drainTimeout.
const (
	stopTimeout  = 5 * time.Second
	drainTimeout = time.Second
)

// settleTimeout limits how long a node waits before it answers queries after a crash, so that it
// can first reapply the changes that it had applied. Otherwise it would return older data than
// before. This usually takes a fraction of a second; five nodes killed at once on two busy cores
// took more than one. After the timeout, old answers are better than none. If the checkpoint
// contains all applied changes, the node answers immediately.
const settleTimeout = 5 * time.Second

// witnessCheckpointChanges is the number of changes after which a witness writes a checkpoint
// without delay. Until then, each changed page of the store is in memory twice.
const witnessCheckpointChanges = 250

// start starts the components so that queries are answered as early as possible: first the store on
// disk, then the sockets, then the view in memory, then Raft.
func (n *Node) start(ctx context.Context) error {
	for _, w := range n.settings.Config.Warnings() {
		n.log.Warn("questionable setting", slog.String("why", w))
	}

	if err := n.openResources(); err != nil {
		return err
	}
	if err := n.construct(); err != nil {
		return errors.Join(err, n.cleanUp(err))
	}

	n.steps = n.orderedSteps()
	if err := startSteps(ctx, n.steps); err != nil {
		return errors.Join(err, n.cleanUp(err))
	}

	if n.settings.Node.Witness {
		go tuning.UnmapUnusedPages()
	}
	return nil
}

// openResources opens everything that the components need: the audit log, the certificates and
// the store.
func (n *Node) openResources() (err error) {
	s := n.settings
	for _, dir := range []string{s.Node.DataDir, s.Node.LogDir(s.Node.DataDir)} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("data directory: %w", err)
		}
	}

	if n.audit, err = n.files.openAudit(); err != nil {
		return err
	}
	n.audit.ReportTo(s.Jobs)

	if err := n.certs.open(); err != nil {
		return err
	}
	if err := n.files.openFiles(); err != nil {
		n.certs.close()
		return err
	}

	n.store = n.files.store
	n.inspection = n.files.inspection
	n.active.Store(n.activeConfig().at(n.store.View)) // the components start with the settings of the checkpoint
	n.names.StartSaving(n.inspection.DataDir.Check)
	return nil
}

// startRaftAndAnswer returns after Raft has started or failed. The node starts to answer queries in
// the meantime, unless it first has to reapply changes (see settleTimeout).
func (n *Node) startRaftAndAnswer(ctx context.Context) error {
	raftStarted := make(chan error, 1)
	go func() { raftStarted <- n.startRaft(ctx) }()
	n.transfersIn.FindExpired() // before the first answer, which would otherwise deny the names of a zone without data

	checkpointLacksChanges := raftlog.AppliedBefore(n.settings.Node.DataDir) > n.store.Durable().Index
	if checkpointLacksChanges {
		select {
		case err := <-raftStarted:
			if err == nil {
				n.startAnswering()
			}
			return err
		case <-time.After(settleTimeout):
			n.log.Warn("answering from the checkpoint while later changes are reapplied", slog.Uint64("index", n.store.Applied()))
		}
	}

	n.startAnswering()
	return <-raftStarted
}

// startAnswering starts the query server on its open sockets.
func (n *Node) startAnswering() {
	n.secrets.Refresh() // load the previous cookie secrets before the first answer
	now := time.Now()
	n.answeringSince.Store(&now)

	n.recorders.start()
	if !n.settings.offline {
		n.follower.start()
	}
	n.startHTTPS()

	go n.serve()
	close(n.answering)
	n.log.Info("answering", slog.Any("addrs", n.dns.Addrs()), slog.Uint64("index", n.store.Applied()))
}

// waitForData waits until the node has passed all three marks. Its errors mean that a change was not made.
func (n *Node) waitForData(ctx context.Context) error {
	c, err := n.raft.wait(ctx)
	if err != nil {
		return err
	}

	select {
	case <-n.answering:
	case <-ctx.Done():
		return errChangeDuringStart
	}

	// This comes first, since its error says why an empty node has no cluster.
	if err := c.WaitFirstLevel(ctx); err != nil {
		return err
	}
	if err := n.raft.waitServing(ctx); err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrNoLeader, err)
	}
	return nil
}

// cleanUp stops a node that failed to start. If it was only interrupted, the stop is recorded as
// clean.
func (n *Node) cleanUp(why error) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	err := n.stop(ctx)
	if err == nil && errors.Is(why, context.Canceled) && !errors.Is(why, store.ErrDamaged) {
		n.files.recordCleanStop()
	}
	return err
}

// serve answers queries until the server is shut down.
func (n *Node) serve() {
	if len(n.settings.Node.QueryLoc) == 0 {
		return // the node votes and stores all data, but does not answer queries
	}

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go tuning.WatchQueryActivity(ctx, n.dns.Stats, n.settings.Config.Limits.TuneThreads)
	if err := n.dns.Serve(); err != nil {
		n.log.Error("query server stopped", slog.Any("err", err))
	}
}

// startRaft starts Raft. The in-memory view of the store is built while the log is read.
func (n *Node) startRaft(ctx context.Context) error {
	s := n.settings
	c, err := consensus.Open(ctx, consensus.Options{
		ID:         s.Node.ID,
		Config:     s.Config,
		Dir:        s.Node.DataDir,
		OnMessage:  n.messages.receiveMessage,
		OnRequest:  n.messages.answerNode,
		Load:       func(o *consensus.Options) error { return n.loadStore(ctx, o) },
		Report:     n.reporter.encodeStatus,
		Log:        s.Log,
		Keys:       n.certs.keys,
		SecretKeys: n.secretSetup.clusterPortKeys,
		Names:      n.names,
		Dial:       n.names.Dial,
		Bind:       n.bindClusterPort,
		Found:      n.inspection,
		Release:    s.Version + " " + s.Commit,
		MayLead:    n.canSignAsWell,
		AgreedTime: n.clock.Agreed,
		Jobs:       n.settings.Jobs,
	})
	if err != nil {
		return cmp.Or(datadir.ExplainReadError(err), err)
	}

	n.stopCatchUp = n.serveOnceCaughtUp(c)
	n.secretSetup.prepare(c.Status(), n.inspection.IsAlone) // after the replayed keys are visible, before a change needs it
	n.raft.set(c)
	return nil
}

// serveOnceCaughtUp releases a withheld store as soon as it is complete: before it returns, if the replay
// of the log was sufficient. The returned function ends the wait.
func (n *Node) serveOnceCaughtUp(node *consensus.Node) (stop func()) {
	serve := func() {
		n.follower.activateWith(n.store.LatestView, func() { n.store.SetWithheld(false) })
		n.secrets.Refresh()
		n.applied(nil, true) // any zone may have appeared
		close(n.raft.serving)
	}

	if n.raft.isServing() {
		return nil
	}

	select {
	case <-node.CaughtUp():
		serve()
		return nil
	default:
	}

	return runInBackground(func(ctx context.Context) {
		select {
		case <-node.CaughtUp():
			serve()
		case <-ctx.Done():
		}
	})
}

// loadStore builds the in-memory view and creates the state machine.
func (n *Node) loadStore(ctx context.Context, o *consensus.Options) error {
	s := n.settings
	if err := n.store.Load(ctx); err != nil {
		return err
	}
	n.transfersIn.FindExpired() // while the state still equals the file

	options := checkpoint.Options{
		Dir: s.Node.DataDir, Observe: n.applied, VerifyEvery: s.Config.Limits.VerifyEvery, Keep: n.files.quarantineDamaged, Log: n.log,
		Failed: func(err error) { datadir.FreeQuarantineSpace(s.Node.DataDir, err, n.log) },
		Jobs:   n.settings.Jobs,
		Disk:   n.inspection.DataDir,
	}
	if s.Node.Witness {
		options.CheckpointChanges = witnessCheckpointChanges
	}

	fsm, err := checkpoint.New(n.store, options)
	if err != nil {
		return err
	}

	fsm.CompleteBy(n.signer.Complete)
	n.raft.fsm.Store(fsm)
	o.StateMachine = fsm
	o.Snapshots = fsm.Snapshots()
	return nil
}

// stop stops the node without data loss, and closes what openResources has opened.
func (n *Node) stop(ctx context.Context) error {
	n.log.Info("stopping")
	defer n.names.Close()

	err := stopSteps(ctx, n.steps)
	n.certs.close()
	err = errors.Join(err, n.audit.Close(), n.store.Close())
	n.log.Info("stopped")
	return err
}

// stopCatchingUp ends the wait of serveOnceCaughtUp, if there is one.
func (n *Node) stopCatchingUp() {
	if n.stopCatchUp != nil {
		n.stopCatchUp()
	}
}

// stopRaft transfers the leadership and shuts Raft down, if it has started.
func (n *Node) stopRaft(ctx context.Context) error {
	if c := n.raft.get(); c != nil {
		return c.Shutdown(ctx)
	}
	return nil
}

// writeLastCheckpoint closes the state machine, if the store was loaded.
func (n *Node) writeLastCheckpoint(context.Context) error {
	fsm := n.raft.fsm.Load()
	if fsm == nil {
		return nil
	}

	// If the data directory was replaced, the new one gets no checkpoint. That is not an error, since
	// the log in the previous one has the changes.
	if err := fsm.Close(); err != nil && n.inspection.DataDir.Check() == nil {
		return err
	}
	return nil
}
