package admin

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
)

func TestSocketLogsPanics(t *testing.T) {
	var log bytes.Buffer
	s := newServer(t, newFakeCluster(), func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	s.Mount("/eider/", http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("out of range") }))
	path := socketPath(t)
	_, err := s.Listen(path)
	require.NoError(t, err)

	c := http.Client{
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}},
	}

	res, err := c.Get("http://" + client.Host + "/eider/v1/checks")
	require.NoError(t, err)
	res.Body.Close()
	assert.NoError(t, s.Close())

	logged := log.String()
	assert.Equal(t, http.StatusInternalServerError, res.StatusCode)
	assert.Contains(t, logged, `route="GET /eider/v1/checks"`)
	assert.Contains(t, logged, "out of range")
}
