package zonecmd

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/cmd/eider/internal/restore"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// A zone transfer has the records that a secondary serves: addresses instead of a POOL or an ALIAS,
// and no views or attributes. `zone replace --from-transfer` completes it from the zone before it
// computes the difference, so that nodes receive only ordinary operations.

const flagFromTransfer = "from-transfer"

// maxListedNames is the number of names that a warning about a replacement lists.
const maxListedNames = 5

// localRRsets are the POOL, ALIAS and VIEW RRsets of a zone, by their lower-case names.
type localRRsets map[record.Name][]record.RRset

// missingLocalRRsets returns the local RRsets of held that have no successor in next.
func missingLocalRRsets(held, next *draft.Content) localRRsets {
	missing := localRRsets{}
	for set := range held.RRsets() {
		if set.Type.IsAddressSource() || set.Type == record.TypeView {
			missing[set.Owner.Lower()] = append(missing[set.Owner.Lower()], set)
		}
	}
	for set := range next.RRsets() {
		if set.Type.IsAddressSource() {
			missing.removeSource(set.Owner)
		} else if set.Type == record.TypeView {
			missing.remove(set.Owner, func(s record.RRset) bool { return s.Type == record.TypeView })
		}
	}
	return missing
}

func isAddressSource(set record.RRset) bool { return set.Type.IsAddressSource() }

func (l localRRsets) remove(name record.Name, matches func(record.RRset) bool) {
	if sets, ok := l[name.Lower()]; ok {
		l[name.Lower()] = slices.DeleteFunc(sets, matches)
	}
}

func (l localRRsets) removeSource(name record.Name) { l.remove(name, isAddressSource) }

// source returns the POOL or ALIAS of a name.
func (l localRRsets) source(name record.Name) (record.RRset, bool) {
	sets := l[name.Lower()]
	if i := slices.IndexFunc(sets, isAddressSource); i >= 0 {
		return sets[i], true
	}
	return record.RRset{}, false
}

// warnRemovedLocalRRsets prints a warning for each kind of local RRset that a replacement removes.
func warnRemovedLocalRRsets(c *cli.Context, held, next *draft.Content) {
	names := map[record.Type][]string{}
	for _, sets := range missingLocalRRsets(held, next) {
		for _, set := range sets {
			names[set.Type] = append(names[set.Type], set.Owner.String())
		}
	}
	advice := "; if the file is a zone transfer, which cannot have them, --" + flagFromTransfer + " keeps them"
	if c.Bool(flagFromTransfer) {
		advice = ", since the transfer has a CNAME record there or a DNAME record above"
		delete(names, record.TypeView) // removeDisplaced has warned
	}
	for _, kind := range []struct {
		t    record.Type
		what string
	}{{record.TypePool, "POOL records"}, {record.TypeAlias, "ALIAS records"}, {record.TypeView, "records of views"}} {
		if list := names[kind.t]; len(list) > 0 {
			output.Warning(c, "the file removes the %s at %s%s", kind.what, joinNames(list), advice)
		}
	}
}

// completeTransfer returns the content of a transfer with the local RRsets of the zone, and without
// the records that the cluster generates from them.
func completeTransfer(c *cli.Context, held, transfer *draft.Content, generated draft.Generated) (*draft.Content, error) {
	kept, next := missingLocalRRsets(held, transfer), draft.New(transfer.Apex(), draft.Bounds{})
	for set := range transfer.RRsets() {
		if set.Type == record.TypeCNAME && len(set.Data) > 0 { // it has replaced the addresses
			kept.removeSource(set.Owner)
		}
	}
	kept.removeDisplaced(c, held, transfer, generated.Signatures)
	for set := range generated.WithoutAutomaticPTRs(transfer.RRsets()) {
		if source, ok := kept.source(set.Owner); ok && set.Type.Address() {
			warnOtherAddresses(c, source, set)
		} else if err := addRRset(next, set); err != nil {
			return nil, err
		}
	}
	for _, sets := range kept {
		for _, set := range sets {
			if err := addRRset(next, set); err != nil {
				return nil, err
			}
		}
	}
	return next, nil
}

// removeDisplaced removes the local records that the lost version of the zone cannot have had: those
// below a new DNAME and, in a signed zone, those of views whose default records are gone.
func (l localRRsets) removeDisplaced(c *cli.Context, held, transfer *draft.Content, signed bool) {
	newDNAMEs, types := map[record.Name]bool{}, map[record.Name][]record.Type{}
	for set := range transfer.RRsets() {
		name := set.Owner.Lower()
		if _, ok := l[name]; ok {
			types[name] = append(types[name], set.Type)
		}
		if set.Type == record.TypeDNAME {
			newDNAMEs[name] = true
		}
	}
	for set := range held.RRsets() {
		if set.Type == record.TypeDNAME {
			delete(newDNAMEs, set.Owner.Lower())
		}
	}
	var changed []string
	for name := range l {
		hidden := hasAncestorIn(newDNAMEs, name)
		if hidden {
			l.removeSource(name)
		}
		_, hasSource := l.source(name)
		displaced := func(data []byte) bool {
			v, _ := record.SplitInView(data)
			return hidden || signed && !hasDefaultFor(v.Type, types[name], hasSource)
		}
		for i, set := range l[name] {
			if set.Type == record.TypeView && slices.ContainsFunc(set.Data, displaced) {
				l[name][i].Data = slices.DeleteFunc(slices.Clone(set.Data), displaced)
				changed = append(changed, name.String())
			}
		}
	}
	if len(changed) > 0 {
		output.Warning(c, "the file removes records of views at %s, "+
			"since the transfer lacks their default records or has a DNAME record above",
			joinNames(changed))
	}
}

