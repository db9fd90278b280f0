package monitor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/store/util/suggest"
)

// addUnreachable adds each node that does not respond, with the cause that its connection shows.
func (l *problemList) addUnreachable(st ClusterStatus) {
	asked := &NodeStatus{ID: st.Responder}
	if i := slices.IndexFunc(st.Nodes, func(n NodeStatus) bool { return n.ID == st.Responder }); i >= 0 {
		asked = &st.Nodes[i]
	}
	var notYetValid []string
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.Role != RoleUnreachable {
			continue
		}
		switch n.Failure {
		case consensus.FailureNotListening:
			l.addAtNode(codeNodeUnreachable, n, "it is not running, or a firewall rejects connections to "+n.RaftAddr,
				nextStartNode(n))
		case consensus.FailureExpired:
			l.addAtNode(codeCertificateExpired, n,
				fmt.Sprintf("its certificate or CA has expired by the clock of node %s, which shows %s", asked.ID, formatTime(asked.Clock)),
				"if that time is wrong, correct the clock; otherwise "+nextRenewNode(n.ID))
		case consensus.FailureNotYetValid:
			notYetValid = append(notYetValid, n.ID)
		case consensus.FailurePeerClock:
			l.addAtNode(codeClockWrong, n,
				fmt.Sprintf("it rejects the valid certificate of node %s, so its clock is outside the validity of the certificates",
					asked.ID),
				nextSetClock)
		case clusterinfo.FailureRevoked:
			l.addAtNode(codeNodeUnreachable, n, fmt.Sprintf("it rejects the certificate of node %s, which is revoked", asked.ID),
				fmt.Sprintf("if node %s was removed, stop it; otherwise %s", asked.ID, nextRenewNode(asked.ID)))
		case consensus.FailureOwnCertificate: // addCertificates has reported the cause
		case consensus.FailureHandshake:
			l.addFailedHandshake(st, n)
		default:
			l.addAtNode(codeNodeUnreachable, n, fmt.Sprintf("it does not respond at %s: %s", n.RaftAddr, n.Error), nextSilentNode(n))
		}
	}
	if len(notYetValid) > 0 {
		l.addAtNode(codeClockWrong, asked,
			fmt.Sprintf("its clock shows %s, at which time the certificates of other nodes (%s) are not valid yet",
				formatTime(asked.Clock), strings.Join(notYetValid, ", ")),
			nextSetClock)
	}
}

// addFailedHandshake adds a running node to which the node that was asked cannot connect.
func (l *problemList) addFailedHandshake(st ClusterStatus, n *NodeStatus) {
	switch {
	case n.AwaitsAdmission() && st.Leader() == "":
		l.addAtNode(codeNodeJoining, n, "it is running, but cannot vote until a leader has admitted it",
			"it joins automatically once the other nodes have elected a leader")
	case n.AwaitsAdmission():
		l.addAtNode(codeNodeUnreachable, n, "it is running, but the leader has not admitted it", nextAskNode(n))
	case st.AwaitsAdmissionBy(n):
		l.addAtNode(codeNodeJoining, n,
			fmt.Sprintf("it is running, but node %s is not admitted, and cannot use the connection to it: %s", st.Responder, n.Error),
			nextAskNode(n))
	default:
		l.addAtNode(codeNodeUnreachable, n, fmt.Sprintf("node %s cannot use the connection to it: %s", st.Responder, n.Error),
			nextAskNode(n)+"; if a node has missed a new CA, see members.md#renew-the-certificate-of-a-member")
	}
}

// absentVoters sorts the unreachable nodes by what they lack. It takes all for voters, since only its
// own status shows that a node is not one.
func absentVoters(nodes []NodeStatus) (absent clusterinfo.AbsentVoters) {
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.AwaitsAdmission():
			absent.Unadmitted = append(absent.Unadmitted, n.ID)
		case n.Role == RoleUnreachable && !n.NeedsAdmission:
			absent.Stopped = append(absent.Stopped, n.ID)
		}
	}
	return absent
}

// addQuorum adds the lack of a leader, in the cluster or at single nodes.
func (l *problemList) addQuorum(st ClusterStatus) {
	voters := 0
	nonVoters := 0
	responding := 0
	stopped := 0
	areOthersRunning := false
	leader := st.Leader()
	isLeaderUnreachable := false
	for i := range st.Nodes {
		n := &st.Nodes[i]
		voters = max(voters, n.Voters)
		nonVoters = max(nonVoters, n.NonVoters)
		isLeaderUnreachable = isLeaderUnreachable || (n.ID == leader && n.Role == RoleUnreachable)
		areOthersRunning = areOthersRunning || n.Failure.ConcernsValidity() // others may run with an empty disk
		if n.Voter {
			responding++
		}
		if n.Failure == consensus.FailureNotListening {
			stopped++
		}

		if leader != "" && n.Leader == "" && n.Voters > 0 {
			cause := "it has no contact with the leader " + leader
			if leader == n.ID { // the others name it until their timeouts end
				cause = "it has lost its leadership"
			}
			l.addAtNode(codeNoLeader, n, cause+", so it gets no new data and refuses changes",
				"on its host, `sudo eider cluster health` shows which nodes it cannot reach")
		}
	}

	hasMajority := voters == 0 || 2*responding > voters
	// Nodes name their leader until a timeout ends. A leader that merely gets no status may be fine.
	isLeaderLost := isLeaderUnreachable || (leader == st.Responder && 2*(stopped-nonVoters) >= voters)

	switch {
	case leader != "" && (hasMajority || !isLeaderLost):
	case slices.ContainsFunc(st.Nodes, func(n NodeStatus) bool { return n.IsReplaced }): // the cluster has a leader without it
	case hasMajority && slices.ContainsFunc(st.Nodes, func(n NodeStatus) bool { return st.AwaitsAdmissionBy(&n) }):
		l.add(codeNoLeader, Problem{
			Cause: fmt.Sprintf("node %s is not admitted yet, so it knows no leader, and refuses changes", st.Responder),
			Next:  "on the host of a member, `sudo eider cluster health` shows whether the cluster has one",
		})
	case hasMajority:
		l.add(codeNoLeader, Problem{
			Cause: "no leader has been elected, so changes are refused",
			Next:  "run `eider cluster wait --leader`; if it times out, solve the other problems, or read `sudo journalctl -u eider`",
		})
	default:
		l.add(codeNoQuorum, quorumProblem(st, responding, voters, areOthersRunning))
	}
}

