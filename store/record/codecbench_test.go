package record_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// BenchmarkChange measures encoding and decoding a change of one record.
func BenchmarkChange(b *testing.B) {
	c := record.Change{ID: record.RequestID{1}, By: "line from uid 1000", Ops: []record.Op{{
		Kind: record.OpAdd, Name: record.MustName("www.example.org."), Type: record.TypeA, TTL: 300, Data: [][]byte{{192, 0, 2, 1}},
	}}}
	encoded, err := c.AppendBinary(nil)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("call=Encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := c.AppendBinary(encoded[:0]); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("call=Decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, err := record.DecodeChange(encoded); err != nil {
				b.Fatal(err)
			}
		}
	})
}
