package transfer

import (
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A key that is limited to its own records (access.Rule.Own) transfers only these. Clients such as
// external-dns then never try to remove other records. Owners change without a new serial, so the
// serial does not identify this content: every transfer is a full one, also for IXFR.

// sendOwnRecords sends the records of s.ownerID in the format of an AXFR, without signatures. It
// adds the NS records of the apex, because dnspython and others reject a zone without them.
func (s *session) sendOwnRecords(view store.Reader, zone record.Zone) error {
	if err := s.sendRecord(s.soa); err != nil {
		return err
	}
	if err := s.sendSelected(view, zone.Apex, record.TypeNS, func([]byte) bool { return true }); err != nil {
		return err
	}

	for set := range view.Ownerships(zone.Apex, "") {
		if set.Type.Local() { // POOL and ALIAS do not exist in DNS messages
			continue
		}
		isOwn := func(rdata []byte) bool { return set.Ownerships.Of(set.Type, rdata).Owner == s.ownerID }
		if err := s.sendSelected(view, set.Name, set.Type, isOwn); err != nil {
			return err
		}
	}

	return s.sendRecord(s.soa)
}

// sendSelected sends the selected records of an RRset, which need not exist.
func (s *session) sendSelected(view store.Reader, name record.Name, t record.Type, selected func(rdata []byte) bool) error {
	set := view.Get(s.zone, name.Key(), t)
	if set == nil {
		return nil
	}

	owner := []byte(set.Name(name))
	for it := set.Data(); it.Next(); {
		if !selected(it.RData()) {
			continue
		}
		if err := s.sendRecord(resourceRecord{owner, t, set.TTL(), it.RData()}); err != nil {
			return err
		}
	}
	return nil
}
