package metrics

import (
	"bytes"
	"log/slog"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestListenerLogsPanics(t *testing.T) {
	var log bytes.Buffer
	from := sources()
	from.Log = slog.New(slog.NewTextHandler(&log, nil))
	l, err := ListenBeside("127.0.0.1:0", from, nil, nil, map[string]http.Handler{
		"/eider": http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("out of range") }),
	})
	require.NoError(t, err)

	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get("http://" + l.Addr().String() + "/eider/v1/checks")
	require.NoError(t, err)
	res.Body.Close()
	assert.NoError(t, l.Close())

	logged := log.String()
	assert.Equal(t, http.StatusInternalServerError, res.StatusCode)
	assert.Contains(t, logged, `route="GET /eider/v1/checks"`)
	assert.Contains(t, logged, "out of range")
}
