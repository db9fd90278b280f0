package monitor

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// AlertStatus contains the numbers of the targets of alerts, and the deliveries that fail at one node.
type AlertStatus = nodestatus.AlertStatus

// AlertFailure is a target whose last delivery has failed.
type AlertFailure = nodestatus.AlertFailure

// addAlerts adds the reasons why alerts do not arrive.
func (l *problemList) addAlerts(st ClusterStatus) {
	for i := range st.Nodes {
		n := &st.Nodes[i]
		for _, f := range n.Alerts.Failures {
			l.add(codeAlertFailed, Problem{
				Node: n.ID, Subject: "alert target " + f.ID,
				Cause: fmt.Sprintf("node %s cannot deliver to the alert target %s: %s", n.ID, f.Host, f.Error),
				Next: fmt.Sprintf("the node keeps trying; check the target and the firewall, or run `%s`",
					suggest.Command("eider alert remove %v", f.ID)),
			})
		}
	}

	if n := mostCurrent(st); n != nil && n.Alerts.Paused > 0 {
		l.add(codeAlertsPaused, Problem{
			Cause: fmt.Sprintf("a restore from another cluster has paused %s", phrase.Count(n.Alerts.Paused, "alert target")),
			Next:  "if this cluster replaces the other one, run `eider alert resume`; in a rehearsal, keep them paused",
		})
	}
}
