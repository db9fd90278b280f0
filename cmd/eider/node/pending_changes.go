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

// undoExpiredTrials undoes unconfirmed changes after their time has expired, for one term.
func (n *Node) undoExpiredTrials(term context.Context) {
	var rest time.Time
	said := ""
	for now := range scheduling.Ticks(term, trialInterval) {
		if now.Before(rest) {
			continue
		}
		agreed, ok := n.clock.Agreed(term)
		if !ok {
			continue
		}
		undone, err := n.admin.RevertExpiredTrials(term, agreed)
		if len(undone) > 0 {
			n.log.Info("undid unconfirmed changes", slog.String("ids", strings.Join(undone, " ")))
		}
		if err == nil || term.Err() != nil { // the next leader continues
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
