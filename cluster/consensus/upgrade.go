package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/store/record"
)

// When all nodes run a new release, the feature level remains unchanged until the upgrade is
// finished. Until then, nothing is written that the previous release cannot read, and each node can
// be downgraded. The upgrade is finished by a command, or automatically after the time in the
// leader's configuration. If a node returns to an older release, the upgrade starts again.

// upgradeMark is the value of record.SettingUpgrade.
type upgradeMark struct {
	Level uint16 `json:"level"` // level that all nodes support
	Since int64  `json:"since"` // start in Unix seconds, by the agreed time
	After int64  `json:"after"` // seconds after which it is finished automatically
}

// Upgrade describes an unfinished upgrade: all nodes support a higher feature level than the
// cluster uses.
type Upgrade = clusterinfo.Upgrade

// UpgradeOf returns the unfinished upgrade according to the settings, or nil if there is none.
func UpgradeOf(setting func(record.Setting) []byte) *Upgrade {
	mark := decodeUpgradeMark(setting(record.SettingUpgrade))
	from := record.DecodeLevel(setting(record.SettingLevel))
	if mark == nil || mark.Level <= from || from < MinLevel {
		return nil
	}
	return &Upgrade{
		From: from, To: mark.Level, BackTo: record.Release(from),
		Ends: time.Unix(mark.Since+mark.After, 0).UTC(), Waits: record.FeaturesUpTo(from, mark.Level),
	}
}

// decodeUpgradeMark decodes the value of the setting. It returns nil if there is none.
func decodeUpgradeMark(value []byte) *upgradeMark {
	m := &upgradeMark{}
	if value == nil || json.Unmarshal(value, m) != nil {
		return nil
	}
	return m
}

// FeatureLevelError returns the error for a change that needs a higher feature level than the settings
// contain. olderNodes describes the nodes that do not support the level, and returns "" if all do.
// It is nil if this is unknown.
func FeatureLevelError(required uint16, setting func(record.Setting) []byte, olderNodes func() string) error {
	level := record.DecodeLevel(setting(record.SettingLevel))
	if u := UpgradeOf(setting); u != nil && required <= u.To {
		return fmt.Errorf("%w: the change needs feature level %d, and the cluster is at %d until the upgrade is finished; "+
			"to finish it now, run `eider cluster upgrade finish`, after which nodes can no longer be downgraded to %s; "+
			"it is finished automatically at %s",
			ErrLevel, required, level, u.DowngradeTarget(), u.Ends.Format(time.RFC3339))
	}

	nodes := ""
	if olderNodes != nil {
		nodes = olderNodes()
		if nodes == "" && level >= MinLevel { // the leader has not recorded the upgrade yet
			u := Upgrade{From: level}
			return fmt.Errorf("%w: the change needs feature level %d, and the cluster is at %d; "+
				"run `eider cluster upgrade finish`, after which nodes can no longer be downgraded to %s",
				ErrLevel, required, level, u.DowngradeTarget())
		}
	}
	return fmt.Errorf("%w: the change needs feature level %d, "+
		"and the cluster is at %d until every node runs a release that supports it%s; see `eider cluster status`",
		ErrLevel, required, level, nodes)
}

// maxClockError is the number of seconds after which an overdue upgrade indicates a wrong clock.
const maxClockError = 366 * 86400

// startedAt returns the start of the upgrade, or now if the recorded time is implausible: on a host
// without a battery-backed clock, the leader may have recorded it before it knew the time. The
// upgrade must not finish early because of that.
func (m *upgradeMark) startedAt(now int64) int64 {
	if m.Since > now || m.Since+m.After+maxClockError < now {
		return now
	}
	return m.Since
}

// upgradeMark returns the current upgrade mark that this node has applied, or nil.
func (a *appliedSettings) upgradeMark() *upgradeMark {
	return decodeUpgradeMark(a.value(record.SettingUpgrade))
}

