package access

import (
	"sync/atomic"
	"time"
)

// minLogInterval is the minimum interval between two log lines of a LogLimiter. It limits the log
// size no matter how many messages clients send.
const minLogInterval = time.Second

// LogLimiter limits the rate of log lines caused by received messages. The zero value can be used,
// and is safe for concurrent use.
type LogLimiter struct{ last atomic.Int64 }

// Allow reports whether a line may be logged at this time.
func (l *LogLimiter) Allow(at time.Time) bool {
	now := at.UnixNano()
	last := l.last.Load()
	return (now-last >= int64(minLogInterval) || now < last) && l.last.CompareAndSwap(last, now)
}
