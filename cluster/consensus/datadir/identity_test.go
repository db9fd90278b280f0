package datadir

import (
	"path/filepath"
	"testing"
)

func TestIdentityVerifiesPeers(t *testing.T) {
	s := &IdentityStore{Path: filepath.Join(t.TempDir(), IdentityFile), id: Identity{ID: "0", Nodes: map[string]Token{}}}
	first := NewToken()
	if err := s.VerifyPeer("1", first); err != nil {
		t.Fatal(err)
	}
	if err := s.VerifyPeer("1", NewToken()); err == nil {
		t.Error("accepted a different incarnation of a known node")
	}
	second := NewToken()
	if err := s.UpdatePeers(map[string]Token{"1": second, "0": NewToken()}); err != nil {
		t.Fatal(err)
	}
	if err := s.VerifyPeer("1", second); err != nil {
		t.Errorf("rejected the incarnation received from the leader: %v", err)
	}
	if id := s.Get(); id.Nodes["0"] != (Token{}) {
		t.Error("stored the node's own incarnation in the list of other nodes")
	}
}
