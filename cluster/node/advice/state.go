package advice

import (
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/hazard"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// State is the state of a cluster after a change. A method that cannot read it returns the result
// that causes no warning.
type State struct {
	View   *store.View
	Access *access.Cache // must not be shared between the cluster and a dry run
	Secret *access.Secret
	// ListTokens returns the tokens of the cluster.
	ListTokens func() ([]tokens.Token, error)
	Proxies    Proxies
	IsNode     func(netip.AddrPort) bool // see hazard.Side

	ignoredRules []ruleChange // see without
}

// without returns the state without the access rules that a change has written.
func (s State) without(written []ruleChange) State {
	s.ignoredRules = written
	return s
}

// Rules returns the access rules.
func (s State) Rules() []*access.Rule { return s.withoutIgnored(s.Access.At(s.View).Rules()) }

// rulesSharingZone returns the access rules that have a zone in common with r.
func (s State) rulesSharingZone(r *access.Rule) []*access.Rule {
	return s.withoutIgnored(s.Access.At(s.View).RulesSharingZone(r))
}

// rulesOfZone returns the access rules that name a zone, or are for every zone.
func (s State) rulesOfZone(apex record.Name) []*access.Rule {
	return s.rulesSharingZone(&access.Rule{Zone: apex})
}

func (s State) withoutIgnored(rules []*access.Rule) []*access.Rule {
	if len(s.ignoredRules) == 0 {
		return rules
	}
	return slices.DeleteFunc(slices.Clone(rules), func(r *access.Rule) bool {
		return slices.ContainsFunc(s.ignoredRules, func(c ruleChange) bool { return c.is != nil && c.is.ID == r.ID })
	})
}

// side returns the state in the form that knows the secondaries of each zone.
func (s State) side() *hazard.Side {
	return &hazard.Side{State: s.View, Rules: s.Access.At(s.View), IsNode: s.IsNode}
}

func (s State) tokens() []tokens.Token {
	list, _ := s.ListTokens() // see State
	return list
}

func (s State) hasKey(name record.Name) bool { return access.HasKey(s.View, name) }

func (s State) hasRealm(realm string) bool { return hasRealm(gss.Keytabs(s.View, s.Secret), realm) }

func hasRealm(entries []gss.KeytabEntry, realm string) bool {
	return slices.ContainsFunc(entries, func(e gss.KeytabEntry) bool { return access.Principal(e.Principal).Realm() == realm })
}

func (s State) hasZone(apex record.Name) bool {
	_, ok := s.View.FindZone(apex)
	return ok
}

func (s State) hasRecords(name record.Name) bool {
	if zone, ok := s.View.ZoneOf(name); ok {
		for set := range s.View.RRsets(zone.ID, name) {
			return set.Name.In(name)
		}
	}
	return false
}

func (s State) notifyTargets(apex record.Name) []notify.Target {
	setting, _ := notify.Decode(s.View.ZoneSetting(apex, record.ZoneNotify)) // see State
	return setting.Targets
}

func (s State) delegationProblems(apex record.Name) (list []problem) {
	found, _ := diagnose.Examine(s.View, apex, diagnose.InSetup, time.Time{})
	for _, f := range found {
		if f.Code != "records_hidden" { // Change.Warn reports it as a warning
			list = append(list, problem{topic{f.Code, f.Zone}, f.String()})
		}
	}
	return list
}
