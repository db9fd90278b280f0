package consensus

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// diskMonitor reports failed writes to the data directory, and notices when it is writable again.
type diskMonitor struct {
	*resources
	state *nodeState
}

// diskErrors describes the current write errors of this node's disk. The node retries failed
// writes, and each error disappears when its cause is resolved. The call never waits for a disk.
func (d *diskMonitor) diskErrors() []string {
	var out []string
	if r := d.state.running.Load(); r != nil {
		switch file, since, hangs := r.logs.Hanging(); {
		case hangs:
			out = append(out,
				fmt.Sprintf("a write to %s has been blocked for %v; until it completes, this node cannot be the leader or accept entries",
					file, time.Since(since).Round(100*time.Millisecond)))
		case r.logs.Broken():
			out = append(out, "the last write to "+r.logs.Target()+" failed; the node retries it")
		}
	}

	if err := d.identity.WriteError(); err != nil {
		out = append(out, fmt.Sprintf("failed to write %s: %v; until this succeeds, replaced disks of other nodes are rejected",
			datadir.IdentityFile, err))
	}

	if err := d.fsm.hint.WriteError(); err != nil {
		out = append(out,
			fmt.Sprintf("failed to write %s: %v; after a restart without a quorum, the node would answer from its last checkpoint",
				raftlog.HintFile, err))
	}
	return out
}

// retryInterval is the interval at which failed writes are retried and changes of diskErrors are
// logged. Other loops that wait for a disk or a leader use it, too.
const retryInterval = time.Second

// retryWrites retries failed writes that nothing else would retry soon, and logs when disk errors
// start and end.
func (d *diskMonitor) retryWrites() {
	tick := d.activity.NewTicker(retryInterval)
	defer tick.Stop()

	hadErrors := false
	for tick.Wait(d.ctx) {
		diskErrs := d.diskErrors()
		switch {
		case len(diskErrs) > 0 && !hadErrors:
			d.log.Error("disk errors", slog.String("err", strings.Join(diskErrs, "; ")))
		case len(diskErrs) == 0 && hadErrors:
			d.log.Info("disk errors resolved")
		}

		hadErrors = len(diskErrs) > 0
		if hadErrors {
			d.identity.RetryWrite()
			d.fsm.hint.Retry() // repeats a failed write of the commit hint
		}
	}
}

// prepareReadOnly is prepare for a node whose disk is read-only. It loads the checkpoint, and returns
// an instance without a log, which is never started. The node still reports its status to the others.
func (n *Node) prepareReadOnly(o *Options) (*raftInstance, error) {
	if err := o.Load(o); err != nil {
		return nil, err
	}

	n.snaps = o.Snapshots
	n.setStateMachine(o.StateMachine, &raftlog.Hint{})
	n.fsm.waiters.publish(o.StateMachine.Applied())

	n.state.set(stateFailed, fmt.Sprintf("%s is on a read-only file system, so this node answers from its checkpoint, "+
		"and neither votes nor accepts changes; check the disk, and mount it writable; "+
		"if the problem remains, as in a container, restart the node", o.Found.ReadOnly))
	n.diskLoops.Go(n.disk.restartWhenWritable)
	return n.withoutLog(), nil
}

// restartWhenWritable requests a restart of the process once the disk is writable, since the files
// have not been inspected.
func (d *diskMonitor) restartWhenWritable() {
	for range d.activity.Ticks(d.ctx, retryInterval) {
		if datadir.ReadOnlyDir(d.dir, d.raftDir) == "" {
			d.log.Info("disk became writable; restarting")
			close(d.state.restartRequired)
			return
		}
	}
}
