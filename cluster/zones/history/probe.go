package history

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// probe tests parts of an undo or a rollback on a private copy of the state. It overrides owners and
// guards, since these depend on the caller, and refuse the change as a whole.
type probe struct {
	*Restorer
	state *store.Preview // nil if the view has no previews; then only the commit can refuse a change
}

func (r *Restorer) newProbe() probe {
	state, _ := r.View.Preview(r.Now.UnixNano())
	if state != nil {
		state.AcceptParts()
	}
	return probe{r, state}
}

// probeChange returns the change with which a probe applies ops.
func (r *Restorer) probeChange(ops []record.Op) record.Change {
	c := record.Change{Ops: append(slices.Clip(ops), record.OverrideAllOp(), record.Restoring())}
	c, _ = c.AtLevel(record.ClusterLevel(r.View))
	return c
}

// fits reports whether ops fit into one change.
func (r *Restorer) fits(ops []record.Op) bool {
	c := r.probeChange(ops)
	return c.Fits() == nil
}

// apply applies ops to the copy, or returns the reason for which they are refused.
func (p probe) apply(ops ...record.Op) (refusal string) {
	if p.state == nil || len(ops) == 0 {
		return ""
	}
	c := p.probeChange(ops)
	if p.Check != nil {
		if err := p.Check(p.state, c); err != nil {
			return err.Error()
		}
	}
	results, err := p.state.Propose(context.Background(), []record.Change{c})
	switch {
	case err != nil:
		return err.Error()
	case results[0].Status == record.Refused:
		return results[0].Reason
	}
	return ""
}

// refusal returns the reason for which ops would be refused in the current state, or "". It leaves
// the size of the change to the caller.
func (r *Restorer) refusal(ops ...record.Op) string {
	if len(ops) == 0 || !r.fits(ops) {
		return ""
	}
	return r.newProbe().apply(ops...)
}

// strict returns ops with the rules of an ordinary change. Signatures stay lenient: those of an
// earlier version never cover the new serial.
func strict(ops []record.Op) []record.Op {
	ops = slices.Clone(ops)
	for i := range ops {
		if ops[i].Type != record.TypeRRSIG {
			ops[i].Flags &^= record.OpLenient
		}
	}
	return ops
}
