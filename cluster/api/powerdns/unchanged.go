package powerdns

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Clients read a zone, edit one member, and send the whole object back. That object lacks much of what
// Eider stores: the key of each primary, the group in a catalog, or that a PTR record is automatic. So a
// member that equals what GET returns is not written.

// withoutUnchangedSettings returns a copy of a request without such settings.
func (b *zoneBody) withoutUnchangedSettings(state store.Reader, z record.Zone) *zoneBody {
	shown := newZoneInfo(state, z)
	rest := *b

	// The kind and the masters are checked against each other.
	keepsKind := b.Kind == nil || strings.EqualFold(*b.Kind, shown.Kind)
	keepsMasters := b.Masters == nil || slices.Equal(*b.Masters, shown.Masters)
	if keepsKind && keepsMasters {
		rest.Kind = nil
		rest.Masters = nil
	}

	if b.SecondaryKeys != nil && slices.EqualFunc(*b.SecondaryKeys, primaryKeyIDs(state, z.Apex), isSameName) {
		rest.SecondaryKeys = nil
	}
	if b.Catalog != nil && isSameName(*b.Catalog, shown.Catalog) {
		rest.Catalog = nil
	}
	if b.SOAEditAPI != nil && *b.SOAEditAPI == soaEditAPI(state, z.Apex) {
		rest.SOAEditAPI = nil
	}
	return &rest
}

func isSameName(a, b string) bool {
	return strings.EqualFold(strings.TrimSuffix(a, "."), strings.TrimSuffix(b, "."))
}

// unchangedRRsets returns the RRsets of a zone that a request contains once, and as GET returns them.
func unchangedRRsets(state store.Reader, z record.Zone, sets []rrset) map[rrsetKey]bool {
	sent := map[rrsetKey][]rrset{}
	for _, set := range sets {
		set.ChangeType = "REPLACE"
		if op, _, err := parseTarget(z.Apex, &set); err == nil { // contentOps reports the error
			key := rrsetKey{op.Name.Lower(), op.Type}
			sent[key] = append(sent[key], set)
		}
	}

	unchanged := map[rrsetKey]bool{}
	for set := range annotatedRRsets(state, z, "") {
		key := rrsetKey{set.Name.Lower(), set.Type}
		if len(sent[key]) != 1 {
			continue
		}

		wanted := sent[key][0]
		shown := formatRRset(&set.RRset, &set.annotation, true)
		unchanged[key] = wanted.TTL == shown.TTL &&
			slices.Equal(wanted.Records, shown.Records) && slices.Equal(wanted.Comments, shown.Comments)
	}
	return unchanged
}
