// Package audit logs who made which change through a node.
package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// MaxNamedOps is the maximum number of ops of a change that are named; the others are counted.
	MaxNamedOps = 8
	// errorLogInterval is the minimum interval between logged write errors.
	errorLogInterval = time.Minute
	// writeTimeout limits the time that a line waits for space in a pipe, since all changes
	// wait for it.
	writeTimeout = time.Second
	// blockedTimeout replaces writeTimeout after a timeout, until a write succeeds.
	blockedTimeout = time.Millisecond
	// minHang is the duration from which a write counts as hanging.
	minHang = 5 * time.Second
	// maxBacklog limits the bytes that wait for a regular file, about 100,000 lines.
	maxBacklog = 16 << 20
	retryDelay = 5 * time.Second

	auditMessage = "audit"
)

// Log logs who made which change through this node: a line for each change and membership
// operation, with user, address, operation, index and outcome. It never contains values, and
// therefore no secrets. Its methods are safe for concurrent use.
//
// All lines are written to the file as JSON, if there is one. Otherwise, they are written to the
// node's log: record changes at the debug level, others at the info level.
type Log struct {
	node    string
	log     *slog.Logger                // node log
	fileLog atomic.Pointer[slog.Logger] // writes to the file; nil without a file
	writing atomic.Pointer[time.Time]   // start of the write in progress, or nil

	path      string // guarded by mu, like the fields below
	mu        sync.Mutex
	file      *os.File
	info      os.FileInfo // of file
	blocked   bool        // the last write to the pipe timed out
	isPipe    bool        // or another file that is not regular; only one line waits for it
	backlog   backlog
	willRetry bool
	lastError time.Time
	job       *scheduling.Job
}

// Open opens the file at path for appending. If path is empty, lines are written to log.
func Open(node, path string, log *slog.Logger) (*Log, error) {
	l := &Log{node: node, log: log}
	activate, err := l.PrepareSwitch(path)
	if err != nil {
		return nil, err
	}
	activate()
	return l, nil
}

// ReportTo reports a failed write until it is repeated successfully or the file is opened again.
func (l *Log) ReportTo(jobs *scheduling.Jobs) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.job = jobs.Add("writing audit_file") // works on each node
}

// PrepareSwitch opens the file at a new path; calling activate switches to it. An empty path means
// no file.
func (l *Log) PrepareSwitch(path string) (activate func(), err error) {
	var f *os.File
	var fileLog *slog.Logger
	if path != "" {
		if f, err = openFile(path); err != nil {
			return nil, err
		}
		fileLog = slog.New(slog.NewJSONHandler(l, nil))
	}

	info, err := f.Stat() // fails if f is nil
	isRegular := err == nil && info.Mode().IsRegular()

	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()

		if l.file != nil {
			l.file.Close()
		}
		if !isRegular || !os.SameFile(l.info, info) || info.Size() == 0 {
			l.backlog.written = 0 // the new file needs the whole line
		}

		l.path = path
		l.file = f
		l.info = info
		l.isPipe = !isRegular
		l.fileLog.Store(fileLog)
		l.job.Finish(nil)
	}, nil
}

func openFile(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND|openFlags, 0o600)
	switch {
	case errors.Is(err, syscall.ENXIO):
		return nil, fmt.Errorf("audit_file: no process reads the pipe %s; start the reader first", path)
	case err != nil:
		return nil, fmt.Errorf("audit_file: %w", err)
	}
	return f, nil
}

// Reopen opens the file again after it was renamed (SIGHUP). If this fails, the old file stays in
// use. It does not wait for the reader of a pipe.
func (l *Log) Reopen() error {
	l.mu.Lock()
	path := l.path
	l.mu.Unlock()
	if path == "" {
		return nil
	}
	activate, err := l.PrepareSwitch(path)
	if err != nil {
		return err
	}
	activate()
	return nil
}

// Close closes the file. Later lines are lost.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return nil
	}
	if !l.backlog.isEmpty() {
		_ = l.flush() // it logs the error
	}
	return l.file.Close()
}

// Write writes a line of the JSON handler. A full disk or a blocked pipe is logged, but does not
// prevent changes.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil { // the file was disabled in the meantime
		l.log.Info(string(p)) //nolint:sloglint // the line is all there is to say
		return len(p), nil
	}
	if l.backlog.isEmpty() || l.flush() == nil {
		l.backlog.add(p)
		_ = l.flush() // it reports the error, and tries again
		return len(p), nil
	}
	if l.isPipe || l.backlog.size+len(p) > maxBacklog {
		return 0, errors.New("audit line dropped")
	}
	l.backlog.add(p)
	return len(p), nil
}

// flush writes the backlog, and schedules another attempt if that fails. The caller holds mu.
func (l *Log) flush() error {
	wait := writeTimeout
	if l.blocked {
		wait = blockedTimeout
	}
	_ = l.file.SetWriteDeadline(time.Now().Add(wait)) // not supported by regular files
	l.writing.Store(new(time.Now()))
	err := l.backlog.writeTo(l.file)
	l.writing.Store(nil)
	l.job.Finish(err)
	l.blocked = errors.Is(err, os.ErrDeadlineExceeded)
	if err == nil || errors.Is(err, os.ErrClosed) {
		return err
	}
	if time.Since(l.lastError) > errorLogInterval {
		l.lastError = time.Now()
		l.log.Error("audit log not written", slog.Any("err", err))
	}
	if !l.willRetry {
		l.willRetry = true
		time.AfterFunc(retryDelay, l.retry)
	}
	return err
}

