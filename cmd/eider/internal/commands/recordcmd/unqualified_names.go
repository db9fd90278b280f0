package recordcmd

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Without --zone, names in arguments are absolute. But users of zone files often omit the zone: `MX 10 mail`
// would send mail to a top-level domain. If a name is ambiguous, the command is refused.

// checkShortNames returns a refusal if records contain ambiguous names, or "".
func checkShortNames(ctx context.Context, node *client.Client, changed *zonefile.ArgRecords) (string, error) {
	var short []record.Name
	for _, name := range changed.Unqualified {
		isTargetInView := changed.View != "" && name != changed.Name // the node adds a note
		if diagnose.LooksUnqualified(name) && !isTargetInView && !slices.Contains(short, name) {
			short = append(short, name)
		}
	}
	if len(short) == 0 {
		return "", nil
	}

	zones, err := listApexes(ctx, node)
	return suggestFullNames(short, changed, zones), err
}

// otherZoneNotes returns a note if a relative name is also a full name in another zone.
func otherZoneNotes(ctx context.Context, node *client.Client, changed *zonefile.ArgRecords) []string {
	name := changed.IfAbsolute
	if name == "" {
		return nil
	}

	zones, _ := listApexes(ctx, node) // the change reports a lost connection
	if !slices.ContainsFunc(zones, func(apex record.Name) bool { return apex.Labels() > 1 && name.In(apex) }) {
		return nil
	}
	return []string{fmt.Sprintf("%s is in another zone, but with --zone the name becomes %s", name.WithoutDot(), changed.Name)}
}

func listApexes(ctx context.Context, node *client.Client) (zones []record.Name, err error) {
	_, err = node.Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		zones = append(zones, apex)
		return err
	})
	return zones, err
}

// suggestFullNames returns a refusal with both interpretations of short names, or "" if they exist
// in one of the zones.
func suggestFullNames(short []record.Name, changed *zonefile.ArgRecords, zones []record.Name) string {
	short = slices.DeleteFunc(short, func(name record.Name) bool { return slices.ContainsFunc(zones, name.In) })

	isForward := func(apex record.Name) bool { return !apex.IsReverse() }
	mayBeRelative := slices.ContainsFunc(zones, isForward) || slices.ContainsFunc(zones, changed.Name.In)
	if len(short) == 0 || !mayBeRelative {
		return ""
	}

	zone := intendedZone(changed.Name, zones)
	var whole, meant []string
	for _, name := range short {
		whole = append(whole, name.String())
		full := diagnose.Qualify(name, zone)
		if full != "" && changed.View != "" {
			full += "@" + changed.View
		}
		meant = append(meant, full)
	}

	switch {
	case len(short) == 1 && isAddress(short[0]):
		return fmt.Sprintf("REFUSED: nothing was changed: %s is an address, not a name; addresses need an A or AAAA record",
			strings.TrimSuffix(whole[0], "."))
	case len(short) == 1:
		whole[0] += " is a top-level name"
	default:
		whole[len(whole)-1] += " are top-level names"
	}

	advice := "did you mean " + strings.Join(meant, " and ") + "?"
	switch {
	case !slices.Contains(meant, ""):
	case changed.Name.IsReverse():
		advice = "write the name in full"
	default:
		advice = "write names in full, or add --zone ZONE"
	}
	return fmt.Sprintf("REFUSED: nothing was changed: names are absolute, so %s; %s", strings.Join(whole, " and "), advice)
}

// intendedZone returns the zone to which the short names in a record are probably relative, or "".
func intendedZone(owner record.Name, zones []record.Name) (zone record.Name) {
	for _, apex := range zones {
		if owner.In(apex) && len(apex) > len(zone) {
			zone = apex
		}
	}

	isOwnerShort := zone == "" && diagnose.LooksUnqualified(owner)
	if isOwnerShort || owner.IsReverse() {
		return diagnose.IntendedZone(owner, slices.Values(zones))
	}
	return zone
}

func isAddress(name record.Name) bool {
	_, err := netip.ParseAddr(strings.TrimSuffix(name.String(), "."))
	return err == nil
}
