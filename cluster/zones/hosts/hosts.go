// Package hosts identifies the records that DHCP servers have registered. A file, an earlier version or a backup
// of a zone must neither remove these, nor bring them back: another client may have their address by now.
//
// A host is the A, AAAA, PTR and marker records at a name below the apex that a rule for updates covers, and that
// has a marker. Each view is judged alone, and so are the records outside all views. A covered PTR record that
// points to a host is one, too, since ISC dhcpd writes no marker into reverse zones.
//
// Records of views cannot have an owner, so those without a marker have a further rule: see Zone.CoversInView.
package hosts

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// Zone identifies the hosts in one version of a zone. Finder returns it.
type Zone struct {
	Apex   record.Name
	Scopes access.UpdateScopes

	// IsHostName reports whether the target of a PTR record is the name of a host.
	IsHostName func(record.Name) bool
}

// MayHaveHosts reports whether the zone has a rule for updates. Otherwise, its records need not be read.
func (z Zone) MayHaveHosts() bool { return len(z.Scopes) > 0 }

// Host is a name with the records of its hosts.
type Host struct {
	Name    record.Name
	Records Records
}

// All returns the hosts among the stored RRsets of a version of the zone, in which those of a name are adjacent.
// It takes automatic PTR records for hosts, too, so the caller omits generated records.
func (z Zone) All(sets iter.Seq[record.RRset]) iter.Seq[Host] {
	return func(yield func(Host) bool) {
		if !z.MayHaveHosts() {
			return
		}

		var name record.Name
		var records Records
		yieldName := func() bool {
			found := z.At(name, records)
			return len(found) == 0 || yield(Host{name, found})
		}

		for set := range sets {
			if !set.Name.Equal(name) {
				if !yieldName() {
					return
				}
				name = set.Name
				records = records[:0]
			}
			records = records.With(set)
		}
		yieldName()
	}
}

// At returns the hosts among all records of a name.
func (z Zone) At(name record.Name, records Records) (found Records) {
	if name.Equal(z.Apex) {
		return nil
	}

	markedViews := z.markedViews(name, records)
	for _, r := range records {
		isMarked := isHostData(r) && slices.Contains(markedViews, r.View)
		if isMarked || z.pointsToHost(name, r) {
			found = append(found, r)
		}
	}
	return found
}

// markedViews returns the views in which a name has a marker, and is covered. "" means the records outside all views.
func (z Zone) markedViews(name record.Name, records Records) (views []string) {
	for _, r := range records {
		if !IsMarker(r) {
			continue
		}

		// A rule for other types, such as that of an ACME client, cannot have written any part of a host.
		types := []record.Type{r.Type, record.TypeA, record.TypeAAAA, record.TypePTR}
		if slices.ContainsFunc(types, func(t record.Type) bool { return z.Scopes.Covers(name, r.View, t) }) {
			views = append(views, r.View)
		}
	}
	return views
}

// IsMarked reports whether the records of a name make it the name of a host, to which PTR records may point.
func (z Zone) IsMarked(name record.Name, records Records) bool {
	return !name.Equal(z.Apex) && len(z.markedViews(name, records)) > 0
}

// CoversPTR reports whether a record is a PTR record that an update can write. Its target decides whether it is a host.
func (z Zone) CoversPTR(name record.Name, r record.InView) bool {
	return r.Type == record.TypePTR && z.Scopes.Covers(name, r.View, r.Type)
}

func (z Zone) pointsToHost(name record.Name, r record.InView) bool {
	return z.CoversPTR(name, r) && z.IsHostName(record.Name(r.RData))
}

// CoversInView reports whether an update can write an RRset of a view. Its records count as hosts even without a
// marker, if the file or the earlier version that replaces the zone has no record at their name.
func (z Zone) CoversInView(name record.Name, view string, t record.Type) bool {
	if view == "" || t == record.Nothing || t.IsAddressSource() { // no update writes these types, whatever its rule allows
		return false
	}
	return z.Scopes.Covers(name, view, t)
}

// dhcpdMarker matches the data of the TXT record that ISC dhcpd writes with `ddns-update-style interim`: one
// string of 34 bytes, with the kind of the client's identifier and its MD5 digest.
var dhcpdMarker = lazy.Regexp(`^\x22(00|02|31)[0-9a-fA-F]{32}$`)

// IsMarker reports whether a record identifies a DHCP client: a DHCID record (RFC 4701), or the TXT record of ISC dhcpd.
func IsMarker(r record.InView) bool {
	return r.Type == record.TypeDHCID || (r.Type == record.TypeTXT && dhcpdMarker().Match(r.RData))
}

// isHostData reports whether a record belongs to the host if its name has a marker.
func isHostData(r record.InView) bool {
	return r.Type.Address() || r.Type == record.TypePTR || IsMarker(r)
}
