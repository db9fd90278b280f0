package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// repairDelay is the time after which a damaged node that reports an error is wiped, as its message
// instructs the operator. A node that is still recovering gets more time.
const repairDelay = 15 * time.Second

// wipe kills a node, empties its data directory and restarts it.
func wipe(inj *injection) {
	n := inj.randomNode()
	inj.log("kills and wipes %s", n.ID)
	inj.killAndWipe(n)
	inj.rejoin(n)
}

// clearDir removes the content of dir but not dir, which may be a mount point.
func clearDir(dir string) error {
	list, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range list {
		if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

// damage kills a node, corrupts one of its files and restarts it.
func damage(inj *injection, file string) {
	n := inj.randomNode()
	n.kill()
	n.markDataLost()
	inj.mayCause(n, damageProblems...)
	path := filepath.Join(n.DataDir, file)
	if list, err := filepath.Glob(filepath.Join(path, "*.seg")); err == nil && len(list) > 0 { // a directory of segments
		path = list[inj.rnd.IntN(len(list))]
		file = filepath.Join(file, filepath.Base(path))
	}
	what, err := inj.corrupt(path, inj.rnd.IntN(corruptions))
	inj.check(err)
	inj.log("kills %s and damages %s: %s", n.ID, file, what)
	inj.rejoin(n)
}

// rot stops a node cleanly and corrupts a file without changing its size or modification time.
func rot(inj *injection) {
	n := inj.randomNode()
	inj.terminate(n)
	n.markDataLost()
	inj.mayCause(n, damageProblems...)
	files := []string{"store.db", "raft.db", newestSegment(n)}
	file := files[inj.rnd.IntN(len(files))]
	path := filepath.Join(n.DataDir, file)
	if info, err := os.Stat(path); inj.check(err) {
		what, err := inj.corrupt(path, []int{flipBits, zeroPage}[inj.rnd.IntN(2)])
		inj.check(errors.Join(err, os.Chtimes(path, time.Time{}, info.ModTime())))
		inj.log("stops %s and damages %s: %s", n.ID, file, what)
	}
	inj.rejoin(n)
}

// newestSegment returns the file to which the log of n is appended, relative to its data directory.
func newestSegment(n *node) string {
	list, _ := filepath.Glob(filepath.Join(n.DataDir, "raft.wal", "*.seg")) // the pattern is valid
	if len(list) == 0 {
		return "raft.db"
	}
	return filepath.Join("raft.wal", filepath.Base(list[len(list)-1]))
}

// deleteFiles deletes files under a running node. The node must write them again, with a new
// incarnation if it lost its log, and must then survive a kill.
func deleteFiles(inj *injection) {
	n := inj.randomNode()
	inj.mayCause(n, damageProblems...)
	identity := filepath.Join(n.DataDir, datadir.IdentityFile)
	before, err := datadir.ReadIdentity(identity)
	inj.check(err)
	choices := []struct {
		files    []string
		losesLog bool
	}{
		{[]string{"store.db"}, false},
		{[]string{datadir.IdentityFile}, false},
		{[]string{"commit-hint"}, false},
		{[]string{"raft.db"}, true},
		{[]string{newestSegment(n)}, true},
		{[]string{"store.db", datadir.IdentityFile, "commit-hint", "raft.db", "raft.wal"}, true},
	}
	choice := choices[inj.rnd.IntN(len(choices))]
	inj.log("deletes %v of %s", choice.files, n.ID)
	for _, file := range choice.files {
		inj.check(os.RemoveAll(filepath.Join(n.DataDir, file)))
	}
	inj.require("node "+n.ID+" writes its files again", func() bool {
		after, err := datadir.ReadIdentity(identity)
		_, storeErr := os.Stat(filepath.Join(n.DataDir, "store.db"))
		_, hintErr := os.Stat(filepath.Join(n.DataDir, "commit-hint"))
		isNew := after.Incarnation != before.Incarnation
		return errors.Join(err, storeErr, hintErr) == nil && isNew == choice.losesLog && inj.s.checkHealth() == nil
	})
	n.kill()
	if inj.ctx.Err() != nil { // the node may not have had the time
		n.markDataLost()
	}
	inj.rejoin(n)
}

// Values of log_store.
const (
	logBolt = "bolt"
	logWAL  = "wal"
)

// damageLog corrupts raft.db or, with the segmented log, usually one of the segments.
func damageLog(inj *injection) {
	file := "raft.db"
	if inj.s.logStore == logWAL && inj.rnd.IntN(4) > 0 {
		file = "raft.wal"
	}
	damage(inj, file)
}

// pageSize is the bbolt page size in bytes.
const pageSize = 4096

// usedPages returns the offsets of the non-zero pages of b. The files are mostly holes.
func usedPages(b []byte) (pages []int) {
	for from := 0; from < len(b); from += pageSize {
		if bytes.ContainsFunc(b[from:min(from+pageSize, len(b))], func(r rune) bool { return r != 0 }) {
			pages = append(pages, from)
		}
	}
	return pages
}

// randomUsedOffset returns an offset in a non-zero page of b.
func (inj *injection) randomUsedOffset(b []byte) int {
	pages := usedPages(b)
	if len(pages) == 0 {
		return inj.rnd.IntN(len(b))
	}
	from := pages[inj.rnd.IntN(len(pages))]
	return from + inj.rnd.IntN(min(pageSize, len(b)-from))
}

// The ways to corrupt a file.
const (
	flipBits = iota
	zeroPage
	truncate
	removeFile
	corruptions
)

// corrupt flips bits in a file, zeroes a page, truncates it or removes it. It preserves holes, so
// that it needs no disk space.
func (inj *injection) corrupt(path string, how int) (what string, err error) {
	b, err := os.ReadFile(path)
	if err != nil || len(b) == 0 {
		return "missing or empty", nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	switch how {
	case flipBits:
		flips := 1 + inj.rnd.IntN(3)
		var at []int
		for range flips {
			i := inj.randomUsedOffset(b)
			b[i] ^= 1 << inj.rnd.IntN(8)
			at = append(at, i)
			if _, err := file.WriteAt(b[i:i+1], int64(i)); err != nil {
				return "", err
			}
		}
		return fmt.Sprintf("a bit flipped at %v of %d", at, len(b)), nil
	case zeroPage:
		from := inj.randomUsedOffset(b) / pageSize * pageSize
		to := min(from+pageSize, len(b))
		_, err := file.WriteAt(make([]byte, to-from), int64(from))
		return fmt.Sprintf("zeroes from %d to %d of %d", from, to, len(b)), err
	case truncate:
		keep := inj.randomUsedOffset(b)
		return fmt.Sprintf("truncated from %d to %d", len(b), keep), file.Truncate(int64(keep))
	default:
		return "removed", os.Remove(path)
	}
}

// rejoin starts a node that lost data and waits until it has caught up. If the node reports that it
// cannot recover, rejoin wipes it as an operator would.
func (inj *injection) rejoin(n *node) {
	inj.start(n)
	deadline := time.Now().Add(repairDelay)
	for n.Running() {
		if inj.s.checkHealth() == nil {
			n.markRecovered()
			inj.log("node %s caught up", n.ID)
			return
		}
		if st, ok := n.status(); time.Now().After(deadline) && (!ok || st.Error != "") {
			break
		}
		if time.Now().After(deadline.Add(healTimeout)) {
			inj.s.fail("%v: node %s neither recovered nor reported an error: %v\n%s", inj.fault, n.ID, inj.s.checkHealth(), tail(n.Log()))
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	reason := "its process refused to start: " + lastLine(n.Log())
	if n.Running() {
		st, _ := n.status()
		reason = fmt.Sprintf("%v; status: %s %s; last log line: %s", inj.s.checkHealth(), st.Role, st.Error, lastLine(n.Log()))
	}
	inj.repair(n, reason)
}

// repair wipes a node that needs an operator, and waits until it has caught up.
func (inj *injection) repair(n *node, reason string) {
	inj.log("node %s did not recover automatically: %s", n.ID, reason)
	inj.s.mu.Lock()
	inj.s.repairs = append(inj.s.repairs, fmt.Sprintf("#%d %s: node %s: %s", inj.number, inj.kind.name, n.ID, reason))
	inj.s.mu.Unlock()
	inj.killAndWipe(n)
	inj.start(n)
	if err := inj.s.waitHealthy(healTimeout); err != nil {
		inj.s.fail("%v: node %s did not rejoin after it was wiped: %v\n%s", inj.fault, n.ID, err, tail(n.Log()))
		return
	}
	n.markRecovered()
}

func lastLine(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	return lines[len(lines)-1]
}
