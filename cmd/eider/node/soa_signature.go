package node

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// unsignedLogInterval is the minimum interval between log messages about unsigned changes.
// Otherwise one UPDATE a second could fill the log. Users of commands get a note with every result.
const unsignedLogInterval = time.Minute

// soaSignatureCheck detects changes that leave a signed zone with an invalid SOA signature. If the
// zone was signed elsewhere, every change does that, because it increases the serial. Validating
// resolvers then reject the SOA record and all negative answers.
type soaSignatureCheck struct {
	view func() *store.View // set before the first proposal
	log  *slog.Logger

	mu         sync.Mutex
	lastLogged time.Time
}

// addNotes adds a note to the results of such changes. The state of this node must include them.
func (w *soaSignatureCheck) addNotes(results []record.Result) []record.Result {
	return addZoneNotes(results, func(z record.ZoneSerial) string {
		soa, keys, isSigned := w.readApex(z.Zone)
		if !isSigned || zonefile.SOASignatureValid(soa, keys) {
			return ""
		}
		w.logUnsigned(z)
		return fmt.Sprintf("the SOA record of %s with serial %d has no valid signature, "+
			"so validating resolvers reject it: sign the zone again where its keys are, with a later serial, and load it",
			z.Zone, z.Serial)
	})
}

// watchKeys is called before changes are applied. The function that it returns adds a note to the
// results of those that have left a zone of another signer unsigned.
func (w *soaSignatureCheck) watchKeys(changes []record.Change) func([]record.Result) []record.Result {
	var signed []record.Name
	for i := range changes {
		for _, op := range changes[i].Ops {
			replacesZone := op.Kind == record.OpLoadCommit || op.Kind == record.OpZoneReturn
			if !replacesZone && (!op.Kind.ChangesRecords() || op.Type != record.TypeDNSKEY) {
				continue
			}
			if _, _, isSigned := w.readApex(op.Owner); isSigned {
				signed = append(signed, op.Owner)
			}
		}
	}
	return func(results []record.Result) []record.Result {
		return addZoneNotes(results, func(z record.ZoneSerial) string {
			if !slices.ContainsFunc(signed, z.Zone.Equal) || !w.lacksKeys(z.Zone) {
				return ""
			}
			return fmt.Sprintf("%s was signed and has no DNSKEY records now: "+
				"if its parent zone has a DS record, validating resolvers reject it until you load a signed version", z.Zone)
		})
	}
}

// addZoneNotes adds to each result the first note that noteFor returns for one of its zones.
func addZoneNotes(results []record.Result, noteFor func(record.ZoneSerial) string) []record.Result {
	shared := true
	for i, res := range results {
		if res.Status == record.Refused {
			continue
		}
		for _, z := range res.Zones {
			note := noteFor(z)
			if note == "" {
				continue
			}
			if shared { // other goroutines may use the results
				results, shared = slices.Clone(results), false
			}
			addNote(&results[i], note)
			break
		}
	}
	return results
}

// addNote adds a note to a result. The note about the serial is replaced, since clients that expect it hide it.
func addNote(res *record.Result, note string) {
	if res.Reason != "" && !res.HasSerialNote() {
		note = res.Reason + "; " + note
	}
	res.Reason = note
}

// readApex returns the SOA and DNSKEY RRsets of a zone if another server has signed it.
func (w *soaSignatureCheck) readApex(apex record.Name) (soa, keys record.RRset, isSigned bool) {
	view := w.view()
	defer view.Close()
	var buf [record.MaxKey]byte
	key := apex.AppendKey(buf[:0])
	zone, ok := view.Zone(key)
	if !ok || zone.KeyLen != len(key) {
		return soa, keys, false // deleted
	}
	get := func(t record.Type) record.Set { return view.Get(zone.ID, key, t) }
	keySet, soaSet := get(record.TypeDNSKEY), get(record.TypeSOA)
	if keySet == nil || soaSet == nil || view.ZoneSetting(apex, record.ZoneDNSSEC) != nil {
		return soa, keys, false // unsigned, or signed by the cluster with each change
	}
	// Keys are published before a zone is signed. A replaced SOA record has no signature either, so
	// the rest of the apex has to show the difference.
	hasChain := get(record.TypeNSEC) != nil || get(record.TypeNSEC3PARAM) != nil
	isSigned = hasChain || soaSet.SigCount()+keySet.SigCount() > 0
	soaSet, keySet = slices.Clone(soaSet), slices.Clone(keySet) // they outlive the view
	return soaSet.RRset(apex.Lower(), record.TypeSOA), keySet.RRset(apex.Lower(), record.TypeDNSKEY), isSigned
}

// lacksKeys reports whether a zone exists and has no DNSKEY records, nor a policy that adds them.
func (w *soaSignatureCheck) lacksKeys(apex record.Name) bool {
	view := w.view()
	defer view.Close()
	zone, ok := record.ZoneAt(view, apex)
	return ok && view.Get(zone.ID, apex.Key(), record.TypeDNSKEY) == nil && view.ZoneSetting(apex, record.ZoneDNSSEC) == nil
}

func (w *soaSignatureCheck) logUnsigned(z record.ZoneSerial) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.lastLogged) < unsignedLogInterval {
		return
	}
	w.lastLogged = time.Now()
	w.log.Warn("signed zone changed without a new signature", slog.String("zone", z.Zone.String()), slog.Uint64("serial", uint64(z.Serial)))
}
