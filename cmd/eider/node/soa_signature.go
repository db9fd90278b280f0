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
	shared := true
	for i, res := range results {
		if res.Status == record.Refused || res.Reason != "" {
			continue
		}
		for _, z := range res.Zones {
			if w.isSignatureCurrent(z.Zone) {
				continue
			}
			if shared { // other goroutines may use the results
				results, shared = slices.Clone(results), false
			}
			results[i].Reason = fmt.Sprintf("the SOA record of %s with serial %d has no valid signature, "+
				"so validating resolvers reject it: sign the zone again where its keys are, with a later serial, and load it",
				z.Zone, z.Serial)
			w.logUnsigned(z)
			break
		}
	}
	return results
}

func (w *soaSignatureCheck) isSignatureCurrent(apex record.Name) bool {
	view := w.view()
	defer view.Close()
	key := apex.AppendKey(nil)
	zone, ok := view.Zone(key)
	if !ok || zone.KeyLen != len(key) {
		return true // deleted
	}
	if view.ZoneSetting(apex, record.ZoneDNSSEC) != nil {
		return true // signed by the cluster with each change
	}
	keys, soa := view.Get(zone.ID, key, record.TypeDNSKEY), view.Get(zone.ID, key, record.TypeSOA)
	if keys == nil || soa == nil || soa.SigCount() == 0 {
		return true // unsigned, or not signed yet: keys are published first
	}
	return zonefile.SOASignatureValid(soa.RRset(apex.Lower(), record.TypeSOA), keys.RRset(apex.Lower(), record.TypeDNSKEY))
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
