package parent

import (
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Zones reads the zones of the cluster.
type Zones interface {
	ZoneOf(name record.Name) (record.Zone, bool)
	Get(zone uint32, key []byte, t record.Type) record.Set
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte
}

// Cut is the zone cut between two zones of the cluster. The signer, the findings about zones and the
// verification of delegations all judge it here, so that they agree.
type Cut struct {
	Parent record.Zone

	zones Zones
	child record.Name
}

// LocalCut returns the cut at the apex of a zone. ok is false if the cluster does not have the parent
// zone. The Cut is valid as long as zones is.
func LocalCut(zones Zones, apex record.Name) (cut Cut, ok bool) {
	if apex == record.Root {
		return Cut{}, false
	}

	enclosing, ok := zones.ZoneOf(apex.Parent())
	if !ok {
		return Cut{}, false
	}

	// Below a delegation, the parent is a zone on other servers.
	for name := apex.Parent(); len(name) > len(enclosing.Apex); name = name.Parent() {
		if zones.Get(enclosing.ID, name.Key(), record.TypeNS) != nil {
			return Cut{}, false
		}
	}

	return Cut{Parent: enclosing, zones: zones, child: apex}, true
}

// IsDelegated reports whether the parent zone has NS records for the child zone. Resolvers find the
// child zone without them, since both have the same name servers. A signed parent zone, however, proves
// that it does not exist, so validating resolvers reject its responses (RFC 4035 section 5.2).
func (c Cut) IsDelegated() bool {
	return c.zones.Get(c.Parent.ID, c.child.Key(), record.TypeNS) != nil
}

// IsParentSigned reports whether the cluster or another server signs the parent zone.
func (c Cut) IsParentSigned() bool {
	if c.zones.ZoneSetting(c.Parent.Apex, record.ZoneDNSSEC) != nil {
		return true
	}

	keys := c.zones.Get(c.Parent.ID, c.Parent.Apex.Key(), record.TypeDNSKEY)
	return keys != nil && keys.SigCount() > 0
}

// HasDSWithoutKeys reports whether the parent zone has DS records, although the child zone neither
// publishes keys nor has signing enabled.
func (c Cut) HasDSWithoutKeys() bool {
	return len(c.unmanagedDS()) > 0 && len(c.childKeys().Data) == 0
}

// HasDSOfOtherKeys reports whether another server signs the child zone, and no DS record in the
// parent zone matches a key that signs its DNSKEY RRset.
func (c Cut) HasDSOfOtherKeys() bool {
	records := c.unmanagedDS()
	if len(records) == 0 {
		return false
	}

	keys := c.childKeys()
	signing := dnssec.SigningKeys(keys)
	matchesKey := func(ds []byte) bool { return record.IsDSOf(c.child, ds, signing...) }
	return len(keys.Data) > 0 && !slices.ContainsFunc(records, matchesKey)
}

// unmanagedDS returns the DS records that resolvers use, unless the cluster signs the child zone. In that
// case, the signer maintains them, and reports wrong ones.
func (c Cut) unmanagedDS() [][]byte {
	if c.zones.ZoneSetting(c.child, record.ZoneDNSSEC) != nil {
		return nil
	}
	if child, ok := c.zones.ZoneOf(c.child); ok && draft.IsSkipped(c.zones, child) {
		return nil
	}
	return dnssec.UsableDS(readRRset(c.zones, c.Parent, c.child, record.TypeDS).Data)
}

func (c Cut) childKeys() record.RRset {
	child, ok := c.zones.ZoneOf(c.child)
	if !ok {
		return record.RRset{}
	}
	return readRRset(c.zones, child, c.child, record.TypeDNSKEY)
}

// readRRset returns an RRset of a zone, or an empty one.
func readRRset(zones Zones, zone record.Zone, name record.Name, t record.Type) record.RRset {
	set := zones.Get(zone.ID, name.Key(), t)
	if set == nil {
		return record.RRset{}
	}
	return set.RRset(name, t)
}
