package migratecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/takeover"
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/servers"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/cmd/eider/internal/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/nameserver/compare"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// A migration leaves the zones in the cluster as secondary zones of the "old server". To promote a zone
// is to make it primary. A run selects the zones, transfers them once more, compares the responses of
// both servers, promotes the zones without differences, and then compares the primary zones.
//
// Each step takes the zones with certain statuses. An obstacle of one zone becomes its status and
// reason, and the run continues; an error that a step returns ends the run.

// Promote returns the command `zone promote`.
func Promote() *cli.Command {
	return command.Client(command.Changes, "promote", "take over secondary zones from their primary", "[ZONE...]",
		command.Help("It lists the zones, asks, transfers them again, and compares the responses of a node and the old server. "+
			"Only zones without differences become primary. Stop changes at the old server first; this host must be able to query it.\n"+
			"Unless they are named, it skips catalogs, their members, and signed zones whose keys are not here. "+
			"It also compares the primary zones that both servers have. You can repeat the command.\n"+
			"With --old-config, it lists the zones of the old server that the cluster lacks.\n"+
			"To accept a difference, or if the old server is dead, use `eider zone set ZONE primaries=`.\n"+
			"Status 1: a zone could not be promoted, is missing, or is primary and differs from the old server.",
			"eider zone promote --from 192.0.2.1 --old-config /etc/bind/named.conf", "eider zone promote example.com example.org"),
		option.ConnectionFlags(option.StringFlag("from", "the old server `ADDR[@PORT]`; default: the primary of the named zones"),
			option.StringFlag("old-config", "`CONFIG` of the old server, as for eider import, to find zones that were created since"),
			option.StringFlag("old-software",
				"`SERVER` software of --old-config, if it cannot be detected: "+strings.Join(servers.Names(), ", ")),
			option.StringFlag("root", "`DIR` that corresponds to / in --old-config"),
			option.StringFlag("view", "read only the view `NAME` of --old-config"),
			option.StringFlag("api-key-file", "`FILE` with the API key of PowerDNS, for --old-config"),
			option.BoolFlag("dry-run", "only compare; transfer and change nothing"), yesFlag(), option.JSONFlag(),
			&cli.DurationFlag{Name: option.RetryFor, Value: 30 * time.Second, Usage: "give up if no transfer ends for `DURATION`"}),
		parsePromotion, promoteZones)
}

// promotion is one run of `zone promote`. It stores nothing, so a repetition continues it.
type promotion struct {
	c      *cli.Context
	node   *client.Client
	from   secondary.Primary    // the old server; without --from, selectZones sets it
	named  map[record.Name]bool // in lower case
	apexes map[record.Name]bool // all zones of the cluster, in lower case
	zones  []*movingZone

	old        *plan.Plan // the result of --old-config, or nil
	silence    error      // of the first query that the old server has not answered
	marksZones bool       // the cluster has reached record.MigratedLevel

	warnedKeys map[record.Name]bool // TSIG keys that could not be read, and have caused a warning
}

// movingZone is a zone of a promotion, and its output for --json.
type movingZone struct {
	Zone   string `json:"zone"`
	Status string `json:"status"`
	Reason string `json:"reason,omitempty"`

	apex        record.Name // lower case
	key         record.Name // for transfers from the old server
	serial      uint32      // in the cluster
	transferred uint32      // the serial that this content had at the old server
	settings    map[string]string
	transfers   secondary.Status
	isListed    bool  // the last comparison knew the old server's names from a transfer
	keyError    error // why that transfer had to do without its TSIG key, or nil
}

// The values of movingZone.Status.
const (
	ready      = "ready" // no obstacle is known so far
	promoted   = "promoted"
	primary    = "primary" // it was primary before
	skipped    = "skipped"
	failed     = "failed"
	differs    = "differs"    // a primary zone may lack changes of the old server; serials do not show which side has changed
	unverified = "unverified" // no difference was found in a primary zone, but one could be hidden
	missing    = "missing"    // only the old server has it
)

func (z *movingZone) set(status, format string, a ...any) {
	z.Status = status
	z.Reason = fmt.Sprintf(format, a...)
}

