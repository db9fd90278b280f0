package node

import (
	"errors"
	"fmt"
	"time"

	"github.com/eider-dns/eider/cluster/config"
)

// readiness returns an error if this node should not receive queries: it has not started, has no
// data, or is known to have outdated data. It ignores the quorum and the state of the disk:
// otherwise a single cause could take all nodes out of service. but contains warnings.
func (sr *statusReporter) readiness() (but []string, err error) {
	switch {
	case sr.answeringSince.Load() == nil:
		return nil, errors.New("not answering queries yet")
	case sr.store.Applied() == 0:
		return nil, errors.New("no data yet: this node has not received anything from the cluster")
	case !sr.proposer.isServing():
		return nil, errors.New("no complete data yet: this node is catching up")
	}
	st := sr.status()
	stale := sr.activeConfig().node.Stale
	since := time.Duration(st.Staleness * float64(time.Second))
	refuses := stale.Answer == config.StaleServfail && stale.Limit > 0 && since >= stale.Limit // otherwise it still answers for some zones
	since = since.Round(time.Second)
	switch {
	case st.LeftBehind > 0, st.IsReplaced:
		return nil, errors.New(st.Error)
	case st.Stale && refuses:
		return nil, fmt.Errorf("stale: not known to be up to date for %v, which exceeds stale_limit; queries return SERVFAIL", since)
	case st.Stale:
		but = append(but, fmt.Sprintf("stale: not known to be up to date for %v, which exceeds stale_limit", since))
	}
	if st.Witness {
		but = append(but, "this node is a witness and answers no queries")
	}
	if st.Diverged > 0 {
		but = append(but, fmt.Sprintf("diverged: its content differs from that of other nodes, first detected at index %d", st.Diverged))
	}
	if st.Error != "" {
		but = append(but, st.Error)
	}
	for _, f := range st.ZoneFaults {
		but = append(but, f.Text)
	}
	return append(but, st.Troubles...), nil
}
