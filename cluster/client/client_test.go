package client

import (
	"strings"
	"testing"

	_ "github.com/eider-dns/eider/store/util/testenv"
)

func TestSplitAddr(t *testing.T) {
	for _, tt := range []struct{ addr, network, address string }{
		{"./eider-data/admin.sock", "unix", "./eider-data/admin.sock"},
		{"admin.sock", "unix", "admin.sock"},
		{"unix:admin.sock", "unix", "admin.sock"},
		{"/run/a:1", "unix", "/run/a:1"},
		{"127.0.0.1:8053", "tcp", "127.0.0.1:8053"},
		{"[::1]:8053", "tcp", "[::1]:8053"},
		{"localhost:8053", "tcp", "localhost:8053"},
	} {
		if network, address := SplitAddr(tt.addr); network != tt.network || address != tt.address {
			t.Errorf("%q: %s %s, want %s %s", tt.addr, network, address, tt.network, tt.address)
		}
	}
}

func TestParseLevel(t *testing.T) {
	for _, tt := range []struct {
		rule, consistency string
		index             uint64
		want              Consistency
		errText           string
	}{
		{"local is the default", "", 0, Local, ""},
		{"an index alone means a session", "", 7, Session, ""},
		{"linearizable needs no index", "linearizable", 0, Linearizable, ""},
		{"a session needs an index", "session", 0, "", "requires an index"},
		{"local does not wait for an index", "local", 7, "", "an index requires"},
		{"an unknown level", "strong", 0, "", "valid levels: local, session, linearizable"},
	} {
		l, err := ParseLevel(tt.consistency, tt.index, 0)
		switch {
		case tt.errText != "" && (err == nil || !strings.Contains(err.Error(), tt.errText)):
			t.Errorf("%s: %v, want %q", tt.rule, err, tt.errText)
		case tt.errText == "" && (err != nil || l.Consistency != tt.want):
			t.Errorf("%s: parsed %v, %v; want %v", tt.rule, l, err, tt.want)
		}
	}
}
