package migratecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/questions"
	"github.com/eider-dns/eider/cluster/procedures/migrate/crosscheck"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// importSettleTime is the time to wait for zones that the old server changes during the
	// comparison.
	importSettleTime = 2 * time.Second
	// maxProbedZones is the number of zones tried to identify the old server.
	maxProbedZones = 20
)

// importCompareFlags returns the flags for the comparison at the end of `eider import`.
func importCompareFlags() []cli.Flag {
	return []cli.Flag{
		option.StringFlag("compare",
			"address `ADDR` of the old server, which confirms the files and is compared at the end; "+
				"default: the addresses in its configuration"),
		option.BoolFlag("no-compare", "do not compare responses with the old server"),
	}
}

// checkImportCompare returns an error if the flags of importCompareFlags are invalid.
func checkImportCompare(c *cli.Context) error {
	if c.IsSet("compare") && c.Bool("no-compare") {
		return cmdline.Errorf(c, "--compare and --no-compare are mutually exclusive")
	}
	if c.IsSet("compare") && strings.TrimPrefix(c.String("compare"), "@") == "" {
		return cmdline.Errorf(c, "--compare is empty; for example --compare 192.0.2.1")
	}
	return nil
}

// compareImported compares the responses of the old server and a node for the imported zones. The
// result does not affect the import.
func compareImported(ctx context.Context, c *cli.Context, node *client.Client, p *plan.Plan, follow secondary.Primary) {
	if c.Bool("no-compare") {
		return
	}

	say := func(format string, a ...any) { output.Notice(c, "import: "+format, a...) }
	zones, err := importedZones(ctx, node, p, follow.Addr.IsValid())
	if err != nil || len(zones) == 0 {
		return // nothing to compare, or the connection was lost and that was reported
	}
	to, err := crosscheck.NodeAddress(ctx, node)
	if err != nil {
		say("no comparison with the old server: %v", err)
		return
	}

	later := func(old string) string {
		return fmt.Sprintf("to compare later: %s", suggest.Command("eider compare @%v @%v", old, to))
	}
	old := oldServerAddresses(c, p, follow)
	if len(old) == 0 {
		say("no comparison with the old server: its address is unknown; %s", later("ADDR"))
		return
	}
	from, why := findOldServer(ctx, old, to, zones)
	if from == "" {
		say("no comparison with the old server: %s; %s", why, later(old[0]))
		return
	}

	var source netip.Addr
	asClient := ""
	if len(p.Views) > 0 {
		source = crosscheck.CommonSourceAddress(from, to)
		if source.IsValid() {
			asClient = fmt.Sprintf(", as a client at %v; to test other views: `%s`",
				source, suggest.Command("eider compare @%v @%v --from ADDR", from, to))
		}
	}
	printText(c, fmt.Sprintf("\nComparing the responses of %s and %s for these zones%s:", from, to, asClient))

	skipped := new(questions.Skipped)
	options := compare.Options{
		From: source, Old: from, New: to, Rate: crosscheck.DefaultRate, Timeout: time.Second, Settle: importSettleTime,
	}
	err = runCompare(ctx, c, options, crosscheck.ClusterQuestions(node, zones), skipped)
	var quiet exit.QuietError
	if err != nil && !errors.As(err, &quiet) {
		say("comparison with the old server: %v; %s", err, later(from))
	}
}

// oldServerAddresses returns the addresses at which the old server may answer queries.
func oldServerAddresses(c *cli.Context, p *plan.Plan, follow secondary.Primary) (addresses []string) {
	switch {
	case c.IsSet("compare"):
		return []string{cmdline.ServerAddress(strings.TrimPrefix(c.String("compare"), "@"))}
	case follow.Addr.IsValid():
		return []string{crosscheck.PrimaryAddress(follow)}
	case c.String("root") != "": // the files are from another host, so their addresses may not be reachable
		return nil
	}

	for _, at := range p.Listens {
		addresses = append(addresses, at.String())
	}
	return addresses
}

// serverToAsk returns the address of the server whose responses choose among the files and keys of an
// import, or else the reason why there is none. node may be nil.
func serverToAsk(ctx context.Context, c *cli.Context, node *client.Client, p *plan.Plan, follow secondary.Primary) (addr, why string) {
	if follow.Addr.IsValid() {
		return crosscheck.PrimaryAddress(follow), ""
	}
	if c.Bool("no-compare") {
		return "", "--no-compare is set"
	}

	candidates := oldServerAddresses(c, p, follow)
	if len(candidates) == 0 {
		return "", "its address is unknown; add --compare ADDR"
	}

	var zones []record.Name
	for i := range p.Zones {
		if zone := &p.Zones[i]; !zone.Secondary() || zone.Keys != nil {
			zones = append(zones, zone.Apex)
		}
	}

	own := ""
	if node != nil {
		own, _ = crosscheck.NodeAddress(ctx, node) // a node without one cannot be mistaken for the old server
	}
	return findOldServer(ctx, candidates, own, zones)
}

// importedZones returns the primary zones of a plan that exist in the cluster. Those that are secondary
// zones in the cluster count only if mayFollow is set.
func importedZones(ctx context.Context, node *client.Client, p *plan.Plan, mayFollow bool) (zones []record.Name, err error) {
	planned := make(map[record.Name]bool, len(p.Zones))
	for i := range p.Zones {
		if !p.Zones[i].Secondary() {
			planned[p.Zones[i].Apex.Lower()] = true
		}
	}

	_, err = node.Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		if planned[apex.Lower()] && (mayFollow || !z.Secondary) {
			zones = append(zones, apex)
		}
		return err
	})
	return zones, err
}

// findOldServer returns the first address with an authoritative answer for one of the zones, or
// else the reason why there is none. It skips the address of the node, which may have replaced the
// old server.
func findOldServer(ctx context.Context, old []string, node string, zones []record.Name) (found, why string) {
	old = slices.DeleteFunc(slices.Clone(old), func(addr string) bool { return addr == node })
	if len(old) == 0 {
		return "", node + " is the node itself"
	}

	for _, addr := range old {
		answers := false
		for i := range min(maxProbedZones, len(zones)) {
			// Spread the probes evenly over the zones.
			m := new(dns.Msg).SetQuestion(zones[i*len(zones)/min(maxProbedZones, len(zones))].String(), dns.TypeSOA)
			m.RecursionDesired = false
			r, err := crosscheck.ExchangeUDPThenTCP(ctx, m, addr, time.Second)
			if err != nil {
				break
			}
			answers = true
			if r.Authoritative {
				return addr, ""
			}
		}
		if answers {
			why = cmp.Or(why, addr+" is not authoritative for these zones")
		}
	}
	return "", cmp.Or(why, strings.Join(old, ", ")+" does not respond")
}
