package inspect

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

const (
	maxDelegationChecks = 4 // at the same time on one node
	delegationTimeout   = 20 * time.Second
)

// ErrTooManyChecks is returned if this node is verifying the maximum number of delegations.
var ErrTooManyChecks = fmt.Errorf("%d delegations are being verified on this node; try again in a moment", maxDelegationChecks)

// The statuses of a DelegationCheck.
const (
	StatusOK      = "ok"
	StatusWarning = "warning" // the setup is incomplete or unconfirmed
	StatusError   = "error"   // resolvers do not use this zone, or reject its responses
	StatusUnknown = "unknown" // no name server of the parent zone responded
)

// bySeverity lists the statuses of comparisons, best first.
var bySeverity = []string{StatusOK, StatusWarning, StatusError}

// DelegationReport compares the delegation in the parent zone with a zone.
type DelegationReport = nodestatus.DelegationReport

// DelegationCheck is the result of one comparison.
type DelegationCheck = nodestatus.DelegationCheck

// ParentServer is a name server of the parent zone.
type ParentServer = nodestatus.ParentServer

// ChildZone contains the data of a zone that its delegation must match.
type ChildZone struct {
	apex        record.Name
	servers     map[string][]netip.Addr // as in parent.Delegation, with the addresses within the zone
	serverSet   ServerSet
	signingKeys [][]byte // DNSKEY RDATA of the keys that sign the DNSKEY RRset
	otherKeys   [][]byte // those of other signers (RFC 8901), which sign their own DNSKEY RRset

	parentServers []netip.AddrPort   // from the zone setting "parent"
	parentApex    record.Name        // of the parent zone on this cluster, even without a delegation
	local         *parent.Delegation // the delegation, if this cluster has it
}

// ReadChildZone copies the data for VerifyDelegation, so that the view can be closed before other
// servers are queried.
func ReadChildZone(view store.Reader, z record.Zone) *ChildZone {
	c := &ChildZone{apex: z.Apex, servers: readNameServers(view, z, z.Apex)}
	c.serverSet = ReadServers(view, z.Apex, draft.RRsetIn(view, z.ID, z.Apex, record.TypeNS).Data, nil)

	keys := draft.RRsetIn(view, z.ID, z.Apex, record.TypeDNSKEY)
	c.signingKeys = dnssec.SigningKeys(keys)
	for n := range record.ZoneSetting(record.MaxZoneKeys) {
		key, private, _ := record.SplitZoneKey(view.ZoneSetting(z.Apex, record.ZoneKey+n))
		isPublished := slices.ContainsFunc(keys.Data, func(other []byte) bool { return bytes.Equal(other, key) })
		if isPublished && len(private) == 0 {
			c.otherKeys = append(c.otherKeys, bytes.Clone(key))
		}
	}

	c.parentServers, _ = signer.ParseParent(string(view.ZoneSetting(z.Apex, record.ZoneParent))) // none for "off" and without the setting
	if z.Apex == record.Root || len(c.parentServers) > 0 {
		return c
	}

	cut, ok := parent.LocalCut(view, z.Apex)
	if !ok {
		return c
	}

	c.parentApex = cut.Parent.Apex
	if cut.IsDelegated() {
		c.local = &parent.Delegation{NS: readNameServers(view, cut.Parent, z.Apex)}
		for _, ds := range draft.RRsetIn(view, cut.Parent.ID, z.Apex, record.TypeDS).Data {
			c.local.DS = append(c.local.DS, bytes.Clone(ds))
		}
	}
	return c
}

// readNameServers returns the NS records at a zone cut, with the addresses of the names below it.
func readNameServers(view store.Reader, z record.Zone, cut record.Name) map[string][]netip.Addr {
	servers := map[string][]netip.Addr{}
	for _, data := range draft.RRsetIn(view, z.ID, cut, record.TypeNS).Data {
		name := record.Name(data).Lower()
		servers[name.String()] = nil
		if name.In(cut) {
			servers[name.String()] = readAddresses(view, z, name)
		}
	}
	return servers
}

