package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// replacePTRs applies the ops with record.Grant.ReplacesPTR before conflicts are determined, so that
// their names are free afterwards. It skips a name that would stay in conflict. It returns the names
// whose owners the change overrides.
func (lw *limitedWriter) replacePTRs(ops []record.Op, grants []record.Grant) (replaced []zonedName, err error) {
	for i := range grants {
		op := &ops[i]
		if !grants[i].ReplacesPTR {
			continue
		}
		if op.Kind != record.OpRemoveRRset || op.Type != record.TypePTR || !op.Owner.Valid() {
			return nil, refuse(record.ReasonBadMarker, record.OpWriter)
		}
		s, err := lw.ch.resolveSet(op)
		if err != nil {
			return nil, err
		}
		_, disabled := lw.othersIn(s)
		foreign := slices.Collect(lw.foreignSets(s, false))
		hasOtherTypes := slices.ContainsFunc(foreign, func(f foreignSet) bool { return f.t != record.TypePTR })
		if len(foreign) == 0 || hasOtherTypes || len(disabled) > 0 {
			continue
		}
		replaced = append(replaced, zonedName{s.z.id, s.ownerName()})
		old := lw.attributes.readOwnership(s)
		own := slices.DeleteFunc(slices.Clone(old), func(c record.Claim) bool { return c.Owner != lw.ch.writer.ID })
		if err := lw.attributes.writeOwnership(s, old, own); err != nil {
			return nil, err
		}
		if err := lw.next.applyOp(op); err != nil {
			return nil, err
		}
	}
	return replaced, nil
}

// hasReplacedPTRs reports whether replacePTRs has removed an RRset. plan may be nil.
func (plan *limitedPlan) hasReplacedPTRs(s rrsetRef) bool {
	return plan != nil && s.t == record.TypePTR && slices.Contains(plan.replacedPTRs, zonedName{s.z.id, s.ownerName()})
}