func hasAncestorIn(names map[record.Name]bool, name record.Name) bool {
	return name != record.Root && (names[name.Parent()] || hasAncestorIn(names, name.Parent()))
}

// hasDefaultFor reports whether a name has default records that those of type t in a view can
// replace. The transfer has the given types there, and hasSource is true if its POOL or ALIAS stays.
func hasDefaultFor(t record.Type, types []record.Type, hasSource bool) bool {
	if t.IsAddressSource() {
		return hasSource || slices.ContainsFunc(types, record.Type.Address)
	}
	return slices.Contains(types, t) || t.Address() && hasSource
}

// joinNames sorts names, and returns the first ones for a warning.
func joinNames(names []string) string {
	slices.Sort(names)
	return joinFirst(names[:min(len(names), maxListedNames)], len(names))
}

func addRRset(to *draft.Content, set record.RRset) (err error) {
	for _, data := range set.Data {
		err = cmp.Or(err, to.Add(set.Owner, set.Type, set.TTL, data))
	}
	for _, data := range set.Sigs {
		err = cmp.Or(err, to.Add(set.Owner, record.TypeRRSIG, set.TTL, data))
	}
	return err
}

// warnOtherAddresses prints a warning if a transfer has addresses that the POOL of their name does
// not list, since the POOL was then probably changed.
func warnOtherAddresses(c *cli.Context, source, addresses record.RRset) {
	if source.Type != record.TypePool {
		return
	}
	pool, _ := record.ParsePool(string(source.Data[0])) // the node has accepted it
	listed := slices.Concat(pool.Groups...)
	var others []string
	for _, data := range addresses.Data {
		if address, _ := netip.AddrFromSlice(data); !slices.Contains(listed, address) {
			others = append(others, address.String())
		}
	}
	if len(others) > 0 {
		output.Warning(c, "%s keeps its POOL record, which lacks these addresses of the transfer: %s; `%s` shows it",
			source.Owner, strings.Join(others, ", "), suggest.Command("eider record show %v", source.Owner))
	}
}

// rrsetKey identifies an RRset by its lower-case name and the text of its type.
type rrsetKey struct {
	name   record.Name
	rrtype string
}

// replacedRecords are the records that a difference removes from an RRset, and those that it adds.
type replacedRecords struct {
	set        record.RRset // has the added records
	removed    [][]byte
	ownerships []record.Claim // of the removed records
}

// replacementsIn returns the RRsets in which a difference both removes and adds records.
func replacementsIn(d *draft.Diff) map[rrsetKey]*replacedRecords {
	keyOf := func(set *record.RRset) rrsetKey { return rrsetKey{set.Owner.Lower(), zonefile.TypeString(set.Type)} }
	previous, replaced := map[rrsetKey][][]byte{}, map[rrsetKey]*replacedRecords{}
	for i := range d.Removed {
		previous[keyOf(&d.Removed[i])] = d.Removed[i].Data
	}
	for _, set := range d.Added {
		old := previous[keyOf(&set)] // both lists have the unchanged records if the TTL changes
		removed := record.WithoutRDataFold(set.Type, old, set.Data)
		set.Data = record.WithoutRDataFold(set.Type, set.Data, old)
		if len(removed) > 0 && len(set.Data) > 0 && record.Claimable(set.Type, set.Owner.Equal(d.Apex)) {
			replaced[keyOf(&set)] = &replacedRecords{set: set, removed: removed}
		}
	}
	return replaced
}

// inheritedOwnership returns the owner and the latest lease end of the removed records. ok is false
// if they have none, or different owners.
func (r *replacedRecords) inheritedOwnership() (ownership record.Claim, ok bool) {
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
func inheritOwnership(ctx context.Context, node *client.Client, d *draft.Diff) (ops []record.Op, err error) {
	replaced := replacementsIn(d)
	if len(replaced) == 0 {
		return nil, nil
	}
	var listed []*replacedRecords // in the order of the zone
	_, err = node.Records(ctx, client.Filter{Zone: d.Apex}, func(rec history.Record) error {
		name, _ := record.ParseName(rec.Owner) // was formatted from a name
		r := replaced[rrsetKey{name.Lower(), rec.Type}]
		isRecord := func(data []byte) bool { return zonefile.FormatRData(r.set.Type, data) == rec.RData }
		if r == nil || !slices.ContainsFunc(r.removed, isRecord) {
			return nil
		}
		if len(r.ownerships) == 0 {
			listed = append(listed, r)
		}
		r.ownerships = append(r.ownerships, restore.ListedOwnership(&rec, nil))
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list the owners of the replaced records: %w", err)
	}
	for _, r := range listed {
		if ownership, ok := r.inheritedOwnership(); ok {
			for _, ownership.RData = range r.set.Data {
				ops = append(ops, record.SetClaim(d.Apex, r.set.Owner, r.set.Type, ownership))
			}
		}
	}
	if len(ops) == 0 {
		return nil, nil
	}
	level, err := node.FeatureLevel(ctx)
	if err == nil && level < record.AttributesLevel {
		err = fmt.Errorf("cannot keep the owner or the lease of the changed record %s %s below feature level %d; "+
			"finish the upgrade first: eider cluster upgrade finish",
			ops[0].Owner, zonefile.TypeString(ops[0].Type), record.AttributesLevel)
	}
	return ops, err
}
