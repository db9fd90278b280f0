package node

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/advice"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// noteCatalogEdits adds a note to the result of each change that edits the records of a catalog that
// the cluster produces. It is not refused, since custom properties are valid (RFC 9432 section 4.4).
func noteCatalogEdits(state func() *store.View, changes []record.Change, results []record.Result) []record.Result {
	return addZoneNotes(results, func(z record.ZoneSerial) string {
		view := state()
		defer view.Close()
		if string(view.ZoneSetting(z.Zone, record.ZoneCatalog)) != record.CatalogProducer {
			return ""
		}
		isEdit := func(op record.Op) bool { return editsCatalog(view, z.Zone, &op) }
		if !slices.ContainsFunc(changes, func(c record.Change) bool { return slices.ContainsFunc(c.Ops, isEdit) }) {
			return ""
		}
		return fmt.Sprintf("%s is a catalog: its records are for secondaries, not for resolvers; "+
			"to list a zone in it: %s", z.Zone, suggest.Command("eider zone set ZONE member=%v", z.Zone))
	})
}

// editsCatalog reports whether op changes records of a catalog other than its SOA and NS records.
func editsCatalog(view *store.View, catalog record.Name, op *record.Op) bool {
	switch op.Kind {
	case record.OpAdd, record.OpRemove, record.OpReplaceRRset, record.OpRemoveRRset, record.OpRemoveName, record.OpLoadCommit:
		isRequired := op.Owner.Equal(catalog) && (op.Type == record.TypeSOA || op.Type == record.TypeNS)
		return !isRequired && operator.ZoneOfRRset(view, op.Zone, op.Owner, op.Type).Apex.Equal(catalog)
	default:
		return false
	}
}

// watchCatalogMembers is called before changes are applied. The function that it returns adds a note to
// the results if a member of a catalog has got its first view or weight.
func watchCatalogMembers(state func() *store.View, changes []record.Change) func([]record.Result) []record.Result {
	before := map[record.Name][]string{}
	for i := range changes {
		for j := range changes[i].Ops {
			op := &changes[i].Ops[j]
			adds := op.Kind == record.OpAdd || op.Kind == record.OpReplaceRRset
			if op.Kind != record.OpLoadCommit && !(adds && op.Type.Local()) {
				continue
			}
			view := state()
			apex := operator.ZoneOfRRset(view, op.Zone, op.Owner, op.Type).Apex.Lower()
			if _, seen := before[apex]; !seen && apex != "" && view.ZoneSetting(apex, record.ZoneMember) != nil {
				before[apex] = advice.UntransferredRecords(view, apex)
			}
			view.Close()
		}
	}
	return func(results []record.Result) []record.Result {
		return addZoneNotes(results, func(z record.ZoneSerial) string {
			known, isWatched := before[z.Zone.Lower()]
			if !isWatched {
				return ""
			}
			delete(before, z.Zone.Lower())
			view := state()
			defer view.Close()
			isKnown := func(text string) bool { return slices.Contains(known, text) }
			return strings.Join(slices.DeleteFunc(advice.UntransferredRecords(view, z.Zone), isKnown), "; ")
		})
	}
}
