package signer

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/store/util/suggest"
)

// All nodes continuously validate their own copy of every signed zone. This detects errors that the
// signer missed, and corruption of a disk or memory, before many clients are affected. The leader
// repairs what it finds (repair.go).

const (
	// revalidationBatchSize is the number of names checked between two readings of the clock: about
	// 2 ms.
	revalidationBatchSize = 16
	// revalidationTime is how long a node works at a time, and revalidationPauseFactor the pause
	// afterwards as a multiple of it. Together they limit the load to one hundredth of a CPU.
	revalidationTime        = 10 * time.Millisecond
	revalidationPauseFactor = 99
	// maxRevalidationPause limits the pause after a step that other work has delayed.
	maxRevalidationPause = 10 * time.Second
	// revalidationInterval is the interval between two passes over all zones, unless verify_every is
	// shorter, and invalidZoneInterval between two passes over zones with known errors.
	revalidationInterval = 10 * time.Minute
	invalidZoneInterval  = 10 * time.Second
)

// revalidation is the progress of a pass over all zones, or over those with known errors. The
// latter have their own passes, so that the alarm for a small zone ends soon after it is fixed,
// even if there are large zones.
type revalidation struct {
	invalidOnly  bool
	zones        []record.Zone // remaining ones
	walk         validator.Walk
	firstProblem validator.Problem // of the current zone
	problemCount int               // number of its errors
	requested    bool              // a pass of the signer was requested for the current zone
	next         time.Time         // earliest start of the next pass
	differences  uint64            // Options.Differences at the start of the pass
}

// revalidateZones validates the signed zones until the Signer is closed.
func (rv *revalidator) revalidateZones() {
	allZones := revalidation{}
	invalidZones := revalidation{invalidOnly: true}
	job := rv.options.Jobs.Add("validating signatures") // works on each node

	for wait := time.Second; sleep.For(rv.ctx, scheduling.UntilNextTick(wait)); {
		job.Step()
		start := time.Now()
		watch := scheduling.StartStopwatch()
		for more := true; more && time.Since(start) < revalidationTime; {
			more = rv.revalidateStep(&invalidZones)
			more = rv.revalidateStep(&allZones) || more
		}
		job.End()
		wait = max(time.Second, min(revalidationPauseFactor*watch.Cost(), maxRevalidationPause))
	}
}

// revalidateStep validates the next names. It reports whether more work is due immediately.
func (rv *revalidator) revalidateStep(r *revalidation) bool {
	view := rv.options.View()
	defer view.Close()

	if len(r.zones) == 0 {
		before := r.differences
		if rv.options.Differences != nil {
			r.differences = rv.options.Differences()
		}
		if time.Now().Before(r.next) && r.differences == before {
			return false
		}
		r.start(rv, view)
		if len(r.zones) == 0 {
			return false
		}
	}

	apex := r.zones[0].Apex
	cfg, err := readSigningConfig(view, apex)
	if err != nil || !cfg.state.publishesKeys() || cfg.state.Ending { // served unsigned, or scanZones reports the error
		rv.alarms.clear(alarmInvalid, apex)
		r.nextZone()
		return true
	}

	// version tells the walk whether the zone has changed between two steps.
	type version struct{ content, serial uint32 }
	check := validator.Zone{
		Content:   view.Content(cfg.zone.ID),
		Apex:      apex,
		Now:       rv.clock.nowOrLocal().UnixNano(),
		DS:        parentDS(view, apex),
		Lost:      hasBrokenDS(view),
		OnInvalid: func(set record.Set) { rv.repairs.queueInvalidSet(apex, set) },
	}
	validCount, problems, done := r.walk.Step(&check, version{cfg.zone.ID, cfg.zone.Serial}, revalidationBatchSize)
	rv.revalidated.Add(uint64(validCount))

	if len(problems) > 0 {
		if r.problemCount == 0 {
			r.firstProblem = problems[0]
		}
		r.problemCount += len(problems)
		rv.reportProblems(apex, r)
	}

	if !r.requested && rv.options.Leading() && slices.ContainsFunc(problems, isDamage) {
		r.requested = true
		rv.repairs.requestPass(apex, nil)
	}

	if done {
		if r.problemCount == 0 && rv.alarms.clear(alarmInvalid, apex) {
			rv.options.Log.Info("signed zone validates again", slog.String("zone", apex.String()))
		}
		r.nextZone()
	}
	return true
}