// quorumProblem describes a cluster in which only responding of the voters can be reached. It
// advises against a recovery if areOthersRunning.
func quorumProblem(st ClusterStatus, responding, voters int, areOthersRunning bool) Problem {
	cause := fmt.Sprintf("node %s reaches %d of %d voters and needs %d, so changes are refused",
		st.Responder, responding, voters, voters/2+1)
	if !slices.ContainsFunc(st.Nodes, func(n NodeStatus) bool { return n.Stale || n.IsSilent }) {
		cause += "; queries are still answered"
	}

	absent := absentVoters(st.Nodes)
	if len(absent.Unadmitted) > 0 {
		cause += "; " + absent.Cause()
	}

	var next string
	switch {
	case areOthersRunning:
		next = "other nodes are running, so do not recover the cluster; " +
			"solve the other problems, then run `eider cluster wait --leader`"
	case len(absent.Stopped) > 0 && len(absent.Unadmitted) > 0:
		next = absent.Remedy() + ", and the cluster continues; " +
			"only if most disks are permanently lost, run `eider cluster recover`, which can lose the last changes"
	case slices.ContainsFunc(st.Nodes, func(n NodeStatus) bool { return n.Role == RoleUnreachable && !n.AwaitsAdmission() }):
		next = "bring the other nodes back, and the cluster continues; " +
			"only if their disks are permanently lost, run `eider cluster recover`, which can lose the last changes"
	default:
		next = "all nodes are running, so solve their other problems; if most voters have lost their logs and stay joining, " +
			"run `eider cluster recover`, which can lose the last changes"
	}

	if slices.ContainsFunc(st.Nodes, func(n NodeStatus) bool { return n.HasMoved }) {
		next = "if other nodes have new addresses, too, add these to \"join\" in the configuration of a running node, " +
			"and restart it; otherwise " + next
	}
	return Problem{Cause: cause, Next: next}
}

func (l *problemList) addEvenVoters(nodes []NodeStatus) {
	voters := 0
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.Role == RoleUnreachable, n.Term == 0: // Raft is not running on this node, which may be a voter
			return
		case n.Voter:
			voters++
		}
	}
	if voters == 2 {
		l.add(codeEvenVoters, Problem{
			Cause: "2 voters tolerate no more failures than 1: if either fails, changes stop",
			Next:  "add a third node or a witness with `eider cluster invite`, or promote a non-voter",
		})
	} else if voters > 0 && voters%2 == 0 {
		l.add(codeEvenVoters, Problem{
			Cause: fmt.Sprintf("%d voters tolerate no more failures than %d", voters, voters-1),
			Next:  "promote or add a node, or demote one",
		})
	}
}

// MemberWarnings returns the texts of the problems with the number of voters.
func MemberWarnings(nodes []NodeStatus) []string {
	var l problemList
	l.addEvenVoters(nodes)
	return Texts(l)
}

// sharesHost reports whether the other nodes reach a node on loopback, as in a trial. A host has only
// one service, so advice about that would concern another node.
func sharesHost(n *NodeStatus) bool {
	addr, err := netip.ParseAddrPort(n.RaftAddr)
	return err == nil && addr.Addr().IsLoopback()
}

func nextStartNode(n *NodeStatus) string {
	if sharesHost(n) {
		return fmt.Sprintf("start it again, for example with `%s`", suggest.Command("eider node -n=%v -c cluster-config.json", n.ID))
	}
	return "on its host, run `sudo systemctl start eider`; if that fails, `sudo journalctl -u eider` shows why"
}

func nextAskNode(n *NodeStatus) string {
	if sharesHost(n) {
		return fmt.Sprintf("run `%s`, and read the output of that node", suggest.Command("eider cluster health -n=%v", n.ID))
	}
	return "on its host, run `sudo eider cluster health` and `sudo journalctl -u eider`"
}

func nextSilentNode(n *NodeStatus) string {
	if sharesHost(n) {
		return "if its process is suspended, resume it; if it hangs, kill it and start it again"
	}
	return "check its host and the network; if the node hangs, run `sudo systemctl restart eider` there; " +
		"if the host is permanently lost, see recovery.md#a-host-is-dead"
}
