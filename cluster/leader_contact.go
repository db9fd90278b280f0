package cluster

import (
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/nameserver/scheduling"
)

// The time of the last contact with a leader is stored as the modification time of a file.
// Otherwise, an isolated node that is restarted repeatedly would appear up to date each time. The
// file is never synced.
const (
	contactFile = "leader-contact"
	// contactInterval is the interval between updates. After a restart, a node may appear staler
	// than it is by this time.
	contactInterval = 5 * time.Second
	// contactCheckInterval limits the time until the first contact is stored.
	contactCheckInterval = 500 * time.Millisecond
)

// LastContact returns the time when the node in dir was last up to date with its leader, or zero if
// it never was.
func LastContact(dir string) time.Time {
	info, err := os.Stat(filepath.Join(dir, contactFile))
	if err != nil || info.ModTime().After(time.Now()) { // the clock was set back
		return time.Time{}
	}
	return info.ModTime()
}

// saveContactTimes updates the file until r is closed.
func (r *raftInstance) saveContactTimes() {
	failed := false
	var saved time.Time
	for range scheduling.Ticks(r.ctx, contactCheckInterval) {
		s := r.node.stalenessMS(r, r.raft.State())
		if s >= 0 && time.Duration(s)*time.Millisecond < contactInterval && time.Since(saved) >= contactInterval {
			saved = time.Now()
			err := touch(filepath.Join(r.node.dir, contactFile), saved.Add(-time.Duration(s)*time.Millisecond))
			if err != nil && !failed {
				r.node.log.Warn("failed to save the time of the last contact; after a restart, this node may appear staler than it is",
					slog.Any("err", err))
			}
			failed = err != nil
		}
	}
}

func touch(path string, at time.Time) error {
	err := os.Chtimes(path, at, at)
	if os.IsNotExist(err) {
		if err = os.WriteFile(path, nil, 0o600); err == nil {
			err = os.Chtimes(path, at, at)
		}
	}
	return err
}
