// Package audit logs who made which change through a node.
package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

const (
	// maxNamedOps is the maximum number of ops of a change that are named; the others are counted.
	maxNamedOps = 8
	// errorInterval is the minimum interval between logged write errors.
	errorInterval = time.Minute
	// writeTimeout limits the time that a line waits for space in a pipe, since all changes
	// wait for it.
	writeTimeout = time.Second
	// blockedTimeout replaces writeTimeout after a timeout, until a write succeeds.
	blockedTimeout = time.Millisecond
	auditMessage   = "audit"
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

	path      string // guarded by mu, like the fields below
	mu        sync.Mutex
	file      *os.File
	blocked   bool   // the last write to the pipe timed out
	unwritten []byte // rest of a partially written line
	lastError time.Time
}

// Open opens the file at path for appending. If path is empty, lines are written to log.
func Open(node, path string, log *slog.Logger) (*Log, error) {
	a := &Log{node: node, log: log}
	use, err := a.Next(path)
	if err != nil {
		return nil, err
	}
	use()
	return a, nil
}

// Next opens the file at a new path; calling use switches to it. An empty path means no file.
func (a *Log) Next(path string) (use func(), err error) {
	var f *os.File
	var lines *slog.Logger
	if path != "" {
		if f, err = openFile(path); err != nil {
			return nil, err
		}
		lines = slog.New(slog.NewJSONHandler(a, nil))
	}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.file != nil {
			a.file.Close()
		}
		a.path, a.file, a.unwritten = path, f, nil
		a.fileLog.Store(lines)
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
func (a *Log) Reopen() error {
	a.mu.Lock()
	path := a.path
	a.mu.Unlock()
	if path == "" {
		return nil
	}
	use, err := a.Next(path)
	if err != nil {
		return err
	}
	use()
	return nil
}

// Close closes the file. Later lines are lost.
func (a *Log) Close() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file == nil {
		return nil
	}
	return a.file.Close()
}

// Write writes a line of the JSON handler. A full disk or a blocked pipe is logged, but does not
// prevent changes.
func (a *Log) Write(p []byte) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file == nil { // the file was disabled in the meantime
		a.log.Info(string(p)) //nolint:sloglint // the line is all there is to say
		return len(p), nil
	}
	wait := writeTimeout
	if a.blocked {
		wait = blockedTimeout
	}
	_ = a.file.SetWriteDeadline(time.Now().Add(wait)) // not supported by regular files
	n, err := a.writeLine(p)
	a.blocked = errors.Is(err, os.ErrDeadlineExceeded)
	if err != nil && !errors.Is(err, os.ErrClosed) && time.Since(a.lastError) > errorInterval {
		a.lastError = time.Now()
		a.log.Error("audit log not written", slog.Any("err", err))
	}
	return n, err
}

// writeLine writes a line. If only a part is written, because a pipe is full, the rest is written
// before the next line. If that fails, the next line is dropped.
func (a *Log) writeLine(line []byte) (n int, err error) {
	if len(a.unwritten) > 0 {
		n, err = a.file.Write(a.unwritten)
		if a.unwritten = a.unwritten[n:]; err != nil {
			return 0, err
		}
	}
	if n, err = a.file.Write(line); n > 0 {
		a.unwritten = bytes.Clone(line[n:])
	}
	return n, err
}

// Changes logs each change that was proposed through this node. Ops of changes with Each set are
// logged separately.
func (a *Log) Changes(ctx context.Context, changes []record.Change, results []record.Result, err error) {
	for i := range changes {
		c := &changes[i]
		var res *record.Result
		if i < len(results) && results[i].Status != 0 {
			res = &results[i]
		}
		if !c.Each {
			a.logChange(ctx, c.By, c.Ops, res, err)
			continue
		}
		level := slog.LevelDebug
		for j := 0; j < len(c.Ops) && a.logger(ctx, &level) != nil; j++ {
			result := res
			if res != nil {
				opResult := res.ForOp(j, &c.Ops[j])
				result = &opResult
			}
			a.logChange(ctx, c.ByOf(j), c.Ops[j:j+1], result, err)
		}
	}
}

// logChange logs a change, with err as the outcome if r is nil.
func (a *Log) logChange(ctx context.Context, author string, ops []record.Op, r *record.Result, err error) {
	level := slog.LevelDebug
	for _, op := range ops {
		if op.Kind == record.OpSetting {
			level = slog.LevelInfo
		}
	}
	logger := a.logger(ctx, &level)
	if logger == nil {
		return
	}
	attrs := a.callerAttrs(ctx, author)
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

// Act logs an operation that is not a change.
func (a *Log) Act(ctx context.Context, action string, index uint64, err error) {
	level := slog.LevelInfo
	logger := a.logger(ctx, &level)
	if logger == nil {
		return
	}
	attrs := append(a.callerAttrs(ctx, ""), slog.String("what", operator.Sanitize(action)))
	if err == nil {
		attrs = append(attrs, slog.Uint64("index", index), slog.String("outcome", record.OK.String()))
	} else {
		attrs = append(attrs, outcomeAttrs(err)...)
	}
	logger.LogAttrs(ctx, level, auditMessage, attrs...)
}

// logger returns the destination of a line, or nil if it is not logged.
func (a *Log) logger(ctx context.Context, level *slog.Level) *slog.Logger {
	switch {
	case a.fileLog.Load() != nil:
		*level = slog.LevelInfo
		return a.fileLog.Load()
	case a.log.Enabled(ctx, *level):
		return a.log
	}
	return nil
}

// callerAttrs returns the author: that of the change, otherwise of the request, otherwise this
// node.
func (a *Log) callerAttrs(ctx context.Context, author string) []slog.Attr {
	c := operator.CallerOf(ctx)
	if author == "" {
		author = c.Who
	}
	if author == "" {
		author = "node " + a.node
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
