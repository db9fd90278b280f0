package signer

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// The leader validates new signatures before it proposes them, with separate code (package
// validator). A change that resolvers would reject is refused, and all nodes keep serving the
// previous version.

// maxValidatedNames is the size up to which a zone is completely validated when an entry changes
// its keys or its NSEC chain: 50 ms. The leader validates larger zones in steps before it proposes
// such a change. Only tests change it.
var maxValidatedNames = 10_000

// bogusError is returned for signatures or denials that resolvers would reject.
type bogusError struct {
	apex     record.Name
	problems []validator.Problem
}

func (b *bogusError) Error() string {
	return fmt.Sprintf("the new signatures of %v do not validate: %s", b.apex, summarize(b.problems))
}

// refusal returns the refusal for the client.
func (b *bogusError) refusal() *record.Refusal {
	return &record.Refusal{Cause: record.CauseRule, Reason: fmt.Sprintf(
		"resolvers would reject %v after this change, so it was not applied: %s. See `eider cluster status` for what to do",
		b.apex, summarize(b.problems))}
}

// summarize returns the first validation error and the number of the others.
func summarize(problems []validator.Problem) string {
	return summarizeFirst(problems[0], len(problems))
}

// summarizeFirst describes count errors by the first one.
func summarizeFirst(first validator.Problem, count int) string {
	if count > 1 {
		return fmt.Sprintf("%s (first of %d errors)", first, count)
	}
	return first.String()
}

// validate validates a zone as it will be after an entry and the signing ops for it. It returns a
// *bogusError if resolvers would reject it.
func (s *entrySigner) validate(z *store.PreviewedZone, ops []record.Op, now int64, workers int) error {
	check := validator.Zone{Content: z, Apex: z.Apex, Now: now, Ring: s.keyring.verifier, Least: time.Second, Workers: workers}
	if p, err := s.policies.read(z.Setting, DecodePolicy); err == nil {
		check.Least = dnssec.MinRemainingValidity(p.validity())
	}

	// New keys must still match the DS in a local parent zone. Without published keys, the signatures
	// are verified with the stored ones.
	changesKeys := func(op record.Op) bool { return op.Type == record.TypeDNSKEY && op.Kind != record.OpZoneSetting }
	if slices.ContainsFunc(ops, changesKeys) {
		view := s.options.View()
		defer view.Close()
		check.DS = parentDS(view, z.Apex)
	} else if z.Get(z.Apex.Key(), record.TypeDNSKEY) == nil { // the zone is being signed for the first time
		setting := settingsAfter(z.ZoneSetting, ops)
		if state, err := decodeState(setting(record.ZoneSigning)); err == nil {
			for _, dnskey := range storedDNSKEYs(&state, setting) {
				check.Coming = append(check.Coming, s.keyring.verifier(dnskey))
			}
		}
	}

	signing := validator.Signing{Ops: ops, Touched: z.Touched, Whole: z.Whole, Most: maxValidatedNames}
	// signLoad has validated all names in steps, so the check of the whole zone is limited to one name.
	if s.loads.isValidatedLoad(z.ID) {
		signing.Whole = false
		signing.Most = 1
	}

	problems := check.Check(&signing)
	if len(problems) > 0 {
		return &bogusError{z.Apex, problems}
	}
	return nil
}

// parentDS returns the DS records for a zone in its parent zone, if the cluster has it. Records
// that resolvers ignore are left out.
func parentDS(view *store.View, apex record.Name) [][]byte {
	if apex == record.Root {
		return nil
	}
	parent, ok := view.ZoneOf(apex.Parent())
	if !ok {
		return nil
	}
	set := view.Content(parent.ID).Get(apex.Key(), record.TypeDS)
	return dnssec.UsableDS(rdataOf(set))
}

// validateDS reports an error if ops would create a DS RRset in the parent zone that matches no key
// of the signed zone. Removals are allowed if the RRset already matched none.
func (k *delegationKeeper) validateDS(view *store.View, apex record.Name, d *delegation, ops []record.Op) error {
	set := slices.Clone(d.ds)
	adds := false
	for i := range ops {
		if op := &ops[i]; op.Kind == record.OpAdd {
			set = append(set, op.Data...)
			adds = true
		} else {
			set = slices.DeleteFunc(set, func(ds []byte) bool { return string(ds) == string(op.Data[0]) })
		}
	}

	zone, _ := view.FindZone(apex)
	keys := view.Content(zone.ID).Get(apex.Key(), record.TypeDNSKEY)
	next := dnssec.UsableDS(set)
	isAllowed := len(next) == 0 || validator.MatchesDS(apex, next, keys)
	if !isAllowed && !adds {
		isAllowed = !validator.MatchesDS(apex, dnssec.UsableDS(d.ds), keys)
	}
	if isAllowed {
		k.alarms.clear(alarmWrongDS, apex)
		return nil
	}

	err := fmt.Errorf("the new DS for %v matches none of its keys, so it was not added to %v: resolvers would reject the zone",
		apex, d.zone.Apex)
	k.alarms.raise(alarmWrongDS, apex, err.Error()+". "+bogusAdvice)
	return err
}

// bogusAdvice tells operators how to react to errors of the signer itself.
const bogusAdvice = "Let another node sign (`eider cluster transfer-leader`); " +
	"if that does not help, this is a bug in Eider: report it with this message"

// refusalAlarmTime is the duration of an alarm about a refused change, unless the zone is signed
// successfully before.
const refusalAlarmTime = time.Hour

// Finding is a problem found in a zone.
type Finding struct {
	Zone string `json:"zone"`
	Text string `json:"text"` // the problem and how to fix it

	Refused    bool `json:"refused,omitempty"`    // the errors are in new versions, which are not served
	Unverified bool `json:"unverified,omitempty"` // no error was found, but the signatures cannot be verified
}

// alarm is a problem that this node found in a zone.
type alarm struct {
	text string
	at   time.Time
}

// alertIfBogus raises an alarm about a refused change if err is a *bogusError. It returns err.
func (r *bogusReporter) alertIfBogus(err error) error {
	b, ok := errors.AsType[*bogusError](err)
	if !ok {
		return err
	}

	r.bogusChanges.Add(1)
	text := fmt.Sprintf("%s. Changes to the zone are refused, and the previous version is served. %s", b, bogusAdvice)
	r.alarms.raise(alarmRefusal, b.apex, text)

	all := make([]string, 0, len(b.problems))
	for _, f := range b.problems[:min(len(b.problems), maxListed)] {
		all = append(all, f.String())
	}
	r.options.Log.Error("new signatures failed validation and were not proposed",
		slog.String("zone", b.apex.String()), slog.String("err", strings.Join(all, "; ")))
	return err
}

// clearRefusals removes the alarms about refused changes for zones that were signed successfully.
func (r *bogusReporter) clearRefusals(entry *store.PreviewedEntry) {
	for i := range entry.Zones {
		if r.alarms.clear(alarmRefusal, entry.Zones[i].Apex) {
			r.options.Log.Info("zone signed successfully again", slog.String("zone", entry.Zones[i].Apex.String()))
		}
	}
}