// VerifyDelegation compares a zone with the records in its parent zone. It queries resolvers, the
// name servers of the parent zone, and the delegated ones. The only error is ErrTooManyChecks.
func (in *Inspector) VerifyDelegation(ctx context.Context, c *ChildZone) (DelegationReport, error) {
	out := DelegationReport{Servers: []ParentServer{}}
	if c.local != nil {
		out.Parent = c.parentApex.String()
		out.Checks = c.compare(c.local)
		in.conclude(ctx, c, out.Checks, []parent.Delegation{*c.local})
		out.Status = worst(out.Checks).Status
		return out, nil
	}

	defer in.delegationChecks.Add(-1)
	if in.delegationChecks.Add(1) > maxDelegationChecks {
		return out, ErrTooManyChecks
	}

	querying, cancel := context.WithTimeout(ctx, delegationTimeout)
	defer cancel()
	apex, delegations, err := (&parent.Asker{Resolvers: in.Resolvers()}).Delegations(querying, c.apex, c.parentServers)
	if apex != "" {
		out.Parent = apex.String()
	}

	// The servers answer from the zone itself, but the cluster knows that the parent zone has no NS records.
	for i, d := range delegations {
		if d.IsFromChild && apex != "" && apex.Equal(c.parentApex) {
			delegations[i] = parent.Delegation{Server: d.Server, Err: d.Err}
		}
	}
	c.addResponses(&out, delegations)

	if len(out.Checks) == 0 {
		text := "no name server of the parent zone sent a usable response"
		if err != nil {
			text = "cannot find the name servers of the parent zone: " + err.Error()
		}

		mayLackTopLevel := err != nil || (apex == record.Root && c.apex.Labels() > 1)
		if mayLackTopLevel && len(in.Resolvers()) == 0 {
			text += "; the resolver of the system may hide top-level domains, as systemd-resolved does: " + resolver.SetResolversAdvice
		}
		out.Checks = []DelegationCheck{{Subject: "parent", Status: StatusUnknown, Text: text}}
	} else {
		in.conclude(ctx, c, out.Checks, delegations)
	}
	out.Status = worst(out.Checks).Status
	return out, nil
}

// addResponses adds to r the name servers of the parent zone, and for each subject the worst result of
// comparing their delegations with the child zone.
func (c *ChildZone) addResponses(r *DelegationReport, delegations []parent.Delegation) {
	bySubject := map[string][]DelegationCheck{}
	for i := range delegations {
		d := &delegations[i]
		r.Servers = append(r.Servers, ParentServer{Name: d.Server})
		if d.Err != nil {
			r.Servers[i].Error = d.Err.Error()
			continue
		}
		for _, check := range c.compare(d) {
			bySubject[check.Subject] = append(bySubject[check.Subject], check)
		}
	}

	for _, subject := range []string{"ns", "glue", "ds"} {
		checks := bySubject[subject]
		if len(checks) == 0 {
			continue
		}

		check := worst(checks)
		if len(slices.Compact(checks)) > 1 {
			check.Text += "; the name servers of the parent zone differ, so a change may be in progress"
		}
		r.Checks = append(r.Checks, check)
	}
}

func worst(checks []DelegationCheck) DelegationCheck {
	return slices.MaxFunc(checks, func(a, b DelegationCheck) int {
		return slices.Index(bySeverity, a.Status) - slices.Index(bySeverity, b.Status)
	})
}

// compare returns the checks for the records at one name server of the parent zone.
func (c *ChildZone) compare(d *parent.Delegation) []DelegationCheck {
	if len(d.NS) == 0 {
		fix := "enter the name servers at the registrar, which may take some hours to publish them"
		if c.parentApex != "" {
			fix = "add them to " + c.parentApex.String()
		}
		return []DelegationCheck{{Subject: "ns", Status: StatusError, Text: "the parent zone has no NS records for this zone; " + fix}}
	}
	if d.IsFromChild { // the response has no glue
		return []DelegationCheck{c.compareNS(d), c.compareDS(d)}
	}
	return slices.Concat([]DelegationCheck{c.compareNS(d)}, c.compareGlue(d), []DelegationCheck{c.compareDS(d)})
}

func (c *ChildZone) compareNS(d *parent.Delegation) DelegationCheck {
	own := slices.Sorted(maps.Keys(c.servers))
	delegated := slices.Sorted(maps.Keys(d.NS))
	missing := difference(own, delegated)
	extra := difference(delegated, own)
	if len(extra) == len(delegated) {
		return DelegationCheck{
			Subject: "ns", Status: StatusError,
			Text: fmt.Sprintf("the parent zone delegates to other name servers: %s; replace them at the registrar by %s",
				joinNames(extra), joinNames(own)),
		}
	}
	var steps []string
	if len(missing) > 0 {
		steps = append(steps, "add "+joinNames(missing))
	}
	if len(extra) > 0 {
		steps = append(steps, "remove "+joinNames(extra))
	}
	if len(steps) > 0 {
		return DelegationCheck{
			Subject: "ns", Status: StatusWarning,
			Text: "the parent zone has other NS records than this zone; at the registrar, " + strings.Join(steps, " and "),
		}
	}
	return DelegationCheck{Subject: "ns", Status: StatusOK, Text: "the parent zone delegates to " + joinNames(own)}
}

