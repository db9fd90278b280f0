package signer

import (
	"errors"
	"fmt"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// checkDeletions refuses to delete zones for which resolvers may have a DS. They would reject all
// unsigned responses for these names, from any server, until the DS is removed and has expired.
func (s *entrySigner) checkDeletions(deleted []store.DeletedZone, now int64) error {
	for i := range deleted {
		if reason := s.reasonToKeep(&deleted[i], now); reason != "" {
			return refusalf("%s; use `%s` to delete it anyway", reason, suggest.Command("eider zone delete --force %v", deleted[i].Apex))
		}
	}
	return nil
}

// reasonToKeep returns why a zone must not be deleted now, or "".
func (s *entrySigner) reasonToKeep(z *store.DeletedZone, now int64) string {
	policy, err := DecodePolicy(z.DNSSEC)
	var state State
	if err == nil {
		state, err = decodeState(z.Signing)
	}
	if errors.Is(err, errNoKeys) {
		return ""
	}
	if err != nil {
		return fmt.Sprintf("cannot determine whether the parent zone of %v has a DS for it: %v", z.Apex, err)
	}

	view := s.options.View()
	defer view.Close()
	cfg := pendingConfig(z.Apex, policy, state, func(n record.ZoneSetting) []byte { return view.ZoneSetting(z.Apex, n) })

	advice := fmt.Sprintf("follow `%s`", suggest.Command("eider dnssec status %v", z.Apex))
	if !policy.Off {
		advice = fmt.Sprintf("run `%s` first, then %s", suggest.Command("eider zone set %v dnssec=off", z.Apex), advice)
	}

	switch outlook := cfg.judgeDS(view, s.clock.timeFacts(policy, now/1e9)); {
	case outlook.exists:
		return fmt.Sprintf("the parent zone of %v has a DS, so resolvers would reject unsigned responses for its names: %s", z.Apex, advice)
	case outlook.isUnchecked:
		return fmt.Sprintf("the parent of %v may have a DS by now, since the zone has published CDS records, "+
			"and resolvers would reject unsigned responses for its names: %s", z.Apex, advice)
	case outlook.cachedUntil != 0:
		return fmt.Sprintf("resolvers may have the DS of %v cached until %s, and would reject unsigned responses for its names",
			z.Apex, formatTime(time.Unix(outlook.cachedUntil, 0)))
	}
	return ""
}