// with returns the zones that have one of the statuses now. The slice is a copy, but the zones are shared.
func (p *promotion) with(statuses ...string) []*movingZone {
	return slices.DeleteFunc(slices.Clone(p.zones), func(z *movingZone) bool { return !slices.Contains(statuses, z.Status) })
}

func parsePromotion(c *cli.Context) (p *promotion, err error) {
	p = &promotion{c: c, named: map[record.Name]bool{}, apexes: map[record.Name]bool{}, warnedKeys: map[record.Name]bool{}}
	if c.NArg() == 0 && !c.IsSet("from") {
		return nil, cmdline.Errorf(c, "ZONE or --from is missing")
	}

	for _, text := range c.Args().Slice() {
		apex, err := cmdline.ParseName(c, "ZONE", text)
		if err != nil {
			return nil, err
		}
		p.named[apex.Lower()] = true
	}

	if p.from, err = primaryFlag(c, "from"); err != nil {
		return nil, err
	}
	return p, p.readOldConfig()
}

func promoteZones(ctx context.Context, c *cli.Context, node *client.Client, p *promotion) error {
	p.node = node
	if err := p.selectZones(ctx); err != nil {
		return err
	}
	if err := p.checkOldServer(ctx); err != nil {
		return err
	}
	p.addMissingZones()

	level, err := node.FeatureLevel(ctx)
	if err != nil {
		return err
	}
	p.marksZones = level >= record.MigratedLevel

	if len(p.with(ready)) > 0 && !c.Bool("dry-run") {
		if n := len(p.with(missing)); n > 0 {
			printText(c, fmt.Sprintf("The cluster lacks %s of the old server; --dry-run lists them.", operator.Count(n, "zone")))
		}
		p.print(ready, "Zones to promote")
		printText(c, "\nStop changes at the old server first, since later ones will not arrive here\n"+
			"(BIND: rndc freeze; Knot DNS: knotc zone-freeze).")
		if err := confirm(c, "promotion", "nothing was promoted"); err != nil {
			return err
		}
	}

	for _, step := range []func(context.Context) error{p.refresh, p.promote, p.comparePrimaries} {
		err := cmp.Or(step(ctx), ctx.Err())
		if err != nil && p.silence != nil && ctx.Err() == nil {
			return p.explainSilence()
		}
		if err != nil {
			return fmt.Errorf("%w\nsome zones may have been promoted; repeat the command, which also looks for late changes", err)
		}
	}

	p.printOutcome(c)
	if c.Bool("json") {
		if err := output.Each(c, p.zones, nil); err != nil {
			return err
		}
	}
	if len(p.with(failed, differs, missing)) > 0 {
		return exit.QuietError{}
	}
	return nil
}

// printOutcome lists the zones by their status, and the steps that remain.
func (p *promotion) printOutcome(c *cli.Context) {
	p.print(ready, "Zones that would be promoted; nothing was changed")
	p.print(skipped, "Skipped")
	p.print(unverified, "Primary zones that may hide changes of the old server")
	p.print(failed, "NOT promoted; remove the cause, and repeat the command")
	p.print(differs, "Primary zones that DIFFER; unless you made the change here, copy it from the old server")
	p.print(missing, "MISSING in the cluster; repeat `eider import` with --follow, and then this command")

	if n := len(p.with(promoted, primary)); n > 0 {
		printText(c, fmt.Sprintf("\nPromoted: %d; primary before: %d.\nIn %s, no later change has arrived at the old server.",
			len(p.with(promoted)), len(p.with(primary)), operator.Count(n, "zone")))
	}

	if p.old == nil {
		printText(c, "\nThis command cannot know whether the old server has got new zones since the import.\n"+
			"To list them, repeat it with --old-config CONFIG.")
	}
	if len(p.with(promoted)) > 0 {
		printText(c, fmt.Sprintf("\nWhat remains:\n1. Point update clients and secondaries at the nodes.\n"+
			"2. To keep the old server as a secondary, remove its statements for these zones,\n"+
			"   and add the output of this command (or with knot, nsd):\n      %s\n"+
			"3. Change the NS records in the zones and in their parent zones.\n"+
			"To go back, make the old server the primary, with the changes made here. Then:\n      %s",
			suggest.Command("eider connect bind --all-zones --address=%v", p.from.Addr.Addr()),
			suggest.Command("eider zone set ZONE primaries=%v", p.primaryOf(p.with(promoted)[0]))))
	}
}

