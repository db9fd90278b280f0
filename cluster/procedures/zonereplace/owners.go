package zonereplace

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// rrsetKey identifies an RRset by its lower-case name and the text of its type.
type rrsetKey struct {
	name   record.Name
	rrtype string
}

// replacedRecords are the records that a difference removes from an RRset, and those that it adds.
type replacedRecords struct {
	set        record.RRset // has the added records
	removed    [][]byte
	ownerships []record.Ownership // of the removed records
}

// replacementsIn returns the RRsets in which a difference both removes and adds records.
func replacementsIn(d *draft.Diff) map[rrsetKey]*replacedRecords {
	keyOf := func(set *record.RRset) rrsetKey { return rrsetKey{set.Name.Lower(), zonefile.TypeString(set.Type)} }
	previous := map[rrsetKey][][]byte{}
	replaced := map[rrsetKey]*replacedRecords{}
	for i := range d.Removed {
		previous[keyOf(&d.Removed[i])] = d.Removed[i].Data
	}
	for _, set := range d.Added {
		old := previous[keyOf(&set)] // both lists have the unchanged records if the TTL changes
		removed := record.WithoutRDataFold(set.Type, old, set.Data)
		set.Data = record.WithoutRDataFold(set.Type, set.Data, old)
		if len(removed) > 0 && len(set.Data) > 0 && record.IsOwnable(set.Type, set.Name.Equal(d.Apex)) {
			replaced[keyOf(&set)] = &replacedRecords{set: set, removed: removed}
		}
	}
	return replaced
}

// inheritedOwnership returns the owner and the latest lease end of the removed records. ok is false
// if they have none, or different owners.
func (r *replacedRecords) inheritedOwnership() (ownership record.Ownership, ok bool) {
	for i, c := range r.ownerships {
		if i == 0 {
			ownership = c
		} else if !c.SameTerms(ownership) {
			return ownership, false
		} else if ownership.Expires != 0 {
			ownership.Expires = c.Restored(ownership).Expires // a permanent record makes the successors permanent
		}
	}
	return ownership, ownership.Owner != record.OwnerReverse && (ownership.Owner != "" || ownership.Expires != 0)
}

// inheritOwnership returns the ops that give new records the owner and the lease of the records
// that they replace. Without them, the program that wrote a record could not change it again.
func (r *Replacer) inheritOwnership(ctx context.Context, node *client.Client, d *draft.Diff) (ops []record.Op, err error) {
	replacements, err := replacementsWithOwners(ctx, node, d)
	if err != nil {
		return nil, fmt.Errorf("cannot list the owners of the replaced records: %w", err)
	}

	var ambiguous []string
	for _, replaced := range replacements {
		if ownership, ok := replaced.inheritedOwnership(); ok {
			for _, data := range replaced.set.Data {
				ownership.RData = data
				ops = append(ops, record.SetOwnership(d.Apex, replaced.set.Name, replaced.set.Type, ownership))
			}
		} else if slices.ContainsFunc(replaced.ownerships, func(c record.Ownership) bool { return !c.SameTerms(ownership) }) {
			ambiguous = append(ambiguous, replaced.set.Name.String()+" "+zonefile.TypeString(replaced.set.Type))
		}
	}

	if len(ambiguous) > 0 {
		r.Warnf("the new records of %s inherit no owner or lease, since the replaced ones differ in these; see `eider owner set`",
			strings.Join(ambiguous, ", "))
	}
	return ops, nil
}

// replacementsWithOwners returns the RRsets of replacementsIn in the order of the zone, with the owners
// and leases that the node lists for their removed records.
func replacementsWithOwners(ctx context.Context, node *client.Client, d *draft.Diff) (listed []*replacedRecords, err error) {
	replaced := replacementsIn(d)
	if len(replaced) == 0 {
		return nil, nil
	}

	_, err = node.Records(ctx, client.Filter{Zone: d.Apex}, func(rec history.Record) error {
		name, _ := record.ParseName(rec.Name) // was formatted from a name
		r := replaced[rrsetKey{name.Lower(), rec.Type}]
		isRecord := func(data []byte) bool { return zonefile.FormatRData(r.set.Type, data) == rec.RData }
		if r == nil || !slices.ContainsFunc(r.removed, isRecord) {
			return nil
		}

		if len(r.ownerships) == 0 {
			listed = append(listed, r)
		}
		r.ownerships = append(r.ownerships, rec.Ownership(nil))
		return nil
	})
	return listed, err
}

// exceedsChange reports whether ops leave no room in a change for its options and the credential of
// the caller.
func exceedsChange(ops []record.Op) bool {
	return (&record.Change{Ops: ops}).TooLarge(2 * record.MaxSetting)
}

// commitBeforeOwners is commitReplacement for a draft with too many owners for one change. It sets them
// afterwards. If only that fails, the result is record.OK.
func (r *Replacer) commitBeforeOwners(ctx context.Context, node *client.Client, d draft.Draft) (record.Result, bool, error) {
	ops := d.More
	options := r.Change
	if options.Confirm != 0 {
		return record.Result{}, false, fmt.Errorf("the owners and leases of %d records need several changes, which --confirm cannot undo; "+
			"omit it, and use `eider zone rollback --force` if necessary", len(ops))
	}
	d.More = nil
	res, whole, err := r.commitReplacement(ctx, node, &d)
	res.Change = 0 // no single undo reverses all changes
	sender := draft.Sender{Proposer: options.WrapProposer(node), RetryFor: draft.DefaultTimeout}
	for n := len(ops); err == nil && len(ops) > 0; ops = ops[n:] {
		n = min(n, len(ops))
		for exceedsChange(ops[:n]) {
			n /= 2
		}
		var results []record.Result
		if results, err = sender.Propose(ctx, []record.Change{{ID: operator.NewRequestID(), Ops: ops[:n:n]}}); err != nil {
			break
		}
		res.Index = results[0].Index
		if results[0].Status == record.Refused {
			err = fmt.Errorf("refused: %s", results[0].Reason)
		}
	}
	return res, whole, err
}
