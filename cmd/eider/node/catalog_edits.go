package node

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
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
