package monitor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// maxLag is the tolerated number of entries that a node has not applied.
	maxLag = 10000
	// maxDroppedPerSecond is the tolerated rate of lost UDP packets.
	maxDroppedPerSecond = 10

	nextReadLog   = "on its host, `sudo journalctl -u eider` shows the details"
	nextReportBug = "please report it with the output of `sudo journalctl -u eider` on its host"
)

// addDescriptors adds a lack of file descriptors, which also causes errors of disks and certificates.
func (l *problemList) addDescriptors(n *NodeStatus) {
	if m := n.Memory; m.IsLow() {
		l.addAtNode(codeMemoryLow, n, fmt.Sprintf("it needs %d MiB of memory, and its limit is %d MiB", m.Needed()>>20, m.Limit>>20),
			"raise the limit of its container or service; see problems.md#memory_low")
	}
	if text := n.Conditions.DescriptorError; text != "" {
		l.addAtNode(codeNoDescriptors, n, "it cannot open files or accept connections: "+text,
			"on its host, raise LimitNOFILE with `sudo systemctl edit eider`, and run `sudo systemctl restart eider`")
	}
}

// addDisk adds the problems of a node's disks.
func (l *problemList) addDisk(n *NodeStatus) {
	nextFreeSpace := func(dir string) string {
		return fmt.Sprintf("on its host, find large files with `sudo du -ax %s`, and free space without deleting the node's own files",
			suggest.Word(dir))
	}
	for _, d := range n.Conditions.FullDisks {
		l.addAtNode(codeDiskFull, n, fmt.Sprintf("the disk of %s is full (%d KiB free)", d.Dir, d.Free>>10), nextFreeSpace(d.Dir))
	}
	for _, d := range n.Conditions.LowDisks {
		l.addAtNode(codeDiskLow, n, fmt.Sprintf("the disk of %s is almost full (%d MiB free)", d.Dir, d.Free>>20), nextFreeSpace(d.Dir))
	}

	for _, diskError := range n.DiskErrors {
		l.addAtNode(codeDiskError, n, diskError, "on its host, check `df -h` and `sudo dmesg`; the node continues once writes succeed")
	}

	isNoDamage := map[string]bool{} // by reason, which the small files share with the log and the store
	for _, a := range n.Quarantined {
		isNoDamage[a.Why] = isNoDamage[a.Why] || a.IsIntact
	}
	for _, a := range n.Quarantined {
		next := "on its host, check `sudo dmesg` for disk errors"
		switch {
		case a.HadDiverged:
			next = "test the memory of its host; if that is faultless, please report a bug and keep the file"
		case a.Backup != "":
			next = fmt.Sprintf("it may have acknowledged changes that the cluster lacks; on its host, `%s` shows the differences",
				suggest.Command("sudo eider restore --dry-run --exact %v", a.Backup))
		case a.IsIntact:
			next = "check that the host has the right volumes; the file is intact, and stays until you delete it"
		case isNoDamage[a.Why]:
			next = "see the other files that were renamed for this reason"
		}
		l.addAtNode(codeFileQuarantined, n, fmt.Sprintf("%s was renamed to %s: %s", a.File, a.To, a.Why), next)
	}
}

// addNode adds the problems of a node's process.
func (l *problemList) addNode(n *NodeStatus) {
	if n.Role == RoleUnreachable {
		return
	}

	l.addReplication(n)
	l.addMembershipAndConfig(n)
	l.addRuntimeFailures(n)
}

// addMembershipAndConfig adds the problems with a node's place in the cluster, its listeners and
// its configuration file.
func (l *problemList) addMembershipAndConfig(n *NodeStatus) {
	if n.SecondCluster != "" {
		l.addAtNode(codeSecondCluster, n, n.SecondCluster,
			"decide which cluster to keep; on each host of the other one, run `sudo eider backup second.backup`, stop the node, "+
				"move its data directory away (keep its subdirectory backups), "+
				"and start it with the address of a remaining node in \"join\"")
	}
	for _, cause := range n.Duplicates {
		l.addAtNode(codeDuplicateNode, n, cause, "stop the second process, "+
			"and move its data directory away (keep its subdirectory backups); "+
			"to keep its host instead, also stop the first process, "+
			"and then start the second one with an empty data directory (keep its subdirectory backups)")
	}
	for _, cause := range n.RefusedHosts {
		l.addAtNode(codeHostRefused, n, cause, "that host may serve outdated data, so stop its node, unless the cause names a repair")
	}

	for _, cause := range n.ListenerErrors {
		l.addAtNode(codeListenerClosed, n, cause,
			"give the name an address of its host, in DNS or in /etc/hosts; if the problem remains, run `sudo systemctl restart eider`")
	}
	if n.LacksJoin {
		l.addAtNode(codeJoinMissing, n, "its configuration names no other member, so it would create a second cluster if it lost its disk",
			"on its host, add \"join\" with the raft_loc of other members to the configuration, and run `sudo systemctl restart eider`")
	}

	for _, a := range n.JoinRequests {
		l.add(codeJoinRequest, Problem{
			Subject: "node " + a.ID,
			Cause:   fmt.Sprintf("node %s at %s waits for approval to join", a.ID, a.Address),
			Next:    fmt.Sprintf("if it is yours, run `%s`; otherwise stop it", suggest.Command("eider cluster admit %v", a.ID)),
		})
	}

	if n.ConfigDiffers != "" {
		l.addAtNode(codeConfigDiffers, n, "configuration file "+n.ConfigDiffers,
			"on its host, run `sudo eider config check`, then `sudo systemctl reload eider` or `sudo systemctl restart eider`")
	}
}

