package monitor

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// addUpgrade adds the nodes that prevent a new feature level, and the unfinished upgrade.
func (l *problemList) addUpgrade(st ClusterStatus) {
	l.addMissingLevel(st.Nodes)
	l.addOlderNodes(st.Nodes)
	if lines := describeUpgrade(st); len(lines) > 0 {
		l.add(codeUpgradeUnfinished, Problem{
			Cause: strings.Join(lines, "; "), Next: "if the new release works, run `eider cluster upgrade finish`",
		})
	}
}

// addMissingLevel adds the nodes that keep the cluster below the level at which it accepts changes.
func (l *problemList) addMissingLevel(nodes []NodeStatus) {
	leadsBelowMinLevel := func(n NodeStatus) bool {
		return n.Role == "leader" && n.Level > 0 && n.ClusterLevel < consensus.MinLevel
	}
	hasMinLevel := func(n NodeStatus) bool { return n.ClusterLevel >= consensus.MinLevel }
	waitsForMinLevel := func(n NodeStatus) bool { return n.Level > consensus.MinLevel } // releases up to that level accept changes
	isBelowMinLevel := slices.ContainsFunc(nodes, leadsBelowMinLevel) && !slices.ContainsFunc(nodes, hasMinLevel)
	if !isBelowMinLevel || !slices.ContainsFunc(nodes, waitsForMinLevel) {
		return
	}

	release := record.ReleaseAt(consensus.MinLevel).Version
	for i := range nodes {
		n := &nodes[i]
		switch {
		case n.Role == RoleUnreachable:
			l.add(codeLevelMissing, Problem{
				Node: n.ID,
				Cause: fmt.Sprintf("changes are refused until node %s responds: feature level %d needs every member",
					n.ID, consensus.MinLevel),
				Next: fmt.Sprintf("start node %s, or run `%s`", n.ID, suggest.Command("eider cluster remove %v", n.ID)),
			})
		case n.Level < consensus.MinLevel:
			l.add(codeLevelMissing, Problem{
				Node:  n.ID,
				Cause: fmt.Sprintf("changes are refused while node %s runs a release before %s", n.ID, release),
				Next:  fmt.Sprintf("install the new release on the host of node %s, and restart the node", n.ID),
			})
		}
	}
}

func (l *problemList) addOlderNodes(nodes []NodeStatus) {
	newest := uint16(0)
	current := uint16(0)
	for i := range nodes {
		newest = max(newest, nodes[i].Level)
		current = max(current, nodes[i].ClusterLevel)
	}
	if current >= newest || current < consensus.MinLevel { // see addMissingLevel
		return
	}
	for i := range nodes {
		if n := &nodes[i]; n.Role != RoleUnreachable && n.Level < newest {
			release := "an older release"
			if n.Version != "" {
				release += " (" + n.Version + ")"
			}
			l.add(codeOlderRelease, Problem{
				Node: n.ID,
				Cause: fmt.Sprintf("feature level %d: node %s runs %s, which supports up to %d; "+
					"features of level %d are unavailable until it is upgraded",
					current, n.ID, release, n.Level, newest),
				Next: "install the new release on its host, then run `eider cluster upgrade`",
			})
		}
	}
}

// pendingUpgrade returns the upgrade that the leader has not recorded yet, without its end time,
// once all nodes run the later release. Otherwise it returns nil.
func pendingUpgrade(c ClusterStatus) *consensus.Upgrade {
	current := uint16(0)
	supported := uint16(math.MaxUint16)
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if n.Role == RoleUnreachable {
			return nil
		}
		current = max(current, n.ClusterLevel)
		supported = min(supported, n.Level)
	}
	if current < consensus.MinLevel || supported <= current { // below MinLevel, the level rises without an upgrade
		return nil
	}
	return &consensus.Upgrade{From: current, To: supported, BackTo: record.Release(current), Waits: record.FeaturesUpTo(current, supported)}
}

// describeUpgrade returns the deadline for a downgrade, and the features that are not available yet.
func describeUpgrade(st ClusterStatus) []string {
	u := st.Upgrade()
	deadline := ""
	if u != nil {
		deadline = ", or until " + u.Ends.Format(time.RFC3339)
	} else {
		u = pendingUpgrade(st)
	}
	if u == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("each node can go back to %s until `eider cluster upgrade finish`%s", u.DowngradeTarget(), deadline)}
	if len(u.Waits) > 0 {
		lines = append(lines, "unavailable until then: "+strings.Join(u.Waits, "; "))
	}
	return lines
}

// UpgradeWarnings describes an unfinished upgrade: nodes to upgrade, the deadline for a downgrade,
// and features that are not available yet.
func UpgradeWarnings(st ClusterStatus) (lines []string) {
	var older problemList
	older.addMissingLevel(st.Nodes)
	older.addOlderNodes(st.Nodes)
	for _, p := range older {
		lines = append(lines, p.Cause)
	}
	return append(lines, describeUpgrade(st)...)
}
