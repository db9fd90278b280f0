// Package promotion ends a migration.
//
// A migration leaves the zones in the cluster as secondary zones of the "old server". To promote a zone
// is to make it primary. A run selects the zones, transfers them once more, compares the responses of
// both servers, promotes the zones without differences, and then compares the primary zones.
//
// Each step takes the zones with certain statuses. An obstacle of one zone becomes its status and
// reason, and the run continues; an error that a step returns ends the run.
package promotion

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/crosscheck"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Options are the choices of the user. Messages refer to them by the flags of `eider zone promote`.
type Options struct {
	Zones           []record.Name     // empty: all that follow From
	From            secondary.Primary // the old server; zero: the primary of Zones
	OldConfig       *plan.Plan        // the configuration of the old server, or nil
	DryRun          bool              // only compare
	TransferTimeout time.Duration     // maximum wait for the end of the next transfer

	// RereadConfig, if not nil, returns OldConfig again after the confirmation, which may have taken long.
	RereadConfig func() (*plan.Plan, error)

	// FetchKey returns a TSIG key of the cluster with its secret.
	FetchKey func(context.Context, *client.Client, record.Name) (*tsig.Key, error)
}

// Output receives the progress of a promotion, and answers its question.
type Output struct {
	Warnf func(format string, a ...any)
	// Progress is called at the start of a step, and its result with the number of finished zones.
	Progress func(step string) func(done, total int)
	// Confirm is called before the first change. Its error ends the run.
	Confirm func(Zones) error
}

// Result is the outcome of a run that has reached its end.
type Result struct {
	Zones     Zones
	OldServer secondary.Primary // with the TSIG key of the first promoted zone
	Promoted  int               // the number of promoted zones, whatever their final status
	Unserved  []string          // primary zones that the old server does not serve, and that Zones omits
}

// queryTimeout limits a query to the old server.
const queryTimeout = 5 * time.Second

// promotion is one run of `zone promote`. It stores nothing, so a repetition continues it.
type promotion struct {
	opts   Options
	out    Output
	node   *client.Client
	from   secondary.Primary    // the old server; without --from, selectZones sets it
	named  map[record.Name]bool // in lower case
	apexes map[record.Name]bool // all zones of the cluster, in lower case
	zones  Zones

	promoted Zones    // by this run
	unserved []string // see Result

	silence error // of the first query that the old server has not answered

	warnedKeys map[record.Name]bool // TSIG keys that could not be read, and have caused a warning
}

// Zone is a zone of a promotion, and its output for --json.
type Zone struct {
	Name   string `json:"zone"`
	Status string `json:"status"`
	Reason string `json:"reason,omitempty"`

	apex        record.Name // lower case
	old         *plan.Zone  // in the old configuration, or nil
	follows     bool        // it is still a secondary of the old server
	isPromoted  bool        // by this run
	account     string      // in the cluster
	key         record.Name // for transfers from the old server
	serial      uint32      // in the cluster
	transferred uint32      // the serial that this content had at the old server
	settings    map[string]string
	transfers   secondary.Status
	isListed    bool   // the last comparison knew the old server's names from a transfer
	keyError    error  // why that transfer had to do without its TSIG key, or nil
	lacksHidden string // a record of that transfer that the cluster lacks, although no query shows it
}

// The values of Zone.Status.
const (
	Ready      = "ready" // no obstacle is known so far
	Promoted   = "promoted"
	Primary    = "primary" // it was primary before
	Skipped    = "skipped"
	Failed     = "failed"
	Differs    = "differs"    // a primary zone may lack changes of the old server; serials do not show which side has changed
	Unverified = "unverified" // no difference was found in a primary zone, but one could be hidden
	Missing    = "missing"    // only the old server has it
)

func (z *Zone) set(status, format string, a ...any) {
	z.Status = status
	z.Reason = fmt.Sprintf(format, a...)
}

// Zones are the zones of a promotion.
type Zones []*Zone

// With returns the zones that have one of the statuses now. The slice is a copy, but the zones are shared.
func (zones Zones) With(statuses ...string) Zones {
	return slices.DeleteFunc(slices.Clone(zones), func(z *Zone) bool { return !slices.Contains(statuses, z.Status) })
}

