package monitor

import (
	"fmt"
)

const (
	// maxBehindSeconds is the tolerated time for which a node lacks committed entries.
	maxBehindSeconds = 30 //chaos:max-behind
	// maxCommitSeconds is the tolerated time without a commit. A leader that can yield does so earlier.
	maxCommitSeconds = 20

	nextCheckPath = "check whether large packets pass between the hosts (MTU, tunnels), then their disks and load"
)

// addDelays adds the failures of replication that cause no error.
func (l *problemList) addDelays(n *NodeStatus) {
	d := n.Delays
	if d.SlowSyncMS > 0 {
		l.addAtNode(codeDiskSlow, n, fmt.Sprintf("its disk is slow: the last write to its log took %d ms", d.SlowSyncMS),
			"on its host, check `sudo dmesg` and which other programs use the disk")
	}
	if d.CommitSeconds >= maxCommitSeconds {
		l.addAtNode(codeLeaderStuck, n,
			fmt.Sprintf("it is the leader, but its entries have not reached a majority for %d s, so changes fail", d.CommitSeconds),
			nextCheckPath)
	}
	if d.CannotForward {
		l.addAtNode(codeForwardingFailed, n, //chaos:cannot-forward
			fmt.Sprintf("the leader, node %s, does not respond to its requests, so changes fail at node %s", n.Leader, n.ID),
			"check the firewall and the MTU on the path to the leader's raft_loc, or run `sudo eider cluster transfer-leader` on its host")
	}
	switch {
	case d.StuckSeconds >= maxBehindSeconds: //chaos:stuck
		l.addAtNode(codeNodeStuck, n,
			fmt.Sprintf("it lacks committed changes, and has made no progress for %d s", d.StuckSeconds), nextCheckPath)
	case n.Lag > maxLag:
		l.addAtNode(codeNodeBehind, n, fmt.Sprintf("it has not applied the last %d log entries", n.Lag),
			"`eider cluster status --watch` shows whether it catches up; if not, check the disk and the load of its host")
	case n.IsCatchingUp:
		l.addAtNode(codeNodeCatchingUp, n, "it is catching up, and refuses queries until its data is complete",
			"`eider cluster status --watch` shows its progress")
	case d.BehindSeconds >= maxBehindSeconds:
		l.addAtNode(codeNodeCatchingUp, n, fmt.Sprintf("it is catching up, and lacks changes from at least %d s ago", d.BehindSeconds),
			"`eider cluster status --watch` shows its progress")
	}
}
