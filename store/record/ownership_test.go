package record_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

func TestWriterSurvivesEncoding(t *testing.T) {
	for _, w := range []record.Writer{
		{ID: "git"},
		{ID: "key:k8s", Limited: true, Lease: 60, KeyLease: 90, Start: 1_800_000_000},
		{Reassign: true},
	} {
		c := record.Change{Ops: []record.Op{record.OverrideAllOp()}}
		c.SetWriter(record.Writer{ID: "replaced"})
		c.SetWriter(w)
		encoded, err := c.AppendBinary(nil)
		if err != nil || record.Level(encoded) != record.OwnerLevel {
			t.Fatalf("%+v: level %d, %v", w, record.Level(encoded), err)
		}
		decoded, _ := record.DecodeChange(encoded)
		if got, err := decoded.Writer(); got != w || err != nil || len(decoded.Ops) != 2 || !decoded.Marked(record.OpOverride) {
			t.Errorf("got %+v (%v) in %d ops, want %+v", got, err, len(decoded.Ops), w)
		}
	}
}

func TestLeaseStartIsRoundedUp(t *testing.T) {
	var c record.Change
	c.SetWriter(record.Writer{Lease: 1})
	c.StartLeases(time.Unix(100, 1))
	if w, _ := c.Writer(); w.Start != 101 {
		t.Errorf("start: %d", w.Start)
	}
}

func TestAuthorKeepsOwnerAndUnconfirmedID(t *testing.T) {
	by := record.MarkUnconfirmed(record.OwnerBy(strings.Repeat("x", record.MaxBy), "git"), "0123abcd")
	rest, unconfirmed := record.CutUnconfirmed(by)
	if _, owner := record.CutOwner(rest); owner != "git" || unconfirmed != "0123abcd" || len(by) > record.MaxBy {
		t.Errorf("owner %q and trial %q in %q", owner, unconfirmed, by)
	}
}

func FuzzClaims(f *testing.F) {
	f.Add(record.Claims{{RData: []byte{192, 0, 2, 1}, Owner: "git", Expires: 9}}.Append(nil))
	f.Add(record.Writer{ID: "git", Lease: 9}.Op().Data[0])
	f.Fuzz(func(t *testing.T, b []byte) {
		if list, err := record.DecodeClaims(b); err == nil && !bytes.Equal(list.Append(nil), b) {
			t.Errorf("claims %x have a second encoding", b)
		}
		c := record.Change{Ops: []record.Op{{Kind: record.OpWriter, Data: [][]byte{b}}}}
		if w, err := c.Writer(); err == nil && !bytes.Equal(w.Op().Data[0], b) {
			t.Errorf("writer %x has a second encoding", b)
		}
	})
}