// print lists the zones with a status.
func (p *promotion) print(status, title string) {
	zones := p.with(status)
	if len(zones) > 0 {
		printText(p.c, fmt.Sprintf("\n%s: %d", title, len(zones)))
	}
	for _, z := range zones {
		printText(p.c, strings.TrimSuffix("   "+z.Zone+": "+z.Reason, ": "))
	}
}

// primaryOf returns the old server with the TSIG key for transfers of a zone.
func (p *promotion) primaryOf(z *movingZone) secondary.Primary {
	old := p.from
	old.Key = cmp.Or(z.key, old.Key)
	return old
}

// read updates a zone from the node.
func (p *promotion) read(ctx context.Context, z *movingZone) error {
	detail, err := p.node.Zone(ctx, z.apex)
	z.serial = detail.Serial
	z.settings = map[string]string{}
	z.transfers = *cmp.Or(detail.Secondary, &secondary.Status{})
	z.transferred = *cmp.Or(z.transfers.Serial, &z.serial)
	for _, s := range detail.Settings {
		if s.Set {
			z.settings[s.Key] = s.Value
		}
	}
	return err
}

// oldSerial queries the old server for the serial of a zone. If the response has none, it gives the zone
// the status, and ok is false. If there is no response, it sets p.silence, which later calls return at once.
func (p *promotion) oldSerial(ctx context.Context, z *movingZone, status string) (serial uint32, ok bool, err error) {
	if p.silence != nil {
		return 0, false, p.silence
	}
	m := new(dns.Msg).SetQuestion(z.apex.String(), dns.TypeSOA)
	m.RecursionDesired = false
	r, err := exchangeUDPThenTCP(ctx, m, queryAddr(p.from), option.DefaultTimeout)
	if err != nil {
		p.silence = fmt.Errorf("the old server does not respond to this host: %w", err)
		return 0, false, p.silence
	}

	if len(r.Answer) > 0 && r.Authoritative {
		if soa, ok := r.Answer[0].(*dns.SOA); ok {
			return soa.Serial, true, nil
		}
	}
	z.set(status, "the old server does not serve it to this host (%s)", dns.RcodeToString[r.Rcode])
	return 0, false, nil
}

// selectZones fills p.apexes, and adds the zones to promote and the primary zones to compare to p.zones.
// Zones that fail here are added only if the command line names them.
func (p *promotion) selectZones(ctx context.Context) error {
	_, err := p.node.WithLevel(client.Level{Consistency: client.Linearizable}).Zones(ctx, func(info client.ZoneInfo) error {
		apex, err := record.ParseName(info.Zone)
		p.apexes[apex.Lower()] = true
		return err
	})

	candidates := p.named
	if len(candidates) == 0 {
		candidates = p.apexes
	}
	for _, apex := range slices.SortedFunc(maps.Keys(candidates), func(a, b record.Name) int { return bytes.Compare(a.Key(), b.Key()) }) {
		z := &movingZone{Zone: apex.String(), Status: ready, apex: apex}
		if err = cmp.Or(err, p.read(ctx, z)); err != nil {
			return err
		}

		primaries, _ := secondary.ParsePrimaries(z.settings["primaries"]) // none for a primary zone
		if len(primaries) > 0 && !p.from.Addr.IsValid() {
			p.from = primaries[0]
		}
		switch at := slices.IndexFunc(primaries, func(m secondary.Primary) bool { return m.Addr == p.from.Addr }); {
		case at >= 0: // it follows the old server
			z.key = primaries[at].Key
			err = p.skipUnlessNamed(ctx, z)
		case len(primaries) > 0:
			z.set(failed, "it follows %s, not %v", z.settings["primaries"], p.from)
		case !p.c.IsSet("from"):
			z.set(skipped, "it is primary already; add --from to compare it")
		default:
			z.Status = primary
			_, _, _ = p.oldSerial(ctx, z, failed) // checkOldServer reports a silence, once all zones are known
		}

		if z.Status != failed || p.named[apex] {
			p.zones = append(p.zones, z)
		}
	}

	if err == nil && len(p.zones) == 0 && p.old == nil {
		return fmt.Errorf("no zone follows %v; `eider zone show ZONE` shows the primaries of a zone", p.from)
	}
	return err
}

