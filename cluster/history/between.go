package history

import (
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// ErrSerialUnavailable means that the journal does not lead to a serial.
var ErrSerialUnavailable = errors.New("not among the available serials")

// Between returns the difference between two serials of a zone, with all records.
func Between(view View, zone record.Zone, from, to uint32) (ChangeEntry, error) {
	d, err := between(view, zone, from, to)
	if err != nil {
		return ChangeEntry{}, err
	}
	return visibleChange(view, zone.Apex, &d, true), nil
}

// DiffLines returns the difference between two serials as records, including generated ones.
func DiffLines(view View, zone record.Zone, from, to uint32) ([]DiffLine, error) {
	d, err := between(view, zone, from, to)
	return diffLines(&d), err
}

func between(view View, zone record.Zone, from, to uint32) (store.Diff, error) {
	s := versionsOf(view, zone)
	a, err := s.find(from)
	if err != nil {
		return store.Diff{}, err
	}
	b, err := s.find(to)
	if err != nil {
		return store.Diff{}, err
	}
	if b < a {
		return store.Diff{}, fmt.Errorf("serial %d of %s is older than serial %d; specify the older serial first", to, zone.Apex, from)
	}
	return s.between(a, b)
}
