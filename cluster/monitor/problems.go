package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
)

// Problem is a condition of the cluster that needs an operator.
type Problem struct {
	Code     string   `json:"code"` // stable; the heading of its entry in docs/problems.md
	Severity Severity `json:"severity"`
	Cause    string   `json:"cause"`            // one sentence
	Next     string   `json:"next"`             // the next step, with commands in backquotes
	Text     string   `json:"text"`             // Cause and Next in one line
	Kind     string   `json:"kind,omitempty"`   // pool, transfer, dnssec or partly_undone; empty: any other
	Node     string   `json:"node,omitempty"`   // the affected node, if there is one
	Zone     string   `json:"zone,omitempty"`   // the affected zone, if there is one
	Change   string   `json:"change,omitempty"` // with partly_undone: the ID to confirm

	Subject string `json:"subject,omitempty"` // the pool, zone, node or other object; empty: the cluster
	Group   string `json:"group,omitempty"`   // equal for problems with one cause; the first of them stands for the others

	// IsHint marks a notice about an ordinary set-up that could be improved, but needs no attention.
	IsHint bool `json:"hint,omitempty"`

	// Omitted is positive in an entry that only counts the problems with its code that the list lacks.
	Omitted int `json:"-"`
}

// Key identifies a problem over time. Its texts change, since they contain times and numbers.
func (p *Problem) Key() string {
	zone := p.Zone
	if p.Code == codeSecondaryBehind.name { // the zone is only an example
		zone = ""
	}
	return p.Code + "\n" + p.Node + "\n" + zone + "\n" + p.Subject
}

// Values of Problem.Kind, which select the page that the web interface links to.
const (
	kindPool         = "pool"
	kindTransfer     = "transfer"
	kindDNSSEC       = "dnssec"
	kindPartlyUndone = "partly_undone"
)

// Problems returns the problems of a cluster, the most severe first. Commands, the API, the web
// interface and the metrics all show this list. Deadlines are compared with the clocks of the nodes;
// now is only used if no node reports its clock.
func Problems(st ClusterStatus, now time.Time) []Problem { return listProblems(st, now, shownPart) }

// listProblems returns the problems of a cluster. listsOf returns the status of a node for addLists.
func listProblems(st ClusterStatus, now time.Time, listsOf func(*NodeStatus) *NodeStatus) []Problem {
	now, isAgreed := clusterTime(st, now)
	l := problemList{}

	// Within a rank, causes precede their effects.
	l.addClocks(st, now, isAgreed)
	for i := range st.Nodes {
		l.addDescriptors(&st.Nodes[i])
		l.addCertificates(&st.Nodes[i])
		l.addDisk(&st.Nodes[i])
	}

	l.addUnreachable(st)
	l.addQuorum(st)
	l.addDisconnectedVoters(st.Nodes)
	l.addSilentPorts(st.Nodes)

	l.addSecretMismatches(st)
	l.addRekey(st)
	l.addStolenKeys(st)
	l.addAlerts(st)

	current := mostCurrent(st)
	for i := range st.Nodes {
		n := &st.Nodes[i]
		l.addNode(n)
		l.addLists(listsOf(n), st.Nodes, n == current, now)
		l.addHTTPS(n, now)
		l.addKerberosFailures(n)
	}

	if current != nil {
		l.addTokens(current.Conditions.Tokens, now)
	}

	l.addProxyRules(st.Nodes)
	l.addRefusedKeys(st.Nodes)
	l.addOperatorCertificates(st, now)
	l.addUpgrade(st)
	l.addSettings(st.Nodes)
	l.addEvenVoters(st.Nodes)

	slices.SortStableFunc(l, func(a, b Problem) int { return cmp.Compare(b.rank(), a.rank()) })
	l.groupByCause()
	return l
}

// addLists adds the problems in those lists of a status that Shorten limits. isCurrent means that the
// node reports for the replicated data.
func (l *problemList) addLists(n *NodeStatus, nodes []NodeStatus, isCurrent bool, now time.Time) {
	l.addZones(n)
	l.addMovedServers(n.MovedServers, nodes)
	l.addFindings(n)
	if isCurrent {
		l.addZoneConditions(n, now)
		l.addUnmatchableRules(n.Conditions.UnmatchableRules)
	}
	l.addOmitted(countOmitted(n, isCurrent))
}

// rank is higher for worse problems. The worst is a cluster without a leader, since monitoring systems
// often show only the first problem.
func (p *Problem) rank() int {
	if p.Code == codeNoQuorum.name || (p.Code == codeNoLeader.name && p.Node == "") {
		return Critical.ExitStatus() + 1
	}
	return p.Severity.ExitStatus()
}

// NoConnection returns the problem of a client that cannot get the status from any node.
func NoConnection(cause, next string) Problem {
	var l problemList
	l.add(codeNoConnection, Problem{Cause: cause, Next: next})
	return l[0]
}

