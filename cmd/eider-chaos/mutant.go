package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// mutant is a node with one promise taken out of its source: a run of it must be
// red. The source itself is not touched; the compiler is given other files.
type mutant struct {
	what  string
	edits []edit
	only  string // the faults that bring it out
	// test names a package and a test of it that must be red instead of a run: what no number of
	// faults brings out from outside.
	test [2]string
}

var mutants = map[string]mutant{
	"no-quorum": {what: "the leader alone commits", only: "kill-leader,part-leader,mute-leader", edits: []edit{
		{raftModule, "commitment.go", "matched[(len(matched)-1)/2]", "matched[len(matched)-1]"},
	}},
	"no-ids": {what: "a change proposed again under its id is done again", only: "kill-leader,part-leader,pause-leader,kill-all", edits: []edit{forgetIDs}},
	"no-hint": {what: "after a kill a node answers from its checkpoint, further back than before", only: "kill-one,kill-all", edits: []edit{
		{ourModule, "cluster/raftlog/commit_hint.go", "if log != h.log {", "if true || log != h.log {"},
	}},
	"no-index": {what: "an entry that comes again is applied again (ids, which would hide it, are forgotten, too)", only: "kill-one,kill-all,restart", edits: []edit{
		forgetIDs,
		{ourModule, "store/apply.go", "if e.Index <= applied {\n\t\t\tcontinue", "if e.Index <= applied && false {\n\t\t\tcontinue"},
	}},
	"no-sync": {what: "the log and the checkpoint are never synced", only: "power-all", edits: []edit{
		{boltModule, "bolt_linux.go", "return syscall.Fdatasync(int(db.file.Fd()))", "_ = syscall.Fdatasync; return nil"},
		{ourModule, "cluster/raftlog/segments/sync_linux.go", "err := syscall.Fdatasync(int(f.Fd()))", "err := error(nil)"},
	}},
	"no-sync-wal": {what: "segments are never synced, all else is", only: "power-all", edits: []edit{
		{ourModule, "cluster/raftlog/segments/sync_linux.go", "err := syscall.Fdatasync(int(f.Fd()))", "err := error(nil)"},
	}},
	"no-verify": {what: "a snapshot is put in place before it is verified", only: "damage-install", edits: []edit{
		{ourModule, "store/file/verify.go", "return m, t.compare(&m)", "return m, nil"},
		{ourModule, "store/file/sums.go", "if got := sum(key, val); got != crc {", "if got := sum(key, val); got != crc && false {"},
		{ourModule, "store/file/meta.go", "if entries != m.Entries || total != m.Sum {", "if (entries != m.Entries || total != m.Sum) && false {"},
	}},
	"no-rule": {what: "keys of signed zones move without waiting for what resolvers hold", only: signedKind, edits: []edit{
		{ourModule, "store/dnssec/rollover/validity_rule.go", "\tcase d.keys == 0:\n", "\tcase true:\n\t\treturn true\n\tcase d.keys == 0:\n"},
	}},
	"fast-path": {what: "heartbeats change the term beside Raft's main loop (hashicorp/raft 695)", test: [2]string{"./cluster/replication", "TestHeartbeatsUseMainLoop"}, edits: []edit{
		{ourModule, "cluster/replication/transport.go", "func (t *Transport) SetHeartbeatHandler(", "func (t *Transport) setNoHeartbeatHandler("},
	}},
}

var forgetIDs = edit{ourModule, "store/apply.go", "if res, ok := b.remembered(c.ID); ok {", "if res, ok := b.remembered(c.ID); ok && false {"}

// buildMutant builds the binary with the mutant in it.
func buildMutant(dir, name string) (bin string, err error) {
	flags, err := editedSource(dir, mutants[name].edits)
	if err != nil {
		return "", err
	}
	return eidertest.Build(dir, flags...)
}

// testMutant runs the test a mutant must turn red, and tells whether it did.
func testMutant(dir, name string) (red bool, err error) {
	m := mutants[name]
	flags, err := editedSource(dir, m.edits)
	if err != nil {
		return false, err
	}
	top, err := topOf(ourModule)
	if err != nil {
		return false, err
	}
	of := append(slices.Clone(flags), m.test[0])
	if _, err := goCommand(append([]string{"list", "-C", top, "-deps", "-test"}, of...)...); err != nil { // fetches what the test needs
		return false, err
	}
	cmd := exec.Command("go", append([]string{"test", "-C", top, "-count=1", "-run", "^" + m.test[1] + "$"}, of...)...)
	out, err := cmd.CombinedOutput()
	if err == nil {
		return false, nil
	}
	if !strings.Contains(string(out), "--- FAIL: "+m.test[1]) {
		return false, fmt.Errorf("%s did not run: %w: %s", m.test[1], err, out)
	}
	return true, nil
}

func mutantNames() []string {
	names := make([]string, 0, len(mutants))
	for name := range mutants {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