// skipUnlessNamed skips a zone that would stop working as a primary zone. A named one gets a warning.
func (p *promotion) skipUnlessNamed(ctx context.Context, z *movingZone) (err error) {
	switch {
	case z.settings["catalog"] != "" || z.settings["from"] != "":
		z.Reason = "it is a catalog, or a member of one"
	case z.settings["dnssec"] == "":
		_, err = p.node.Records(ctx, client.Filter{Zone: z.apex, Owner: z.apex, Type: record.TypeDNSKEY}, func(history.Record) error {
			z.Reason = "its signing keys are not here; as a primary zone it turns bogus, unless you import them and set dnssec=on"
			return nil
		})
	}
	if z.Reason != "" && !p.named[z.apex] {
		z.set(skipped, "%s; name it to promote it anyway", z.Reason)
	}
	return err
}

// refresh has the leader transfer the zones. The transfer is forced, since an edited file or database may
// keep its serial, unless that would override a guard or accept an earlier serial.
func (p *promotion) refresh(ctx context.Context) error {
	var pending []pendingRefresh
	for _, z := range p.with(ready) {
		serial, ok, err := p.oldSerial(ctx, z, failed)
		switch err := cmp.Or(err, p.read(ctx, z)); { // the confirmation may have taken long
		case err != nil:
			return err
		case !ok: // oldSerial has marked the zone as failed
		case !p.c.Bool("dry-run"):
			isForced := z.transfers.Checked > 0 && z.settings["guard"] == "" && !record.SerialLess(serial, z.transferred)
			pending = append(pending, pendingRefresh{z, z.transfers, serial, isForced})
			// The remaining cases are for a dry run, which transfers nothing.
		case z.transfers.Checked == 0 || z.transfers.Error != "":
			z.set(failed, "%s", cmp.Or(z.transfers.Error, "it has not been transferred; see `eider cluster health`"))
		case record.SerialLess(z.transferred, serial):
			z.set(skipped, "the old server has the later serial %d, which a real run transfers first", serial)
		}
	}
	return p.awaitRefreshes(ctx, pending)
}

// pendingRefresh is a refresh that a promotion needs.
type pendingRefresh struct {
	*movingZone
	before   secondary.Status // of the transfers, before the first request
	wanted   uint32           // the serial at the old server
	isForced bool
}

// awaitRefreshes requests the refreshes, and again whenever none ends for a while, since a new leader knows
// nothing of them. Successes are replicated, but failures show only at the leader; elsewhere they time out.
func (p *promotion) awaitRefreshes(ctx context.Context, pending []pendingRefresh) error {
	const poll, repeat = 100 * time.Millisecond, 2 * time.Second
	total := len(pending)
	progress := progressNotices(p.c, "transferred ")

	// At next, the requests are repeated; at the deadline, which is zero before the first round, the
	// remaining zones fail. Progress of any zone postpones both.
	deadline := time.Time{}
	for next := time.Now(); len(pending) > 0 && (deadline.IsZero() || time.Now().Before(deadline)); time.Sleep(poll) {
		isDue := !time.Now().Before(next)
		hasProgress := deadline.IsZero()
		waiting := pending[:0]
		for _, r := range pending {
			if isDue {
				var refusal *client.RequestError
				if err := p.node.Refresh(ctx, r.apex, r.isForced); errors.As(err, &refusal) && refusal.Status == http.StatusForbidden {
					return err
				}
			}

			err := p.read(ctx, r.movingZone)
			current := &r.transfers
			hasWantedSerial := current.Checked > 0 && !record.SerialLess(r.transferred, r.wanted)
			awaitsForcedTransfer := r.isForced && current.Checked == r.before.Checked
			hasEnded := true
			switch {
			case err != nil: // returned below
			case hasWantedSerial && !awaitsForcedTransfer:
				err = p.skipUnlessNamed(ctx, r.movingZone) // the transfer may have brought signatures
			case current.Error != "" && current.Failures != r.before.Failures:
				r.set(failed, "the refresh failed: %s", current.Error)
			default:
				waiting = append(waiting, r)
				hasEnded = false
			}
			if err != nil {
				return err
			}

			isTransferring := current.Pulling && current.Error == ""
			hasProgress = hasProgress || hasEnded || isTransferring
		}

		if isDue || hasProgress {
			next = time.Now().Add(repeat)
		}
		if hasProgress {
			deadline = time.Now().Add(p.c.Duration(option.RetryFor))
		}
		pending = waiting
		progress(total-len(pending), total)
	}

	if len(pending) == 0 {
		return nil
	}

	status, _ := p.node.Cluster(ctx) // it only adds details
	for _, r := range pending {
		r.set(failed, "the refresh has not succeeded in time; see `eider cluster health`, or raise --retry-for")
		for i := range status.Nodes {
			if at := slices.IndexFunc(status.Nodes[i].PullErrors, func(f secondary.Failure) bool { return f.Zone == r.Zone }); at >= 0 {
				r.set(failed, "the refresh failed: %s", status.Nodes[i].PullErrors[at].Error)
			}
		}
	}
	return nil
}

