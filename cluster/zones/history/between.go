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
func Between(view store.Reader, zone record.Zone, from, to uint32) (ChangeEntry, error) {
	d, err := between(versionsWith(view, zone, from, to), from, to)
	if err != nil {
		return ChangeEntry{}, err
	}
	return visibleChange(view, zone.Apex, &d, true), nil
}

// DiffLines returns the difference between two serials as records, including generated ones.
func DiffLines(view store.Reader, zone record.Zone, from, to uint32) ([]DiffLine, error) {
	vs := versionsWith(view, zone, from, to)
	d, err := between(vs, from, to)
	if err != nil {
		return nil, err
	}
	lines := diffLines(&d)
	enabled := vs.disabledAmong(from, d.Added)
	for i := 0; i < len(lines) && len(enabled) > 0; i++ {
		lines[i].Enabled = lines[i].Sign == "+" && enabled[ownershipKey(lines[i].Record)]
	}
	return lines, nil
}

// disabledAmong returns the ownershipKey of each record of sets that was disabled at a serial.
func (vs *versions) disabledAmong(serial uint32, sets []record.RRset) map[string]bool {
	past, err := vs.stateAt(vs.indexOf(serial), "")
	if err != nil { // only the diffs of that version are left
		return nil
	}
	disabled := map[string]bool{}
	for _, set := range sets {
		was := past.at(set.Name)[rrsetID{t: set.Type}]
		for _, data := range set.Data {
			if was.written(set.Type, data).disabled {
				disabled[ownershipKey(recordOf(set, data))] = true
			}
		}
	}
	return disabled
}

func between(vs *versions, from, to uint32) (store.Diff, error) {
	a, err := vs.find(from)
	if err != nil {
		return store.Diff{}, err
	}
	b, err := vs.find(to)
	if err != nil {
		return store.Diff{}, err
	}
	if b < a {
		return store.Diff{}, fmt.Errorf("serial %d of %s is older than serial %d; specify the older serial first", to, vs.zone.Apex, from)
	}
	return vs.between(a, b)
}
