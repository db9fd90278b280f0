package access

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Writer returns the writer that the rules impose on the client's changes in a zone. If any of the
// client's rules for the zone has Own, the writer is limited to the records of Client.OwnerID;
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
	case c.Person != "":
		return ownerID(record.OwnerUser, c.Person)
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
		suffix := fmt.Sprintf("%%%%%.16x", sha256.Sum256(id))
		id = append(id[:record.MaxOwnerID-len(suffix)], suffix...)
	}
	return record.OwnerID(id)
}