// Run promotes zones. The failure of a single zone is its status, and no error.
func Run(ctx context.Context, node *client.Client, opts Options, out Output) (Result, error) {
	p := &promotion{
		opts: opts, out: out, node: node, from: opts.From,
		named: map[record.Name]bool{}, apexes: map[record.Name]bool{}, warnedKeys: map[record.Name]bool{},
	}
	for _, apex := range opts.Zones {
		p.named[apex.Lower()] = true
	}

	if err := p.prepare(ctx); err != nil {
		return Result{}, err
	}

	for _, step := range []func(context.Context) error{p.refresh, p.promote, p.comparePrimaries, p.compareAttributes} {
		err := cmp.Or(step(ctx), ctx.Err())
		if err != nil && p.silence != nil && ctx.Err() == nil {
			return Result{}, p.explainSilence()
		}
		if err != nil {
			return Result{}, fmt.Errorf("%w\nsome zones may have been promoted; repeat the command, which also looks for late changes", err)
		}
	}

	result := Result{Zones: p.zones, OldServer: p.from, Promoted: len(p.promoted), Unserved: p.unserved}
	if len(p.promoted) > 0 {
		result.OldServer = p.primaryOf(p.promoted[0])
	}
	return result, nil
}

// prepare selects the zones, and has the user confirm them. It changes nothing.
func (p *promotion) prepare(ctx context.Context) error {
	if err := p.selectZones(ctx); err != nil {
		return err
	}
	if err := p.checkOldServer(ctx); err != nil {
		return err
	}
	p.addMissingZones()

	if len(p.zones.With(Ready)) == 0 || p.opts.DryRun {
		return nil
	}
	if err := p.out.Confirm(p.zones); err != nil || p.opts.RereadConfig == nil {
		return err
	}

	config, err := p.opts.RereadConfig()
	if err != nil {
		return err
	}

	p.opts.OldConfig = config
	oldZones := p.oldZones()
	for _, z := range p.zones {
		z.old = oldZones[z.apex]
	}
	return nil
}

// primaryOf returns the old server with the TSIG key for transfers of a zone.
func (p *promotion) primaryOf(z *Zone) secondary.Primary {
	old := p.from
	old.Key = cmp.Or(z.key, old.Key)
	return old
}

