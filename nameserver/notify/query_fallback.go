package notify

import (
	"context"
	"time"

	"github.com/eider-dns/eider/nameserver/tsig"
)

// maxFallbacks limits the concurrent fallback queries. Others are made after the next regular
// query.
const maxFallbacks = 4

// fallbackResult is the result of a fallback query.
type fallbackResult struct {
	jobKey
	soaStatus
}

// queryFallback repeats a refused query over TCP and without a key, in the background.
func (st *senderState) queryFallback(j *job) {
	view := st.sender.options.View()
	zone, ok := view.FindZone(j.apex)
	view.Close()
	if !ok || st.fallbacks == maxFallbacks {
		return
	}
	var key *tsig.Key
	if j.to.Key != "" {
		key, _ = st.sender.options.Access().Key(j.to.Key)
	}
	st.fallbacks++
	k, refused := j.jobKey, j.status
	st.background.Go(func() {
		ctx, cancel := context.WithTimeout(st.sender.ctx, queryTimeout)
		defer cancel()
		st.fallbackResults <- fallbackResult{k, st.sender.exchangeFallback(ctx, zone, k.to, key, refused)} // buffered for all of them
	})
}

// handleFallback processes the result of a fallback query.
func (st *senderState) handleFallback(c fallbackResult, now time.Time) {
	st.fallbacks--
	if c.hasSerial {
		st.audit.markAnswering(c.to.Addr)
	}
	j := st.findJob(c.jobKey)
	if j == nil || !c.hasSerial || j.pendingFrom != 0 {
		return
	}
	if zone, _, _, ok := st.currentZone(j); ok && zone.Serial == c.serial {
		st.confirmed.add(j.jobKey, c.serial, now)
		st.removeJob(j)
		return
	}
	j = st.findJob(c.jobKey)
	if j != nil {
		j.status = c.soaStatus
	}
}
