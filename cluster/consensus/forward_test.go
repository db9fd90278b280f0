package consensus

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
)

func TestForwardEncoding(t *testing.T) {
	o := proposeResult{
		batch.Outcome{Results: []record.Result{{Status: record.OK, Index: 7}}, Index: 7, Err: peerconn.RemoteError("x"), Unsure: 2},
		leader{"1", "127.0.0.1:1"},
	}
	got, err := parseForwardResult(appendForwardResult(nil, o), 3)
	if err != nil || !reflect.DeepEqual(got, o) {
		t.Errorf("got %+v, %v, want %+v", got, err, o)
	}
	if _, err := parseForwardResult(appendForwardResult(nil, proposeResult{Results: o.Results}), 2); err == nil {
		t.Error("accepted one result for two changes")
	}
}

func FuzzCall(f *testing.F) {
	f.Add(appendForward(nil, time.Second, 0, [][]byte{[]byte("x"), nil}))
	f.Add(appendForwardResult(nil, proposeResult{Results: []record.Result{{Status: record.OK, Index: 1}}}))
	f.Fuzz(func(t *testing.T, data []byte) {
		n := &Node{identity: &datadir.IdentityStore{}}
		n.handleCall(t.Context(), peerconn.Hello{Service: peerconn.ServiceJoin, ID: "x"}, peerconn.Method('?'), data)
		timeout, _, changes, err := parseForward(data)
		if err == nil && !bytes.Equal(appendForward(nil, timeout, 0, changes)[4:], data[4:]) {
			t.Fatalf("encoding of forwarded changes is not canonical: %x", data)
		}
		if o, err := parseForwardResult(data, maxForwardChanges); err == nil && len(o.Results) > maxForwardChanges {
			t.Fatal("too many results")
		}
	})
}
