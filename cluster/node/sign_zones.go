package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/tuning"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/settinglist"
)

// earliestTime precedes this release. Hosts without a battery clock can start with an earlier time.
var earliestTime = time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC)

// newSigner returns the component that signs zones while this node is the leader.
func (n *Node) newSigner() *signer.Signer {
	return signer.New(signer.Options{
		View:      n.store.View,
		Preview:   n.store.PreviewEntry,
		Propose:   n.proposer.Propose,
		Leading:   n.raft.isLeader,
		Secret:    n.secret,
		Applied:   n.appliedSurvey.hasApplied,
		HandOver:  n.survey.transferToSigner,
		Ahead:     n.survey.clockOffset,
		QueryLoad: tuning.QueryLoad,
		Resolvers: n.resolvers,
		Log:       n.log,
		Offline:   n.settings.offline,
		NotBefore: earliestTime,

		StolenIn:    func(view *store.View) func(settinglist.Sealed) bool { return n.secret.StolenIn(view) },
		SignedZones: n.store.SignedZones,
		VerifyEvery: n.settings.Config.Limits.VerifyEvery,
		Differences: func() uint64 {
			if c := n.raft.get(); c != nil {
				return c.DataDifferences()
			}
			return 0
		},
		ConfirmData: func(ctx context.Context) bool {
			c := n.raft.get()
			return c != nil && c.ConfirmData(ctx)
		},
		VerifyDelegation: n.verifyEarlierConfirmation,
		Jobs:             n.settings.Jobs,
	})
}

// memberSurvey evaluates the status of the members for the signer and the clock. It keeps no state.
type memberSurvey struct {
	settings   *Settings
	raft       *deferredRaft
	clock      *leases.Clock
	membership *membership
	members    func(context.Context) []monitor.NodeStatus
}

// clockOffset compares the clocks for signatures and deadlines. It returns how far those of most
// nodes are ahead of the local one.
func (m *memberSurvey) clockOffset(ctx context.Context) (time.Duration, bool) {
	if m.raft.get() == nil {
		return 0, false
	}

	begin := time.Now()
	nodes := m.members(ctx)
	m.observeClocks(nodes, begin)
	ahead, ok := medianClockOffset(nodes, m.settings.Node.ID, begin.Add(time.Since(begin)/2))
	if ok && len(nodes) == 2 { // a step of one clock must not replace all signatures
		ahead = m.clock.Time().Sub(begin) - time.Since(begin)
	}
	return ahead, ok
}

// clockTolerance is the difference up to which two clocks agree for signatures.
const clockTolerance = 10 * time.Second

// medianClockOffset returns how far the clocks of most nodes are ahead of that of node own, which
// queried them at the local time queried. Two of three clocks are a majority only if they agree.
// Otherwise, a restarted node uses the estimate of another one, and others keep their own.
func medianClockOffset(nodes []monitor.NodeStatus, own string, queried time.Time) (ahead time.Duration, ok bool) {
	var offsets []time.Duration // of the reachable nodes, including this one
	var otherEstimate time.Duration
	var hasOwnEstimate, hasOtherEstimate bool
	for i := range nodes {
		switch st := &nodes[i]; {
		case st.ID == own:
			offsets = append(offsets, 0)
			hasOwnEstimate = !st.ClusterClock.IsZero()
		case st.Role != monitor.RoleUnreachable && !st.Clock.IsZero():
			offsets = append(offsets, st.Clock.Sub(queried))
			if !st.ClusterClock.IsZero() {
				otherEstimate = st.ClusterClock.Sub(queried)
				hasOtherEstimate = true
			}
		}
	}

	switch {
	case len(offsets) >= 3:
		slices.Sort(offsets)
		return offsets[(len(offsets)-1)/2], true
	case len(offsets) == len(nodes): // one or two nodes, so no majority can contradict this one
		return 0, true
	case len(offsets) == 2 && len(nodes) == 3 && (offsets[0]-offsets[1]).Abs() < clockTolerance:
		return 0, true
	}
	return otherEstimate, hasOtherEstimate && !hasOwnEstimate
}

// transferToSigner transfers leadership to a node that can decrypt the keys of all signed zones,
// preferably a full node.
func (m *memberSurvey) transferToSigner(ctx context.Context) error {
	nodes := m.members(ctx)
	for _, witness := range []bool{false, true} {
		for _, st := range nodes {
			isOtherVoter := st.ID != m.settings.Node.ID && st.Voter && st.Role == "follower"
			canDecryptAll := st.KeysClosed == 0
			if isOtherVoter && canDecryptAll && st.Witness == witness {
				return m.membership.TransferLeadership(ctx, st.ID)
			}
		}
	}
	return errors.New("no other node can decrypt them either; copy the secret_file of the cluster to every node")
}

// canSignAsWell reports whether the node with this status report can decrypt the keys of as many
// zones as this one. Otherwise, it would return the leadership (transferToSigner).
func (n *Node) canSignAsWell(report []byte) bool {
	st, err := monitor.DecodeReport(report)
	return err != nil || st.KeysClosed <= n.signer.UndecryptableZones() // KeysClosed is its number of undecryptable zones
}

var _ admin.Signer = (*signer.Signer)(nil)

// newValidator returns the component that validates zones that other servers sign.
func (n *Node) newValidator() *validation.Validator {
	return validation.New(validation.Options{
		View: n.store.View, Leading: n.raft.isLeader, Resolvers: n.resolvers, Log: n.log,
		Offline: n.settings.offline,
		CatchUp: func(ctx context.Context) error {
			_, err := n.raft.ReadIndex(ctx)
			return err
		},
	})
}

// unsignedLogInterval is the minimum interval between log messages about unsigned changes.
// Otherwise one UPDATE a second could fill the log. Users of commands get a note with every result.
const unsignedLogInterval = time.Minute

// soaSignatureCheck logs changes that leave a signed zone with an invalid SOA signature. If the
// zone was signed elsewhere, every change does that, because it increases the serial. Validating
// resolvers then reject the SOA record and all negative answers.
type soaSignatureCheck struct {
	log *slog.Logger

	mu         sync.Mutex
	lastLogged time.Time
}

// logUnsigned logs a finding if it is about such a change.
func (c *soaSignatureCheck) logUnsigned(f diagnose.Finding, serial uint32) {
	if f.Code != diagnose.CodeUnsignedSOA {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.lastLogged) < unsignedLogInterval {
		return
	}

	c.lastLogged = time.Now()
	c.log.Warn("signed zone changed without a new signature", slog.String("zone", f.Zone), slog.Uint64("serial", uint64(serial)))
}
