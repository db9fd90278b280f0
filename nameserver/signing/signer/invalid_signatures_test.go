package signer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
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
	inView.Type = record.TypeView
	inView.Data = [][]byte{office.RDataOf()}

	tests := []struct {
		policy  string
		op      record.Op
		invalid record.Type
	}{
		{policy: "on", op: add("www", 2), invalid: record.TypeA},
		{policy: "on", op: add("www", 2), invalid: record.TypeSOA},
		{policy: "on", op: add("a.b", 1), invalid: record.TypeNSEC},
		{policy: "on,nsec3", op: add("a.b", 1), invalid: record.TypeNSEC3},
		{policy: "on", op: inView, invalid: record.TypeView},
	}

	for _, tt := range tests {
		t.Run(tt.invalid.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var isConfirmed atomic.Bool
				n := openWith(t, true, 60, func(o *signer.Options) {
					o.VerifyEvery = 5 * time.Second
					o.ConfirmData = func(context.Context) bool { return isConfirmed.Load() }
				})

				n.do(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
				n.do(add("www", 1))
				n.do(n.policyOp(tt.policy))
				time.Sleep(3 * time.Second)

				n.applyTampered(tt.op, withInvalidSignatures(tt.invalid))
				serial := n.status().Serial
				time.Sleep(10 * time.Second)
				require.Equal(t, serial, n.status().Serial, "without confirmation")
				require.Len(t, n.signer.Findings(), 1)

				isConfirmed.Store(true)
				time.Sleep(20 * time.Second)
				n.verify("with confirmation")
				assert.NotZero(t, n.status().Repaired)
				assert.Empty(t, n.signer.Findings())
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

		r, _ := n.signer.Check(apex)
		assert.NotZero(t, calls.Load(), "no data was compared")
		assert.NotEmpty(t, r.Problems, "the later version was signed")
		assert.Zero(t, n.status().Repaired)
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
		require.Empty(t, n.signer.Findings(), "one difference caused several passes")

		differences.Add(1)
		time.Sleep(3 * time.Second)
		assert.NotEmpty(t, n.signer.Findings(), "the invalid signature was not found")
	})
}
