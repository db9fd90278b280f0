package peerconn

import (
	"bytes"
	"testing"
)

func FuzzHandshake(f *testing.F) {
	h := Hello{Service: ServiceRaft, Cluster: newID(), Incarnation: newID(), ID: "0"}
	f.Add(h.append(nil, false), false)
	h.Status = statusRefused
	h.Reason = "why"
	h.Service = 0
	f.Add(h.append(nil, true), true)
	f.Fuzz(func(t *testing.T, data []byte, answer bool) {
		r := bytes.NewReader(data)
		h, err := readHello(r, answer)
		if err != nil {
			return
		}
		used := data[:len(data)-r.Len()]
		if again := h.append(nil, answer); !bytes.Equal(again, used) {
			t.Fatalf("read %x, written %x", used, again)
		}
	})
}