func (l *Log) retry() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.willRetry = false
	if l.file != nil && !l.backlog.isEmpty() {
		_ = l.flush() // it reports the error
	}
}

// Hanging reports whether a write to the file does not return, and for how long. The responses to
// all changes wait for it. The call never waits.
func (l *Log) Hanging() (d time.Duration, hangs bool) {
	if start := l.writing.Load(); start != nil {
		d = time.Since(*start)
	}
	return d, d >= minHang
}

// LogChanges logs each change that was proposed through this node. Independent ops are
// logged separately.
func (l *Log) LogChanges(ctx context.Context, changes []record.Change, results []record.Result, err error) {
	for i := range changes {
		c := &changes[i]
		var res *record.Result
		if i < len(results) && results[i].Status != 0 {
			res = &results[i]
		}
		if !c.Independent {
			l.logChange(ctx, c.Attribution().String(), c.Ops, res, err)
			continue
		}
		level := slog.LevelDebug
		for j := 0; j < len(c.Ops) && l.logger(ctx, &level) != nil; j++ {
			result := res
			if res != nil {
				opResult := res.ForOp(j, &c.Ops[j])
				result = &opResult
			}
			l.logChange(ctx, c.ByOf(j), c.Ops[j:j+1], result, err)
		}
	}
}

// logChange logs a change, with err as the outcome if r is nil.
func (l *Log) logChange(ctx context.Context, author string, ops []record.Op, r *record.Result, err error) {
	level := slog.LevelDebug
	for _, op := range ops {
		if op.Kind == record.OpSetting {
			level = slog.LevelInfo
		}
	}
	if r != nil && r.HasConflict() { // clients of the PowerDNS API do not show it
		level = slog.LevelInfo
	}
	logger := l.logger(ctx, &level)
	if logger == nil {
		return
	}
	attrs := l.callerAttrs(ctx, author)
	attrs = append(attrs, slog.String("what", formatOps(ops)))
	if r == nil {
		attrs = append(attrs, outcomeAttrs(err)...)
	} else {
		attrs = append(attrs, slog.Uint64("index", r.Index), slog.String("outcome", r.Status.String()))
		if r.Reason != "" {
			attrs = append(attrs, slog.String("reason", operator.Sanitize(r.Reason)))
		}
	}
	logger.LogAttrs(ctx, level, auditMessage, attrs...)
}

// LogAction logs an operation that is not a change.
func (l *Log) LogAction(ctx context.Context, action string, index uint64, err error) {
	level := slog.LevelInfo
	logger := l.logger(ctx, &level)
	if logger == nil {
		return
	}
	attrs := append(l.callerAttrs(ctx, ""), slog.String("what", operator.Sanitize(action)))
	if err == nil {
		attrs = append(attrs, slog.Uint64("index", index), slog.String("outcome", record.OK.String()))
	} else {
		attrs = append(attrs, outcomeAttrs(err)...)
	}
	logger.LogAttrs(ctx, level, auditMessage, attrs...)
}

// logger returns the destination of a line, or nil if it is not logged.
func (l *Log) logger(ctx context.Context, level *slog.Level) *slog.Logger {
	switch {
	case l.fileLog.Load() != nil:
		*level = slog.LevelInfo
		return l.fileLog.Load()
	case l.log.Enabled(ctx, *level):
		return l.log
	}
	return nil
}

// callerAttrs returns the author: that of the change, otherwise of the request, otherwise this
// node.
func (l *Log) callerAttrs(ctx context.Context, author string) []slog.Attr {
	c := operator.CallerOf(ctx)
	if author == "" && c.Who != "" {
		author = record.JoinReasons(c.Who, c.Reason)
	}
	if author == "" {
		author = "node " + l.node
	}
	attrs := []slog.Attr{slog.String("who", operator.Sanitize(author))}
	if c.From != "" {
		attrs = append(attrs, slog.String("from", c.From))
	}
	return attrs
}

func outcomeAttrs(err error) []slog.Attr {
	if err == nil {
		return []slog.Attr{slog.String("outcome", "no result")}
	}
	outcome := "FAILED"
	switch operator.OutcomeOf(err) {
	case operator.NotDone:
		outcome = "NOT-DONE"
	case operator.Unknown:
		outcome = "UNKNOWN"
	}
	return []slog.Attr{slog.String("outcome", outcome), slog.String("reason", operator.Sanitize(err.Error()))}
}

// backlog holds the lines that are not completely written yet.
type backlog struct {
	lines   [][]byte
	size    int // of all lines, in bytes
	written int // bytes of the first line
}

func (b *backlog) isEmpty() bool { return len(b.lines) == 0 }

func (b *backlog) add(line []byte) {
	b.lines = append(b.lines, bytes.Clone(line))
	b.size += len(line)
}

// writeTo writes each line separately, so that it stays whole in a pipe with other writers.
func (b *backlog) writeTo(w io.Writer) error {
	for !b.isEmpty() {
		n, err := w.Write(b.lines[0][b.written:])
		if err != nil {
			b.written += n
			return err
		}
		*b = backlog{lines: b.lines[1:], size: b.size - len(b.lines[0])}
	}
	b.lines = nil
	return nil
}
