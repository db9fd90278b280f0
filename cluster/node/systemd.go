package node

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// systemdSocket is the environment variable with the socket for status messages to systemd
	// (sd_notify(3)).
	systemdSocket = "NOTIFY_SOCKET"
	// systemdInterval is the interval between updates of the text in `systemctl status`.
	systemdInterval = time.Second
)

// systemdNotifier reports the readiness to systemd. stopStatus is never nil.
type systemdNotifier struct {
	settings *Settings
	log      *slog.Logger
	reporter *statusReporter

	stopStatus func() // stops the status reports to systemd
}

func (s *systemdNotifier) start() { s.stopStatus = s.startStatus() }

// stop ends the status reports. It may be called repeatedly.
func (s *systemdNotifier) stop() { s.stopStatus() }

// startStatus reports to systemd that the node is ready, and then each change of its readiness
// text. The returned function stops it and may be called repeatedly.
func (s *systemdNotifier) startStatus() (ended func()) {
	if os.Getenv(systemdSocket) == "" {
		return func() {}
	}

	return runInBackground(func(ctx context.Context) {
		tick := scheduling.NewTicker(systemdInterval)
		defer tick.Stop()

		ready := "READY=1\n"
		for last := ""; ; {
			if now := s.readinessText(); now != last {
				s.notify(ready + "STATUS=" + now)
				ready = ""
				last = now
			}
			if !tick.Wait(ctx) {
				return
			}
		}
	})
}

// notify sends lines of sd_notify(3). Errors are only logged.
func (s *systemdNotifier) notify(lines string) {
	socket := os.Getenv(systemdSocket)
	if socket == "" || s.settings.offline {
		return
	}

	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		_ = conn.SetWriteDeadline(time.Now().Add(systemdInterval))
		_, err = io.WriteString(conn, lines)
		_ = conn.Close()
	}
	if err != nil {
		s.log.Warn("failed to notify systemd", slog.Any("err", err))
	}
}

// readinessText returns the text of /ready on one line.
func (s *systemdNotifier) readinessText() string {
	warnings, err := s.reporter.readiness()
	text := strings.Join(append([]string{"ready"}, warnings...), ", but ")
	if err != nil {
		text = "not ready: " + err.Error()
	}
	return strings.ReplaceAll(text, "\n", " ")
}
