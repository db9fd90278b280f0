package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var (
	rightDelegation = parent.Observation{Delegation: inspect.StatusOK, DS: parent.DSMissing}
	wrongDelegation = parent.Observation{Delegation: inspect.StatusError, DS: parent.DSMissing, IsWrong: true}
	silentParent    = parent.Observation{}
)

// watchedZone is a delegationWatch for the zone a.test, in virtual time.
type watchedZone struct {
	delegationWatch
	t     *testing.T
	store *storetest.Store
	apex  record.Name

	mu             sync.Mutex
	parent         parent.Observation // the result of each verification
	checks, writes int
}

func newWatchedZone(t *testing.T) *watchedZone {
	z := &watchedZone{t: t, store: storetest.New(t), apex: record.MustName("a.test."), parent: rightDelegation}
	z.addZone("a.test.")

	z.delegationWatch = delegationWatch{
		view: z.store.View, now: time.Now, log: slog.New(slog.DiscardHandler),
		wakeups: make(chan struct{}, 1),
	}
	z.sendToLeader = func(context.Context, []byte) error {
		z.wake()
		return nil
	}
	z.propose = func(_ context.Context, changes []record.Change) ([]record.Result, error) {
		z.mu.Lock()
		defer z.mu.Unlock()
		z.writes++
		return z.store.Apply(changes...), nil
	}
	z.verify = func(ctx context.Context, _ *inspect.ChildZone) (inspect.DelegationReport, error) {
		z.mu.Lock()
		z.checks++
		seen := z.parent
		z.mu.Unlock()

		if seen != silentParent {
			z.save(ctx, z.apex, seen)
		}
		return inspect.DelegationReport{}, nil
	}
	return z
}

func (z *watchedZone) addZone(apex string) {
	z.store.LoadText("$ORIGIN " + apex + "\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
}

func (z *watchedZone) setParent(seen parent.Observation) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.parent = seen
}

func (z *watchedZone) turnParentOff() {
	z.store.Must(record.Op{Kind: record.OpZoneSetting, Name: z.apex, Type: record.ZoneParent, Data: [][]byte{[]byte("off")}})
}

// expect lets time pass, and compares the numbers of verifications and log entries since the last call.
func (z *watchedZone) expect(rule string, d time.Duration, checks, writes int, isProblem bool) {
	z.t.Helper()
	time.Sleep(d)
	synctest.Wait()

	z.mu.Lock()
	defer z.mu.Unlock()
	gotProblem := len(z.findWrong(z.view()).servers) > 0
	assert.Equal(z.t, checks, z.checks, "%s: verifications", rule)
	assert.Equal(z.t, writes, z.writes, "%s: log entries", rule)
	assert.Equal(z.t, isProblem, gotProblem, "%s: whether it is reported", rule)

	z.checks = 0
	z.writes = 0
}

func TestRightDelegationIsVerifiedDaily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = dailyInterval
		z := newWatchedZone(t)
		go z.lead(t.Context())
		z.expect("a zone that was never verified", 2*day+time.Hour*2, 0, 0, false)

		z.save(t.Context(), z.apex, wrongDelegation)
		z.expect("a zone that was never right", 2*day, 0, 1, false)

		z.save(t.Context(), z.apex, rightDelegation)
		z.expect("equal results are not stored", 3*day+time.Minute, 3, 1, false)

		z.setParent(silentParent)
		z.expect("a parent that does not respond", day, 1, 0, false)

		z.setParent(wrongDelegation)
		z.expect("the delegation has become wrong", day-30*time.Second, 1, 1, true)
		z.expect("the pauses double", 65*time.Minute, 7, 0, true)
		z.expect("they reach an hour", 10*time.Hour, 10, 0, true)

		z.setParent(silentParent)
		z.expect("a silent parent does not end the problem", time.Hour, 1, 0, true)

		z.setParent(rightDelegation)
		z.expect("the correction ends it", 12*time.Hour, 1, 1, false)

		z.save(t.Context(), z.apex, wrongDelegation)
		z.expect("a user finds it wrong, and the leader right again", 2*time.Minute, 1, 2, false)

		z.turnParentOff()
		z.save(t.Context(), z.apex, wrongDelegation)
		z.expect("parent=off", 2*day, 0, 1, false)
	})
}

