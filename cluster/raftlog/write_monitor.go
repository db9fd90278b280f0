package raftlog

import "time"

// timeWrite runs a write and records its duration and result.
func (l *Store) timeWrite(write func() error) error {
	start := time.Now()
	l.writeStart.Store(start.UnixNano())
	time.Sleep(l.options.WriteDelay)
	err := l.checkDir()
	if err == nil {
		err = write()
	}
	l.writeStart.Store(0)
	l.broken.Store(err != nil)
	if took := int64(time.Since(start)); took > l.slowest.Load() {
		l.slowest.Store(took)
	}
	return err
}

// IsWriting reports whether the main loop of Raft waits for a write.
func (l *Store) IsWriting() bool { return l.writeStart.Load() != 0 }

type finishedWrite struct{ start, end time.Time }

// VoteWriteTime returns the duration of the last write of a term or vote, or 0 if none has ended
// since the given time.
func (l *Store) VoteWriteTime(since time.Time) time.Duration {
	if w := l.voteWrite.Load(); w != nil && w.end.After(since) {
		return w.end.Sub(w.start)
	}
	return 0
}

// Hanging returns the file whose current write exceeds StallAfter, and the start of the write.
func (l *Store) Hanging() (file string, since time.Time, ok bool) {
	isLate := func(began int64) bool {
		since = time.Unix(0, began)
		return began != 0 && time.Since(since) > l.options.StallAfter
	}
	if isLate(l.writeStart.Load()) {
		return l.Target(), since, true
	}
	if l.Hint != nil && isLate(l.Hint.writeStart.Load()) {
		return HintFile, since, true
	}
	return "", time.Time{}, false
}

// Stalled reports whether a write to the log or the commit hint takes too long. Applying entries
// waits for the latter.
func (l *Store) Stalled() bool {
	_, _, stalled := l.Hanging()
	return stalled
}

// Target returns the file of the current or last write.
func (l *Store) Target() string {
	if l.lastWriteToSegments.Load() {
		return SegmentsDir
	}
	return File
}

// Broken reports whether the last write failed.
func (l *Store) Broken() bool { return l.broken.Load() }

// Degraded reports whether the last write failed or the current one is stalled.
func (l *Store) Degraded() bool { return l.Broken() || l.Stalled() }

// Slowest returns the duration of the slowest write since the log was opened.
func (l *Store) Slowest() time.Duration { return time.Duration(l.slowest.Load()) }

func (l *Store) reportFailure(err error) {
	select {
	case l.Failed <- err:
	default:
	}
}