// addRuntimeFailures adds the work that a node has failed to do: jobs, queries and changes.
func (l *problemList) addRuntimeFailures(n *NodeStatus) {
	if n.Conditions.BackupError != "" {
		l.addAtNode(codeBackupFailed, n, "the last scheduled backup failed: "+n.Conditions.BackupError,
			"check `df -h`, and the mount and permissions of the backup directory; the node tries again every minute")
	}
	for _, path := range n.Conditions.KeptBackups {
		l.addAtNode(codeBackupKept, n, "it has lost data of the backup "+path+", which it therefore never deletes",
			fmt.Sprintf("on its host, `%s` shows the differences; once you no longer need the file, move or delete it",
				suggest.Command("sudo eider restore --dry-run %v", path)))
	}
	for _, job := range slices.Sorted(maps.Keys(n.Conditions.FailedJobs)) {
		l.addAtNode(codeJobFailed, n, job+" failed: "+n.Conditions.FailedJobs[job],
			"on its host, check the disk or the reader that the job uses; if the problem stays, run `sudo systemctl restart eider`")
	}

	if n.DroppedPerSecond > maxDroppedPerSecond {
		l.addAtNode(codeQueriesDropped, n,
			fmt.Sprintf("it is overloaded, and lost %.0f queries per second in the last minute", n.DroppedPerSecond),
			fmt.Sprintf("`%s` shows the busiest clients", suggest.Command("eider tail --top --for 10s -n=%v", n.ID)))
	}
	if n.Conditions.DnstapDisconnected {
		l.addAtNode(codeDnstapDisconnected, n, "it is not connected to its dnstap receiver", "start the receiver; "+nextReadLog)
	}

	if n.ApplyPanics > 0 {
		l.addAtNode(codeChangePanicked, n, phrase.Count(n.ApplyPanics, "change")+" refused because of a bug in Eider", nextReportBug)
	}
	if panics := n.Conditions.QueryPanics; panics > 0 {
		l.addAtNode(codeQueryPanicked, n, phrase.Count(panics, "DNS message")+" not answered because of a bug in Eider", nextReportBug)
	}
}

// addReplication adds the reasons why a node may serve outdated data.
func (l *problemList) addReplication(n *NodeStatus) {
	switch {
	case n.Error == "":
	case n.HoldsLostChanges:
		l.addAtNode(codeChangesLost, n, n.Error,
			"do not empty its data directory before you have saved the changes: on its host, run `sudo eider backup lost.backup`; "+
				"on the host of the leader, `sudo eider restore --dry-run --exact lost.backup` shows the differences")
	case n.LeftBehind > 0:
		l.addAtNode(codeNodeLeftBehind, n, n.Error, nextReadLog)
	case n.IsReplaced:
		l.addAtNode(codeReplicationStopped, n, n.Error, "its data is outdated, so run `sudo systemctl disable --now eider` on its host")
	case n.Role == "joining":
		l.addAtNode(codeNodeJoining, n, n.Error,
			"on the host of a member, `sudo eider cluster members` shows whether the node is expected")
	default:
		l.addAtNode(codeReplicationStopped, n, n.Error, nextReadLog)
	}
	l.addContent(n)
	l.addDelays(n)
	if n.IsSilent {
		l.addAtNode(codeNodeSilent, n, "it answers all queries with SERVFAIL, since its data is outdated",
			"solve the other problems of this node; it then answers again")
	}
	if n.Stale {
		l.addAtNode(codeNodeStale, n, "its data, or that of a zone, is older than stale_limit",
			"on its host, `sudo eider cluster health` shows why it receives no changes")
	}
}

// addDisconnectedVoters adds each voter that cannot reach others, although both ends have a lasting
// connection to some voter. That excludes a node that has just returned.
func (l *problemList) addDisconnectedVoters(nodes []NodeStatus) {
	isConnected := map[string]bool{}
	for i := range nodes {
		for id, link := range nodes[i].Links {
			if link.Works && link.Lasting {
				isConnected[id] = true
				isConnected[nodes[i].ID] = true
			}
		}
	}
	for i := range nodes {
		from := &nodes[i]
		var unreached []string
		for j := range nodes {
			to := &nodes[j]
			link := from.Links[to.ID]
			if isCut := link.Lasting && !link.Works; isCut && to.Voter && isConnected[to.ID] {
				unreached = append(unreached, to.ID+" at "+to.RaftAddr)
			}
		}
		if len(unreached) > 0 && isConnected[from.ID] {
			l.addAtNode(codeVotersDisconnected, from,
				fmt.Sprintf("it cannot reach %s, so the loss of another voter can cost the quorum", strings.Join(unreached, ", ")),
				"open the cluster port between all voters, in both directions; on its host, `sudo eider cluster health` shows the error")
		}
	}
}

// addSilentPorts adds each running node that no longer answers the queries of other nodes.
func (l *problemList) addSilentPorts(nodes []NodeStatus) {
	for i := range nodes {
		n := &nodes[i]
		var addrs, reporters []string
		for j := range nodes {
			if silent := nodes[j].SilentPorts[n.ID]; len(silent) > 0 {
				addrs = append(addrs, silent...)
				reporters = append(reporters, nodes[j].ID)
			}
		}
		if len(addrs) == 0 || n.Role == RoleUnreachable {
			continue
		}
		slices.Sort(addrs)
		l.addAtNode(codeDNSPortUnreachable, n,
			fmt.Sprintf("it is running, but no longer answers queries from %s at %s",
				strings.Join(reporters, ", "), strings.Join(slices.Compact(addrs), ", ")),
			"check that firewalls and NAT pass UDP and TCP to this port")
	}
}
