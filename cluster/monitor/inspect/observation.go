package inspect

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// dsBySeverity lists the values of parent.Observation.DS, best first.
var dsBySeverity = []string{parent.DSMatches, parent.DSMissing, parent.DSWrong}

// conclude follows the delegations, and adds their destination to the first check, that of the NS
// records. It then passes the worst result of the responding servers to Verified.
func (in *Inspector) conclude(ctx context.Context, c *ChildZone, checks []DelegationCheck, delegations []parent.Delegation) {
	found := in.findDestination(ctx, c, delegations)
	found.amend(c.apex, &checks[0])
	if in.Verified == nil {
		return
	}

	withoutDS := slices.DeleteFunc(slices.Clone(checks), func(check DelegationCheck) bool { return check.Subject == "ds" })
	seen := parent.Observation{Delegation: worst(withoutDS).Status, Servers: c.serversDigest(), Leads: found.leads, Keys: found.keys}
	if found.isUnconfirmed() && seen.Delegation == StatusWarning {
		seen.Delegation = ""
	}
	for _, d := range delegations {
		if result, tag := c.classifyDS(d.DS); d.Err == nil && slices.Index(dsBySeverity, result) > slices.Index(dsBySeverity, seen.DS) {
			seen.DS = result
			seen.KeyTag = tag
		}
	}
	seen.IsWrong = seen.Delegation == StatusError || slices.ContainsFunc(delegations, c.isMisled)
	seen.SetMatchingDS(c.apex, c.signingKeys, delegations)
	in.Verified(ctx, c.apex, seen)
}

// isMisled reports whether a server of the parent zone has a name server or a glue address that the zone lacks.
// The reverse does no harm: resolvers learn the others from the zone.
func (c *ChildZone) isMisled(d parent.Delegation) bool {
	if d.Err != nil {
		return false
	}

	for name, glue := range d.NS {
		addrs, isListed := c.servers[name]
		if !isListed {
			return true
		}

		// Only the name servers within the zone have addresses.
		if len(addrs) > 0 && len(difference(addressTexts(glue), addressTexts(addrs))) > 0 {
			return true
		}
	}
	return false
}

func (c *ChildZone) classifyDS(records [][]byte) (result string, keyTag uint16) {
	records = dnssec.UsableDS(records)
	if i := slices.IndexFunc(records, func(ds []byte) bool { return record.IsDSOf(c.apex, ds, c.signingKeys...) }); i >= 0 {
		return parent.DSMatches, binary.BigEndian.Uint16(records[i])
	}
	if len(records) == 0 || slices.ContainsFunc(records, func(ds []byte) bool { return record.IsDSOf(c.apex, ds, c.otherKeys...) }) {
		return parent.DSMissing, 0
	}
	return parent.DSWrong, 0
}

func (c *ChildZone) serversDigest() string {
	digest := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(c.servers)) {
		fmt.Fprintln(digest, name, addressTexts(c.servers[name]))
	}
	return hex.EncodeToString(digest.Sum(nil)[:8])
}

// LastObservation returns the stored result of verifying the delegation of a zone. Delegation is empty
// if the name servers have changed since, and DS if the matching key no longer signs.
func LastObservation(view store.Reader, z record.Zone) parent.Observation {
	seen := parent.DecodeObservation(view.ZoneSetting(z.Apex, record.ZoneDelegation))
	if seen.Checked.IsZero() {
		return seen
	}
	c := ReadChildZone(view, z)
	if seen.Servers != c.serversDigest() {
		seen.Delegation = ""
	}
	isSigning := slices.ContainsFunc(c.signingKeys, func(key []byte) bool { return dnssec.KeyTag(key) == seen.KeyTag })
	if seen.DS == parent.DSMatches && !isSigning {
		seen.DS = ""
	}
	return seen
}
