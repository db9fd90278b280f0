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

	"github.com/eider-dns/eider/cluster/internal/fairshare"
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
	}), &Guard{TLS: source.TLS, MaxPerClient: 2}, slog.Default())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	request := func(path string) net.Conn {
		conn, err := tls.Dial("tcp", l.Addr().String(), source.Client().Transport.(*http.Transport).TLSClientConfig)
		if err != nil {
			t.Fatal(err)
		}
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
	for conn, isServed := range map[net.Conn]bool{busy: true, stranger: false, last: true} {
		if _, err := bufio.NewReader(conn).ReadString('\n'); (err == nil) != isServed {
			t.Errorf("%v; want a response: %t", err, isServed)
		}
	}
	if wasFull || !l.WasFull() {
		t.Errorf("full before the eviction: %t, after it: %t", wasFull, l.WasFull())
	}
}
