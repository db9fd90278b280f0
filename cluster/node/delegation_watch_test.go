package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A new leader continues with the stored result, and stops when the DS record is correct.
func TestWrongDSIsVerifiedUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := storetest.New(t)
		apex := record.MustName("a.test.")
		st.LoadText("$ORIGIN a.test.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")

		var checks, writes atomic.Int32
		w := delegationWatch{view: st.View, now: time.Now, log: slog.New(slog.DiscardHandler), wakeups: make(chan struct{}, 1)}
		w.sendToLeader = func(context.Context, []byte) error { w.wake(); return nil }

		w.propose = func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			writes.Add(1)
			return st.Apply(changes...), nil
		}

		w.verify = func(ctx context.Context, _ *inspect.ChildZone) (inspect.DelegationReport, error) {
			seen := parent.Observation{DS: parent.DSWrong}
			if checks.Add(1)%10 == 0 {
				seen.DS = parent.DSMatches
			}
			w.save(ctx, apex, seen)
			return inspect.DelegationReport{}, nil
		}

		for round := int32(1); round <= 2; round++ {
			w.verify(t.Context(), nil)
			if round == 1 {
				<-w.wakeups // it went to the previous leader
				go w.lead(t.Context())
			}

			time.Sleep(time.Hour)
			synctest.Wait()

			require.Equal(t, 10*round, checks.Load(), "round %d", round)
			require.Equal(t, 2*round, writes.Load(), "round %d", round)
		}
	})
}
