package consensus

import (
	"context"
	"log/slog"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// testGate returns the gate of a node whose servers are unbound.
func testGate(s *datadir.IdentityStore, onConnect func()) *peerAdmission {
	return &peerAdmission{
		identity:    s,
		log:         slog.New(slog.DiscardHandler),
		isFenced:    func(datadir.Token) bool { return false },
		checkPeer:   func(h *peerconn.Hello) error { return s.VerifyPeer(h.ID, h.Incarnation) },
		countedDisk: s.Peer,
		onConnect:   onConnect,
	}
}

// testPort returns the cluster port of a node, and its identity.
func testPort(t *testing.T, id string) (*peerconn.Port, *datadir.IdentityStore) {
	t.Helper()
	l, err := peerconn.Listen("127.0.0.1:0", false)
	require.NoError(t, err)
	dir, err := os.MkdirTemp("", "port")
	require.NoError(t, err)
	t.Cleanup(func() {
		for os.RemoveAll(dir) != nil { // a handshake in progress may store the other node's incarnation
		}
	})

	s := datadir.NewIdentityStore(dir, datadir.Identity{
		ID: id, Incarnation: datadir.NewToken(), Name: "test", Admitted: true, Nodes: map[string]datadir.Token{},
	})
	log := slog.New(slog.DiscardHandler)

	p := peerconn.New(peerconn.Options{
		Listener: l, Advertise: l.Addr().String(), Log: log,
		Gate:   testGate(s, func() {}),
		Handle: func(context.Context, peerconn.Hello, peerconn.Method, []byte) ([]byte, error) { return nil, nil },
	})

	p.Start()
	t.Cleanup(p.Close)
	return p, s
}

func TestHandshakeRefusals(t *testing.T) {
	tests := []struct {
		rule    string
		change  func(a, b *datadir.Identity)
		wantErr string // expected error; "": accepted
	}{
		{rule: "same cluster", change: func(a, b *datadir.Identity) {}, wantErr: ""},
		{rule: "different cluster", change: func(a, b *datadir.Identity) { a.Cluster = datadir.NewToken() }, wantErr: "different clusters"},
		{rule: "different epoch", change: func(a, b *datadir.Identity) { a.Epoch = 1 }, wantErr: "epoch"},
		{
			rule:    "unexpected incarnation",
			change:  func(a, b *datadir.Identity) { b.Nodes["a"] = datadir.NewToken() },
			wantErr: "has a different data directory",
		},
		{rule: "node without admission", change: func(a, b *datadir.Identity) { b.Admitted = false }, wantErr: "not admitted"},
		{rule: "same node ID", change: func(a, b *datadir.Identity) { b.ID = "a" }, wantErr: "share an ID"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			a, callerIdentity := testPort(t, "a")
			b, calleeIdentity := testPort(t, "b")
			require.NoError(t, callerIdentity.Change(func(a *datadir.Identity) {
				require.NoError(t, calleeIdentity.Change(func(b *datadir.Identity) { tt.change(a, b) }))
			}))

			_, err := peerconn.NewClientPool(a).Call(t.Context(), peerconn.NewStream(b).Addr().String(), callStatus, nil)

			if tt.wantErr == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.wantErr)
			}
		})
	}
}

// After accepting a node, the round trips are measured soon, since it may have restarted. Rejected
// nodes have no effect.
func TestAdmittedPeersAreMeasured(t *testing.T) {
	_, s := testPort(t, "a")
	n := &Node{measureRequests: make(chan struct{}, 1)}
	a := testGate(s, n.requestMeasurement)
	stranger := &peerconn.Hello{ID: "b", Cluster: datadir.NewToken(), Incarnation: datadir.Token{1}}
	peer := &peerconn.Hello{ID: "b", Incarnation: datadir.Token{1}}

	require.Error(t, a.Admit(stranger))
	assert.Empty(t, n.measureRequests)

	require.NoError(t, a.Admit(peer))
	assert.Len(t, n.measureRequests, 1)

	require.NoError(t, a.Admit(peer))
	assert.Len(t, n.measureRequests, 1, "a waiting request is not repeated")
}
