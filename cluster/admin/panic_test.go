package admin

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
)

func TestSocketLogsPanics(t *testing.T) {
	var log bytes.Buffer
	s := newServer(t, newFakeCluster(), func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	s.Mount("/eider/", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("out of range") }))
	path := socketPath(t)
	if _, err := s.Listen(path); err != nil {
		t.Fatal(err)
	}
	c := http.Client{
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}},
	}
	res, err := c.Get("http://" + client.Host + "/eider/v1/checks")
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	text := log.String()
	if res.StatusCode != http.StatusInternalServerError ||
		!strings.Contains(text, `route="GET /eider/v1/checks"`) || !strings.Contains(text, "out of range") {
		t.Errorf("status %d, log %q", res.StatusCode, text)
	}
}
