package access

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Grant returns the terms that the rules set for a limited client's op on the RRset name/t of a
// zone. Like the limit itself, a lease applies regardless of the client's address, transport and
// other rules.
func (s *Snapshot) Grant(client Client, zone, name record.Name, t record.Type) (g record.Grant) {
	for _, rules := range [...][]Rule{s.rules[zone.Lower()], s.rules[EveryZone]} {
		for i := range rules {
			r := &rules[i]
			g.Shared = g.Shared || r.Shared && r.allowsClient(client, Update) && r.coversRRset(client, name, t)
			if r.Expires == 0 || !r.Limits(client, zone) || !r.coversName(client, name) {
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
	allows := func(r Rule) bool { return r.allowsClient(client, Update) && r.coversName(client, name) }
	return slices.ContainsFunc(s.rules[zone.Lower()], allows) || slices.ContainsFunc(s.rules[EveryZone], allows)
}