// read updates a zone from the node.
func (p *promotion) read(ctx context.Context, z *Zone) error {
	detail, err := p.node.Zone(ctx, z.apex)
	z.serial = detail.Serial
	z.account = detail.Account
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
func (p *promotion) oldSerial(ctx context.Context, z *Zone, status string) (serial uint32, ok bool, err error) {
	if p.silence != nil {
		return 0, false, p.silence
	}
	m := new(dns.Msg).SetQuestion(z.apex.String(), dns.TypeSOA)
	m.RecursionDesired = false
	r, err := crosscheck.ExchangeUDPThenTCP(ctx, m, crosscheck.PrimaryAddress(p.from), queryTimeout)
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
func (p *promotion) selectZones(ctx context.Context) error {
	_, err := p.node.WithLevel(client.Level{Consistency: client.Linearizable}).Zones(ctx, func(info client.ZoneInfo) error {
		apex, err := record.ParseName(info.Zone)
		p.apexes[apex.Lower()] = true
		return err
	})

	oldZones := p.oldZones()
	candidates := p.named
	if len(candidates) == 0 {
		candidates = p.apexes
	}
	for _, apex := range slices.SortedFunc(maps.Keys(candidates), func(a, b record.Name) int { return bytes.Compare(a.Key(), b.Key()) }) {
		z := &Zone{Name: apex.String(), Status: Ready, apex: apex, old: oldZones[apex]}
		if err = cmp.Or(err, p.read(ctx, z)); err != nil {
			return err
		}

		primaries, _ := secondary.ParsePrimaries(z.settings["primaries"]) // none for a primary zone
		if len(primaries) > 0 && !p.from.Addr.IsValid() {
			p.from = primaries[0]
		}
		switch at := slices.IndexFunc(primaries, func(primary secondary.Primary) bool { return primary.Addr == p.from.Addr }); {
		case at >= 0:
			z.follows = true
			z.key = primaries[at].Key
			err = p.skipUnlessNamed(ctx, z)
		case len(primaries) > 0:
			z.set(Failed, "it follows %s, not %v", z.settings["primaries"], p.from)
		case !p.opts.From.Addr.IsValid():
			z.set(Skipped, "it is primary already; add --from to compare it")
		default:
			z.Status = Primary
			_, _, _ = p.oldSerial(ctx, z, Failed) // checkOldServer reports a silence, once all zones are known
		}

		p.addZone(z)
	}

	if err == nil && len(p.zones) == 0 && p.opts.OldConfig == nil {
		return fmt.Errorf("no zone follows %v; `eider zone show ZONE` shows the primaries of a zone", p.from)
	}
	return err
}

// addZone adds a selected zone. One that has failed belongs to the migration only if it follows the old
// server, or if the command line or the old configuration names it.
func (p *promotion) addZone(z *Zone) {
	isPrimary := z.settings["primaries"] == ""
	isOldPrimary := z.old != nil && !z.old.Secondary()

	switch {
	case z.Status != Failed || z.follows || p.named[z.apex]:
	case isOldPrimary && isPrimary:
		z.Status = Skipped
	case isPrimary:
		p.unserved = append(p.unserved, z.Name)
		return
	case !isOldPrimary:
		return
	}
	p.zones = append(p.zones, z)
}

// skipUnlessNamed skips a zone that would stop working as a primary zone. A named one gets a warning.
func (p *promotion) skipUnlessNamed(ctx context.Context, z *Zone) (err error) {
	switch {
	case z.old != nil && z.old.Secondary():
		z.Reason = "the old server is only its secondary"
	case z.settings["catalog"] != "" || z.settings["from"] != "":
		z.Reason = "it is a catalog, or a member of one"
	case z.settings["dnssec"] == "":
		_, err = p.node.Records(ctx, client.Filter{Zone: z.apex, Name: z.apex, Type: record.TypeDNSKEY}, func(history.Record) error {
			z.Reason = "its signing keys are not here; as a primary zone it turns bogus, unless you import them and set dnssec=on"
			return nil
		})
	}
	if z.Reason != "" && !p.named[z.apex] {
		z.set(Skipped, "%s; name it to promote it anyway", z.Reason)
	}
	return err
}

// refresh has the leader transfer the zones. The transfer is forced, since an edited file or database may
// keep its serial, unless that would override a guard or accept an earlier serial.
func (p *promotion) refresh(ctx context.Context) error {
	var pending []pendingRefresh
	for _, z := range p.zones.With(Ready) {
		serial, ok, err := p.oldSerial(ctx, z, Failed)
		switch err := cmp.Or(err, p.read(ctx, z)); { // the confirmation may have taken long
		case err != nil:
			return err
		case !ok: // oldSerial has marked the zone as failed
		case !p.opts.DryRun:
			isForced := z.transfers.Checked > 0 && z.settings["guard"] == "" && !record.SerialLess(serial, z.transferred)
			pending = append(pending, pendingRefresh{z, z.transfers, serial, isForced})
			// The remaining cases are for a dry run, which transfers nothing.
		case z.transfers.Checked == 0 || z.transfers.Error != "":
			z.set(Failed, "%s", cmp.Or(z.transfers.Error, "it has not been transferred; see `eider cluster health`"))
		case record.SerialLess(z.transferred, serial):
			z.set(Skipped, "the old server has the later serial %d, which a real run transfers first", serial)
		}
	}
	return p.awaitRefreshes(ctx, pending)
}

// pendingRefresh is a refresh that a promotion needs.
type pendingRefresh struct {
	*Zone
	before   secondary.Status // of the transfers, before the first request
	wanted   uint32           // the serial at the old server
	isForced bool
}

// awaitRefreshes requests the refreshes, and again whenever none ends for a while, since a new leader knows
// nothing of them. Successes are replicated, but failures show only at the leader; elsewhere they time out.
func (p *promotion) awaitRefreshes(ctx context.Context, pending []pendingRefresh) error {
	const poll, repeat = 100 * time.Millisecond, 2 * time.Second
	total := len(pending)
	progress := p.out.Progress("transferred")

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

			err := p.read(ctx, r.Zone)
			current := &r.transfers
			hasWantedSerial := current.Checked > 0 && !record.SerialLess(r.transferred, r.wanted)
			awaitsForcedTransfer := r.isForced && current.Checked == r.before.Checked
			hasEnded := true
			switch {
			case err != nil: // returned below
			case hasWantedSerial && !awaitsForcedTransfer:
				err = p.skipUnlessNamed(ctx, r.Zone) // the transfer may have brought signatures
			case current.Error != "" && current.Failures != r.before.Failures:
				p.failRefresh(r.Zone, current.Error)
			default:
				waiting = append(waiting, r)
				hasEnded = false
			}
			if err != nil {
				return err
			}

			isTransferring := current.Refreshing && current.Error == ""
			hasProgress = hasProgress || hasEnded || isTransferring
		}

		if isDue || hasProgress {
			next = time.Now().Add(repeat)
		}
		if hasProgress {
			deadline = time.Now().Add(p.opts.TransferTimeout)
		}
		pending = waiting
		progress(total-len(pending), total)
	}

	if len(pending) == 0 {
		return nil
	}

	status, _ := p.node.Cluster(ctx) // it only adds details
	for _, r := range pending {
		r.set(Failed, "the refresh has not succeeded in time; see `eider cluster health`, or raise --retry-for")
		for i := range status.Nodes {
			if at := slices.IndexFunc(status.Nodes[i].RefreshErrors, func(f secondary.Failure) bool { return f.Zone == r.Name }); at >= 0 {
				p.failRefresh(r.Zone, status.Nodes[i].RefreshErrors[at].Error)
			}
		}
	}
	return nil
}