// compareGlue returns no check if no delegated name server is within the zone.
func (c *ChildZone) compareGlue(d *parent.Delegation) []DelegationCheck {
	var checks []DelegationCheck
	var problems []string
	for _, text := range slices.Sorted(maps.Keys(d.NS)) {
		addrs, isListed := c.servers[text]
		if name, err := record.ParseName(text); err != nil || !isListed || !name.In(c.apex) {
			continue
		}
		own := addressTexts(addrs)
		glue := addressTexts(d.NS[text])
		name := strings.TrimSuffix(text, ".")
		check := DelegationCheck{Subject: "glue", Status: StatusError}
		switch {
		case len(own) == 0:
			check.Text = fmt.Sprintf("%s has no address in this zone", name)
		case slices.Equal(own, glue):
			check.Status = StatusOK
		case len(glue) == 0:
			check.Text = fmt.Sprintf("the parent zone has no address for %s: enter %s at the registrar", name, strings.Join(own, ", "))
		default:
			check.Text = fmt.Sprintf("the parent zone has %s for %s: enter %s at the registrar",
				strings.Join(glue, ", "), name, strings.Join(own, ", "))
			if len(difference(glue, own)) < len(glue) {
				check.Status = StatusWarning
			}
		}
		checks = append(checks, check)
		if check.Text != "" {
			problems = append(problems, check.Text)
		}
	}
	switch {
	case len(checks) == 0:
		return nil
	case len(problems) == 0:
		return []DelegationCheck{{Subject: "glue", Status: StatusOK, Text: "the addresses in the parent zone match this zone"}}
	}
	return []DelegationCheck{{Subject: "glue", Status: worst(checks).Status, Text: strings.Join(problems, "; ")}}
}

func (c *ChildZone) compareDS(d *parent.Delegation) DelegationCheck {
	var matching, other []string // key tags
	for _, ds := range dnssec.UsableDS(d.DS) {
		tag := strconv.Itoa(int(binary.BigEndian.Uint16(ds)))
		if record.IsDSOf(c.apex, ds, c.signingKeys...) {
			matching = append(matching, tag)
		} else {
			other = append(other, tag)
		}
	}
	tags := func(list []string) string { return "key tag " + strings.Join(slices.Compact(list), ", ") }
	isSigned := len(c.signingKeys) > 0
	switch {
	case len(other) > 0 && !isSigned:
		return DelegationCheck{
			Subject: "ds", Status: StatusError,
			Text: fmt.Sprintf("the parent zone has a DS record (%s), but this zone is not signed, "+
				"so validating resolvers reject its responses; remove the DS record at the registrar",
				tags(other)),
		}
	case len(other) > 0 && len(matching) == 0:
		return DelegationCheck{
			Subject: "ds", Status: StatusError,
			Text: fmt.Sprintf("no DS record in the parent zone (%s) matches a key-signing key of this zone, "+
				"so validating resolvers reject its responses; correct the DS record at the registrar",
				tags(other)),
		}
	case len(other) > 0:
		return DelegationCheck{
			Subject: "ds", Status: StatusWarning,
			Text: fmt.Sprintf("the DS record with %s matches this zone, but the one with %s does not; "+
				"this is expected during a key rollover and with several signers",
				tags(matching), tags(other)),
		}
	case len(matching) > 0:
		return DelegationCheck{
			Subject: "ds", Status: StatusOK,
			Text: fmt.Sprintf("the DS record with %s matches this zone", tags(matching)),
		}
	case isSigned:
		return DelegationCheck{
			Subject: "ds", Status: StatusWarning,
			Text: "this zone is signed, but the parent zone has no usable DS record, so resolvers do not validate it yet",
		}
	}
	return DelegationCheck{Subject: "ds", Status: StatusOK, Text: "this zone is not signed, and the parent zone has no DS record"}
}

// difference returns the elements of a that are not in b.
func difference(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}

// joinNames formats absolute names as registrars expect them.
func joinNames(names []string) string {
	return strings.TrimSuffix(strings.ReplaceAll(strings.Join(names, ", "), "., ", ", "), ".")
}

func addressTexts(addrs []netip.Addr) (out []string) {
	for _, addr := range addrs {
		out = append(out, addr.String())
	}
	slices.Sort(out)
	return slices.Compact(out)
}
