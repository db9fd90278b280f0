package raftlog

import "time"

// timeWrite runs a write and records its duration and result.
func (st *Store) timeWrite(write func() error) error {
	start := time.Now()
	st.writeStart.Store(start.UnixNano())
	time.Sleep(st.options.WriteDelay)
	err := st.checkDir()
	if err == nil && st.options.WriteError != nil {
		err = st.options.WriteError()
	}
	if err == nil {
		err = write()
	}
	st.writeStart.Store(0)
	st.broken.Store(err != nil)
	if took := int64(time.Since(start)); took > st.slowest.Load() {
		st.slowest.Store(took)
	}
	return err
}

// IsWriting reports whether the main loop of Raft waits for a write.
func (st *Store) IsWriting() bool { return st.writeStart.Load() != 0 }

type finishedWrite struct{ start, end time.Time }

// VoteWriteTime returns the duration of the last write of a term or vote, or 0 if none has ended
// since the given time.
func (st *Store) VoteWriteTime(since time.Time) time.Duration {
	if w := st.voteWrite.Load(); w != nil && w.end.After(since) {
		return w.end.Sub(w.start)
	}
	return 0
}

// Hanging returns the file whose current write exceeds StallAfter, and the start of the write.
func (st *Store) Hanging() (file string, since time.Time, ok bool) {
	isLate := func(began int64) bool {
		since = time.Unix(0, began)
		return began != 0 && time.Since(since) > st.options.StallAfter
	}
	if isLate(st.writeStart.Load()) {
		return st.Target(), since, true
	}
	if st.Hint != nil && isLate(st.Hint.writeStart.Load()) {
		return HintFile, since, true
	}
	return "", time.Time{}, false
}

// Stalled reports whether a write to the log or the commit hint takes too long. Applying entries
// waits for the latter.
func (st *Store) Stalled() bool {
	_, _, stalled := st.Hanging()
	return stalled
}

// Target returns the file of the current or last write.
func (st *Store) Target() string {
	if st.lastWriteToSegments.Load() {
		return SegmentsDir
	}
	return File
}

// Broken reports whether the last write failed.
func (st *Store) Broken() bool { return st.broken.Load() }

// Degraded reports whether the last write failed or the current one is stalled.
func (st *Store) Degraded() bool { return st.Broken() || st.Stalled() }

// Slowest returns the duration of the slowest write since the log was opened.
func (st *Store) Slowest() time.Duration { return time.Duration(st.slowest.Load()) }

func (st *Store) reportFailure(err error) {
	select {
	case st.Failed <- err:
	default:
	}
}