// failRefresh marks a zone whose transfer has failed. The nodes use the key in its settings, not that of --from.
func (p *promotion) failRefresh(z *Zone, cause string) {
	z.set(Failed, "the refresh failed: %s", cause)
	if p.from.Key != "" && !p.from.Key.Equal(z.key) {
		z.Reason += "; to let the nodes use the key: " + suggest.Command("eider zone set %v primaries=%v", z.apex, p.from)
	}
}

// compare returns a difference between the old server and a node for each zone that has one, and sets
// isListed. The queries come from the zones in the cluster, and from those at the old server if this
// host may transfer them.
func (p *promotion) compare(ctx context.Context, zones []*Zone) (map[record.Name]string, error) {
	old := crosscheck.PrimaryAddress(p.from)
	differences := map[record.Name]string{}
	progress := p.out.Progress("compared")
	to, err := crosscheck.NodeAddress(ctx, p.node)
	if err != nil || len(zones) == 0 {
		return nil, err
	}

	o := compare.Options{
		Old: old, New: to, From: crosscheck.CommonSourceAddress(old, to), Rate: crosscheck.DefaultRate, Timeout: time.Second,
	}
	first := map[record.Name]compare.Difference{}
	counts := map[record.Name]int{}
	var otherKeys []record.Name // zones with different DNSKEY records
	o.Each = func(d compare.Difference) error {
		apex := p.zoneOf(d.Question.Name, record.Type(d.Question.Type))
		if d.Cause == compare.Keys && d.Question.Type == dns.TypeDNSKEY {
			otherKeys = append(otherKeys, apex)
			return nil
		}

		counts[apex]++
		if counts[apex] == 1 {
			first[apex] = d
		}
		return nil
	}

	_, err = compare.New(o).Run(ctx, func(ctx context.Context, put func(compare.Question) error) error {
		for i, z := range zones {
			if err := p.listOldNames(ctx, z, o.From, put); err != nil {
				return err
			}
			if err := crosscheck.ClusterQuestions(p.node, []record.Name{z.apex})(ctx, put); err != nil {
				return err
			}
			progress(i+1, len(zones))
		}
		return nil
	})

	for _, z := range zones {
		if count := counts[z.apex]; count > 0 {
			differences[z.apex] = p.describeDifferences(z, o, first[z.apex], count)
		} else if z.lacksHidden != "" {
			differences[z.apex] = fmt.Sprintf("the cluster lacks `%s`, which a child zone hides from queries", z.lacksHidden)
		}
	}
	for _, apex := range otherKeys {
		differences[apex] = cmp.Or(p.compareKeys(ctx, apex), differences[apex])
	}
	return differences, cmp.Or(err, ctx.Err()) // Run returns no error if it is interrupted
}

