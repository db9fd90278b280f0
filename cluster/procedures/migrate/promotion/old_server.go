package promotion

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/crosscheck"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A migration takes weeks. By the time of the promotion, the old server may have new zones or other
// keys, or it may be dead.

// addMissingZones adds the zones of the old configuration that the cluster lacks.
func (p *promotion) addMissingZones() {
	if p.opts.OldConfig == nil {
		return
	}

	for i := range p.opts.OldConfig.Zones {
		zone := &p.opts.OldConfig.Zones[i]
		if !p.apexes[zone.Apex.Lower()] {
			reason := "it is defined at " + zone.At.String()
			p.zones = append(p.zones, &Zone{Name: zone.Apex.String(), Status: Missing, Reason: reason})
		}
	}

	// These do not affect the exit status, since no repetition of the import brings them.
	for _, remark := range p.opts.OldConfig.Remarks {
		apex, err := record.ParseName(remark.Zone)
		if remark.Zone == "" || (err == nil && p.apexes[apex.Lower()]) {
			continue
		}

		reason := "the cluster lacks it, and the import skips it: " + strings.TrimPrefix(remark.What, "zone "+remark.Zone+": ")
		p.zones = append(p.zones, &Zone{Name: remark.Zone, Status: Skipped, Reason: reason})
	}
}

// oldZones returns the zones of the old configuration, by their apex in lower case.
func (p *promotion) oldZones() map[record.Name]*plan.Zone {
	if p.opts.OldConfig == nil {
		return nil
	}

	zones := map[record.Name]*plan.Zone{}
	for i := range p.opts.OldConfig.Zones {
		zone := &p.opts.OldConfig.Zones[i]
		zones[zone.Apex.Lower()] = zone
	}
	return zones
}

// hasOldViews reports whether the old configuration has several versions of a zone.
func (z *Zone) hasOldViews() bool {
	return z.old != nil && (len(z.old.InViews) > 0 || z.old.LostClients != nil)
}

// checkOldServer returns an error if the old server does not respond, before the user is asked to
// confirm. If it is a node, all zones fail.
func (p *promotion) checkOldServer(ctx context.Context) error {
	if old := crosscheck.PrimaryAddress(p.from); crosscheck.IsNode(ctx, p.node, old) {
		for _, z := range p.zones {
			z.set(Failed, "%v is the node itself, or another one; specify the old server with --from, "+
				"or promote without a comparison: eider zone set ZONE primaries=", old)
		}
		return nil
	}

	if at := slices.IndexFunc(p.zones, func(z *Zone) bool { return z.follows }); at >= 0 {
		probe := *p.zones[at] // a refusal must not change the status of the zone yet
		_, _, _ = p.oldSerial(ctx, &probe, Failed)
	}

	if p.silence == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	return p.explainSilence()
}

// explainSilence returns the error for an old server that does not respond, with the way to go on without it.
func (p *promotion) explainSilence() error {
	var following, empty, doubtful []string
	for _, z := range p.zones {
		switch {
		case !z.follows:
		case z.transfers.Expired && z.transfers.Checked == 0 && !z.transfers.Former:
			empty = append(empty, z.Name)
		case z.Status != Ready:
			doubtful = append(doubtful, z.Name+": "+z.Reason)
		default:
			following = append(following, z.Name)
		}
	}

	var advice strings.Builder
	advice.WriteString("If it is running, let this host query it.")

	if len(following)+len(doubtful) == 0 {
		advice.WriteString(" If it is dead, there is nothing left to promote or to compare.")
	} else if len(following) > 0 {
		command := suggest.Command("eider zone set %v primaries=", following[0])
		if len(following) > 1 {
			command = `printf '%s\n' ` + strings.Join(quoteWords(following), " ") + " | eider zone set - primaries="
		}
		fmt.Fprintf(&advice, " If it is dead, promote the cluster's copy of %s without a comparison, before it expires. "+
			"Changes since the last transfer are then lost:\n   %s", phrase.Count(len(following), "zone"), command)
	}

	if len(doubtful) > 0 {
		fmt.Fprintf(&advice,
			"\nThese zones expire without it, unless you run `eider zone set ZONE primaries=` despite the obstacle:\n   %s",
			strings.Join(doubtful, "\n   "))
	}
	if len(empty) > 0 {
		fmt.Fprintf(&advice, "\nThese zones were never transferred, so load them from files: %s", strings.Join(empty, " "))
	}
	return fmt.Errorf("%w\n%s", p.silence, &advice)
}

// quoteWords returns the words, quoted for a shell.
func quoteWords(words []string) []string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = suggest.Word(word)
	}
	return quoted
}

// compareKeys returns the reason why the different DNSKEY records of a zone prevent its promotion, or "".
// They do not if the old server has only withdrawn keys with which the cluster does not sign.
func (p *promotion) compareKeys(ctx context.Context, apex record.Name) string {
	unknown := fmt.Sprintf("its DNSKEY records differ (keys); `%s` shows them",
		suggest.Command("eider compare @%v @NODE --zone=%v", crosscheck.PrimaryAddress(p.from), apex))

	old, err := netip.ParseAddrPort(crosscheck.PrimaryAddress(p.from))
	if err != nil {
		return unknown
	}
	theirs, _, err := parent.Keys(ctx, apex, []netip.AddrPort{old})
	if err != nil || len(theirs) == 0 {
		return unknown
	}
	status, err := p.node.DNSSEC(ctx, apex)
	if err != nil || len(status) != 1 { // the cluster does not sign the zone
		return unknown
	}

	var ours [][]byte
	var signers []uint16
	for _, key := range status[0].Keys {
		if key.IsPublished {
			ours = append(ours, key.DNSKEY)
		}
		if key.Signs {
			signers = append(signers, key.Tag)
		}
	}

	cause := secondary.CompareKeys(theirs, ours, signers)
	if cause == "" {
		return ""
	}

	reason := "its keys differ: the old server " + cause
	if detail, err := p.node.Zone(ctx, apex); err != nil || detail.Secondary == nil {
		return reason // a primary zone may have changes that a new import would discard
	}
	return fmt.Sprintf("%s; if no resolver uses the cluster for it, run `%s`, and repeat `eider import`",
		reason, suggest.Command("eider zone delete %v --force", apex))
}