// compare returns a difference between the old server and a node for each zone that has one, and sets
// isListed. The queries come from the zones in the cluster, and from those at the old server if this
// host may transfer them.
func (p *promotion) compare(ctx context.Context, zones []*movingZone) (map[record.Name]string, error) {
	old := queryAddr(p.from)
	differences := map[record.Name]string{}
	progress := progressNotices(p.c, "compared ")
	to, err := queryAddress(ctx, p.node)
	if err != nil || len(zones) == 0 {
		return nil, err
	}
	if old == to {
		return nil, fmt.Errorf("%v is the node itself; specify the old server with --from", old)
	}

	o := compare.Options{Old: old, New: to, From: commonSourceAddress(old, to), Rate: defaultRate, Timeout: time.Second}
	var otherKeys []record.Name // zones with different DNSKEY records
	o.Each = func(d compare.Difference) error {
		// Find the zone of the name. The DS records of an apex belong to the parent zone.
		apex := d.Question.Name.Lower()
		for isDS := d.Question.Type == dns.TypeDS; apex != record.Root && (isDS || !p.apexes[apex]); isDS = false {
			apex = apex.Parent()
		}

		if d.Cause == compare.Keys && d.Question.Type == dns.TypeDNSKEY {
			otherKeys = append(otherKeys, apex)
			return nil
		}
		differences[apex] = cmp.Or(differences[apex], fmt.Sprintf("%s differs (%s); for details: `%s`",
			d.Question, d.Cause.Label(), suggest.Command("eider compare @%v @%v --zone=%v", old, to, apex)))
		return nil
	}

	_, err = compare.New(o).Run(ctx, func(ctx context.Context, put func(compare.Question) error) error {
		for i, z := range zones {
			p.listOldNames(ctx, z, put)
			if err := clusterQuestions(p.node, []record.Name{z.apex})(ctx, put); err != nil {
				return err
			}
			progress(i+1, len(zones))
		}
		return nil
	})

	for _, apex := range otherKeys {
		differences[apex] = cmp.Or(p.compareKeys(ctx, apex), differences[apex])
	}
	return differences, cmp.Or(err, ctx.Err()) // Run returns no error if it is interrupted
}

// listOldNames generates queries from a transfer of a zone at the old server, and sets isListed and
// keyError. If the TSIG key cannot be read, it tries without it, since the old server may allow this
// host by its address.
func (p *promotion) listOldNames(ctx context.Context, z *movingZone, put func(compare.Question) error) {
	source := secondary.Client{Primary: p.primaryOf(z)}
	keyName := source.Primary.Key
	z.keyError = nil
	if keyName != "" {
		key, err := connect.FetchKey(ctx, p.node, keyName)
		if err != nil {
			z.keyError = fmt.Errorf("cannot read the TSIG key %v from the cluster: %w", keyName, err)
		}
		source.Key = key
	}

	z.isListed = transferQuestions(&source, z.apex)(ctx, put) == nil
	lacksKey := !z.isListed && z.keyError != nil && ctx.Err() == nil
	if lacksKey && !p.warnedKeys[keyName] {
		p.warnedKeys[keyName] = true
		output.Warning(p.c, "%v; in zones that need this key, the comparison misses names that only the old server has", z.keyError)
	}
}

