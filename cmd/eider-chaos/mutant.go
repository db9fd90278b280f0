package main

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
)

// mutant is a deliberate bug that the checks must detect. It is applied through a compiler overlay.
type mutant struct {
	description string
	edits       []edit
	only        string // the faults that expose it
	finding     string // part of the expected failure; the run injects each fault once and stops at it
	// test names a package and a test that must fail instead of a chaos run. It is for bugs that
	// external faults cannot expose.
	test [2]string
}

var mutants = map[string]mutant{
	"no-quorum": {description: "the leader commits without a quorum", only: "kill-leader,part-leader,mute-leader", edits: []edit{
		{raftModule, "commitment.go", "matched[(len(matched)-1)/2]", "matched[len(matched)-1]"},
	}},
	"no-ids": {
		description: "a change that is resent with the same ID is applied twice",
		only:        "kill-leader,part-leader,pause-leader,kill-all",
		edits:       []edit{forgetIDs},
	},
	"no-hint": {description: "after a kill a node answers from its stale checkpoint", only: "kill-one,kill-all", edits: []edit{
		{ourModule, "cluster/raftlog/commit_hint.go", "if log != h.log {", "if true || log != h.log {"},
	}},
	"no-index": {
		description: "a replayed entry is applied twice (IDs, which would hide this, are ignored)",
		only:        "kill-one,kill-all,restart",
		edits: []edit{
			forgetIDs,
			{
				ourModule, "store/apply/apply.go", "if e.Index <= applied {\n\t\t\tcontinue",
				"if e.Index <= applied && false {\n\t\t\tcontinue",
			},
		},
	},
	"no-sync": {description: "the log and the checkpoint are never synced", only: "power-all", edits: []edit{
		{boltModule, "bolt_linux.go", "return syscall.Fdatasync(int(db.file.Fd()))", "_ = syscall.Fdatasync; return nil"},
		{ourModule, "cluster/raftlog/segments/sync_linux.go", "err := syscall.Fdatasync(int(f.Fd()))", "err := error(nil)"},
	}},
	"no-sync-wal": {description: "log segments are never synced", only: "power-all", edits: []edit{
		{ourModule, "cluster/raftlog/segments/sync_linux.go", "err := syscall.Fdatasync(int(f.Fd()))", "err := error(nil)"},
	}},
	"no-verify": {description: "a snapshot is installed without verification", only: "damage-install", edits: []edit{
		{ourModule, "store/file/verify.go", "return m, t.compare(&m)", "return m, nil"},
		{ourModule, "store/file/sums.go", "if got := sum(key, val); got != crc {", "if got := sum(key, val); got != crc && false {"},
		{
			ourModule, "store/file/meta.go", "if entries != m.Entries || total != m.Sum {",
			"if (entries != m.Entries || total != m.Sum) && false {",
		},
	}},
	"no-rule": {description: "key rollovers do not wait for resolver caches", only: signedKind, finding: "is bogus", edits: []edit{
		{
			ourModule, "store/dnssec/rollover/validity_rule.go", "\tcase d.keys == 0:\n",
			"\tcase true:\n\t\treturn true\n\tcase d.keys == 0:\n",
		},
	}},
	"no-stuck": {
		description: "a follower without progress is not reported", only: "mtu-follower", finding: "does not report that node",
		edits: []edit{{ourModule, "cluster/monitor/delay_problems.go", "maxBehindSeconds = 30", "maxBehindSeconds = 3000"}},
	},
	"wrong-node": {
		description: "a failure to forward is blamed on the leader", only: "closed-leader", finding: "does not report that node",
		edits: []edit{{
			ourModule, "cluster/monitor/delay_problems.go",
			"l.addAtNode(codeForwardingFailed, n,", "l.addAtNode(codeForwardingFailed, &NodeStatus{ID: n.Leader},",
		}},
	},
	"no-end": {
		description: "a failure to forward is reported forever", only: "closed-leader", finding: "still reports forwarding_failed",
		edits: []edit{
			{ourModule, "cluster/internal/progress/forwarding.go", "if !failed || now.Sub(s.last) >= streakExpiry {", "if false {"},
			{ourModule, "cluster/internal/progress/forwarding.go", " && now.Sub(s.last) < streakExpiry", ""},
		},
	},
	"false-alarm": {
		description: "healthy nodes are reported as stuck", only: calm, finding: "without a fault",
		edits: []edit{{ourModule, "cluster/monitor/delay_problems.go", "d.StuckSeconds >= maxBehindSeconds", "d.StuckSeconds >= 0"}},
	},
	"no-yield": {
		description: "a leader without progress stays", only: "mtu-leader", finding: "changes succeed",
		edits: []edit{{ourModule, "cluster/internal/consensus/stuck_leader.go", "const yieldPolls = 10", "const yieldPolls = 1000"}},
	},
	"log-blocks": {
		description: "a node waits for the reader of its log", only: "blocked-log", finding: "changes succeed",
		edits: []edit{{
			ourModule, "cmd/eider/internal/logqueue/queue.go", "\tif budget := q.enqueue(line); budget > 0 {",
			"\t_, _ = q.Out.Write(line)\n\tif budget := time.Duration(0); budget > 0 {",
		}},
	},
	"fast-path": {
		description: "heartbeats change the term outside Raft's main loop (hashicorp/raft 695)",
		test:        [2]string{"./cluster/replication", "TestHeartbeatsUseMainLoop"},
		edits: []edit{
			{
				ourModule, "cluster/replication/transport.go", "func (t *Transport) SetHeartbeatHandler(",
				"func (t *Transport) setNoHeartbeatHandler(",
			},
		},
	},
}

var forgetIDs = edit{
	ourModule, "store/apply/apply.go", "if res, ok := b.results.find(c.ID); ok {", "if res, ok := b.results.find(c.ID); ok && false {",
}

// testMutant runs the mutant's test and reports whether it failed.
func testMutant(dir, name string) (failed bool, err error) {
	m := mutants[name]
	flags, err := editedSource(dir, m.edits)
	if err != nil {
		return false, err
	}
	root, err := moduleDir(ourModule)
	if err != nil {
		return false, err
	}
	args := append(slices.Clone(flags), m.test[0])
	// Downloads the test's dependencies.
	if _, err := goCommand(append([]string{"list", "-C", root, "-deps", "-test"}, args...)...); err != nil {
		return false, err
	}
	cmd := exec.Command("go", append([]string{"test", "-C", root, "-count=1", "-run", "^" + m.test[1] + "$"}, args...)...)
	out, err := cmd.CombinedOutput()
	if err == nil {
		return false, nil
	}
	if !strings.Contains(string(out), "--- FAIL: "+m.test[1]) {
		return false, fmt.Errorf("%s did not run: %w: %s", m.test[1], err, out)
	}
	return true, nil
}

func mutantNames() []string { return slices.Sorted(maps.Keys(mutants)) }
