package api

import (
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/record"
)

// The ops of some steps are built from the state before the transaction. Such a step is refused if an
// earlier one has changed the records that it needs.

type stepTarget struct {
	name record.Name // in lower case
	t    record.Type
}

// earlierOps are the ops of the previous steps of a transaction.
type earlierOps map[stepTarget][]record.Op

func (e earlierOps) add(ops []record.Op) {
	for _, op := range ops {
		target := stepTarget{op.Owner.Lower(), op.Type}
		e[target] = append(e[target], op)
	}
}

func (e earlierOps) check(step *opBody) error {
	if !step.isDisabling() && step.Do != "comment" {
		return nil
	}
	target, _ := step.target() // stepOps reports the errors
	ops := e[stepTarget{target.Owner.Lower(), target.Type}]
	if step.Do == "comment" {
		if len(ops) > 0 && ops[len(ops)-1].Kind == record.OpRemoveRRset && len(step.Comments) > 0 {
			return endpoint.Invalidf("%s %s: an earlier step deletes the RRset; add records before the comment", step.Name, step.Type)
		}
		return nil
	}
	records, _ := parseRecords(target.Owner, target.Type, step.Records, false)
	records = record.SortRData(target.Type, records)
	isNamed := func(data []byte) bool { return record.HasRData(target.Type, records, data) }
	for _, op := range ops {
		if op.Kind == record.OpRemoveRRset || op.Kind == record.OpReplaceRRset || slices.ContainsFunc(op.Data, isNamed) {
			return endpoint.Invalidf("%s %s: an earlier step changes these records; send %s in a request of its own",
				step.Name, step.Type, step.Do)
		}
	}
	return nil
}
