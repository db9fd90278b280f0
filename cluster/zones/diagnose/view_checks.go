package diagnose

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// sourcesInViews iterates over the POOL and ALIAS records that views have at the focus, or in the zone.
// It stops once the check has found enough.
func (e *examination) sourcesInViews() iter.Seq[store.AddressSource] {
	return func(yield func(store.AddressSource) bool) {
		limit := len(e.found) + maxRecordFindings
		for source := range e.addressSources() {
			if len(e.found) >= limit || (source.View != "" && !yield(source)) {
				return
			}
		}
	}
}

// addressSources iterates over the POOL and ALIAS records at the focus, or in the zone.
func (e *examination) addressSources() iter.Seq[store.AddressSource] {
	if e.focus != "" {
		return e.view.AddressSourcesAt(e.zone, e.focus)
	}
	return e.view.AddressSourcesOf(e.zone)
}

func writesViews(_ *examination, op *record.Op) (record.Name, bool) {
	if op.Type == record.TypeView {
		return op.Name, op.WritesRecords()
	}
	return "", op.Kind == record.OpLoadCommit
}

func writesViewsOrSigns(e *examination, op *record.Op) (record.Name, bool) {
	if op.IsZoneSetting(record.ZoneDNSSEC) {
		return "", true
	}
	return writesViews(e, op)
}

// findDefaultsInViews reports the pools of views that cannot hide default addresses. In a signed zone,
// a name has the same types for all clients.
func findDefaultsInViews(e *examination) {
	if !e.hasSetting(record.ZoneDNSSEC) {
		return
	}

	for source := range e.sourcesInViews() {
		pool, err := record.ParsePool(string(source.RData))
		if source.Type != record.TypePool || err != nil {
			continue
		}

		cause := fmt.Sprintf("since %s is signed, clients of view %s get the default", e.zone.Apex, source.View)
		for _, t := range addresses.Types {
			if e.get(source.Name, t) != nil && !addresses.MayGenerate(source.Type, source.RData, t) {
				e.report(source.Name, fmt.Sprintf("%s %s records of %s", cause, t, source.Name), "add such an address to their POOL")
			}
		}
		if pool.Nothing {
			e.report(source.Name, fmt.Sprintf("%s addresses of %s while their POOL is down", cause, source.Name),
				"replace `else nothing` by a standby address")
		}
	}
}

// findServersInViews reports the name servers that have generated addresses in a view. Outside of views,
// the state machine refuses these.
func findServersInViews(e *examination) {
	servers := operator.ReadRRset(e.view, e.zone, e.zone.Apex, record.TypeNS).Data
	for source := range e.sourcesInViews() {
		if record.HasRData(record.TypeNS, servers, []byte(source.Name)) {
			cause := fmt.Sprintf("the name server %s gets its addresses in view %s from its %s, and may lose them",
				source.Name, source.View, source.Type)
			e.report(source.Name, cause, "give it A or AAAA records there")
		}
	}
}

// findSlowPoolsInViews is findSlowPools for views.
func findSlowPoolsInViews(e *examination) {
	for source := range e.sourcesInViews() {
		if source.Type == record.TypePool && source.TTL > store.PoolWarningTTL {
			e.report(source.Name, record.NewReason(record.ReasonWarnPoolTTL, source.Name, source.TTL).Error(), "")
		}
	}
}

func changesCNAMEOrViews(_ *examination, op *record.Op) (record.Name, bool) {
	hasType := op.Type == record.TypeCNAME || op.Type == record.TypeView
	return op.Name, hasType && (op.WritesRecords() || removes(op))
}

// findCNAMEsHiddenInViews reports the views whose records replace a default CNAME record, although they
// give the name no address.
func findCNAMEsHiddenInViews(e *examination) {
	if e.focus == "" || e.get(e.focus, record.TypeCNAME) == nil {
		return
	}

	isIntended := map[string]bool{} // by view
	for _, data := range draft.RRsetIn(e.view, e.zone.ID, e.focus, record.TypeView).Data {
		r, _ := record.SplitInView(data)
		givesAddress := r.Type.Address() || r.Type.IsAddressSource() || r.Type == record.TypeCNAME
		isIntended[r.View] = isIntended[r.View] || givesAddress || r.Type == record.Nothing
	}

	for _, view := range slices.Sorted(maps.Keys(isIntended)) {
		if !isIntended[view] {
			e.report(e.focus, fmt.Sprintf("the records of view %s hide the default CNAME record of %s", view, e.focus),
				"if its clients need the addresses of the target, add an ALIAS to the view")
		}
	}
}
