package node

import (
	"context"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cmd/eider/internal/advice"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// adviser finds questionable settings in a state. It changes nothing.
type adviser struct {
	*resources
	credentials tokens.Store // read-only, for conditions
}

func (a *adviser) adviceState(view *store.View) advice.Stored {
	return advice.Stored{View: view, Access: a.access, Secret: a.secret, ListTokens: a.credentials.List}
}

// watchWarnings is called before changes are applied. The function that it returns reports their
// warnings, if ctx collects any.
func (a *adviser) watchWarnings(ctx context.Context, to destination, changes []record.Change) func([]record.Result) {
	if operator.WarningsOf(ctx) == nil {
		return func([]record.Result) {}
	}
	rules := a.access
	if to.isDryRun {
		rules = access.NewCache(a.secret)
	}
	watched := make([]*advice.Change, len(changes))
	for i := range changes {
		if advice.Concerns(&changes[i]) {
			view := to.view()
			watched[i] = advice.Before(view, rules, &changes[i])
			view.Close()
		}
	}
	return func(results []record.Result) {
		for i := range results {
			if watched[i] == nil {
				continue
			}
			state := a.adviceState(to.view())
			state.Access = rules
			watched[i].Warn(ctx, state, results[i].Status)
			state.View.Close()
		}
	}
}

// maxUnmatchableRules is the maximum number of such rules in the status of a node.
const maxUnmatchableRules = 20

// unmatchableRules returns the access rules with a name that cannot match, and the number of further ones.
func (a *adviser) unmatchableRules() (list []monitor.UnmatchableRule, more int) {
	state := a.adviceState(a.store.View())
	defer state.View.Close()
	for _, r := range state.Rules() {
		if cause := advice.Unmatchable(state, r); cause != "" {
			list = append(list, monitor.UnmatchableRule{ID: r.ID, Cause: cause})
		}
	}
	more = max(0, len(list)-maxUnmatchableRules)
	return list[:len(list)-more], more
}
