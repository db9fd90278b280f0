// Package zonefilter selects the zones of a list, for `eider zone list` and the web interface.
package zonefilter

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// ProblemSource returns the apexes of all zones that have the problem with a code.
type ProblemSource func(ctx context.Context, code string) ([]record.Name, error)

// Parse returns the filter in the parameters of a request.
func Parse(q url.Values) (client.ZoneFilter, error) {
	f := client.ZoneFilter{
		Role: client.ZoneRole(q.Get("role")), Signing: client.ZoneSigning(q.Get("signing")),
		Account: q.Get("account"), Problem: q.Get("problem"),
	}

	switch f.Role {
	case "", client.PrimaryZones, client.SecondaryZones:
	default:
		return f, fmt.Errorf("role: unknown value %.40q; valid values: primary, secondary", f.Role)
	}

	switch f.Signing {
	case "", client.SignedZones, client.UnsignedZones, client.ExternallySignedZones:
	default:
		return f, fmt.Errorf("signing: unknown value %.40q; valid values: signed, unsigned, external", f.Signing)
	}

	if f.Problem != "" && monitor.Codes()[f.Problem] == "" {
		return f, fmt.Errorf("problem: unknown code %.40q; `eider cluster health` prints the code of each problem, such as zone_expired",
			f.Problem)
	}
	return f, nil
}

// Matcher returns a function that reports whether a zone of the view passes a filter. The cost of a
// call does not depend on the size of the zone. An error means that the problems are unknown.
func Matcher(ctx context.Context, view store.Reader, f client.ZoneFilter, problems ProblemSource) (func(record.Zone) bool, error) {
	isAffected, err := affectedZones(ctx, f.Problem, problems)
	if err != nil {
		return nil, fmt.Errorf("cannot list the zones with the problem %s: %w", f.Problem, err)
	}

	return func(z record.Zone) bool {
		if f.Problem != "" && !isAffected[z.Apex.Lower()] {
			return false
		}
		if f.Account != "" && zoneconfig.AccountOf(view, z.Apex) != f.Account {
			return false
		}
		return hasRole(view, z, f.Role) && hasSigning(view, z, f.Signing)
	}, nil
}

func affectedZones(ctx context.Context, code string, problems ProblemSource) (map[record.Name]bool, error) {
	isAffected := map[record.Name]bool{}
	if code == "" {
		return isAffected, nil
	}
	if problems == nil {
		return nil, errors.New("this server does not know the health of the cluster")
	}

	apexes, err := problems(ctx, code)
	for _, apex := range apexes {
		isAffected[apex.Lower()] = true
	}
	return isAffected, err
}

func hasRole(view store.Reader, z record.Zone, role client.ZoneRole) bool {
	if role == "" {
		return true
	}

	isSecondary := view.ZoneSetting(z.Apex, record.ZoneSecondary) != nil
	if role == client.SecondaryZones {
		return isSecondary
	}

	// A change that is meant for all domains must not reach a catalog, whose settings configure the secondaries.
	return !isSecondary && view.ZoneSetting(z.Apex, record.ZoneCatalog) == nil
}

func hasSigning(view store.Reader, z record.Zone, signing client.ZoneSigning) bool {
	if signing == "" {
		return true
	}

	isSignedElsewhere := diagnose.IsSignedElsewhere(view, z)
	if signing == client.ExternallySignedZones {
		return isSignedElsewhere
	}

	// A zone keeps its signatures for a while after dnssec=off.
	policy, hasPolicy := zoneconfig.PolicyOf(view, z.Apex)
	hasSignatures := len(draft.RRsetIn(view, z.ID, z.Apex, record.TypeDNSKEY).Sigs) > 0
	isSigningOn := hasPolicy && !policy.Off
	isSigned := isSignedElsewhere || hasSignatures || isSigningOn
	return isSigned == (signing == client.SignedZones)
}
