package access

import (
	"errors"

	"github.com/eider-dns/eider/store/record"
)

func (r *Rule) checkNarrow() error {
	if r.Narrow && (r.Token == "" || r.Match != MatchExact && r.Match != MatchSelf) {
		return errors.New("--narrow needs a rule for a token and a single name; for example --token home --name home.example.com")
	}
	return nil
}

// NarrowNames returns the only names of a zone that a client may read. It returns none unless all rules
// that apply to the client there have Narrow: each other rule lets it read the zone.
func (s *Snapshot) NarrowNames(client Client, zone record.Name) (names []record.Name) {
	readsZone := client.Token == "" || s.anyRule(&client, zone, func(r *Rule) bool {
		if !r.allowsClient(client, Update) || !r.appliesTo(client, zone) {
			return false
		}
		if r.Match == MatchSelf {
			names = append(names, TokenHost(client.Token))
		} else {
			names = append(names, r.Owner)
		}
		return !r.Narrow
	})
	if readsZone {
		return nil
	}
	return names
}

// IsNarrow reports whether a token has no rule without Narrow, in any zone and from any address.
func (s *Snapshot) IsNarrow(token string) bool {
	return token != "" && !s.all.any(&Client{Token: token}, func(r *Rule) bool { return r.NamesToken(token) && !r.Narrow })
}
