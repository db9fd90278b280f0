package record_test

import (
	"errors"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The wording of messages is neither in results nor in the state or its hash chain.
func TestWordingIsNotReplicated(t *testing.T) {
	apply := func() (results [][]record.Result, digest [32]byte, chain record.Chain, message string) {
		s := storetest.NewAt(t, record.Level1)
		add := record.Change{ID: record.RequestID{1}, Ops: storetest.Add(t, "www.example.org. 60 A 192.0.2.1")}
		encoded, err := add.AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		for i := range uint64(2) { // the second result is the stored one
			results = append(results,
				s.Store.Apply([]store.Entry{{Index: i + 1, Term: 1, Level: record.CorrectedLevel, Changes: [][]byte{encoded}}})[0])
		}
		if results[0][0].Coded == "" || results[0][0].Reason != "" {
			t.Fatalf("a result with text: %+v", results[0][0])
		}
		v := s.View()
		defer v.Close()
		return results, v.Digest(), s.Current().Chain, record.FormatReasons([]record.Result{results[1][0]})[0].Reason
	}
	results, digest, chain, message := apply()
	record.SetReasonText(t, record.ReasonNoZoneOf, "no zone for %v in %v")
	again, digestAgain, chainAgain, reworded := apply()
	if !reflect.DeepEqual(results, again) || digest != digestAgain || !reflect.DeepEqual(chain, chainAgain) {
		t.Errorf("results %+v and %+v, digests %x and %x", results, again, digest, digestAgain)
	}
	if reworded == message || reworded != "no zone for www.example.org. in example.org." {
		t.Errorf("message %q, before %q", reworded, message)
	}
}

// Results that a released version stored as text stay valid in the data directory.
func TestStoredTextIsReturned(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store.db")
	refused := record.Change{ID: record.RequestID{1}, Ops: storetest.Add(t, "www.example.org. 60 A 192.0.2.1")}
	encoded, err := refused.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	var results []record.Result
	for i, level := range []uint16{record.CorrectedLevel - 1, record.CorrectedLevel} {
		s := storetest.Reopen(t, path)
		results = append(results, s.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Level: level, Changes: [][]byte{encoded}}})[0][0])
		if err := errors.Join(s.Fold(store.LogPosition{}), s.Close()); err != nil {
			t.Fatal(err)
		}
	}
	if results[0].Reason == "" || !reflect.DeepEqual(results[0], results[1]) {
		t.Errorf("the stored result is %+v, want %+v", results[1], results[0])
	}
}
