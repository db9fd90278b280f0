package view

import (
	"iter"
	"net/netip"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/record"
)

// Gone is the former name of CachedTTLs.
//
// Deprecated: Use CachedTTLs.
func (v *View) Gone(apex record.Name, since, now int64) CachedTTLs {
	return v.CachedTTLs(apex, since, now)
}

// Makers is the former name of AddressSources.
//
// Deprecated: Use AddressSources.
func (v *View) Makers() iter.Seq[AddressSource] { return v.AddressSources() }

// MakersOf is the former name of AddressSourcesOf.
//
// Deprecated: Use AddressSourcesOf.
func (v *View) MakersOf(zone record.Zone) iter.Seq[AddressSource] { return v.AddressSourcesOf(zone) }

// MakersAt is the former name of AddressSourcesAt.
//
// Deprecated: Use AddressSourcesAt.
func (v *View) MakersAt(zone record.Zone, owner record.Name) iter.Seq[AddressSource] {
	return v.AddressSourcesAt(zone, owner)
}

// Made is the former name of HasCurrentAddresses.
//
// Deprecated: Use HasCurrentAddresses.
func (v *View) Made(src *AddressSource) bool { return v.HasCurrentAddresses(src) }

// Unmade is the former name of OutdatedSources.
//
// Deprecated: Use OutdatedSources.
func (v *View) Unmade() iter.Seq[AddressSource] { return v.OutdatedSources() }

// Answered is the former name of ServedAddresses.
//
// Deprecated: Use ServedAddresses.
func (v *View) Answered(p *record.Pool) []netip.Addr { return v.ServedAddresses(p) }

// Try is the former name of PreviewChange.
//
// Deprecated: Use PreviewChange.
func (v *View) Try(c record.Change, now int64) (apply.Previewed, error) {
	return v.PreviewChange(c, now)
}

// Rehearse is the former name of Preview.
//
// Deprecated: Use Preview.
func (v *View) Rehearse(now int64) (*apply.Preview, error) { return v.Preview(now) }

// SameMakers is the former name of SameAddressSources.
//
// Deprecated: Use SameAddressSources.
func (v *View) SameMakers(other *View) bool { return v.SameAddressSources(other) }

// Mark is the former name of ZonesOnly.
//
// Deprecated: Use ZonesOnly.
func (v *View) Mark() *View { return v.ZonesOnly() }
