package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// The instrumented build injects faults that cannot be caused from outside: a crash at a named
// point, slow syncs, a jump of the wall clock. The hooks are added at compile time (editedSource).
// Even-numbered nodes run the unmodified product.

//go:embed instrument/hooks.go.txt
var hooksSource string

// points lists the crash points. Each has a marker of its name in file, except those in bbolt.
var points = []struct {
	name    string
	file    string
	when    string // a Go condition under which the point counts; empty means always
	install bool   // reached while a snapshot is received or installed
	wal     bool   // reached only with the segmented log
	signed  bool   // reached during a key rollover
}{
	{name: "checkpoint-before", file: "store/internal/dbfile/checkpoint.go"},
	{name: "checkpoint-after", file: "store/internal/dbfile/checkpoint.go"},
	// Between the data pages and the meta page of a bbolt commit.
	{name: "commit-store.db"},
	{name: "commit-raft.db"},
	{name: "append-before", file: "cluster/consensus/raftlog/store.go"},
	{name: "append-after", file: "cluster/consensus/raftlog/store.go"},
	// Between the write and the sync of an append, and while a segment is created.
	{name: "segment-written", file: "cluster/consensus/raftlog/segments/append.go", wal: true},
	{name: "segment-begun", file: "cluster/consensus/raftlog/segments/append.go", wal: true},
	{name: "apply-before", file: "cluster/consensus/fsm.go"},
	{name: "apply-after", file: "cluster/consensus/fsm.go"},
	{name: "receive", file: "checkpoint/snapshot_store.go", install: true},
	{name: "install-before", file: "store/internal/dbfile/snapshot.go", install: true},
	{name: "install-after", file: "store/internal/dbfile/snapshot.go", install: true},
	{name: "move-before", file: "nameserver/signing/signer/key_rollover.go", signed: true},
	// A change that only stores a note is no transition.
	{name: "move-after", file: "nameserver/signing/signer/key_rollover.go", signed: true, when: "move != rollover.None || newChain"},
}

// hookVariables declares the hooks of an edited package. They are unexported, and need no import,
// for the reason given at type edit. Package main sets them by go:linkname.
const hookVariables = `
var (
	chaosPoint  = func(name string) {}
	chaosSync   = func() {}
	chaosFail   = func(path string) error { return nil }
	chaosDamage = func(path string) {}
)
`

// hookedPackages are the packages of Eider that call hooks.
var hookedPackages = []string{
	"store/internal/dbfile",
	"checkpoint",
	"cluster/consensus",
	"cluster/consensus/datadir",
	"cluster/consensus/raftlog",
	"cluster/consensus/raftlog/segments",
	"nameserver/signing/signer",
}

// instrumentation returns all edits of the instrumented build.
func instrumentation() []edit {
	edits := []edit{
		// Few packages import runtime, and nearly all import time, which takes the clock from there.
		addFile(std, "runtime/chaos.go", "package runtime\n\nimport _ \"unsafe\"\n\n//go:linkname chaosOffset\nvar chaosOffset int64\n"),
		replaceText(std, "runtime/time.go", "\treturn time_now()\n",
			"\tsec, nsec, mono = time_now(); return sec + chaosOffset, nsec, mono\n"),

		replaceText(boltModule, "bolt_linux.go", "\treturn syscall.Fdatasync(", "\tchaosSync(); return syscall.Fdatasync("),
		replaceText(boltModule, "tx.go", "\tif err = tx.writeMeta()",
			`if p := tx.db.path; len(p) > 7 { chaosPoint("commit-" + strings.TrimLeft(p[len(p)-8:], "/")) }; if err = tx.writeMeta()`),
		replaceText(boltModule, "db.go", "\tdb.ops.writeAt = db.file.WriteAt",
			"db.ops.writeAt = func(b []byte, at int64) (int, error) { "+
				"if err := chaosFail(db.path); err != nil { return 0, err }; return db.file.WriteAt(b, at) }"),

		insertBefore("cluster/consensus/datadir/identity_file.go", "identity-written", "err = errors.Join(err, chaosFail(path))"),
		replaceLine("cluster/consensus/raftlog/commit_hint.go", "hint-write",
			"err := chaosFail(h.file.Name()); if err == nil { _, err = h.file.WriteAt(b[:], 0) }"),
		insertBefore("cluster/consensus/raftlog/segments/sync_linux.go", "segment-sync", "chaosSync()"),
		replaceLine("cluster/consensus/raftlog/segments/append.go", "segment-write",
			"if err = chaosFail(l.dir); err == nil { _, err = seg.file.WriteAt(b, at) }; if err == nil {"),
		insertBefore("checkpoint/snapshot_store.go", "received", "chaosDamage(s.file.Name())"),
	}

	for _, p := range points {
		if p.file != "" {
			statement := fmt.Sprintf("if %s { chaosPoint(%q) }", cmp.Or(p.when, "true"), p.name)
			edits = append(edits, insertBefore(p.file, p.name, statement))
		}
	}

	edits = append(edits, addFile(boltModule, "chaos.go", "package bbolt\n"+hookVariables))
	hooks := hooksSource + connectHooks("bbolt", boltModule)
	for _, dir := range hookedPackages {
		name := path.Base(dir)
		edits = append(edits, addFile(ourModule, dir+"/chaos.go", "package "+name+"\n"+hookVariables))
		hooks += connectHooks(name, ourModule+"/"+dir)
	}
	return append(edits, addFile(ourModule, "cmd/eider/chaos.go", hooks))
}

// connectHooks returns the source with which package main sets the hooks of another package.
func connectHooks(name, importPath string) string {
	const source = `
//go:linkname NAMEPoint PATH.chaosPoint
var NAMEPoint func(string)

//go:linkname NAMESync PATH.chaosSync
var NAMESync func()

//go:linkname NAMEFail PATH.chaosFail
var NAMEFail func(string) error

//go:linkname NAMEDamage PATH.chaosDamage
var NAMEDamage func(string)

func init() {
	NAMEPoint = chaosPoint
	NAMESync = chaosSync
	NAMEFail = chaosFail
	NAMEDamage = chaosDamage
}
`
	return strings.NewReplacer("NAME", name, "PATH", importPath).Replace(source)
}

// buildInstrumented builds the instrumented binary with the additional edits in more.
func buildInstrumented(dir string, more ...edit) (string, error) {
	dir = filepath.Join(dir, "instrumented")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	return buildEdited(dir, append(instrumentation(), more...))
}

// setFaults replaces the control file of an instrumented node. No lines clear all faults.
func (n *node) setFaults(lines ...string) error {
	path := n.controlFile + ".new"
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		return err
	}
	return os.Rename(path, n.controlFile)
}

// instrument makes n run the instrumented build from its next start on.
func (s *session) instrument(n *node) {
	n.controlFile = filepath.Join(s.dir, n.ID+".orders")
	n.Bin = s.instrumented
	n.Env = []string{smallHandshakes, "EIDER_CHAOS=" + n.controlFile}
}
