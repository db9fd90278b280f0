package access

import (
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Hosts look up wpad and isatap in their search domain to find a web proxy and an IPv6 router, and
// trust the result. A DHCP server registers whatever name its client chooses, so a rule for many names
// would let any client redirect the traffic of the others (CERT VU#598349).

// isProtectedName reports whether the first label of a name is wpad or isatap.
func isProtectedName(name record.Name) bool {
	lower := string(name.Lower())
	return strings.HasPrefix(lower, "\x04wpad") || strings.HasPrefix(lower, "\x06isatap")
}

// ProtectsName reports whether a client's DNS UPDATE must not add the RRset owner/t, whatever Allows says:
// the name is protected, and no rule for exactly that name allows the update.
func (s *Snapshot) ProtectsName(client Client, zone, owner record.Name, t record.Type) bool {
	return isProtectedName(owner) && !s.anyRule(&client, zone, func(r *Rule) bool {
		return r.Match == MatchExact && r.allowsClient(client, Update) && r.coversRRset(client, owner, t)
	})
}
