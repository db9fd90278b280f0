package endpoint

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
)

// withConsentOf is [operator.WithConsentOf] for both APIs. Clients of the PowerDNS API know no consent, and
// remove the parts of a secondary in any order.
func withConsentOf(ctx context.Context, req *http.Request) context.Context {
	if !isEiderAPI(req) {
		ctx = operator.WithConsent(ctx, operator.Secondary)
	}
	return operator.WithConsentOf(ctx, req)
}

// WithConsent adds the parameter force to a route that overrides no owners and guards, but whose change
// can be refused for a hazard.
func (r *Route) WithConsent() *Route {
	r.Query = append(r.Query, parameters.Consent)
	return r
}

// overridesOf returns an override for each distinct harm.
func overridesOf(harms []operator.Harm) (overrides []dryrun.Override) {
	for _, harm := range harms {
		override := dryrun.Override{Kind: string(harm.Hazard), Text: harm.String()}
		if len(harm.Zones) == 1 {
			override.Zone = harm.Zones[0].String()
		}
		overrides = appendOverrides(overrides, override)
	}
	return overrides
}

// appendOverrides appends the overrides that a list lacks.
func appendOverrides(list []dryrun.Override, more ...dryrun.Override) []dryrun.Override {
	for _, override := range more {
		if !slices.Contains(list, override) {
			list = append(list, override)
		}
	}
	return list
}

// withRefusedHarms turns the error of a request whose change lacked consent into one that lists the harms.
// Handlers get only the text of such a refusal, and take it for invalid input or for that of a guard.
func withRefusedHarms(err error, harms *operator.Harms) error {
	refused := harms.Refused()
	e, ok := errors.AsType[*Error](err)
	if len(refused) == 0 || !ok {
		return err
	}

	if e.Status == http.StatusUnprocessableEntity || e.code == codeOverrideRequired {
		e.Status = http.StatusConflict
		e.code = codeOverrideRequired
		e.overrides = appendOverrides(e.overrides, overridesOf(refused)...)
	}
	return err
}
