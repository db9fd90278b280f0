package cluster

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/raftlog"
)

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
	n.retrying.Go(n.disk.restartWhenWritable)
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
