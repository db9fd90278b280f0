package access

import (
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Hosts look up wpad and isatap in their search domain to find a web proxy and an IPv6 router, and
// trust the result. A DHCP server registers whatever name its client chooses, so a rule for many names
// would let any client redirect the traffic of the others (CERT VU#598349).

// typeDHCID is the record with which a DHCP server marks the name of a client (RFC 4701).
const typeDHCID record.Type = 49

// IsProtectedName reports whether the first label of a name is wpad or isatap, or whether a DHCP client
// claims the wildcard that would answer for both. Other programs need wildcards.
func IsProtectedName(name record.Name, t record.Type) bool {
	lower := string(name.Lower())
	return strings.HasPrefix(lower, "\x04wpad") || strings.HasPrefix(lower, "\x06isatap") || (name.Wildcard() && t == typeDHCID)
}

// ProtectsName reports whether a client's DNS UPDATE must not add the RRset owner/t, whatever Allows says:
// the name is protected, and no rule for exactly that name allows the update.
func (s *Snapshot) ProtectsName(client Client, zone, owner record.Name, t record.Type) bool {
	return IsProtectedName(owner, t) && !s.anyRule(&client, zone, func(r *Rule) bool {
		return r.Match == MatchExact && r.allowsClient(client, Update) && r.coversRRset(client, owner, t)
	})
}
