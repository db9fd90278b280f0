package diagnose

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// maxAliasSteps is the number of CNAME and ALIAS records that are followed to a pool.
const maxAliasSteps = 8

// addsAliasOrWeights does not find the ALIAS records of other zones that lead to a new pool.
func addsAliasOrWeights(_ *examination, op *record.Op) (record.Name, bool) {
	if !op.WritesRecords() || !op.Type.Local() {
		return "", op.Kind == record.OpLoadCommit
	}
	if op.Type == record.TypePool {
		return "", slices.ContainsFunc(op.Data, hasWeights)
	}
	return op.Name, true
}

// hasWeights reports whether the rdata of a POOL record has weights.
func hasWeights(rdata []byte) bool {
	pool, err := record.ParsePool(string(rdata))
	return err == nil && pool.Weights != nil
}

// findIgnoredWeights reports the ALIAS records that lead to a pool with weights. An ALIAS stores one list
// of addresses for all clients.
func findIgnoredWeights(e *examination) {
	if e.isRestricted { // the text reveals other records, also of other zones
		return
	}

	count := 0
	for source := range e.addressSources() {
		if source.Type != record.TypeAlias {
			continue
		}
		if pool := weightedPoolBehind(e.view, record.Name(source.RData), source.View); pool != "" && count < maxRecordFindings {
			count++
			cause := fmt.Sprintf("the ALIAS of %s ignores the weights of the POOL of %s, so all clients get the same address",
				source.Name, pool)
			e.report(source.Name, cause, "give the name a POOL of its own, or use a CNAME")
		}
	}
}

// weightedPoolBehind returns the name of the pool with weights to which a name leads in a view, or "".
func weightedPoolBehind(view store.Reader, name record.Name, viewName string) record.Name {
	for range maxAliasSteps {
		zone, ok := view.ZoneOf(name)
		if !ok {
			return ""
		}

		var next record.Name
		if cname := view.Get(zone.ID, name.Key(), record.TypeCNAME); cname != nil {
			next = record.Name(cname.First())
		}
		for source := range view.AddressSourcesAt(zone, name) {
			switch {
			case source.View != "" && source.View != viewName:
			case source.Type == record.TypeAlias:
				next = record.Name(source.RData)
			case hasWeights(source.RData):
				return name
			}
		}

		if next == "" {
			return ""
		}
		name = next
	}
	return ""
}
