package replication

import (
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// lastingAbsence exceeds the usual duration of a restart.
	lastingAbsence = 15 * time.Second
	// maxAttemptGap is the longest time between two attempts to reach a node that is watched. Only
	// the leader watches non-voters, so a failure in an earlier term says nothing about the time since.
	maxAttemptGap = time.Minute
)

// absenceLog logs one warning about a node that stays away, and one line when it returns. It replaces
// the warning that the Raft library has for each failed message. It is safe for concurrent use.
type absenceLog struct {
	log *slog.Logger

	mu     sync.Mutex
	absent map[raft.ServerID]absence
}

// absence describes consecutive failures to reach a node.
type absence struct {
	first, last time.Time
	isLogged    bool
}

func newAbsenceLog(log *slog.Logger) *absenceLog {
	return &absenceLog{log: log, absent: map[raft.ServerID]absence{}}
}

// record records the result of an attempt to reach a node.
func (l *absenceLog) record(id raft.ServerID, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	a := l.absent[id]
	if err == nil {
		if a.isLogged {
			l.log.Info("node is reachable again", slog.String("peer", string(id)))
		}
		delete(l.absent, id)
		return
	}

	now := time.Now()
	if now.Sub(a.last) > maxAttemptGap {
		a.first = now
	}
	a.last = now

	if !a.isLogged && now.Sub(a.first) >= lastingAbsence {
		l.log.Warn("node is unreachable", slog.String("peer", string(id)), slog.Any("err", err))
		a.isLogged = true
	}
	l.absent[id] = a
}
