package dnssec

import (
	"bytes"
	"testing"
)

func TestUsableDS(t *testing.T) {
	ds := func(algorithm, digest byte) []byte { return []byte{0, 1, algorithm, digest, 0xab} }
	for _, tt := range []struct {
		rule      string
		set, want [][]byte
	}{
		{"RFC 4035 5.2: SHA-1 is supported", [][]byte{ds(13, 1)}, [][]byte{ds(13, 1)}},
		{"RFC 4509 3: SHA-256 supersedes SHA-1", [][]byte{ds(13, 1), ds(13, 2)}, [][]byte{ds(13, 2)}},
		{"RFC 4509 3: in any order", [][]byte{ds(13, 4), ds(13, 1)}, [][]byte{ds(13, 4)}},
		{"RFC 4035 5.2: unknown algorithm", [][]byte{ds(99, 2), ds(253, 2)}, nil},
		{"RFC 4035 5.2: unknown digest type", [][]byte{ds(13, 200), ds(13, 3)}, nil},
		{"RFC 4035 5.2: supported records remain", [][]byte{ds(99, 2), ds(15, 2)}, [][]byte{ds(15, 2)}},
		{"RFC 4034 5.1: no digest", [][]byte{{0, 1, 13, 2}, nil}, nil},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			if found := UsableDS(tt.set); !bytes.Equal(bytes.Join(found, nil), bytes.Join(tt.want, nil)) || len(found) != len(tt.want) {
				t.Errorf("got %x, want %x", found, tt.want)
			}
		})
	}
}
