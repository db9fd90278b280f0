package advice

import (
	"fmt"
	"strings"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A rule can stop working without a change of its own: after an upgrade, a restore, or a change of its
// zone. No command warns of that, so health finds such rules in the stored state.

// BrokenRule is an access rule that cannot work in a state.
type BrokenRule struct {
	ID    int
	Cause string
	Next  string // how to make it work; empty: add it again with the right name
}

// BrokenRules returns the first cause for each rule that cannot work.
func BrokenRules(s State) (list []BrokenRule) {
	rules := s.Rules()
	if len(rules) == 0 {
		return nil
	}

	known := newRuleTargets(s)
	for _, r := range rules {
		if cause := Unmatchable(s, r); cause != "" {
			list = append(list, BrokenRule{ID: r.ID, Cause: cause})
		} else if broken, ok := known.findMissing(r); ok {
			list = append(list, broken)
		} else if broken, ok := findRefusedUpdates(s, r); ok {
			list = append(list, broken)
		}
	}
	return list
}

// ruleTargets has the views and credentials of a state by name, so that each of many rules costs only a lookup.
type ruleTargets struct {
	keys                 *access.Snapshot
	keytabs              []gss.KeytabEntry
	views, tokens, users map[string]bool
}

func newRuleTargets(s State) ruleTargets {
	t := ruleTargets{
		keys: s.Access.At(s.View), keytabs: gss.Keytabs(s.View, s.Secret),
		views: map[string]bool{}, tokens: map[string]bool{}, users: map[string]bool{},
	}
	for _, view := range s.View.ClientViews() {
		t.views[view.Name] = true
	}

	// Both lists fail only without a view.
	credentials := &tokens.Store{View: func() tokens.Reader { return borrowedView{s.View} }}
	allTokens, _ := credentials.List()
	for _, token := range allTokens {
		t.tokens[token.Name] = true
	}
	allUsers, _ := tokens.NewUserStore(credentials).List()
	for _, user := range allUsers {
		t.users[user.Name] = true
	}
	return t
}

// findMissing reports a rule that names a view or credential that does not exist.
func (t ruleTargets) findMissing(r *access.Rule) (broken BrokenRule, ok bool) {
	missing := func(kind string, name any, next string) (BrokenRule, bool) {
		return BrokenRule{r.ID, fmt.Sprintf("rule %d names the %s %v, which does not exist", r.ID, kind, name), next}, true
	}

	// A new credential does not get the rules of an earlier one with its name.
	const addAgain = "if you need it, remove it, and add both again"
	key, isUndecryptable := t.keys.Key(r.Key)
	isLocalUser := r.User != "" && !strings.HasPrefix(r.User, tokens.SSOPrefix)

	switch {
	case r.View != "" && !t.views[r.View]:
		broken, ok = missing("view", r.View,
			fmt.Sprintf("if you need it, create the view with `%s`", suggest.Command("eider view set %v PREFIX", r.View)))
		broken.Cause += ", so it " + withoutView(r)
		return broken, ok
	case r.Key != "" && key == nil && !isUndecryptable:
		return missing("key", r.Key, addAgain)
	case r.Token != "" && r.Token != access.AnyToken && !t.tokens[r.Token]:
		return missing("token", r.Token, addAgain)
	case isLocalUser && !t.users[r.User]:
		return missing("user", r.User, addAgain)
	case r.UsesKerberos() && !hasRealm(t.keytabs, r.KerberosRealm()):
		cause := fmt.Sprintf("rule %d names the realm %s, which no keytab has", r.ID, r.KerberosRealm())
		return BrokenRule{r.ID, cause, "if you need it, add the keys of the realm with `eider keytab import FILE`"}, true
	}
	return BrokenRule{}, false
}

// findRefusedUpdates reports a rule for updates of zones that accept changes only from their signer.
func findRefusedUpdates(s State, r *access.Rule) (broken BrokenRule, ok bool) {
	// With such a rule, the signer itself may upload its versions.
	mayLoadZone := r.OverHTTP() && r.Match == access.MatchAny && len(r.Types) == 0 && !r.Own
	if r.Allow&access.Update == 0 || mayLoadZone {
		return BrokenRule{}, false
	}

	var zones []string
	for _, apex := range r.Apexes() {
		if zone, exists := s.View.FindZone(apex); exists && validation.RefusesEdits(s.View, zone) {
			zones = append(zones, apex.String())
		}
	}
	if len(zones) == 0 {
		return BrokenRule{}, false
	}

	return BrokenRule{
		ID:    r.ID,
		Cause: fmt.Sprintf("rule %d allows updates of %s, which another server has signed, so they are refused", r.ID, listSome(zones)),
		Next: "if you need it, let the cluster sign the zone: " +
			"see dnssec-validation.md#changes-of-a-zone-that-another-server-has-signed",
	}, true
}
