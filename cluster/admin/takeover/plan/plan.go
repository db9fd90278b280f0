// Package plan is the former location of cluster/takeover/plan.
//
// Deprecated: Use cluster/takeover/plan.
package plan

import (
	"net/netip"

	"go4.org/netipx"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Limits of a plan.
const (
	MaxInclude = plan.MaxInclude
	MaxZones   = plan.MaxZones
)

// Aliases of the variables in cluster/takeover/plan.
var (
	ErrKeyDenied = plan.ErrKeyDenied
	Everywhere   = plan.AllAddresses
	Loopback     = plan.Loopback
)

// Aliases of the types in cluster/takeover/plan.
type (
	Files   = plan.Files
	Key     = plan.Key
	Match   = plan.Match
	Options = plan.Options
	Place   = plan.Location
	Plan    = plan.Plan
	Remark  = plan.Remark
	Zone    = plan.Zone
)

func Addresses(prefixes ...netip.Prefix) *netipx.IPSet { return plan.Addresses(prefixes...) }

func LocalZone(apex record.Name) bool { return plan.LocalZone(apex) }

func ParsePrefix(text string) (netip.Prefix, bool) { return plan.ParsePrefix(text) }

func Rules(list []Match, op access.Operation) (rules []access.Rule, everyone bool, err error) {
	return plan.Rules(list, op)
}
