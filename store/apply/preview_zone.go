package apply

import (
	"bytes"
	"context"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// ChangedZone is a zone after the changes of a Preview.
type ChangedZone struct {
	record.Zone
	Content  dnssec.Content
	Replaced bool             // by a load or a retained version, so that any RRset may differ
	Touched  []dnssec.Touched // the RRsets that differ, unless Replaced is set
}

// ProposeOnce applies a change like Propose. For a known request ID, it returns the stored result.
func (r *Preview) ProposeOnce(ctx context.Context, c record.Change) (record.Result, error) {
	r.loadStoredResults(c.ID)
	results, err := r.Propose(ctx, []record.Change{c})
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// ChangedZone returns a zone after the changes so far. ok is false if it does not exist or its
// content is unchanged. Use the result before the next change.
func (r *Preview) ChangedZone(apex record.Name) (z ChangedZone, ok bool) {
	after := r.m.tree.Root
	previous, _ := codec.ReadZone(r.base, apex.Key())
	current, exists := codec.ReadZone(after, apex.Key())
	if !exists || previous.ID == current.ID && previous.Serial == current.Serial {
		return z, false
	}
	z.Zone = record.Zone{ID: current.ID, Apex: current.Apex, Serial: current.Serial}
	z.Content = scan.Reader{Root: after}.Content(current.ID)
	if z.Replaced = previous.ID != current.ID; z.Replaced {
		return z, true
	}
	_ = tree.Diff(r.base, after, func(key, _, _ []byte, _, _ bool) error { // fails only if the callback does
		if id, name, t, isSet := layout.SplitSet(key); layout.HoldsSet(key[0]) && isSet && id == current.ID {
			z.Touched = append(z.Touched, dnssec.Touched{Key: bytes.Clone(name), Type: t})
		}
		return nil
	})
	return z, true
}
