package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/disk"
)

// StoreFile is the name of the checkpoint in the data directory.
const StoreFile = "store.db"

// pathGuard protects the files of another directory that appears at the path of data_dir or raft_dir,
// as after a late mount. They may be the better copy, so a running node calls Check before each write
// by path. As a disk.Disk, it does so for its users. It is safe for concurrent use.
type pathGuard struct {
	path string

	mu  sync.Mutex
	own fs.FileInfo // the directory in use; nil until it exists
}

func newPathGuard(path string) *pathGuard {
	own, _ := os.Stat(path)
	return &pathGuard{path: path, own: own}
}

// Check returns an error while the path leads to another directory with an identity, store or log.
// A directory without them becomes that of the node. g may be nil.
func (g *pathGuard) Check() error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	current, err := os.Stat(g.path)
	if err != nil || os.SameFile(g.own, current) { // without a directory, the write fails anyway
		return nil
	}
	if g.own != nil && mayHaveNodeFiles(g.path) {
		return fmt.Errorf("%s now leads to another directory with the files of a node, as after a late mount; "+
			"this node leaves them untouched, and neither votes nor accepts changes; restart it to use these files, "+
			"or bring back the previous directory to keep the data that it serves now", g.path)
	}
	if after, err := os.Stat(g.path); err == nil && os.SameFile(after, current) { // it may have left with its files
		g.own = current
	}
	return nil
}

func mayHaveNodeFiles(dir string) bool {
	for _, name := range []string{IdentityFile, StoreFile, raftlog.File, raftlog.SegmentsDir} {
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// OpenFile implements disk.Disk.
func (g *pathGuard) OpenFile(name string, flag int, mode fs.FileMode) (disk.File, error) {
	if err := g.Check(); err != nil {
		return nil, err
	}
	return disk.System{}.OpenFile(name, flag, mode)
}

// Rename implements disk.Disk.
func (g *pathGuard) Rename(from, to string) error {
	if err := g.Check(); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// Remove implements disk.Disk.
func (g *pathGuard) Remove(name string) error {
	if err := g.Check(); err != nil {
		return err
	}
	return os.Remove(name)
}

// CheckDirectories is pathGuard.Check for the data directory and that of the log. It also returns an error
// if a file has returned for which the node is waiting (Held). i may be nil.
func (i *Inspection) CheckDirectories() error {
	if i == nil {
		return nil
	}
	if err := i.DataDir.Check(); err != nil {
		return err
	}
	if err := i.raftDir.Check(); err != nil {
		return err
	}
	return i.held.Load().checkReturned()
}
