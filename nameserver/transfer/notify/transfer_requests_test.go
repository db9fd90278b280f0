package notify

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/testenv"
)

// newLeaderOfSilentSecondary returns a leader that has just started a pause of maxProbeDelay.
func newLeaderOfSilentSecondary(t *testing.T) *simulation {
	t.Helper()
	s := newLeader(t, 20)
	view := s.sender.options.View()
	defer view.Close()

	for zone := range view.Zones() {
		s.scheduleZone(view, zone, s.now, func() bool { return false })
	}
	for end := s.now.Add(10 * time.Minute); s.now.Before(end); {
		s.nextMessage(time.Hour)
	}
	return s
}

func TestTransferRequestEndsPause(t *testing.T) {
	tests := []struct {
		rule, from string
		resumed    bool
	}{
		{rule: "the address of the secondary", from: "127.0.0.1", resumed: true},
		{rule: "the same address on an IPv6 socket", from: "::ffff:127.0.0.1", resumed: true},
		{rule: "another address", from: "127.0.0.2", resumed: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newLeaderOfSilentSecondary(t)
			s.sender = &Sender{options: s.sender.options} // without a goroutine that takes the request

			s.sender.TransferRequested(netip.MustParseAddr(tt.from))
			s.resumeRequesters(s.sender.takeRequesters(), s.now)

			assert.Equal(t, tt.resumed, s.nextMessage(time.Second) != nil, "a message within a second")
		})
	}
}

// A secondary that requests transfers but never replies gets less than one message per second.
func TestTransferRequestsCauseNoFlood(t *testing.T) {
	s := newLeaderOfSilentSecondary(t)
	const seconds = 60

	messages := 0
	for range seconds {
		s.resumeRequesters([]netip.Addr{netip.MustParseAddr("127.0.0.1")}, s.now)
		for end := s.now.Add(time.Second); s.nextMessage(end.Sub(s.now)) != nil; {
			messages++
		}
	}

	assert.LessOrEqual(t, messages, seconds/2)
}

// The leader ends the pause after a request at any node.
func TestTransferRequestReachesLeader(t *testing.T) {
	leader := newTestSender(t)
	leader.leading.Store(true)
	options := leader.options
	options.Leading = func() bool { return false }
	options.Leader = func(_ context.Context, query []byte) ([]byte, error) { return leader.HandleLeaderQuery(query) }
	follower := New(options)
	t.Cleanup(follower.Close)

	for address, node := range map[string]*Sender{"192.0.2.1:53": leader.Sender, "192.0.2.2:53": follower} {
		to := netip.MustParseAddrPort(address)
		withHealth := func(use func(*addressHealth)) {
			require.NoError(t, leader.runTask(t.Context(), func(st *senderState, _ time.Time) { use(st.health(to)) }))
		}

		withHealth(func(h *addressHealth) {
			h.unanswered = maxUnanswered
			h.pause = maxProbeDelay
		})

		node.TransferRequested(to.Addr())
		testenv.Until(t, "the pause of "+address+" ends", func() (ended bool) {
			withHealth(func(h *addressHealth) { ended = h.pause == 0 })
			return ended
		})
	}
}
