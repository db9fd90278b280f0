package admin

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

// noteMalformedRecords returns a copy of results, with a warning for each change that stores a record
// which other servers reject. Such changes cannot be refused: released commands send the records of
// lenient loads, imports and restores through the same route, some without record.OpLenient.
func noteMalformedRecords(changes []record.Change, results []record.Result) []record.Result {
	results = slices.Clone(results) // other goroutines may use them
	for i := range results {
		res := &results[i]
		if res.Status == record.Refused {
			continue
		}

		switch err := firstMalformed(changes[i].Ops); {
		case err == nil:
			// No warning is needed.
		case res.Reason == "" || res.HasSerialWarning(): // clients hide a note about the serial, so it is replaced
			res.Reason = err.Error()
		default:
			res.Reason += "; " + err.Error()
		}
	}
	return results
}

// firstMalformed returns an error about the first malformed record that ops add. It skips ops with
// record.OpLenient, whose sender has warned the user.
func firstMalformed(ops []record.Op) (err error) {
	for i := 0; i < len(ops) && err == nil; i++ {
		op := &ops[i]
		if op.HasFlag(record.OpLenient) || len(op.Data) == 0 {
			continue
		}

		switch op.Kind {
		case record.OpAdd, record.OpReplaceRRset, record.OpLoadAdd:
			err = checkRecords(op.Name, op.Type, op.Data...)
		case record.OpAnnotate:
			err = checkRecords(op.Name, op.Type, op.Data[1:]...) // the disabled records; Data[0] has the comments
		case record.OpLoadSets:
			err = checkImportedSets(op.Name, op.Data)
		case record.OpZoneImport:
			err = checkImportedSets(op.Name, op.Data[1:])
		}
	}
	return err
}

// checkImportedSets is checkRecords for RRsets that are encoded as record.ImportedSet.
func checkImportedSets(apex record.Name, sets [][]byte) error {
	for _, encoded := range sets {
		relative, t, set, err := record.ImportedSet(encoded).Split()
		if err != nil {
			continue // the state machine has refused the op
		}

		for it := set.Data(); it.Next(); {
			if err := checkRecords(record.Name(relative)+apex, t, it.RData()); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkRecords returns an error about the first malformed record. Of a VIEW record, it checks the
// record inside.
func checkRecords(name record.Name, t record.Type, records ...[]byte) error {
	if !name.Valid() {
		return nil // the state machine has refused the op
	}

	for _, data := range records {
		served := record.InView{Type: t, RData: data}
		if t == record.TypeView {
			served, _ = record.SplitInView(data)
		}
		if err := interop.Check(name, served.Type, served.RData); err != nil {
			return fmt.Errorf("the record %v %s is malformed: %w; remove it", name, zonefile.TypeString(served.Type), err)
		}
	}
	return nil
}
