package consensus

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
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

// contactSaver is the state of saveContactTimes.
type contactSaver struct {
	r *raftInstance

	// These describe the last attempt to write the file.
	asOf      time.Time // the time to store
	savedAt   time.Time
	index     uint64 // applied at that time
	hasFailed bool
}

// saveContactTimes updates the file periodically, and when r is closed.
func (r *raftInstance) saveContactTimes() {
	s := contactSaver{r: r, asOf: r.started}
	job := r.jobs.Add("writing leader-contact") // works on each node

	for now := range r.activity.Ticks(r.ctx, contactCheckInterval) {
		if s.isDue(now) {
			job.StepIO(0)
			s.save()
			job.End()
		}
	}
	s.save()
}

func (s *contactSaver) isDue(now time.Time) bool {
	elapsed := now.Round(0).Sub(s.savedAt).Abs() // by the wall clock, since a step invalidates the stored time
	staleLimit := time.Duration(s.r.progress.staleLimit.Load())
	isIdle := s.r.applied() == s.index
	return elapsed >= progress.SaveInterval(staleLimit, isIdle)
}

// save stores the time as of which the node is current, if that has advanced.
func (s *contactSaver) save() {
	r := s.r
	asOf := r.progress.observe().asOf
	if !asOf.After(s.asOf) || r.inspection.CheckDirectories() != nil {
		return
	}

	s.asOf = asOf
	s.savedAt = time.Now()
	s.index = r.applied()

	// The clock may have stepped since asOf. Sub uses the monotonic clock, so this is asOf by the current wall clock.
	err := r.touchContactFile(s.savedAt.Add(asOf.Sub(s.savedAt)))
	if err != nil && !s.hasFailed {
		r.log.Warn("failed to save the time of the last contact; after a restart, this node may appear staler than it is",
			slog.Any("err", err))
	}
	s.hasFailed = err != nil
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