func TestNewLeaderVerifiesOverdueZonesOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z := newWatchedZone(t)
		for i := range 10 {
			apex := fmt.Sprintf("z%d.test.", i)
			z.addZone(apex)
			z.save(t.Context(), record.MustName(apex), rightDelegation)
		}
		z.setParent(silentParent)

		first, stepDown := context.WithCancel(t.Context())
		go z.lead(first)
		z.expect("recent results", time.Hour, 0, 10, false)
		stepDown()

		time.Sleep(dailyInterval)
		go z.lead(t.Context())
		z.expect("the start of the round", applyDelay+5*maxZonePause/2, 3, 0, false)
		z.expect("its rest", time.Hour, 7, 0, false)
	})
}

func TestConfirmedDSIsVerifiedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z := newWatchedZone(t)
		go z.lead(t.Context())

		for range 2 {
			z.verifyConfirmed(z.apex)
			z.expect("each result is stored", 20*time.Second, 1, 1, false)
		}

		z.turnParentOff()
		z.verifyConfirmed(z.apex)
		z.verifyConfirmed(record.MustName("deleted.test."))
		z.expect("parent=off, and a deleted zone", time.Hour, 0, 0, false)
	})
}

func TestWrongDSEndsWithParentOffOnlyIfTheDomainHasMoved(t *testing.T) {
	for _, tt := range []struct {
		leads, keys string
		hasMoved    bool
	}{
		{"", "", false},
		{"", parent.KeysMissing, false},
		{parent.LeadsUnknown, "", false},
		{parent.LeadsToOthers, parent.KeysUnknown, false},
		{parent.LeadsToOthers, parent.KeysMissing, true},
		{parent.LeadsElsewhere, parent.KeysUnknown, true},
		{parent.LeadsElsewhere, parent.KeysServed, false},
	} {
		z := newWatchedZone(t)
		z.save(t.Context(), z.apex, parent.Observation{DS: parent.DSWrong, Leads: tt.leads, Keys: tt.keys})
		assert.Len(t, z.findWrong(z.view()).ds, 1, "%+v: no problem without parent=off", tt)

		z.turnParentOff()
		assert.Equal(t, tt.hasMoved, len(z.findWrong(z.view()).ds) == 0, "%+v: the problem has ended", tt)
	}
}

func TestUnconfirmedDelegationIsWatchedAndEndsNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unconfirmed := parent.Observation{DS: parent.DSMissing, Leads: parent.LeadsUnknown}
		withoutAddresses := wrongDelegation
		withoutAddresses.Leads = parent.LeadsNowhere

		z := newWatchedZone(t)
		z.save(t.Context(), z.apex, unconfirmed)
		z.setParent(withoutAddresses)
		go z.lead(t.Context())
		z.expect("the addresses are gone", dailyInterval+time.Second, 1, 2, true)

		z.setParent(unconfirmed)
		z.expect("the resolver fails", time.Minute, 1, 0, true)
	})
}

func TestZonesWithAndWithoutProblemsTakeTurns(t *testing.T) {
	schedule := delegationSchedule{queue: []*scheduledZone{
		{apex: "a", cadence: dailyCadence},
		{apex: "b", cadence: dailyCadence},
		{apex: "X", cadence: wrongDSCadence},
		{apex: "Y", cadence: wrongCadence},
	}}

	var order []byte
	for range 5 {
		z, _ := schedule.takeDue(time.Now())
		order = append(order, z.apex...)
	}
	assert.Equal(t, "XaYbX", string(order))
}

func TestMissingKeysAreKeptUntilRefuted(t *testing.T) {
	missing := parent.Observation{DS: parent.DSMatches, Keys: parent.KeysMissing, IsWrong: true}
	corrected := parent.Observation{DS: parent.DSMatches}

	for _, tt := range []struct {
		rule       string
		seen, want parent.Observation
	}{
		{"the resolver fails", parent.Observation{DS: parent.DSMatches, Keys: parent.KeysUnknown}, missing},
		{"a lucky answer", parent.Observation{DS: parent.DSMatches, Keys: parent.KeysServed, IsWrong: true}, missing},
		{"the delegation is corrected", corrected, corrected},
	} {
		assert.Equal(t, tt.want, keepUnrefuted(tt.seen, missing), tt.rule)
	}
}
