package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// The feature level is a replicated setting: the level that every node supports. The leader raises
// it when all nodes of the configuration support a higher one and the upgrade is finished
// (upgrade.go; below MinLevel, min_level.go).
// It is never lowered. Changes that need a higher level are not proposed, so that nodes of older
// releases need not stop. Only the first level needs no more than a majority (new_cluster.go).
const (
	// firstLevelPoll is the interval at which the leader of a new cluster queries the nodes until
	// it has set the first level.
	firstLevelPoll = 50 * time.Millisecond
	// firstLevelWindow is the time after which the leader returns to the normal interval, since a
	// node may be down.
	firstLevelWindow = 10 * time.Second
)

// ErrLevel means that the change was not made because it needs a higher feature level than the
// cluster has.
var ErrLevel = clusterinfo.ErrLevel

// encodeAtLevel returns c in an encoding that every node can apply, or an error if there is none.
func (n *Node) encodeAtLevel(ctx context.Context, c *record.Change) ([]byte, error) {
	level := n.ClusterLevel()
	adapted, required := c.AtLevel(level)
	if required <= max(level, 1) {
		return adapted.AppendProposal(make([]byte, 0, 16+len(c.By)+len(c.Reason)+c.Size()))
	}
	return nil, FeatureLevelError(required, n.settings.value, func() string { return n.nodesBelowLevel(ctx, required) })
}

// nodesBelowLevel describes the nodes that do not support a feature level or did not respond in
// time, as the end of an error message. It returns "" if there are none.
func (n *Node) nodesBelowLevel(ctx context.Context, required uint16) string {
	var older, unreachable []string
	for _, st := range n.ClusterStatus(ctx) {
		switch {
		case isVacant(n.addresses.server(st.ID)): // its admission checks its release
		case !st.Reachable:
			unreachable = append(unreachable, "node "+st.ID)
		case st.Status.Level < required:
			older = append(older, "node "+st.ID)
		}
	}

	out := ""
	if len(older) > 0 {
		out += ": an older release is running on " + strings.Join(older, ", ")
	}
	if len(unreachable) > 0 {
		out += "; no response from " + strings.Join(unreachable, ", ")
	}
	return out
}

// pollInterval returns the time until the next poll. It is short after a start, when only the first
// feature level may be missing, even before a leader is elected. A node that has lost its leader
// queries all other nodes with each poll, so it uses the normal interval.
func (m *memberManager) pollInterval(r *raftInstance) time.Duration {
	if time.Since(r.started) < firstLevelWindow && m.settings.level() == 0 && !m.isLeaderless(r) {
		return min(firstLevelPoll, m.tuning.Poll)
	}
	return m.tuning.Poll
}

// commonLevel returns the highest feature level that all nodes support according to their latest
// responses, and a node that has not responded, or "". It skips vacant servers.
func (m *memberManager) commonLevel(servers []raft.Server, answers map[string]Status) (common uint16, unreachableID string) {
	common = FeatureLevel
	for _, s := range servers {
		if string(s.ID) == m.id || isVacant(&s) {
			continue
		}
		if st, answered := answers[string(s.ID)]; answered {
			common = min(common, st.Level)
		} else {
			unreachableID = string(s.ID)
		}
	}
	return common, unreachableID
}

// raiseLevel sets the feature level that all of these servers support. The caller holds m.mu, since
// a node that is being readmitted is temporarily not in the configuration.
func (m *memberManager) raiseLevel(ctx context.Context, r *raftInstance, servers []raft.Server, level uint16) (index uint64, err error) {
	if !slices.Equal(r.servers(), servers) {
		return 0, fmt.Errorf("%w: the members of the cluster have changed", errRetry)
	}
	if m.settings.level() < record.BoundDiskLevel && level >= record.BoundDiskLevel {
		if err := m.checkListsAgree(ctx, r); err != nil {
			return 0, err
		}
	}
	if m.settings.level() < record.SecretProofLevel && level >= record.SecretProofLevel {
		if err := m.checkSecretIsCommon(ctx, servers); err != nil {
			return 0, err
		}
	}
	return m.commitLevel(ctx, r, level)
}

// commitLevel commits a feature level that the caller has checked. The caller holds m.mu.
func (m *memberManager) commitLevel(ctx context.Context, r *raftInstance, level uint16) (index uint64, err error) {
	previous := m.settings.level()
	ops := []record.Op{record.SetSettingOp(record.SettingLevel, binary.BigEndian.AppendUint16(nil, level))}
	if m.settings.upgradeMark() != nil {
		ops = append(ops, record.DeleteSettingOp(record.SettingUpgrade))
	}
	if previous > 0 && previous < record.ConfigLevel && level >= record.ConfigLevel { // earlier releases let tokens fill this list
		ops = append(ops, record.DeleteSettingOp(record.SettingConfigs))
	}

	// Another leader may have changed the members since the checks.
	index, err = m.proposer.proposeSettingAsLeader(ctx, r, record.SettingLevel, ops...)
	if errors.Is(err, ErrUnknown) {
		m.mayHaveRaisedLevel = true
	}
	if err == nil {
		m.log.Info("feature level raised", slog.Int("from", int(previous)), slog.Int("to", int(level)), slog.Uint64("index", index))
	}
	return index, err
}

// The effect of a disputed change (record.IsDisputed) depends on the release that applied it. A node
// that replays it from the log could therefore diverge from those that applied it earlier. Each node
// removes such entries from its log once its checkpoint includes them, so that new and lagging nodes
// receive a snapshot instead.

// lastDisputedEntry returns the index of the last log entry with a disputed change, or 0. The search
// ends at the first entry of feature level 7, after which there are none.
func (r *raftInstance) lastDisputedEntry() (index uint64) {
	first, last, err := raftlog.Span(r.logs)
	var l raft.Log
	for i := max(first, 1); err == nil && i <= last && r.ctx.Err() == nil; i++ {
		if r.logs.GetLog(i, &l) != nil || l.Type != raft.LogCommand {
			continue
		}

		entry, err := record.DecodeEntry(l.Data)
		if err == nil && entry.Level >= record.AttributionLevel {
			break
		}
		if slices.ContainsFunc(entry.Changes, record.IsDisputed) {
			index = i
		}
	}
	return index
}

// dropDisputedEntries removes the log up to an index, and reports whether it did. It has to wait
// until the checkpoint includes that entry, and the log has a later one.
func (r *raftInstance) dropDisputedEntries(index, durable uint64) bool {
	if index > min(durable, r.raft.AppliedIndex()) || index >= r.raft.LastIndex() {
		return false
	}

	if err := r.logs.DropPrefix(index); err != nil {
		r.log.Warn("failed to trim the log", slog.Any("err", err))
		return false
	}
	r.log.Info("removed log entries that earlier releases apply differently", slog.Uint64("index", index))
	return true
}
