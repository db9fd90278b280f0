package operator

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Harm is one consequence of a change that needs the consent of its author.
type Harm struct {
	Hazard    Hazard
	Effect    string         // a sentence that the list of Zones completes
	Zones     []record.Name  // in lower case
	Secondary netip.AddrPort // the server that gets or loses the zones; zero if the harm concerns none
	Remedy    string         // advice on how to reach the goal without the harm
}

// These limits keep a message readable, and a header within the size that reverse proxies accept.
const (
	maxHarmsInRefusal = 100
	maxZonesInHarm    = 1000
	maxZonesInWarning = 10
)

// String describes the harm with its zones.
func (h Harm) String() string { return h.describe(maxZonesInHarm) }

// Warning is like String, but names only the first zones.
func (h Harm) Warning() string { return h.describe(maxZonesInWarning) }

func (h Harm) describe(maxZones int) string {
	var names []string
	for _, apex := range h.Zones[:min(len(h.Zones), maxZones)] {
		names = append(names, apex.String())
	}
	return h.Effect + " " + strings.Join(names, ", ") + phrase.AndMore(" ", len(h.Zones)-len(names))
}

// RefusalOf returns the reason for refusing a change that does some harms. It names the option that
// accepts them.
func RefusalOf(harms []Harm) string {
	var effects, remedies []string
	for _, harm := range harms[:min(len(harms), maxHarmsInRefusal)] {
		effects = append(effects, harm.String())
		if !slices.Contains(remedies, harm.Remedy) {
			remedies = append(remedies, harm.Remedy)
		}
	}

	return fmt.Sprintf("the change needs consent: %s%s; %s, or accept that with --force=%s",
		strings.Join(effects, "; "), phrase.AndMore("; ", len(harms)-len(effects)),
		strings.Join(remedies, "; "), FormatHazards(hazardsOf(harms)))
}

func hazardsOf(harms []Harm) (list []Hazard) {
	for _, harm := range harms {
		list = append(list, harm.Hazard)
	}
	return list
}

// refusedHazardsHeader lists the hazards for which a node has refused a change of the request.
const refusedHazardsHeader = "Eider-Needs-Force"

// Harms collects the harms that a node finds in the changes of one request. A client only learns the
// hazards of those that were refused. Its methods are safe for concurrent use, and do nothing for nil.
type Harms struct {
	mu                sync.Mutex
	accepted, refused []Harm
}

type harmsKey struct{}

// WithHarms returns a context that collects harms.
func WithHarms(ctx context.Context) context.Context {
	return context.WithValue(ctx, harmsKey{}, &Harms{})
}

// HarmsOf returns the harms of a context, or nil if it collects none.
func HarmsOf(ctx context.Context) *Harms {
	h, _ := ctx.Value(harmsKey{}).(*Harms)
	return h
}

// AddAccepted records the harms of a change that was applied.
func (h *Harms) AddAccepted(harms ...Harm) {
	h.locked(func() { h.accepted = append(h.accepted, harms...) })
}

// AddRefused records the harms for which a change was refused.
func (h *Harms) AddRefused(harms ...Harm) {
	h.locked(func() { h.refused = append(h.refused, harms...) })
}

// Accepted returns the harms of AddAccepted. A repeated change adds its harms again.
func (h *Harms) Accepted() (harms []Harm) {
	h.locked(func() { harms = slices.Clone(h.accepted) })
	return harms
}

// Refused returns the harms of AddRefused. A repeated change adds its harms again.
func (h *Harms) Refused() (harms []Harm) {
	h.locked(func() { harms = slices.Clone(h.refused) })
	return harms
}

// RefusedHazards returns the hazards that the refused changes would have to accept.
func (h *Harms) RefusedHazards() []Hazard { return hazardsOf(h.Refused()) }

// WriteHeader adds RefusedHazards to the header of a response, if there are any.
func (h *Harms) WriteHeader(header http.Header) {
	if refused := h.RefusedHazards(); len(refused) > 0 {
		header.Set(refusedHazardsHeader, FormatHazards(refused))
	}
}

// ReadHeader records the refused hazards in the header of a response.
func (h *Harms) ReadHeader(header http.Header) {
	for _, hazard := range ParseHazards(header.Get(refusedHazardsHeader)) {
		h.AddRefused(Harm{Hazard: hazard})
	}
}

func (h *Harms) locked(do func()) {
	if h != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		do()
	}
}