// zoneOf returns the zone of the cluster that answers a query. The DS records of an apex belong to the parent zone.
func (p *promotion) zoneOf(name record.Name, t record.Type) record.Name {
	apex := name.Lower()
	for isDS := t == record.TypeDS; apex != record.Root && (isDS || !p.apexes[apex]); isDS = false {
		apex = apex.Parent()
	}
	return apex
}

// describeDifferences names the first of the differences in a zone, and the command that shows all.
func (p *promotion) describeDifferences(z *Zone, o compare.Options, first compare.Difference, count int) string {
	text := fmt.Sprintf("%s differs (%s)", first.Question, first.Cause.Label())
	if count > 1 {
		text += fmt.Sprintf(", and %d more", count-1)
	}

	switch {
	case z.follows && p.opts.DryRun:
		text += "; a real run first transfers the zone, which may remove the difference"
	case z.old != nil && z.old.Converted != "":
		text += "; the conversion of its " + z.old.Converted + " may be the cause"
	case !z.follows && first.Question.Type == dns.TypeDS:
		text += "; the cluster adds the DS records of its signed child zones"
	}

	command := suggest.Command("eider compare @%v @%v --zone=%v", o.Old, o.New, z.apex)
	if z.isListed && p.primaryOf(z).Key == "" { // for names that only the old server has
		command += " " + suggest.Command("--transfer=%v", z.apex)
	}
	return text + "; for details: `" + command + "`"
}

// listOldNames generates queries from a transfer of a zone at the old server, and sets isListed and
// keyError. If the TSIG key cannot be read, it tries without it, since the old server may allow this
// host by its address.
func (p *promotion) listOldNames(ctx context.Context, z *Zone, from netip.Addr, put func(compare.Question) error) error {
	source := secondary.Client{Primary: p.primaryOf(z)}
	source.SetSource(from)

	keyName := source.Primary.Key
	z.keyError = nil
	if keyName != "" {
		key, err := p.opts.FetchKey(ctx, p.node, keyName)
		if err != nil {
			z.keyError = fmt.Errorf("cannot read the TSIG key %v from the cluster: %w", keyName, err)
		}
		source.Key = key
	}

	content, err := source.AXFR(ctx, z.apex)
	z.isListed = err == nil
	lacksKey := !z.isListed && z.keyError != nil && ctx.Err() == nil
	if lacksKey && !p.warnedKeys[keyName] {
		p.warnedKeys[keyName] = true
		p.out.Warnf("%v; in zones that need this key, the comparison misses names that only the old server has", z.keyError)
	}
	if !z.isListed {
		return nil
	}

	if err := p.compareStored(ctx, z, content); err != nil {
		return fmt.Errorf("read zone %v: %w", z.apex, err)
	}
	return crosscheck.PutContent(content, put)
}

// promote makes the zones without differences primary, if both servers still have the compared version.
func (p *promotion) promote(ctx context.Context) error {
	differences, err := p.compare(ctx, p.zones.With(Ready))
	if err != nil {
		return err
	}

	progress := p.out.Progress("promoted")
	zones := p.zones.With(Ready)
	for i, z := range zones {
		serial, ok, err := p.oldSerial(ctx, z, Failed)
		switch {
		case !ok: // oldSerial has marked the zone as failed, or returned an error
		case record.SerialLess(serial, z.transferred) && z.key != "":
			z.set(Failed, "this host gets serial %d, but the nodes have transferred %d; if their key selects a view, "+
				"run the command on a host in that view; otherwise, to get the earlier version: `%s`",
				serial, z.transferred, suggest.Command("eider zone refresh --force %v", z.apex))
		case record.SerialLess(serial, z.transferred):
			z.set(Failed, "the old server has the earlier serial %d; to replace the zone with that version: `%s`",
				serial, suggest.Command("eider zone refresh --force %v", z.apex))
		case serial != z.transferred:
			z.set(Failed, "it has changed at the old server, from serial %d to %d", z.transferred, serial)
		case differences[z.apex] != "":
			z.set(Failed, "%s", differences[z.apex])
		case !p.opts.DryRun:
			err = p.makePrimary(ctx, z)
		}
		if err != nil {
			return err
		}
		progress(i+1, len(zones))
	}
	return nil
}

