package node

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/eider-dns/eider/nameserver/scheduling"
)

// trialInterval is the interval at which the leader checks for expired pending changes.
const trialInterval = 250 * time.Millisecond

// trialRetryDelay is the delay after a failed attempt to undo a change.
const trialRetryDelay = 5 * time.Second

// undoExpiredTrials undoes unconfirmed changes after their time has expired, while this node is the
// leader, until ctx ends.
func (n *Node) undoExpiredTrials(ctx context.Context) {
	tick := scheduling.NewTicker(trialInterval)
	defer tick.Stop()
	var rest time.Time
	said := ""
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if now := time.Now(); !n.isLeader() || now.Before(rest) {
			continue
		}
		agreed, ok := n.clock.Agreed(ctx)
		if !ok {
			continue
		}
		undone, err := n.admin.RevertExpiredTrials(ctx, agreed)
		if len(undone) > 0 {
			n.log.Info("undid unconfirmed changes", slog.String("ids", strings.Join(undone, " ")))
		}
		if err == nil {
			said = ""
			continue
		}
		rest = time.Now().Add(trialRetryDelay)
		if text := err.Error(); text != said {
			said = text
			n.log.Warn("failed to undo an unconfirmed change", slog.Any("err", err))
		}
	}
}
