package console

import (
	"fmt"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// withAutoZone returns the ops of a line. If auto_zone is enabled and the name is outside all
// zones, the first op creates a zone. The state machine checks again whether a zone exists, so
// concurrent creation is safe.
func (c *Console) withAutoZone(op record.Op, view store.Reader) ([]record.Op, error) {
	if !c.AutoZone.Load() {
		return []record.Op{op}, nil
	}

	apex, ok := missingZone(&op, view)
	if !ok {
		return []record.Op{op}, nil
	}

	data, err := zoneconfig.DefaultZoneData(apex)
	if err != nil {
		return nil, err
	}
	ensure := record.EnsureZoneOp(apex, op.Name, zoneconfig.DefaultTTL, data)
	return []record.Op{ensure, op}, nil
}

// missingZone returns the zone that auto_zone creates for an op, if any.
func missingZone(op *record.Op, view store.Reader) (apex record.Name, ok bool) {
	if !op.WritesRecords() {
		return "", false
	}
	if view != nil { // without a view, only the state machine can tell
		if _, ok := view.ZoneOf(op.Name); ok {
			return "", false
		}
	}

	apex = registrableDomain(op.Name)
	if apex == record.Root || (apex.Labels() == 1 && diagnose.LacksKnownTLD(apex)) {
		return "", false // the root and unknown top-level domains are created explicitly only
	}
	return apex, true
}

// createdZoneNote returns the note about a zone that auto_zone has created. A name such as app is a
// top-level domain, but was probably meant to be relative.
func createdZoneNote(apex record.Name) string {
	note := fmt.Sprintf("auto_zone created the zone %s", apex)
	if diagnose.LooksUnqualified(apex) || diagnose.LacksKnownTLD(apex) {
		note += "; names are absolute; to undo this, run `" + suggest.Command("eider zone delete %v", apex) + "`"
	}
	return note
}

// explainNoZone extends the refusal of a name outside all zones. Unless the name is probably a
// mistake, it suggests a zone.
func (c *Console) explainNoZone(res record.Result, ops []record.Op) record.Result {
	explained := diagnose.ExplainNoZone(c.Reader, res, ops)
	// If ExplainNoZone has extended the reason, it has found a probable mistake.
	if res.Cause != record.CauseNoZone || explained.Reason != res.Reason || c.AutoZone.Load() {
		return explained
	}

	view := c.Reader()
	if view == nil {
		return res
	}
	defer view.Close()

	for i := range ops {
		automatic, isMissing := missingZone(&ops[i], view)
		if !isMissing {
			continue
		}

		apex := suggestedZone(ops[i].Name)
		if apex != "" && ops[i].Zone == "" { // otherwise the reason names the zone of the op
			res.Reason = fmt.Sprintf("%v: %s",
				record.NewReason(record.ReasonNoZoneOf, ops[i].Name), suggest.Command("eider zone create %v", apex))
		}
		if apex == automatic {
			res.Reason += `; or create zones automatically: eider config set auto_zone=true`
		}
		break
	}
	return res
}

// The zones below arpa that belong to a single network.
var (
	arpa           = record.MustName("arpa.")
	networkDomains = []struct {
		parent record.Name
		labels int // of the apex
	}{
		{record.MustName("in-addr.arpa."), 2 + 24/8},
		{record.MustName("ip6.arpa."), 2 + 64/4},
		{record.MustName("home.arpa."), 2}, // RFC 8375
	}
)

// suggestedZone returns the zone to create for a name: its registrable domain, or the reverse zone
// of its /24 or /64 network. It returns "" instead of a wider zone, which would deny the names of
// others.
func suggestedZone(name record.Name) record.Name {
	name = name.Lower()
	for _, domain := range networkDomains {
		if !name.In(domain.parent) || name.Labels() < domain.labels {
			continue
		}
		for name.Labels() > domain.labels {
			name = name.Parent()
		}
		return name
	}

	apex := registrableDomain(name)
	if _, err := publicsuffix.EffectiveTLDPlusOne(apex.WithoutDot()); err != nil || name.In(arpa) {
		return ""
	}
	return apex
}

// registrableDomain returns the domain below a public suffix, which is probably the apex of the
// zone. Without a public suffix, it returns name without wildcard labels.
func registrableDomain(name record.Name) record.Name {
	for name.Wildcard() {
		name = name.Parent()
	}

	text := strings.TrimSuffix(name.Lower().String(), ".")
	if strings.Contains(text, `\`) { // publicsuffix would split a label at an escaped dot
		return name.Lower()
	}

	apex, err := publicsuffix.EffectiveTLDPlusOne(text)
	if err != nil {
		return name.Lower()
	}
	out, err := record.ParseName(apex)
	if err != nil {
		return name.Lower()
	}
	return out
}
