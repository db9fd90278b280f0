package access

import (
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Grant returns the terms that the rules set for a limited client's op on the RRset name/t of a
// zone. Like the limit itself, a lease applies regardless of the client's address, transport and
// other rules. The exception is a principal with a rule of its own for the name, which gets no lease
// from rules for its realm or pattern: a domain controller does not renew its records.
func (s *Snapshot) Grant(client Client, zone, name record.Name, t record.Type) (g record.Grant) {
	hasTerms := func(r *Rule) bool {
		return (r.Shared || r.Expires != 0) && r.limitsIn(client, zone) && (r.coversName(client, name) || r.coversOwnPTRs(name))
	}
	hasOwnRule := client.Principal != "" && s.anyRule(&client, zone, func(r *Rule) bool {
		return r.Principal == client.Principal && (r.coversName(client, name) || r.coversOwnPTRs(name))
	})
	for _, apex := range [...]record.Name{zone.Lower(), EveryZone} {
		for _, r := range s.rules[apex].matching(&client, hasTerms) {
			g.Shared = g.Shared || r.Shared && r.allowsClient(client, Update) && r.coversRRset(client, name, t)
			if r.Expires == 0 || hasOwnRule && r.Principal != client.Principal {
				continue
			}
			seconds := uint32(r.Expires / time.Second)
			if len(r.Types) == 0 {
				g.Leases = append(g.Leases, record.LeaseLimit{Seconds: seconds})
			}
			for _, t := range r.Types {
				g.Leases = append(g.Leases, record.LeaseLimit{Type: t, Seconds: seconds})
			}
		}
	}
	return g
}

// AllowsName reports whether a client may update records of any type at a name.
func (s *Snapshot) AllowsName(client Client, zone, name record.Name) bool {
	return s.anyRule(&client, zone, func(r *Rule) bool { return r.allowsClient(client, Update) && r.coversName(client, name) })
}