// makePrimary removes the primaries of a zone and copies its attributes, unless the primaries or the serial
// have changed since the last call of read. It sets the status of the zone, unless it returns an error.
func (p *promotion) makePrimary(ctx context.Context, z *Zone) error {
	primaries, _ := secondary.ParsePrimaries(z.settings["primaries"]) // the node has formatted them
	value, _ := secondary.EncodePrimaries(primaries)
	ops := []record.Op{record.DeleteZoneSettingOp(z.apex, record.ZoneSecondary)}
	if z.settings["catalog"] != "" { // only a secondary zone can be a consumer; its members stay
		ops = append(ops, record.DeleteZoneSettingOp(z.apex, record.ZoneCatalog))
	}
	ops = append(ops, migrate.MarkMigrated(z.apex, p.from))

	attributes, err := p.attributeOps(ctx, z)
	if err != nil {
		return err
	}
	fitting := migrate.CountFitting(attributes)

	results, err := p.node.Propose(ctx, []record.Change{{
		Pre: []record.Precondition{
			{Kind: record.PreSerialIs, Name: z.apex, Serial: z.serial},
			record.ZoneSettingIs(z.apex, record.ZoneSecondary, value),
		},
		Ops: append(ops, attributes[:fitting]...),
	}})
	if err != nil {
		return err
	}
	if results[0].Status == record.Refused {
		z.set(Failed, "refused: %s", results[0].Reason)
		return nil
	}

	z.Status = Promoted
	z.follows = false
	z.isPromoted = true
	p.promoted = append(p.promoted, z)
	return p.copyRemaining(ctx, z, attributes[fitting:])
}

// setOneViewCompared marks a zone with views as unverified.
func (p *promotion) setOneViewCompared(z *Zone) {
	z.set(Unverified, "only the view of this host was compared; on a host of each other view, run `%s`",
		suggest.Command("eider compare @%v @NODE --zone=%v --transfer=%v", crosscheck.PrimaryAddress(p.from), z.apex, z.apex))
}

// comparePrimaries looks for changes at the old server that no transfer will bring: those of zones that
// cannot follow, and those after a promotion by this run or an earlier one.
func (p *promotion) comparePrimaries(ctx context.Context) error {
	differences, err := p.compare(ctx, p.zones.With(Promoted, Primary))
	if err != nil {
		return err
	}

	for _, z := range p.zones.With(Promoted, Primary) {
		switch serial, ok, err := p.oldSerial(ctx, z, Differs); {
		case err != nil:
			return err
		case !ok: // oldSerial has set the status
		case z.Status == Promoted && serial != z.transferred:
			z.set(Differs, "it was promoted with serial %d, and then the old server got %d; %s",
				z.transferred, serial, cmp.Or(differences[z.apex], "no query shows a difference"))
		case differences[z.apex] != "":
			z.set(Differs, "%s", differences[z.apex])
		case z.Status == Promoted && z.settings["guard"] != "" && !z.isListed:
			z.set(Unverified, "it was promoted, but its guard prevented a forced last transfer, and this host may not transfer it; "+
				"names that the old server got without a new serial would be missed")
		case z.hasOldViews() && z.Status == Promoted:
			z.set(Unverified, "it was promoted with only one of the old server's views; if you have imported only that one, "+
				"add --view NAME; otherwise the records of the other views are missing")
		case z.hasOldViews():
			p.setOneViewCompared(z)
		case z.Status == Promoted: // it is unchanged since its last transfer
		case !z.isListed && z.keyError != nil:
			z.set(Unverified, "new names would be missed, since the transfer failed without a key: %v", z.keyError)
		case !z.isListed:
			z.set(Unverified, "new names would be missed, since this host may not transfer it; allow that, or use --from ADDR%%KEY")
		default:
			_, err = p.node.Records(ctx, client.Filter{Zone: z.apex, Type: record.TypeView}, func(history.Record) error {
				p.setOneViewCompared(z)
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
