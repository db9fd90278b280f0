package recordcmd

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Names on the command line are absolute, but users of zone files often omit the zone: `MX 10 mail`
// would send mail to a top-level domain. If a name is ambiguous, the command is refused.

// checkShortNames returns a refusal if lines contain ambiguous names, or "".
func checkShortNames(ctx context.Context, node *client.Client, lines []string) (string, error) {
	var short []record.Name
	var changed zonefile.Target
	for _, line := range lines {
		_, text, _ := strings.Cut(line, ": ")
		if strings.HasPrefix(line, "TTL: ") {
			text, _, _ = strings.Cut(text, " ") // the rest is not RDATA
		}
		if target, err := zonefile.ParseTarget(text); err == nil {
			changed = target
		}

		for _, name := range diagnose.UnqualifiedNames(text) {
			if diagnose.LooksUnqualified(name) && !slices.Contains(short, name) {
				short = append(short, name)
			}
		}
	}
	if len(short) == 0 {
		return "", nil
	}

	var zones []record.Name
	_, err := node.Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		zones = append(zones, apex)
		return err
	})
	return suggestFullNames(short, changed, zones), err
}

// suggestFullNames returns a refusal with both interpretations of short names, or "" if they exist
// in one of the zones. All lines of a change have the same owner.
func suggestFullNames(short []record.Name, changed zonefile.Target, zones []record.Name) string {
	short = slices.DeleteFunc(short, func(name record.Name) bool { return slices.ContainsFunc(zones, name.In) })

	zone := record.Name("")
	for _, apex := range zones {
		if changed.Owner.In(apex) && len(apex) > len(zone) {
			zone = apex
		}
	}
	if zone == "" {
		zone = diagnose.IntendedZone(changed.Owner, slices.Values(zones))
	}

	var whole, meant []string
	for _, name := range short {
		whole = append(whole, name.String())
		full := diagnose.Qualify(name, zone)
		if full != "" && name == changed.Owner {
			full += diagnose.ViewSuffix(changed.Type, changed.Data)
		}
		meant = append(meant, full)
	}

	switch {
	case len(short) == 0 || zone == "" || slices.Contains(meant, ""):
		return "" // the node reports the error
	case len(short) == 1 && isAddress(short[0]):
		return fmt.Sprintf("REFUSED: nothing was changed: %s is an address, not a name; addresses need an A or AAAA record",
			strings.TrimSuffix(whole[0], "."))
	case len(short) == 1:
		whole[0] += " is a top-level name"
	default:
		whole[len(whole)-1] += " are top-level names"
	}
	return fmt.Sprintf("REFUSED: nothing was changed: names are absolute, so %s; did you mean %s?",
		strings.Join(whole, " and "), strings.Join(meant, " and "))
}

func isAddress(name record.Name) bool {
	_, err := netip.ParseAddr(strings.TrimSuffix(name.String(), "."))
	return err == nil
}
