package monitor

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/internal/comparison"
	"github.com/eider-dns/eider/store/suggest"
)

const nextEmptyNode = "on its host, once `sudo eider cluster wait --can-stop` succeeds, run `sudo systemctl stop eider`, " +
	"move the data directory away for analysis, and start the node"

// addContent adds the problem of a node whose data may be wrong.
func (l *problemList) addContent(n *NodeStatus) {
	c := n.Content
	outcome := comparison.Outcome(c.Outcome)
	diverged := fmt.Sprintf("its data differs from that of other nodes, first detected at index %d", n.Diverged)
	switch {
	case n.HoldsLostChanges:
	case outcome == comparison.Differs && c.Obstacle == "":
		l.addAtNode(codeNodeDiverged, n, diverged, "wait: the node replaces its data once a second comparison has confirmed this")
	case outcome == comparison.Differs:
		l.addAtNode(codeNodeDiverged, n, diverged+", and is not replaced automatically, since "+c.Obstacle, nextEmptyNode)
	case n.Diverged > 0:
		l.addAtNode(codeNodeDiverged, n, diverged, nextEmptyNode)
	case outcome == comparison.Damaged && c.Mark != "":
		l.addAtNode(codeDataInDoubt, n, "data in its memory has changed without a log entry, and has reached its checkpoint",
			"test the memory of its host; if another node has the right data, restart this one with an empty data directory; "+
				"otherwise correct what `eider restore --dry-run FILE` shows for the latest backup, "+
				fmt.Sprintf("and on its host run `sudo rm %s` and `sudo systemctl restart eider`", suggest.Word(c.Mark)))
	case outcome == comparison.Damaged:
		l.addAtNode(codeDataInDoubt, n,
			fmt.Sprintf("the data in its memory has changed without a log entry, detected at index %d", c.Index),
			"on its host, run `sudo systemctl restart eider`, and test the memory")
	case outcome == comparison.Undecided:
		l.addAtNode(codeDataInDoubt, n, fmt.Sprintf("nodes have different data at index %d, and no majority of the voters agrees", c.Index),
			"start all voters; if they are running, compare the output of `sudo eider zone dump ZONE` on their hosts, "+
				"and restart the wrong node with an empty data directory")
	}
}
