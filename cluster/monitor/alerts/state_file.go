package alerts

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// Many problems end with a restart of the node that has reported them. The state file lets that node
// report their end. It exists only while problems are open, and its loss costs at most that message.

const (
	// FileName is the name of the state file in the data directory.
	FileName = "alerts.json"
	// lastSaveWait limits the time for which a disk that hangs delays the stop of a node.
	lastSaveWait = time.Second
)

// startSaving loads the state file into the deliveries and a tracker, and keeps the file current until stop.
func (s *Service) startSaving(t *tracker) (stop func()) {
	if s.options.StateFile == "" {
		return func() {}
	}
	s.load(t)

	stopping := make(chan struct{})
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		s.saveChanges(stopping)
	}()

	return func() {
		close(stopping)
		select {
		case <-stopped:
		case <-time.After(lastSaveWait):
		}
	}
}

func (s *Service) load(t *tracker) {
	var saved map[string]delivery
	text, err := os.ReadFile(s.options.StateFile)
	if err != nil || json.Unmarshal(text, &saved) != nil {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for id, d := range saved {
		if len(d.Reported) == 0 {
			continue
		}
		if d.LastSent.After(now) { // a wrong clock must not postpone the reminder
			d.LastSent = now
		}

		d.notBefore = d.LastSent.Add(messagePause)
		s.deliveries[id] = &d

		// Release 1.3.0 had other keys for some problems.
		reported := d.Reported
		d.Reported = map[string]monitor.Problem{}
		for _, p := range reported {
			d.Reported[p.Key()] = p
			t.restore(p)
		}
	}
}

// noteChange has the state file written. It does not block.
func (s *Service) noteChange() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// saveChanges has its own goroutine, since a disk that hangs is a problem to report.
func (s *Service) saveChanges(stopping <-chan struct{}) {
	for {
		select {
		case <-s.changed:
			s.save()
		case <-stopping:
			if len(s.changed) > 0 {
				s.save()
			}
			return
		}
	}
}

func (s *Service) save() {
	err := s.options.CheckDir()
	if err == nil {
		err = writeState(s.options.StateFile, s.openDeliveries())
	}
	if err != nil { // health reports the disk
		s.options.Log.Info("failed to save the state of alerts", slog.Any("err", err))
	}
}

func writeState(path string, open map[string]delivery) error {
	if len(open) > 0 {
		return atomicfile.Replace(path, 0o600, func(w io.Writer) error { return json.NewEncoder(w).Encode(open) })
	}

	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
