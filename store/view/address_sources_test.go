package view_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// It is cheap to find out that no pool has changed.
func TestSameAddressSources(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("example.org. 60 SOA ns. h. 1 1 1 1 1\nexample.org. 60 NS ns.\n")
	zone := record.MustName("example.org.")
	www := record.MustName("www.example.org.")
	pool := func(kind record.OpKind, text string) record.Op {
		return record.Op{Kind: kind, Zone: zone, Name: www, Type: record.TypePool, TTL: 60, Data: [][]byte{[]byte(text)}}
	}
	down := &record.Observation{State: record.Down, Since: 1, By: "3 of 3 nodes"}
	for _, tt := range []struct {
		rule              string
		op                record.Op
		sources, observed bool // expected to be the same
	}{
		{"a new pool", pool(record.OpAdd, "192.0.2.1 192.0.2.2 check=tcp:443"), false, true},
		{
			"another record",
			record.Op{
				Kind: record.OpAdd, Zone: zone, Name: record.MustName("a.example.org."), Type: record.TypeA,
				TTL: 60, Data: [][]byte{{192, 0, 2, 3}},
			},
			true, true,
		},
		{"an observation", record.Observe("192.0.2.1 tcp:443", nil, down), true, false},
		{"the addresses that follow from it", record.Remake(zone, www), true, true},
		{"another pool replaces it", pool(record.OpReplaceRRset, "192.0.2.1 check=tcp:443"), false, true},
		{"the pool is removed", record.Op{Kind: record.OpRemoveRRset, Zone: zone, Name: www, Type: record.TypePool}, false, true},
	} {
		before := s.View()
		s.Must(tt.op)
		after := s.View()
		sources := after.SameAddressSources(before)
		observed := after.SameObservations(before)
		if sources != tt.sources || observed != tt.observed {
			t.Errorf("%s: the same pools: %t, want %t; the same observations: %t, want %t",
				tt.rule, sources, tt.sources, observed, tt.observed)
		}
		before.Close()
		after.Close()
	}
}

func TestAddressSourcesDifferWhenALoadIsCommitted(t *testing.T) {
	for line, wantSame := range map[string]bool{"ALIAS target.test.": false, "A 192.0.2.1": true} {
		s := storetest.New(t)
		apex := record.MustName("example.org.")
		id := record.LoadID{1}
		ops := []record.Op{{Kind: record.OpLoadBegin, Name: apex, Load: id}}
		for _, op := range storetest.Add(t, "example.org. 60 SOA ns. h. 1 1 1 1 1", "example.org. 60 NS ns.", "www.example.org. 60 "+line) {
			op.Kind = record.OpLoadAdd
			op.Load = id
			ops = append(ops, op)
		}
		s.Must(ops...)
		before := s.View()
		s.Must(record.Op{Kind: record.OpLoadCommit, Name: apex, Load: id})
		after := s.View()
		if same := after.SameAddressSources(before); same != wantSame {
			t.Errorf("%s: the same sources: %t, want %t", line, same, wantSame)
		}
		before.Close()
		after.Close()
	}
}
