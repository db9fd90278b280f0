package node

import (
	"context"
	"net/netip"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/advice"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// adviser finds questionable settings in a state. It changes nothing.
type adviser struct {
	secret       *access.Secret
	access       *access.Cache
	store        *store.Store
	activeConfig func() *activeConfig
	isNode       func(netip.AddrPort) bool // see hazard.Side

	credentials tokens.Store // only used to read tokens and revocations
}

func (a *adviser) adviceState(view *store.View) advice.State {
	return advice.State{
		View: view, Access: a.access, Secret: a.secret, ListTokens: a.credentials.List, Proxies: a.proxiesIn(view), IsNode: a.isNode,
	}
}

// proxiesIn returns the proxies of this node under the settings in a view, which may not be active yet.
func (a *adviser) proxiesIn(view *store.View) advice.Proxies {
	own := &a.activeConfig().in(view).node
	return advice.Proxies{DNS: own.ProxyFrom, HTTP: own.HTTPProxyFrom}
}

// watchWarnings is called before changes are applied. The function that it returns reports their
// warnings, if ctx collects any.
func (a *adviser) watchWarnings(ctx context.Context, to destination, changes []record.Change) func([]record.Result) {
	if operator.WarningsOf(ctx) == nil {
		return func([]record.Result) {}
	}

	watched := make([]*advice.Change, len(changes)) // nil for a change that needs no advice
	for i := range changes {
		if !advice.Concerns(&changes[i]) {
			continue
		}

		state := a.adviceState(to.view())
		state.Access = to.rules
		watched[i] = advice.Before(state, &changes[i])
		state.View.Close()
	}

	return func(results []record.Result) {
		for i := range results {
			if watched[i] == nil {
				continue
			}

			state := a.adviceState(to.view())
			state.Access = to.rules
			watched[i].Warn(ctx, state, results[i].Status)
			state.View.Close()
		}
	}
}

// maxListedRules is the maximum number of rules that [adviser.proxyRules] lists in the status of a
// node.
const maxListedRules = 20

// unmatchableRules returns the access rules that cannot work.
func (a *adviser) unmatchableRules() (list []monitor.UnmatchableRule) {
	state := a.adviceState(a.store.View())
	defer state.View.Close()

	for _, r := range advice.BrokenRules(state) {
		list = append(list, monitor.UnmatchableRule(r))
	}
	return list
}

// proxyRules returns the numbers of the first access rules that match all clients of a reverse proxy.
func (a *adviser) proxyRules() (ids []int) {
	// Without external_url and http_plaintext, proxy_from probably lists only proxies for DNS.
	active := a.activeConfig()
	if active.node.ExternalURL == "" && !active.config.HTTPPlaintext {
		return nil
	}

	state := a.adviceState(a.store.View())
	defer state.View.Close()
	for _, r := range state.Rules() {
		if len(ids) < maxListedRules && state.Proxies.MatchedBy(r) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}