// isDamage reports whether a problem is in the signatures or the chain themselves, rather than in the
// clock or a DS record.
func isDamage(p validator.Problem) bool { return p.Kind != validator.KindTime && !p.IsUnmatchedDS() }

// start begins a pass with the first zone.
func (r *revalidation) start(rv *revalidator, view *store.View) {
	if !r.invalidOnly {
		interval := min(cmp.Or(rv.options.VerifyEvery, revalidationInterval), revalidationInterval)
		r.zones = rv.zones.listSignedZones(view)
		r.next = time.Now().Add(interval)
		return
	}

	r.next = time.Now().Add(invalidZoneInterval)
	found := rv.alarms.zones(alarmInvalid)
	if len(found) == 0 {
		return
	}

	for _, zone := range rv.zones.listSignedZones(view) {
		if apex := zone.Apex.Lower(); found[apex] {
			r.zones = append(r.zones, zone)
			delete(found, apex)
		}
	}
	for apex := range found { // the cluster no longer signs it
		rv.alarms.clear(alarmInvalid, apex)
	}
}

// nextZone continues with the next zone.
func (r *revalidation) nextZone() {
	*r = revalidation{invalidOnly: r.invalidOnly, zones: r.zones[1:], next: r.next, differences: r.differences}
}

// reportProblems raises an alarm about the errors found in a zone so far.
func (rv *revalidator) reportProblems(apex record.Name, r *revalidation) {
	summary := summarizeFirst(r.firstProblem, r.problemCount)
	text := fmt.Sprintf("resolvers reject responses for %v, or will soon: %s. ", apex, summary)
	switch first := r.firstProblem; {
	case first.IsUnmatchedDS():
		text += fmt.Sprintf("To fix it, run `%s`", suggest.Command("eider record remove %v DS", first.Name))
	case first.Kind == validator.KindTime: // the data is intact
		text += clockAdvice(rv.clock.nowOrLocal())
	default:
		text += "The leader repairs missing signatures and the NSEC chain, and invalid signatures if other voters have the same data; " +
			"`eider dnssec status` shows when it did. "
		text += fmt.Sprintf("If the error remains on one node and all others are healthy, "+
			"move its data directory away (keep its subdirectory backups) and start it again; "+
			"if it remains on all, sign the whole zone again: "+
			"repeat its setting dnssec, which `%s` shows, with another validity such as validity=62d",
			suggest.Command("eider zone show %v", apex))
	}

	if rv.alarms.raise(alarmInvalid, apex, text) {
		rv.options.Log.Error("signed zone failed validation", slog.String("zone", apex.String()), slog.String("err", summary))
	}
}

// clockAdvice is the remedy for signatures that are not valid now.
func clockAdvice(now time.Time) string {
	return fmt.Sprintf("Check the clock of this host, by which it is %s. If it is correct, the node needs a leader to renew the signatures",
		now.UTC().Format(time.DateOnly))
}

// hasBrokenDS returns a function that reports whether a DS RRset matches no key of its child zone,
// if the cluster has that zone.
func hasBrokenDS(view *store.View) func(owner record.Name, ds record.Set) bool {
	return func(owner record.Name, ds record.Set) bool {
		zone, ok := view.FindZone(owner)
		if !ok || !zone.Apex.Equal(owner) || !hasSupportedDS(ds) {
			return false
		}
		if draft.IsSkipped(view, zone) {
			return false
		}
		return !validator.MatchesDS(owner, dnssec.UsableDS(rdataOf(ds)), view.Content(zone.ID).Get(owner.Key(), record.TypeDNSKEY))
	}
}

func rdataOf(set record.Set) (list [][]byte) {
	if set == nil {
		return nil
	}
	for it := set.Data(); it.Next(); {
		list = append(list, it.RData())
	}
	return list
}
