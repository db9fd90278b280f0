package dnstap

import (
	"log/slog"
	"net"
	"path/filepath"
	"testing"

	dnstap "github.com/dnstap/golang-dnstap"

	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The receiver completes each handshake, so the sender is connected most of the time.
func TestStallIsReported(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			defer conn.Close()
			dnstap.NewReader(conn, &dnstap.ReaderOptions{Bidirectional: true})
		}
	}()
	var set tap.Set
	var jobs scheduling.Jobs
	s := Start(Options{Network: "unix", Address: path, Open: set.Open, Log: slog.New(slog.DiscardHandler), Jobs: &jobs})
	defer s.Close()
	m := tap.Message{Query: make([]byte, 40), Reply: make([]byte, 500)}
	testenv.Until(t, "the job has failed", func() bool {
		for range 100 {
			set.Put(&m, 0)
		}
		return len(jobs.Failures()) == 1
	})
}
