package signer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/record"
)

// withInvalidSignatures returns an edit for applyTampered that flips a bit in the signatures of a type.
func withInvalidSignatures(t record.Type) func([]record.Op) []record.Op {
	return func(ops []record.Op) []record.Op {
		for _, op := range ops {
			if op.Kind == record.OpSign && op.Type == t {
				sig := op.Data[len(op.Data)-1]
				sig[len(sig)-1] ^= 1
			}
		}
		return ops
	}
}

func TestInvalidSignatureIsReplacedOnlyForConfirmedData(t *testing.T) {
	t.Parallel()
	office := record.InView{View: "office", Type: record.TypeA, TTL: 60, RData: []byte{192, 0, 2, 9}}
	inView := add("www", 0)
	inView.Type, inView.Data = record.TypeView, [][]byte{office.RDataOf()}
	for _, tt := range []struct {
		policy  string
		op      record.Op
		invalid record.Type
	}{
		{"on", add("www", 2), record.TypeA},
		{"on", add("www", 2), record.TypeSOA},
		{"on", add("a.b", 1), record.TypeNSEC},
		{"on,nsec3", add("a.b", 1), record.TypeNSEC3},
		{"on", inView, record.TypeView},
	} {
		t.Run(tt.invalid.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var isConfirmed atomic.Bool
				n := openWith(t, true, 60, func(o *signer.Options) {
					o.VerifyEvery, o.ConfirmData = 5*time.Second, func(context.Context) bool { return isConfirmed.Load() }
				})
				n.do(record.Op{Kind: record.OpSetting, Type: record.SettingView, Data: [][]byte{[]byte(`{"name":"office"}`)}})
				n.do(add("www", 1))
				n.do(n.policyOp(tt.policy))
				time.Sleep(3 * time.Second)
				n.applyTampered(tt.op, withInvalidSignatures(tt.invalid))
				serial := n.status().Serial
				time.Sleep(10 * time.Second)
				if st := n.status(); st.Serial != serial || len(n.signer.Findings()) != 1 {
					t.Fatalf("without confirmation: status %+v, findings %v", st, n.signer.Findings())
				}
				isConfirmed.Store(true)
				time.Sleep(20 * time.Second)
				n.verify("with confirmation")
				if st := n.status(); st.Repaired.IsZero() || len(n.signer.Findings()) > 0 {
					t.Errorf("with confirmation: status %+v, findings %v", st, n.signer.Findings())
				}
			})
		})
	}
}

func TestConfirmationCoversNoLaterVersionOfRRset(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		n := openWith(t, true, 60, func(o *signer.Options) {
			o.ConfirmData = func(context.Context) bool {
				time.Sleep(5 * time.Second)
				return calls.Add(1) == 1
			}
		})
		n.do(n.policyOp("on"))
		n.applyTampered(add("www", 1), withInvalidSignatures(record.TypeA))
		time.Sleep(4 * time.Second) // the first comparison is running
		n.applyTampered(add("www", 2), withInvalidSignatures(record.TypeA))
		time.Sleep(20 * time.Second)
		if r, _ := n.signer.Check(apex); calls.Load() == 0 || len(r.Problems) == 0 || !n.status().Repaired.IsZero() {
			t.Errorf("%d comparisons, problems %v, status %+v", calls.Load(), r.Problems, n.status())
		}
	})
}

func TestDifferenceStartsRevalidation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var differences atomic.Uint64
		n := openWith(t, true, 60, func(o *signer.Options) { o.Differences = differences.Load })
		n.do(n.policyOp("on"))
		differences.Add(1)
		time.Sleep(3 * time.Second)
		n.applyTampered(add("www", 1), withInvalidSignatures(record.TypeA))
		time.Sleep(20 * time.Second)
		if found := n.signer.Findings(); len(found) > 0 {
			t.Fatalf("one difference caused several passes: %v", found)
		}
		differences.Add(1)
		time.Sleep(3 * time.Second)
		if len(n.signer.Findings()) == 0 {
			t.Error("the invalid signature was not found")
		}
	})
}
