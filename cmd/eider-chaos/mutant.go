package main

import (
	"fmt"
	"maps"
	"os"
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
		replaceText(raftModule, "commitment.go", "matched[(len(matched)-1)/2]", "matched[len(matched)-1]"),
	}},
	"no-ids": {
		description: "a change that is resent with the same ID is applied twice",
		only:        "kill-leader,part-leader,pause-leader,kill-all",
		edits:       []edit{forgetIDs},
	},
	"no-hint": {description: "after a kill a node answers from its stale checkpoint", only: "kill-one,kill-all", edits: []edit{
		insertBefore("cluster/consensus/raftlog/commit_hint.go", "hint-log", "index = 0"),
	}},
	"no-index": {
		description: "a replayed entry is applied twice (IDs, which would hide this, are ignored)",
		only:        "kill-one,kill-all,restart",
		edits:       []edit{forgetIDs, insertBefore("store/apply/apply.go", "replayed", "applied = 0")},
	},
	"no-sync": {description: "the log and the checkpoint are never synced", only: "power-all", edits: []edit{
		replaceText(boltModule, "bolt_linux.go", "return syscall.Fdatasync(int(db.file.Fd()))", "_ = syscall.Fdatasync; return nil"),
		skipSegmentSync,
	}},
	"no-sync-wal": {description: "log segments are never synced", only: "power-all", edits: []edit{
		skipSegmentSync,
	}},
	"no-sync-log": {
		description: "the entries of a single node are not synced",
		test:        [2]string{"./cmd/eider-chaos", "TestPowerCutKeepsTheLog"},
		finding:     "the log ends at",
		edits:       []edit{skipSegmentSync},
	},
	"no-sync-vote": {
		description: "the term and the vote are not synced",
		test:        [2]string{"./cmd/eider-chaos", "TestPowerCutKeepsTheVote"},
		finding:     "the disk has the term",
		edits: []edit{
			insertBefore("cluster/consensus/raftlog/bolt_store.go", "open-votes", "options.NoSync = true"),
		},
	},
	"no-sync-store": {
		description: "checkpoints are not synced",
		test:        [2]string{"./cmd/eider-chaos", "TestPowerCutKeepsTheCheckpoint"},
		finding:     "the checkpoint has the index",
		edits:       []edit{replaceLine("store/internal/dbfile/handle.go", "store-sync", "NoSync: true,")},
	},
	"no-verify": {description: "a snapshot is installed without verification", only: "damage-install", edits: []edit{
		replaceLine("store/internal/dbfile/verify.go", "verify-file", "return m, nil"),
		replaceLine("store/internal/dbfile/sums.go", "verify-value", "if got := crc; false {"),
		insertBefore("store/internal/dbfile/meta.go", "verify-totals", "entries, total = m.Entries, m.Sum"),
	}},
	"no-rule": {description: "key rollovers do not wait for resolver caches", only: signedKind, finding: "is bogus", edits: []edit{
		insertBefore("store/dnssec/rollover/validity_rule.go", "first-rule", "case true: return true"),
	}},
	"no-stuck": {
		description: "a follower without progress is not reported", only: "mtu-follower", finding: "does not report that node",
		edits: []edit{replaceLine("cluster/monitor/delay_problems.go", "max-behind", "maxBehindSeconds = 3000")},
	},
	"wrong-node": {
		description: "a failure to forward is blamed on the leader", only: "closed-leader", finding: "does not report that node",
		edits: []edit{
			replaceLine("cluster/monitor/delay_problems.go", "cannot-forward",
				"l.addAtNode(codeForwardingFailed, &NodeStatus{ID: n.Leader},"),
		},
	},
	"no-end": {
		description: "a failure to forward is reported forever", only: "closed-leader", finding: "still reports forwarding_failed",
		edits: []edit{
			replaceLine("cluster/consensus/internal/progress/forwarding.go", "streak-ends", "if false {"),
			replaceLine("cluster/consensus/internal/progress/forwarding.go", "streak-lasts",
				"return s.failures >= minFailures && s.last.Sub(s.first) >= minStreak"),
		},
	},
	"false-alarm": {
		description: "healthy nodes are reported as stuck", only: calm, finding: "without a fault",
		edits: []edit{replaceLine("cluster/monitor/delay_problems.go", "stuck", "case d.StuckSeconds >= 0:")},
	},
	"no-yield": {
		description: "a leader without progress stays", only: "mtu-leader", finding: "changes succeed",
		edits: []edit{replaceLine("cluster/consensus/stuck_leader.go", "yield", "const yieldPolls = 1000")},
	},
	"log-blocks": {
		description: "a node waits for the reader of its log", only: "blocked-log", finding: "changes succeed",
		edits: []edit{
			replaceLine("cluster/node/logqueue/queue.go", "enqueue",
				"_, _ = q.Out.Write(line); if budget := time.Duration(0); budget > 0 {"),
		},
	},
	"fast-path": {
		description: "heartbeats change the term outside Raft's main loop (hashicorp/raft 695)",
		test:        [2]string{"./cluster/consensus/internal/replication", "TestHeartbeatsUseMainLoop"},
		edits: []edit{
			replaceLine("cluster/consensus/internal/replication/transport.go", "heartbeat-handler", ""),
		},
	},
}

var (
	forgetIDs       = replaceLine("store/apply/apply.go", "repeated", "if res, ok := b.results.find(&c); ok && false {")
	skipSegmentSync = replaceLine("cluster/consensus/raftlog/segments/sync_linux.go", "segment-sync", "err := error(nil)")
)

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

	// The edits must also reach a binary that the test builds.
	cmd := exec.Command("go", "test", "-C", root, "-count=1", "-run", "^"+m.test[1]+"$", m.test[0])
	cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" '"+strings.Join(flags, "' '")+"'")
	out, err := cmd.CombinedOutput()
	if err == nil {
		return false, nil
	}
	if !strings.Contains(string(out), "--- FAIL: "+m.test[1]) {
		return false, fmt.Errorf("%s did not run: %w: %s", m.test[1], err, out)
	}
	if !strings.Contains(string(out), m.finding) {
		return false, fmt.Errorf("%s failed, but not with %q: %s", m.test[1], m.finding, out)
	}
	return true, nil
}

func mutantNames() []string { return slices.Sorted(maps.Keys(mutants)) }
