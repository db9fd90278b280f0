package surroundings_test

import (
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// followCDS acts as a registry that scans for CDS records (RFC 7344, RFC 8078). It does not replace
// DS records that match no key of the zone: only the operator can have that done.
func (w *world) followCDS() {
	for _, apex := range delegatedZones {
		if !w.zones[apex].isSigned() || w.zones[apex].isClosed {
			continue
		}

		requested := w.askNode(apex, dns.TypeCDS).data
		published := publishedDS(apex)
		if len(requested) == 0 || slices.Equal(requested, published) {
			continue
		}
		if len(published) == 0 || w.hasKeyFor(apex, published) {
			w.publishDS(apex, requested)
		}
	}
}

// hasKeyFor reports whether the cluster serves the key of one of the DS records.
func (w *world) hasKeyFor(apex string, records []string) bool {
	return slices.ContainsFunc(w.askNode(apex, dns.TypeDNSKEY).records, func(rr dns.RR) bool {
		return slices.Contains(records, rdata(rr.(*dns.DNSKEY).ToDS(dns.SHA256)))
	})
}

func publishedDS(apex string) []string { return ask(parentAddress, apex, dns.TypeDS).data }

// publishDS replaces the DS records of a zone in the parent zone.
func (w *world) publishDS(apex string, records []string) {
	commands := []string{"update delete " + apex + " DS"}
	for _, data := range records {
		if isDeletion := strings.HasPrefix(data, "0 0 0 "); !isDeletion {
			commands = append(commands, "update add "+apex+" 1 DS "+data)
		}
	}
	w.update(parentAddress, "test", commands...)
}

// withdrawDS removes the DS records of the zones that are gone. The manual asks for that before a
// zone is deleted, and, with alsoUnsigned, for zones whose keys were lost with a cluster.
func (w *world) withdrawDS(alsoUnsigned bool) {
	for _, apex := range delegatedZones {
		isObsolete := !w.hasZone(apex) || (alsoUnsigned && !w.zones[apex].isSigned())
		if isObsolete && len(publishedDS(apex)) > 0 {
			w.publishDS(apex, nil)
		}
	}
}