// promote makes the zones without differences primary, if both servers still have the compared version.
func (p *promotion) promote(ctx context.Context) error {
	differences, err := p.compare(ctx, p.with(ready))
	if err != nil {
		return err
	}

	progress := progressNotices(p.c, "promoted ")
	zones := p.with(ready)
	for i, z := range zones {
		serial, ok, err := p.oldSerial(ctx, z, failed)
		switch {
		case !ok: // oldSerial has marked the zone as failed, or returned an error
		case record.SerialLess(serial, z.transferred):
			z.set(failed, "the old server has the earlier serial %d; to replace the zone with that version: `%s`",
				serial, suggest.Command("eider zone refresh --force %v", z.apex))
		case serial != z.transferred:
			z.set(failed, "it has changed at the old server, from serial %d to %d", z.transferred, serial)
		case differences[z.apex] != "":
			z.set(failed, "%s", differences[z.apex])
		case !p.c.Bool("dry-run"):
			err = p.makePrimary(ctx, z)
		}
		if err != nil {
			return err
		}
		progress(i+1, len(zones))
	}
	return nil
}

// makePrimary removes the primaries of a zone, unless they or the serial have changed since the last
// call of read. It sets the status of the zone, which is meaningless if it returns an error.
func (p *promotion) makePrimary(ctx context.Context, z *movingZone) error {
	primaries, _ := secondary.ParsePrimaries(z.settings["primaries"]) // the node has formatted them
	value, _ := secondary.EncodePrimaries(primaries)
	ops := []record.Op{record.DeleteZoneSettingOp(z.apex, record.ZoneSecondary)}
	if z.settings["catalog"] != "" { // only a secondary zone can be a consumer; its members stay
		ops = append(ops, record.DeleteZoneSettingOp(z.apex, record.ZoneCatalog))
	}
	if p.marksZones {
		ops = append(ops, takeover.MarkMigrated(z.apex, p.from))
	}

	results, err := p.node.Propose(ctx, []record.Change{{
		Pre: []record.Precondition{
			{Kind: record.PreSerialIs, Owner: z.apex, Serial: z.serial},
			record.ZoneSettingIs(z.apex, record.ZoneSecondary, value),
		},
		Ops: ops,
	}})

	z.Status = promoted
	if err == nil && results[0].Status == record.Refused {
		z.set(failed, "refused: %s", results[0].Reason)
	}
	return err
}

// comparePrimaries looks for changes at the old server that no transfer will bring: those of zones that
// cannot follow, and those after a promotion by this run or an earlier one.
func (p *promotion) comparePrimaries(ctx context.Context) error {
	differences, err := p.compare(ctx, p.with(promoted, primary))
	if err != nil {
		return err
	}

	for _, z := range p.with(promoted, primary) {
		switch serial, ok, err := p.oldSerial(ctx, z, differs); {
		case err != nil:
			return err
		case !ok: // oldSerial has set the status
		case z.Status == promoted && serial != z.transferred:
			z.set(differs, "it was promoted with serial %d, and then the old server got %d; %s",
				z.transferred, serial, cmp.Or(differences[z.apex], "no query shows a difference"))
		case differences[z.apex] != "":
			z.set(differs, "%s", differences[z.apex])
		case z.Status == promoted: // it is unchanged since its last transfer
		case !z.isListed && z.keyError != nil:
			z.set(unverified, "new names would be missed, since the transfer failed without a key: %v", z.keyError)
		case !z.isListed:
			z.set(unverified, "new names would be missed, since this host may not transfer it; allow that, or use --from ADDR%%KEY")
		default:
			_, err = p.node.Records(ctx, client.Filter{Zone: z.apex, Type: record.TypeView}, func(history.Record) error {
				z.set(unverified, "only the view of this host was compared; run `eider compare` from a host of each view")
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
