package metrics

import (
	"bufio"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
)

func TestOnlyBusyConnectionsSurviveAFullListener(t *testing.T) {
	source := httptest.NewTLSServer(nil)
	source.Close()
	started := make(chan struct{})
	finish := make(chan struct{})

	l, err := ListenFor("127.0.0.1:0", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		fairshare.SetBusy(r.Context(), r.URL.Path == "/busy")
		started <- struct{}{}
		<-finish
	}), &Security{TLS: source.TLS, MaxPerClient: 2}, slog.Default())
	require.NoError(t, err)
	defer l.Close()

	request := func(path string) net.Conn {
		conn, err := tls.Dial("tcp", l.Addr().String(), source.Client().Transport.(*http.Transport).TLSClientConfig)
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: test\r\n\r\n")
		<-started
		return conn
	}

	busy := request("/busy")
	stranger := request("/")
	wasFull := l.WasFull()
	last := request("/")
	close(finish)

	readResponse := func(conn net.Conn) error {
		_, err := bufio.NewReader(conn).ReadString('\n')
		return err
	}
	assert.NoError(t, readResponse(busy))
	assert.Error(t, readResponse(stranger))
	assert.NoError(t, readResponse(last))

	assert.False(t, wasFull, "full before the eviction")
	assert.True(t, l.WasFull())
}
