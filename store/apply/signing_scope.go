package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// DeletedZone is a signed zone that a change would delete.
type DeletedZone struct {
	Apex            record.Name
	DNSSEC, Signing []byte // the values of these settings
}

// maxEntrySignatures is the estimated number of signatures after which an entry accepts no further
// changes. They take about 10 ms of one processor. A change that needs more gets an entry of its
// own.
const maxEntrySignatures = 500

// signingScope collects the work that the changes of a previewed entry cause for the signer, so that
// PreviewEntry can end the entry before that work takes too long.
type signingScope struct {
	zones              map[string]*touchedZone // by apex key
	signedChanged      []signedZoneChange      // zones to sign
	changeCount        int                     // number of previewed changes
	signatures         int                     // estimated number of signatures
	previousSignatures int                     // the same without the last change
	split              int                     // PreviewedEntry.Split
	deleted            []DeletedZone
}

// delete records the deletion of a signed zone, with its settings record.ZoneDNSSEC and
// record.ZoneSigning.
func (s *signingScope) delete(apex record.Name, dnssec, signing []byte) {
	s.deleted = append(s.deleted, DeletedZone{apex, bytes.Clone(dnssec), bytes.Clone(signing)})
}

// touchedZone is the part of a signingScope for one zone.
type touchedZone struct {
	first          int                 // index of the first change
	signingStarted bool                // it may have other keys now
	replaced       bool                // its content was replaced or deleted, or its signing started
	counted        map[string]struct{} // keys of RRsets without key space and id
	names          map[string]bool     // keys of their names
}

// startChange is called before each change. It returns false if the entry is full.
func (s *signingScope) startChange() bool {
	if s.signatures > maxEntrySignatures {
		return false
	}
	s.previousSignatures = s.signatures
	s.changeCount++
	return true
}

// zone returns the part of s for a zone, and adds it if the current change is the first to affect it.
func (s *signingScope) zone(apexKey []byte) *touchedZone {
	z := s.zones[string(apexKey)]
	if z == nil {
		z = &touchedZone{first: s.changeCount - 1, counted: make(map[string]struct{}), names: make(map[string]bool)}
		s.zones[string(apexKey)] = z
		s.signatures++ // for the SOA
	}
	return z
}

// recordChange records that the current change affects a signed zone. A version is signed only at
// the end of its entry. If it were retained before that, it would keep outdated signatures, and
// compareWithBase would take them for valid.
func (s *signingScope) recordChange(z *zoneState) {
	touched := s.zone(z.apexKey)
	touched.signingStarted = touched.signingStarted || z.signing.started
	replaces := z.isNew() || z.isGone() || z.signing.started
	touched.replaced = touched.replaced || replaces

	if current := s.changeCount - 1; touched.replaced && touched.first < current && s.split == 0 {
		s.split = current
	}
}

// count adds a modified RRset to the estimate, by its key. It needs a signature. Its name and the
// previous one each need an NSEC or NSEC3 record.
func (z *touchedZone) count(s *signingScope, key []byte) {
	if _, _, t, _ := keyformat.SplitSet(key); t.IsAddressSource() {
		return // the generated records are counted separately
	}

	key = key[keyformat.IDLen:]
	if _, known := z.counted[string(key)]; known {
		return
	}

	z.counted[string(key)] = struct{}{}
	s.signatures++

	if name := key[:len(key)-typeSuffixLen]; !z.names[string(name)] {
		z.names[string(name)] = true
		s.signatures += 2
	}
}

// signedZoneChange is a signed zone that the current entry has changed, or one that was signed
// before.
type signedZoneChange struct {
	apexKey string
	signed  bool  // its signing changes were applied
	refused error // of the first refused signing change
}

// unsignableZones are zones that an entry must not change, since it contains no valid signatures
// for them. The key is that of the apex, the value is the reason.
type unsignableZones map[string]error
