package operator

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

// Hazard is a kind of harm that a change may only do with the consent of its author. Its value is the
// name that the option force takes.
//
// Unlike an override of owners and guards, consent belongs to a request, and never enters the log.
type Hazard string

// The hazards.
const (
	Exposure  Hazard = "exposure"  // clients get access that the change has not granted to them
	Secondary Hazard = "secondary" // a secondary loses a zone, although the change removes neither
	Replace   Hazard = "replace"   // a zone gets the records of another zone that has had its name
	Memory    Hazard = "memory"    // a load needs more memory than the limit of a voter
)

// hazards lists all hazards, in the order in which messages name them.
var hazards = []Hazard{Exposure, Secondary, Replace, Memory}

// ConsentHeader lists the hazards that a request accepts. Commands use it in place of the parameter
// force, which nodes of release 1.7.0 would reject.
const ConsentHeader = "Eider-Force"

// ParseHazards returns the hazards among comma-separated lists of names. It ignores other names.
func ParseHazards(lists ...string) (named []Hazard) {
	for _, list := range lists {
		for name := range strings.SplitSeq(list, ",") {
			if isHazard(name) {
				named = append(named, Hazard(strings.ToLower(name)))
			}
		}
	}
	return named
}

func isHazard(name string) bool { return slices.Contains(hazards, Hazard(strings.ToLower(name))) }

// FormatHazards is the inverse of [ParseHazards]. It omits duplicates.
func FormatHazards(list []Hazard) string {
	var names []string
	for _, hazard := range hazards {
		if slices.Contains(list, hazard) {
			names = append(names, string(hazard))
		}
	}
	return strings.Join(names, ",")
}

// consent is the harm that the author of a request accepts.
type consent struct {
	hazards []Hazard

	secondaries map[netip.AddrPort]map[record.Name]bool // the private zones of each, in lower case
}

type consentKey struct{}

// consentOf returns the consent of a request. A caller whom access rules restrict cannot give any.
func consentOf(ctx context.Context) consent {
	if CallerOf(ctx).Role == callers.Rules {
		return consent{}
	}
	given, _ := ctx.Value(consentKey{}).(consent)
	return given
}

// WithConsent returns a context whose changes may also do all harm of some hazards.
func WithConsent(ctx context.Context, accepted ...Hazard) context.Context {
	if len(accepted) == 0 {
		return ctx
	}

	given := consentOf(ctx)
	given.hazards = slices.Concat(given.hazards, accepted)
	return context.WithValue(ctx, consentKey{}, given)
}

// WithConsentOf returns the context for serving an HTTP request: it accepts the hazards that the request
// names, and collects the [Harms] of its changes.
func WithConsentOf(ctx context.Context, req *http.Request) context.Context {
	accepted := ParseHazards(append(req.URL.Query()[forceKey], req.Header.Get(ConsentHeader))...)
	return WithHarms(WithConsent(ctx, accepted...))
}

// WithConsentToSecondary returns a context whose changes may also give one private zone to one secondary.
// It has no effect on the requests of a client.
func WithConsentToSecondary(ctx context.Context, privateZone record.Name, secondary netip.AddrPort) context.Context {
	return WithConsentToSecondaries(ctx, map[netip.AddrPort]map[record.Name]bool{secondary: {privateZone.Lower(): true}})
}

// WithConsentToSecondaries is like [WithConsentToSecondary], for the private zones of several secondaries.
// The zones are in lower case.
func WithConsentToSecondaries(ctx context.Context, privateZones map[netip.AddrPort]map[record.Name]bool) context.Context {
	given := consentOf(ctx)
	given.secondaries = privateZones
	return context.WithValue(ctx, consentKey{}, given)
}

// AcceptedHazards returns the hazards that [WithConsent] has added to ctx.
func AcceptedHazards(ctx context.Context) []Hazard { return consentOf(ctx).hazards }

// Accepts reports whether the changes of ctx may do all harm of a hazard.
func Accepts(ctx context.Context, hazard Hazard) bool {
	return slices.Contains(AcceptedHazards(ctx), hazard)
}

// AcceptsHarm reports whether the changes of ctx may do a harm.
func AcceptsHarm(ctx context.Context, harm Harm) bool {
	if Accepts(ctx, harm.Hazard) {
		return true
	}

	accepted := consentOf(ctx).secondaries[harm.Secondary]
	isThatSecondary := harm.Hazard == Exposure && harm.Secondary.IsValid() && len(accepted) > 0
	return isThatSecondary && !slices.ContainsFunc(harm.Zones, func(apex record.Name) bool { return !accepted[apex] })
}
