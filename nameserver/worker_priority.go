package nameserver

import (
	"log/slog"
	"sync"

	"github.com/eider-dns/eider/nameserver/scheduling"
)

// workerPriorities counts workers by the scheduler preference that their threads obtained.
type workerPriorities struct {
	mu    sync.Mutex
	count map[string]int
}

// raisePriority is called by each UDP worker when it starts. The first worker logs the result.
func (s *Server) raisePriority() {
	if s.options.PlainThreads {
		return
	}
	preference := scheduling.PrioritizeWorker(s.options.WorkerNice).String()
	if s.options.WorkerNice >= 0 {
		return
	}
	s.workerPriorities.mu.Lock()
	first := len(s.workerPriorities.count) == 0
	if first {
		s.workerPriorities.count = make(map[string]int)
	}
	s.workerPriorities.count[preference]++
	s.workerPriorities.mu.Unlock()
	if first {
		s.log.Info("raised worker thread priority", slog.String("by", preference), slog.Int("nice", s.options.WorkerNice))
	}
}