// advanceUpgrade starts an upgrade, finishes one that is due, or resets one after a node was
// downgraded. From MinLevel on, the leader calls it after each poll.
func (m *memberManager) advanceUpgrade(r *raftInstance, servers []raft.Server, answers map[string]Status) {
	if _, ok := m.fsm.sm.(settingReader); !ok {
		return
	}

	common, unreachableID := m.commonLevel(servers, answers)
	level := m.settings.level()
	mark := m.settings.upgradeMark()
	if mark != nil && common < mark.Level { // regardless of nodes that did not respond
		_ = m.clearUpgrade(r.ctx) // the next poll retries it
		return
	}
	if unreachableID != "" || common <= level {
		return
	}

	// An estimated time must neither start nor end the waiting period.
	agreed, isAgreed := r.agreedTime(r.ctx)
	if !isAgreed && m.config.UpgradeAfter > 0 {
		return
	}

	now := agreed.Unix()
	next := upgradeMark{Level: common, Since: now, After: int64(m.config.UpgradeAfter / time.Second)}
	if mark != nil && mark.Level == common {
		next.Since = mark.startedAt(now)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	ctx, cancel := context.WithTimeout(r.ctx, changeTimeout)
	defer cancel()

	var err error
	switch {
	case next.Since+next.After <= now:
		_, err = m.raiseLevel(ctx, r, servers, common)
	case mark == nil || *mark != next:
		err = m.storeUpgradeMark(ctx, next)
		if err == nil && mark == nil {
			m.log.Info("all nodes run a new release; new features are available when the upgrade is finished",
				slog.Int("from", int(level)), slog.Int("to", int(common)), slog.Duration("after", m.config.UpgradeAfter))
		}
	}
	if errors.Is(err, errSecretsDiffer) {
		m.log.Warn("the upgrade is due, but cannot be finished", slog.Any("err", err))
	} else if err != nil {
		m.log.Debug("failed to update the upgrade", slog.Any("err", err)) // the next poll retries it
	}
}

func (m *memberManager) storeUpgradeMark(ctx context.Context, mark upgradeMark) error {
	value, err := json.Marshal(mark)
	if err != nil {
		return err
	}

	_, err = m.proposer.proposeSetting(ctx, record.SettingUpgrade, record.SetSettingOp(record.SettingUpgrade, value))
	return err
}

// clearUpgrade removes the upgrade mark. The time until the upgrade is finished starts again when
// all nodes run the new release.
func (m *memberManager) clearUpgrade(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	_, err := m.proposer.proposeSetting(ctx, record.SettingUpgrade, record.DeleteSettingOp(record.SettingUpgrade))
	if err == nil {
		m.log.Info("a node runs an older release again; the upgrade continues when all nodes run the new one")
	}
	return err
}

// observeOlderRelease records that a member was started with the release before the upgrade. If that
// node becomes the next leader, its release does not know that the upgrade must start again.
func (m *memberManager) observeOlderRelease(peer peerInfo) {
	local := m.identity.Get()
	mark := m.settings.upgradeMark()
	runsInCluster := peer.State == helloRunning && peer.Cluster == local.Cluster && peer.Epoch == local.Epoch
	if mark != nil && peer.Level < mark.Level && runsInCluster {
		m.sawOlderRelease.Store(true)
	}
}

// finishUpgrade finishes an upgrade on request. The caller holds m.mu.
func (m *memberManager) finishUpgrade(ctx context.Context, r *raftInstance) (uint64, error) {
	servers := r.servers()
	answers := map[string]Status{}
	m.stateMu.Lock()
	for id, polled := range m.polled {
		answers[id] = polled.status
	}
	m.stateMu.Unlock()

	level := m.settings.level()
	common, unreachableID := m.commonLevel(servers, answers)
	switch {
	case unreachableID != "":
		return 0, fmt.Errorf("%w: the release of node %s is unknown", errRetry, unreachableID)
	case common < FeatureLevel:
		return 0, fmt.Errorf("%w: a node runs a release that only supports feature level %d", errRetry, common)
	case common <= level:
		return 0, nil
	}

	index, err := m.raiseLevel(ctx, r, servers, common)
	if err != nil {
		return 0, err
	}
	_ = m.bindServers(ctx, r) // the upgrade is finished, and the next poll continues this
	return index, nil
}
