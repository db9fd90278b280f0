package main

import (
	_ "embed"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// The instrumented build injects faults that cannot be caused from outside: a crash at a named
// point, slow syncs, a jump of the wall clock. The hooks are added at compile time (editedSource).
// Even-numbered nodes run the unmodified product.

//go:embed instrument/record.go.txt
var hooksSource string

// points lists the crash points and the edits that insert them.
var points = []struct {
	name    string
	install bool // reached while a snapshot is received or installed
	wal     bool // reached only with the segmented log
	signed  bool // reached during a key rollover
	edits   []edit
}{
	{
		name:  "checkpoint-before",
		edits: pointBefore("store/file/checkpoint.go", "\tif err := f.commit(run.write); err != nil {", "checkpoint-before"),
	},
	{
		name:  "checkpoint-after",
		edits: pointBefore("store/file/checkpoint.go", "\tf.durable.Store(&run.meta.Meta)", "checkpoint-after"),
	},
	// Between the data pages and the meta page of a bbolt commit.
	{name: "commit-store.db"},
	{name: "commit-raft.db"},
	{
		name:  "append-before",
		edits: pointBefore("cluster/raftlog/store.go", "\terr := l.timeWrite(func() error { return l.store(entries) })", "append-before"),
	},
	{name: "append-after", edits: pointBefore("cluster/raftlog/store.go", "\tl.first.CompareAndSwap(0, entries[0].Index)", "append-after")},
	// Between the write and the sync of an append, and while a segment is created.
	{
		name:  "segment-written",
		wal:   true,
		edits: pointBefore("cluster/raftlog/segments/append.go", "\t\terr = syncData(seg.file)", "segment-written"),
	},
	{
		name: "segment-begun",
		wal:  true,
		edits: pointBefore("cluster/raftlog/segments/append.go",
			"\tif err := disk.SyncDir(l.options.Disk, l.dir); err != nil {\n\t\tf.Close()", "segment-begun"),
	},
	{name: "apply-before", edits: pointBefore("cluster/internal/consensus/fsm.go", "\tanswers := m.sm.ApplyBatch(logs)", "apply-before")},
	{
		name: "apply-after",
		edits: pointBefore("cluster/internal/consensus/fsm.go",
			"\tm.waiters.publish(applied)\n\tm.activity.Record()\n\treturn answers", "apply-after"),
	},
	{name: "receive", install: true, edits: pointBefore("checkpoint/snapshot_store.go", "\tn, err := s.file.Write(p)", "receive")},
	{
		name:    "install-before",
		install: true,
		edits:   pointBefore("store/file/snapshot.go", "\t\terr = f.renameOver(path)", "install-before"),
	},
	{name: "install-after", install: true, edits: pointBefore("store/file/snapshot.go", "\tf.swap(db)", "install-after")},
	{
		name:   "move-before",
		signed: true,
		edits: pointBefore("nameserver/signer/key_rollover.go",
			"\terr = s.pacer.proposeStep(&step{apex: cfg.zone.Apex}, change)", "move-before"),
	},
	{
		name:   "move-after",
		signed: true,
		edits: []edit{{
			ourModule, "nameserver/signer/key_rollover.go", afterMove,
			"\tif move != rollover.None || newChain { // not a mere note\n\t\tchaosPoint(\"move-after\")\n\t}\n" + afterMove,
		}},
	},
}

// afterMove is the source text that follows a key rollover transition.
const afterMove = "\tif errors.Is(err, errConcurrentChange) {\n\t\terr = nil\n\t}\n\treturn true, err"

func pointBefore(file, at, point string) []edit {
	return []edit{{ourModule, file, at, "\tchaosPoint(\"" + point + "\")\n" + at}}
}

// instrumentation returns all edits of the instrumented build.
func instrumentation() []edit {
	edits := []edit{
		{
			std, "time/time.go", "func Now() Time {\n\tsec, nsec, mono := runtimeNow()",
			"// ChaosOffset is how far the wall clock is off, in seconds.\nvar ChaosOffset int64\n\n" +
				"func Now() Time {\n\tsec, nsec, mono := runtimeNow()\n\tsec += ChaosOffset",
		},
		{
			boltModule, "bolt_linux.go", "\treturn syscall.Fdatasync(int(db.file.Fd()))",
			"\tChaosSync()\n\treturn syscall.Fdatasync(int(db.file.Fd()))",
		},
		{
			boltModule, "tx.go", "\t// Write meta to disk.\n\tif err = tx.writeMeta()",
			"\tif p := tx.db.path; len(p) > 7 {\n\t\tChaosPoint(\"commit\" + \"-\" + strings.TrimLeft(p[len(p)-8:], \"/\"))\n\t}\n" +
				"\t// Write meta to disk.\n\tif err = tx.writeMeta()",
		},
		{
			boltModule, "chaos.go", "",
			"package bbolt\n\nvar ChaosPoint = func(string) {}\nvar ChaosSync = func() {}\n" +
				"var ChaosFail = func(string) error { return nil }\n",
		},
		{
			boltModule, "db.go", "\tdb.ops.writeAt = db.file.WriteAt\n",
			"\tdb.ops.writeAt = func(b []byte, at int64) (int, error) {\n\t\tif err := ChaosFail(db.path); err != nil {\n" +
				"\t\t\treturn 0, err\n\t\t}\n\t\treturn db.file.WriteAt(b, at)\n\t}\n",
		},
		{
			ourModule, "cluster/datadir/identity_file.go", "\t_, err = f.Write(data)\n",
			"\t_, err = f.Write(data)\n\terr = errors.Join(err, chaosFail(path))\n",
		},
		{
			ourModule, "cluster/raftlog/commit_hint.go", "\t_, err := h.file.WriteAt(b[:], 0)\n",
			"\terr := chaosFail(h.file.Name())\n\tif err == nil {\n\t\t_, err = h.file.WriteAt(b[:], 0)\n\t}\n",
		},
		{
			ourModule, "cluster/raftlog/segments/sync_linux.go", "\t\terr := syscall.Fdatasync(",
			"\t\tchaos.ChaosSync()\n\t\terr := syscall.Fdatasync(",
		},
		{
			ourModule, "cluster/raftlog/segments/sync_linux.go", "\t\"syscall\"\n",
			"\t\"syscall\"\n\n\tchaos \"github.com/eider-dns/eider/store/record\"\n",
		},
		{
			ourModule, "cluster/raftlog/segments/append.go", "\tif _, err = seg.file.WriteAt(b, at); err == nil {",
			"\tif err = chaosFail(l.dir); err == nil {\n\t\t_, err = seg.file.WriteAt(b, at)\n\t}\n\tif err == nil {",
		},
		{ourModule, "store/record/chaos.go", "", hooksSource},
		{
			ourModule, "checkpoint/snapshot_store.go", "\tif err := s.file.Sync(); err != nil {",
			"\trecord.ChaosDamage(s.file.Name())\n\tif err := s.file.Sync(); err != nil {",
		},
		{
			ourModule, "checkpoint/snapshot_store.go", "\t\"github.com/eider-dns/eider/store\"\n",
			"\t\"github.com/eider-dns/eider/store\"\n\t\"github.com/eider-dns/eider/store/record\"\n",
		},
	}
	for _, p := range []string{
		"store/file", "checkpoint", "cluster/internal/consensus", "cluster/datadir", "cluster/raftlog", "cluster/raftlog/segments",
		"nameserver/signer",
	} {
		edits = append(edits, edit{
			ourModule, p + "/chaos.go", "",
			"package " + path.Base(p) +
				"\n\nimport chaos \"github.com/eider-dns/eider/store/record\"\n\n" +
				"func chaosPoint(name string) { chaos.ChaosPoint(name) }\n\n" +
				"func chaosFail(path string) error { return chaos.ChaosFail(path) }\n",
		})
	}
	for _, p := range points {
		edits = append(edits, p.edits...)
	}
	return edits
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
	n.Bin, n.Env = s.instrumented, []string{"EIDER_CHAOS=" + n.controlFile}
}
