package statistics

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// FileName is the name of the file in the data directory.
const FileName = "statistics.json"

const (
	sampleInterval = 10 * time.Second
	// saveInterval is the time between writes of the file, and thus the most that a crash loses.
	saveInterval = 5 * time.Minute
	// With fewer than quietResponses to save, quietSaveInterval applies instead. The file grows for a
	// month and is written as a whole, which wears out flash memory.
	quietResponses    = 10_000
	quietSaveInterval = time.Hour
)

// isSaveDue reports whether to write the file, given the time and the responses since the last write.
func isSaveDue(elapsed time.Duration, responses uint64) bool {
	return elapsed >= quietSaveInterval || (elapsed >= saveInterval && responses >= quietResponses)
}

// Recorder samples the counters of a node. Its methods are safe for concurrent use.
type Recorder struct {
	path     string
	counters func() Counts
	log      *slog.Logger
	jobs     *scheduling.Jobs
	stop     chan struct{}
	stopped  chan struct{}

	mu       sync.Mutex
	history  history
	last     Counts // the previous reading of the counters
	lastTime time.Time
	check    func() error // see CheckBeforeSaving; may be nil
}

// Start loads the file at path and starts sampling. counters returns the totals since the start of
// the process. If the file is unreadable, the statistics start empty.
func Start(path string, counters func() Counts, log *slog.Logger) *Recorder {
	return StartAsJob(path, counters, log, nil)
}

// StartAsJob is like Start, and reports writes that fail or hang.
func StartAsJob(path string, counters func() Counts, log *slog.Logger, jobs *scheduling.Jobs) *Recorder {
	r := &Recorder{path: path, counters: counters, log: log, stop: make(chan struct{}), stopped: make(chan struct{}), lastTime: time.Now()}
	r.jobs = jobs
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &r.history)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("failed to load the query statistics", slog.String("file", path), slog.Any("err", err))
	}
	if err != nil || r.history == nil {
		r.history = history{}
	}
	go r.run()
	return r
}

// Close stops sampling and writes the file. It waits for the disk until ctx is done.
func (r *Recorder) Close(ctx context.Context) {
	close(r.stop)
	select {
	case <-r.stopped:
	case <-ctx.Done():
	}
}

// Intervals returns the intervals of a period, oldest first, including all responses so far.
// Intervals in which the node was not running are missing.
func (r *Recorder) Intervals(p Period) []Interval {
	r.sample()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.history.intervals(p, r.lastTime)
}

func (r *Recorder) run() {
	defer close(r.stopped)
	tick := scheduling.NewTicker(sampleInterval)
	defer tick.Stop()
	lastSave := time.Now()
	savedTotal := uint64(0)
	hasFailed := false
	job := r.jobs.Add("writing query statistics") // works on each node
	for isRunning := true; isRunning; {
		select {
		case <-r.stop:
			isRunning = false
		case <-tick.C:
		}
		total := r.sample()
		if isRunning && !hasFailed && !isSaveDue(time.Since(lastSave), total-savedTotal) {
			continue
		}
		job.StepIO(0)
		err := r.save()
		job.Finish(err)
		if err != nil && !hasFailed {
			r.log.Warn("failed to write the query statistics", slog.String("file", r.path), slog.Any("err", err))
		}
		lastSave = time.Now()
		savedTotal = total
		hasFailed = err != nil
	}
}

// sample reads the counters, and returns the number of responses since the start.
func (r *Recorder) sample() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	counts := r.counters()
	r.history.add(now, now.Sub(r.lastTime), &r.last, &counts)
	r.last = counts
	r.lastTime = now
	return counts.Total()
}

// CheckBeforeSaving sets a function whose error prevents a write of the file.
func (r *Recorder) CheckBeforeSaving(check func() error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.check = check
}

func (r *Recorder) save() error {
	r.mu.Lock()
	text, err := json.Marshal(r.history)
	check := r.check
	r.mu.Unlock()
	if err == nil && check != nil {
		err = check()
	}
	if err != nil {
		return err
	}
	return atomicfile.Replace(r.path, 0o600, func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
}