// Warnings returns the texts of Problems, one per line.
func Warnings(st ClusterStatus, now time.Time) []string { return Texts(Problems(st, now)) }

// Texts returns the text of each problem.
func Texts(problems []Problem) (out []string) {
	for _, p := range problems {
		out = append(out, p.Text)
	}
	return out
}

type problemList []Problem

// add completes p, which has a cause and a next step, and adds it.
func (l *problemList) add(c code, p Problem) { *l = append(*l, p.withCode(c)) }

// withCode sets the code of p and the fields that follow from the others, and returns p.
func (p *Problem) withCode(c code) Problem {
	p.Code = c.name
	p.Severity = c.severity
	p.Text = p.Cause + "; " + p.Next
	p.Subject = cmp.Or(p.Subject, p.Zone, textIf(p.Node != "", "node "+p.Node))
	return *p
}

// addAtNode adds a problem of one node.
func (l *problemList) addAtNode(c code, n *NodeStatus, cause, next string) {
	l.add(c, Problem{Node: n.ID, Cause: "node " + n.ID + ": " + cause, Next: next})
}

// mostCurrent returns the node whose report counts for replicated data: the leader, else the node
// with the highest applied index. It returns nil if there are no nodes.
func mostCurrent(c ClusterStatus) (best *NodeStatus) {
	leader := c.Leader()
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if n.ID == leader && n.Role != RoleUnreachable {
			return n
		}
		if best == nil || n.Applied > best.Applied {
			best = n
		}
	}
	return best
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// commonCauses lists problems with the other ones that they cause. Earlier rows take precedence.
var commonCauses = []struct {
	cause         code
	isClusterWide bool // the effects may have any subject
	effects       []code
}{
	{codeNoQuorum, true, []code{codeNoLeader, codeNodeUnreachable, codeNodeStale, codeChecksPaused, codeForwardingFailed}},
	{codeNoLeader, false, []code{codeNodeStale, codeChecksPaused, codeNodeBehind, codeForwardingFailed}},
	{codeNoDescriptors, false, []code{codeDiskError, codeBackupFailed, codeJobFailed, codeCertificateNotLoaded}},
	{codeDiskFull, false, []code{codeDiskError, codeBackupFailed, codeJobFailed, codeNodeBehind, codeNodeStuck, codeNodeStale}},
	{codeReplicationStopped, false, []code{codeNodeBehind, codeNodeStuck, codeNodeStale}},
	{codeTransferFailed, false, []code{codeZoneExpired, codeDNSSECRefused, codeSignaturesExpiring}},
	{codeDNSSECInvalid, false, []code{codeSignaturesExpiring}}, // each node reports it
	{codeWrongDS, false, []code{codeRolloverWaiting}},
	{codeSecondaryBehind, false, nil},
	{codeChecksDisagree, false, []code{codePoolDown, codePoolLastGroup}},
}

// groupByCause sets Problem.Group. The effects stay in the list, since alerts select them by their codes.
func (l problemList) groupByCause() {
	for _, row := range commonCauses {
		scopeOf := func(p *Problem) string { return textIf(!row.isClusterWide, p.Subject) }

		groups := map[string]string{} // by scope
		for i := range l {
			if p := &l[i]; p.Code == row.cause.name && p.Group == "" && groups[scopeOf(p)] == "" {
				groups[scopeOf(p)] = p.Code + ":" + p.Subject
			}
		}

		for i := range l {
			p := &l[i]
			isRelated := p.Code == row.cause.name || slices.ContainsFunc(row.effects, func(c code) bool { return c.name == p.Code })
			if isRelated && p.Group == "" {
				p.Group = groups[scopeOf(p)]
			}
		}
	}
}

// Affected is a zone, or a pool in it.
type Affected = nodestatus.Affected

// zoneCondition describes the problems for a [nodestatus.AffectedList].
type zoneCondition struct {
	code    code
	kind    string
	list    nodestatus.AffectedList
	unnamed string // the cause for a node that names no zones; empty: the condition is absent
	cause   func(Affected) string
	next    func(zone string) string
}

func (l *problemList) addAffected(c zoneCondition) {
	switch {
	case c.unnamed == "":
	case c.list.Total == 0:
		l.add(c.code, Problem{Cause: c.unnamed, Next: c.next("")})
	default:
		for _, a := range c.list.First {
			l.add(c.code, Problem{Kind: c.kind, Zone: a.Zone, Subject: a.Name, Cause: c.cause(a), Next: c.next(a.Zone)})
		}
	}
}

// counted returns the cause for a number of zones or pools, or "" if there are none.
func counted(what string, count int) string {
	return textIf(count > 0, fmt.Sprintf("%s: %d", what, count))
}

func textIf(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}
