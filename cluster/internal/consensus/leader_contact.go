package consensus

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/internal/progress"
)

// The time as of which the node is current is stored as the modification time of a file.
// Otherwise, an isolated node that is restarted repeatedly would appear up to date each time. The
// file is never synced.
const (
	contactFile = "leader-contact"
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

// SetStaleLimit changes the stale_limit, which determines the precision of LastContact after a
// crash. It is safe for concurrent use.
func (n *Node) SetStaleLimit(limit time.Duration) { n.progress.staleLimit.Store(int64(limit)) }

// saveContactTimes updates the file periodically, and when r is closed.
func (r *raftInstance) saveContactTimes() {
	var savedAt time.Time
	var savedIndex uint64
	saved := r.started
	failed := false
	save := func() {
		asOf := r.progress.observe().asOf
		if !asOf.After(saved) || r.inspection.CheckDirectories() != nil {
			return
		}
		saved, savedAt, savedIndex = asOf, time.Now(), r.applied()
		err := r.touchContactFile(savedAt.Add(asOf.Sub(savedAt))) // the clock may have stepped since asOf
		if err != nil && !failed {
			r.log.Warn("failed to save the time of the last contact; after a restart, this node may appear staler than it is",
				slog.Any("err", err))
		}
		failed = err != nil
	}
	job := r.jobs.Add("writing leader-contact")
	for now := range r.activity.Ticks(r.ctx, contactCheckInterval) {
		elapsed := now.Round(0).Sub(savedAt).Abs() // by the wall clock, since a step invalidates the stored time
		if elapsed >= progress.SaveInterval(time.Duration(r.progress.staleLimit.Load()), r.applied() == savedIndex) {
			job.StepIO(0)
			save()
			job.End()
		}
	}
	save()
}

func (r *raftInstance) touchContactFile(at time.Time) error {
	dir, err := os.OpenRoot(r.dir) // before the check, so that a volume that is mounted after it keeps its own time
	if err != nil {
		return err
	}
	defer dir.Close()
	if err = r.inspection.CheckDirectories(); err == nil {
		err = dir.Chtimes(contactFile, at, at)
	}
	if os.IsNotExist(err) {
		return errors.Join(dir.WriteFile(contactFile, nil, 0o600), dir.Chtimes(contactFile, at, at))
	}
	return err
}
