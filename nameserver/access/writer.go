package access

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Writer returns the writer that the rules impose on the client's changes in a zone. If any of the
// client's rules for the zone has Rule.Own, the writer is limited to the records of Client.OwnerID;
// otherwise it is zero. The address and transport of the client do not matter, so no other rule can
// lift the limit.
func (s *Snapshot) Writer(client Client, zone record.Name) record.Writer {
	if !s.hasOwnRules || !s.anyRule(&client, zone, func(r *Rule) bool { return r.limitsIn(client, zone) }) {
		return record.Writer{}
	}
	return record.Writer{ID: client.OwnerID(), Limited: true}
}

// Limits reports whether the rule limits a client to its own records in a zone.
func (r *Rule) Limits(client Client, zone record.Name) bool {
	return (r.Zone == EveryZone || r.NamesZone(zone)) && r.limitsIn(client, zone)
}

// limitsIn is Limits for one of the rule's zones.
func (r *Rule) limitsIn(client Client, zone record.Name) bool {
	return r.Own && r.matchesPrincipal(client) && r.appliesTo(client, zone)
}

// OwnerID returns the client's identity as an owner of records; empty if it has only an address.
func (c Client) OwnerID() record.OwnerID {
	switch {
	case c.Key != "":
		return ownerID(record.OwnerKey, strings.TrimSuffix(c.Key.Lower().String(), "."))
	case c.Token != "":
		return ownerID(record.OwnerToken, c.Token)
	case c.User != "":
		return ownerID(record.OwnerUser, c.User)
	case c.Principal != "":
		return ownerID(record.OwnerPrincipal, string(c.Principal))
	}
	return ""
}

// ownerID returns a valid ID that differs for all names. Names from an identity provider can
// contain any character, so it uses percent-encoding, and shortens long names with a hash.
func ownerID(prefix, name string) record.OwnerID {
	id := []byte(prefix)
	for _, b := range []byte(name) {
		if b <= ' ' || b > '~' || b == '%' {
			id = fmt.Appendf(id, "%%%02X", b)
		} else {
			id = append(id, b)
		}
	}

	if len(id) > record.MaxOwnerID {
		// Two percent signs, which the encoding above never writes in a row, and 16 bytes of the hash in hex.
		suffix := fmt.Sprintf("%%%%%.16x", sha256.Sum256(id))
		id = append(id[:record.MaxOwnerID-len(suffix)], suffix...)
	}
	return record.OwnerID(id)
}

// Grant returns the terms that the rules set for a limited client's op on the RRset name/t of a
// zone. Like the limit itself, a lease applies regardless of the client's address, transport and
// other rules. The exception is a principal with a rule of its own for the name, which gets no lease
// from rules for its realm or pattern: a domain controller does not renew its records.
func (s *Snapshot) Grant(client Client, zone, name record.Name, t record.Type) (g record.Grant) {
	concernsName := func(r *Rule) bool { return r.coversName(client, name) || r.coversOwnPTRs(name) }
	hasTerms := func(r *Rule) bool {
		setsTerms := r.Shared || r.Expires != 0
		return setsTerms && r.limitsIn(client, zone) && concernsName(r)
	}
	hasOwnRule := client.Principal != "" && s.anyRule(&client, zone, func(r *Rule) bool {
		return r.Principal == client.Principal && concernsName(r)
	})

	for _, apex := range [...]record.Name{zone.Lower(), EveryZone} {
		for _, r := range s.rules[apex].matching(&client, hasTerms) {
			if r.Shared && !g.Shared {
				g.Shared = r.allowsClient(client, Update) && r.coversRRset(client, name, t)
			}

			if r.Expires == 0 || (hasOwnRule && r.Principal != client.Principal) {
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
