package metrics

import (
	"bytes"
	"log/slog"
	"net/http"
	"strings"
	"testing"
)

func TestListenerLogsPanics(t *testing.T) {
	var log bytes.Buffer
	from := sources()
	from.Log = slog.New(slog.NewTextHandler(&log, nil))
	l, err := ListenBeside("127.0.0.1:0", from, nil, nil, map[string]http.Handler{
		"/eider": http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("out of range") }),
	})
	if err != nil {
		t.Fatal(err)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get("http://" + l.Addr().String() + "/eider/v1/checks")
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	text := log.String()
	if res.StatusCode != http.StatusInternalServerError ||
		!strings.Contains(text, `route="GET /eider/v1/checks"`) || !strings.Contains(text, "out of range") {
		t.Errorf("status %d, log %q", res.StatusCode, text)
	}
}
