package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// raftLog forwards log messages of the Raft library to slog. Info messages become debug messages,
// since this package logs the relevant events itself. Errors become warnings, since the node keeps
// running, and debug messages during a shutdown, which closes the library's connections.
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
		if !l.isStopping() {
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
		if key == "last-leader-id" && fmt.Sprint(args[i+1]) == "" {
			to = slog.LevelDebug // an election without a previous leader, as at every start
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
