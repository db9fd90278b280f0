package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// routineMessages are the beginnings of the library's warnings and errors that healthy starts and
// restarts cause. The library has no codes for them. If their cause lasts, the node logs "leader lost"
// or "node is unreachable".
var routineMessages = []string{
	// Another node is not running.
	"failed to appendEntries to",
	"failed to contact",
	"failed to decode incoming command",
	"failed to flush response",
	"failed to heartbeat to",
	"failed to make requestVote RPC",

	// An election takes place, or this node has no vote yet.
	"duplicate requestVote from",
	"Election timeout reached",
	"heartbeat timeout reached",
	"new leader elected",
	"no known peers",
	"not part of stable configuration",
	"peer has newer term",
	"rejecting pre-vote request",
	"rejecting vote request",

	// The leader looks for the end of a follower's log.
	"appendEntries rejected",
	"clearing log suffix",
	"failed to get previous log",
	"previous log term mis-match",
}

// isRoutine reports whether a warning or error of the library needs no attention.
func isRoutine(msg string, args []any) bool {
	// The leader sends a snapshot in place of entries that it has trimmed.
	if msg == "failed to get log" {
		return slices.ContainsFunc(args, func(arg any) bool {
			err, _ := arg.(error)
			return errors.Is(err, raft.ErrLogNotFound)
		})
	}
	return slices.ContainsFunc(routineMessages, func(start string) bool { return strings.HasPrefix(msg, start) })
}

// raftLog forwards log messages of the Raft library to slog. Info messages become debug messages,
// since this package logs the relevant events itself. Errors become warnings, since the node keeps
// running. They become debug messages if they are routine, and during a shutdown, which closes the
// library's connections.
type raftLog struct {
	hclog.Logger // null logger for the methods that the library does not call
	log          *slog.Logger
	isStopping   func() bool
	args         []any
}

func newRaftLog(l *slog.Logger, isStopping func() bool) hclog.Logger {
	return &raftLog{Logger: hclog.NewNullLogger(), log: l.With(slog.String("part", "raft")), isStopping: isStopping}
}

func (l *raftLog) Log(level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	switch level {
	case hclog.Warn, hclog.Error:
		if !l.isStopping() && !isRoutine(msg, args) {
			to = slog.LevelWarn
		}
	case hclog.Trace, hclog.Off, hclog.NoLevel:
		return
	}

	ctx := context.Background()
	if !l.log.Enabled(ctx, to) {
		return
	}

	args = append(l.args[:len(l.args):len(l.args)], args...)
	attrs := make([]slog.Attr, 0, len(args)/2)
	for i := 0; i+1 < len(args); i += 2 {
		key := fmt.Sprint(args[i])
		if key == "error" {
			key = "err"
		}
		attrs = append(attrs, attr(key, args[i+1]))
	}

	l.log.LogAttrs(ctx, to, msg, attrs...) //nolint:sloglint // the message is the library's
}

func attr(key string, v any) slog.Attr {
	switch v := v.(type) {
	case hclog.Format:
		if len(v) > 0 {
			if f, ok := v[0].(string); ok {
				return slog.String(key, fmt.Sprintf(f, v[1:]...))
			}
		}
	case raft.Server: // operators know addresses without their disks
		v.Address = raft.ServerAddress(addressOf(v))
		return slog.Any(key, v)
	case raft.ServerAddress:
		return slog.String(key, addressOf(raft.Server{Address: v}))
	case string:
		return slog.String(key, v)
	case time.Duration:
		return slog.Duration(key, v)
	case error:
		return slog.String(key, v.Error())
	case fmt.Stringer:
		return slog.String(key, v.String())
	}
	return slog.Any(key, v)
}

func (l *raftLog) Debug(msg string, args ...any) { l.Log(hclog.Debug, msg, args...) }

func (l *raftLog) Info(msg string, args ...any) { l.Log(hclog.Info, msg, args...) }

func (l *raftLog) Warn(msg string, args ...any) { l.Log(hclog.Warn, msg, args...) }

func (l *raftLog) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

func (l *raftLog) Named(string) hclog.Logger { return l }

func (l *raftLog) ResetNamed(string) hclog.Logger { return l }

func (l *raftLog) With(args ...any) hclog.Logger {
	return &raftLog{Logger: l.Logger, log: l.log, isStopping: l.isStopping, args: append(l.args[:len(l.args):len(l.args)], args...)}
}
