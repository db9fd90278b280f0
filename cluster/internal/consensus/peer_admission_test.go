package consensus

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/port"
)

// testGate returns the gate of a node whose servers are unbound.
func testGate(s *datadir.IdentityStore, onConnect func()) *peerAdmission {
	return &peerAdmission{
		identity:    s,
		log:         slog.New(slog.DiscardHandler),
		isFenced:    func(datadir.Token) bool { return false },
		checkPeer:   func(h *port.Hello) error { return s.VerifyPeer(h.ID, h.Incarnation) },
		countedDisk: s.Peer,
		onConnect:   onConnect,
	}
}

// testPort returns the cluster port of a node, and its identity.
func testPort(t *testing.T, id string) (*port.Port, *datadir.IdentityStore) {
	t.Helper()
	l, err := port.Listen("127.0.0.1:0", false)
	must(t, err)
	dir, err := os.MkdirTemp("", "port")
	must(t, err)
	t.Cleanup(func() {
		for os.RemoveAll(dir) != nil { // a handshake in progress may store the other node's incarnation
		}
	})
	s := datadir.NewIdentityStore(dir, datadir.Identity{
		ID: id, Incarnation: datadir.NewToken(), Name: "test", Admitted: true, Nodes: map[string]datadir.Token{},
	})
	log := slog.New(slog.DiscardHandler)
	p := port.New(port.Options{
		Listener: l, Advertise: l.Addr().String(), Log: log,
		Gate:   testGate(s, func() {}),
		Handle: func(context.Context, port.Hello, port.Method, []byte) ([]byte, error) { return nil, nil },
	})
	p.Start()
	t.Cleanup(p.Close)
	return p, s
}

func TestHandshakeRefusals(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		change func(a, b *datadir.Identity)
		why    string // expected error; "": accepted
	}{
		{"same cluster", func(a, b *datadir.Identity) {}, ""},
		{"different cluster", func(a, b *datadir.Identity) { a.Cluster = datadir.NewToken() }, "different clusters"},
		{"different epoch", func(a, b *datadir.Identity) { a.Epoch = 1 }, "epoch"},
		{"unexpected incarnation", func(a, b *datadir.Identity) { b.Nodes["a"] = datadir.NewToken() }, "has a different data directory"},
		{"node without admission", func(a, b *datadir.Identity) { b.Admitted = false }, "not admitted"},
		{"same node ID", func(a, b *datadir.Identity) { b.ID = "a" }, "share an ID"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a, mine := testPort(t, "a")
			b, its := testPort(t, "b")
			must(t, mine.Change(func(a *datadir.Identity) {
				must(t, its.Change(func(b *datadir.Identity) { tt.change(a, b) }))
			}))
			_, err := port.NewClientPool(a).Call(t.Context(), port.NewStream(b).Addr().String(), callStatus, nil)
			if (tt.why == "" && err != nil) || (tt.why != "" && (err == nil || !strings.Contains(err.Error(), tt.why))) {
				t.Errorf("got %v, want %q", err, tt.why)
			}
		})
	}
}

// After accepting a node, the round trips are measured soon, since it may have restarted. Rejected
// nodes have no effect.
func TestAdmittedPeersAreMeasured(t *testing.T) {
	_, s := testPort(t, "a")
	n := &Node{measureRequests: make(chan struct{}, 1)}
	g := testGate(s, n.requestMeasurement)
	for _, tt := range []struct {
		rule     string
		cluster  datadir.Token
		requests int
	}{{"different cluster", datadir.NewToken(), 0}, {"same cluster", datadir.Token{}, 1}, {"again", datadir.Token{}, 1}} {
		err := g.Admit(&port.Hello{ID: "b", Cluster: tt.cluster, Incarnation: datadir.Token{1}})
		if (err == nil) != (tt.requests == 1) || len(n.measureRequests) != tt.requests {
			t.Errorf("%s: Admit = %v with %d requests to measure, want %d, and admission only with 1",
				tt.rule, err, len(n.measureRequests), tt.requests)
		}
	}
}
