package advice

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/gss"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Stored is the State in a view of a node.
type Stored struct {
	View   *store.View
	Access *access.Cache // must not be shared between the cluster and a dry run
	Secret *access.Secret
	// ListTokens returns the tokens of the cluster.
	ListTokens func() ([]tokens.Token, error)
	Proxies    Proxies
}

// Rules implements State.
func (s Stored) Rules() []*access.Rule { return s.Access.At(s.View).Rules() }

// Tokens implements State.
func (s Stored) Tokens() []tokens.Token {
	list, _ := s.ListTokens() // see State
	return list
}

// OwnedRecords implements State.
func (s Stored) OwnedRecords(id record.OwnerID) int { return operator.CountOwned(s.View, id) }

// HasKey implements State.
func (s Stored) HasKey(name record.Name) bool { return access.HasKey(s.View, name) }

// HasRealm implements State.
func (s Stored) HasRealm(realm string) bool { return hasRealm(gss.Keytabs(s.View, s.Secret), realm) }

func hasRealm(entries []gss.KeytabEntry, realm string) bool {
	return slices.ContainsFunc(entries, func(e gss.KeytabEntry) bool { return access.Principal(e.Principal).Realm() == realm })
}

// Level implements State.
func (s Stored) Level() uint16 { return operator.FeatureLevel(s.View) }

// HasZone implements State.
func (s Stored) HasZone(apex record.Name) bool {
	_, ok := s.View.FindZone(apex)
	return ok
}

// HasRecords implements State.
func (s Stored) HasRecords(name record.Name) bool {
	if zone, ok := s.View.ZoneOf(name); ok {
		for set := range s.View.RRsets(zone.ID, name) {
			return set.Owner.In(name)
		}
	}
	return false
}

// NotifyTargets implements State.
func (s Stored) NotifyTargets(apex record.Name) []notify.Target {
	setting, _ := notify.Decode(s.View.ZoneSetting(apex, record.ZoneNotify)) // see State
	return setting.Targets
}

// DelegationProblems implements State.
func (s Stored) DelegationProblems(apex record.Name) (list []problem) {
	found, _ := diagnose.Examine(s.View, apex, diagnose.InSetup, time.Time{})
	for _, f := range found {
		if f.Code != "records_hidden" { // Change.Warn reports it as a warning
			list = append(list, problem{topic{f.Code, f.Zone}, f.String()})
		}
	}
	return list
}
