package configsync

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// A sync is not atomic. Its steps are ordered so that each state between them is safe, and each can be repeated:
//  1. Keys, views and rules. A private zone is thus closed before it exists.
//  2. The settings that the file removes, such as the primaries of a zone that gets a file, and reverse=exclude.
//  3. New zones, and records. A zone is created together with the settings that limit where it is published.
//  4. The other settings. A guard needs its records, and a member its catalog.
//  5. Removals. By now, no record and no setting of the file needs these objects.
//
// All steps first run in a sandbox, where they pass the same checks. A refusal thus comes before the first change.

// The limits of one request. An object and its entry need about twice its size in a change.
const (
	objectsPerEdit = 256
	zonesPerEdit   = 32
	bytesPerEdit   = record.MaxChange / 3
)

// errGuarded is wrapped by the error about records if only guards have refused them.
var errGuarded = errors.New("the cluster refuses")

// Apply applies a plan for which [Plan.Err] is nil. It returns the results of the zones whose records differ,
// also together with an error.
func (s *Syncer) Apply(ctx context.Context, p *Plan) ([]zonesync.Result, error) {
	if !p.mayEdit {
		return nil, errors.New("nothing was changed: this token may only read; use one with the role admin, or --dry-run")
	}

	var results []zonesync.Result
	err := s.applyBeforeRecords(ctx, p)
	if err == nil {
		results, err = s.applyRest(ctx, p)
	}
	if err != nil {
		return results, fmt.Errorf("%w\nthe plan was not applied completely; run the command again to apply what remains", err)
	}
	return results, nil
}

// rehearse applies a plan in a sandbox, and sets its Refusal and Warnings. Unless hasRecords is set, it also
// compares the records.
func (s *Syncer) rehearse(ctx context.Context, p *Plan, hasRecords bool) error {
	ctx = operator.WithWarnings(ctx)
	defer func() { p.Warnings, _ = operator.WarningsOf(ctx).Texts() }()

	return s.Node.OnOneNode(ctx, func(ctx context.Context, node *client.Client) error {
		var sandbox *client.Sandbox
		err := s.retry(ctx, func(ctx context.Context) (err error) {
			sandbox, err = node.OpenSandbox(ctx)
			return err
		})
		if err != nil {
			return err
		}
		defer sandbox.Close()

		inSandbox := *s
		inSandbox.Node = sandbox.Client
		inSandbox.Signing = nil
		return inSandbox.applyInSandbox(ctx, p, hasRecords)
	})
}

func (s *Syncer) applyInSandbox(ctx context.Context, p *Plan, hasRecords bool) error {
	refusal := s.applyBeforeRecords(ctx, p)
	if !hasRecords { // also after a refusal, so that the plan is complete
		if err := s.compareRecords(ctx, p); err != nil {
			return err
		}
		if refusal != nil {
			p.deferPromotedZones()
		}
	}
	if refusal == nil && p.conflictCount() == 0 {
		_, refusal = s.applyRest(ctx, p)
	}

	if operator.OutcomeOf(refusal) != operator.Failed {
		return fmt.Errorf("nothing was changed: the node did not respond while it checked the plan: %w", operator.DryRunError(refusal))
	}
	if s.IgnoresGuards && errors.Is(refusal, errGuarded) && len(operator.HarmsOf(ctx).Refused()) == 0 {
		refusal = nil
	}
	p.Refusal = refusal
	return nil
}

// precedesRecords selects the settings of step 2.
func precedesRecords(name, text string) bool { return text == "" || excludesAddresses(name, text) }

func excludesAddresses(name, text string) bool { return name == "reverse" && text == reverse.Exclude }

// changesBeforeRecords reports whether the steps 1 and 2 change anything.
func (p *Plan) changesBeforeRecords() bool {
	return len(p.keys)+len(p.views)+len(p.rules) > 0 || len(p.file.settingEdits(p.zones, precedesRecords)) > 0
}

// applyBeforeRecords makes the steps 1 and 2.
func (s *Syncer) applyBeforeRecords(ctx context.Context, p *Plan) error {
	if err := s.applyObjects(ctx, p); err != nil {
		return err
	}
	return s.editZones(ctx, p, p.file.settingEdits(p.zones, precedesRecords))
}

// applyRest makes the steps 3 to 5.
func (s *Syncer) applyRest(ctx context.Context, p *Plan) ([]zonesync.Result, error) {
	if err := s.editZones(ctx, p, p.creations()); err != nil {
		return nil, err
	}
	results, err := s.applyRecords(ctx, p)
	if err != nil {
		return results, err
	}

	// A new zone can have settings that the plan could not see, such as the catalog of all zones.
	zones, err := s.readZones(ctx, p.file, nil)
	if err != nil {
		return results, err
	}
	if err := s.editZones(ctx, p, p.file.settingEdits(zones, func(_, _ string) bool { return true })); err != nil {
		return results, err
	}

	return results, s.applyRemovals(ctx, p)
}

// send makes one request of a step.
func (s *Syncer) send(ctx context.Context, p *Plan, in client.DeclaredEdit) error {
	in.Owner = p.file.owner
	in.PrivateSecondaries = p.secondaries
	_, err := s.edit(ctx, in)
	return err
}

func (s *Syncer) applyObjects(ctx context.Context, p *Plan) error {
	keySize := func(k client.Key) int { return len(k.Name) + len(k.Secret) + keyOverhead }
	for keys := range batches(p.keys, objectsPerEdit, bytesPerEdit, keySize) {
		if err := s.send(ctx, p, client.DeclaredEdit{Keys: keys}); err != nil {
			return err
		}
	}

	if len(p.views) > 0 {
		if err := s.send(ctx, p, client.DeclaredEdit{Views: p.views}); err != nil {
			return err
		}
	}

	if p.createsZones() { // the rules precede their zones, so the node would advise to remove them
		ctx = operator.WithWarnings(ctx)
	}
	for rules := range batches(p.rules, objectsPerEdit, bytesPerEdit, func(r rule) int { return len(r.name) + ruleOverhead }) {
		var in client.DeclaredEdit
		for _, r := range rules {
			in.Rules = append(in.Rules, r.Rule)
		}
		if err := s.send(ctx, p, in); err != nil {
			return err
		}
	}
	return nil
}

// These are the bytes of an object in a change beyond its name and secret. A key can have 17 hashes.
const keyOverhead, ruleOverhead = 550, 200

func (s *Syncer) editZones(ctx context.Context, p *Plan, edits []client.DeclaredZoneEdit) error {
	for zones := range slices.Chunk(edits, zonesPerEdit) {
		if err := s.send(ctx, p, client.DeclaredEdit{Zones: zones}); err != nil {
			return err
		}
	}
	return nil
}

func (s *Syncer) applyRecords(ctx context.Context, p *Plan) ([]zonesync.Result, error) {
	if !p.records.HasChanges() {
		return nil, nil
	}

	syncer := s.recordSyncer(p.file)
	syncer.NewZoneSettings = p.file.settingsOfCreation()
	results, err := syncer.ApplyWithoutPreview(ctx, p.records)
	if err != nil {
		return nil, err
	}

	var failures []string
	isGuarded := true
	for _, r := range results {
		if r.Status == zonesync.StatusError {
			failures = append(failures, fmt.Sprintf("%s: %s", r.Zone, r.Reason))
			isGuarded = isGuarded && r.NeedsOverride
		}
	}
	if len(failures) == 0 {
		return results, nil
	}

	const maxListed = 50
	text := fmt.Sprintf("the records of %s:\n  %s", phrase.Count(len(failures), "zone"), phrase.ListFirst(failures, maxListed, "\n  "))
	if isGuarded {
		return results, fmt.Errorf("%w %s", errGuarded, text)
	}
	return results, errors.New("cannot change " + text)
}

// applyRemovals removes objects in their order, and those of one kind together.
func (s *Syncer) applyRemovals(ctx context.Context, p *Plan) error {
	size := func(client.DeclaredObject) int { return keyOverhead } // the hashes of a key may stay
	for rest := p.removals; len(rest) > 0; {
		kind := rest[0].Kind
		end := slices.IndexFunc(rest, func(object client.DeclaredObject) bool { return object.Kind != kind })
		if end < 0 {
			end = len(rest)
		}

		for objects := range batches(rest[:end], objectsPerEdit, bytesPerEdit, size) {
			if err := s.send(ctx, p, removalEdit(objects)); err != nil {
				return err
			}
		}
		rest = rest[end:]
	}
	return nil
}

func removalEdit(objects []client.DeclaredObject) (in client.DeclaredEdit) {
	for _, object := range objects {
		switch object.Kind {
		case client.KindKey:
			in.RemoveKeys = append(in.RemoveKeys, object.Name)
		case client.KindView:
			in.RemoveViews = append(in.RemoveViews, object.Name)
		default:
			in.RemoveRules = append(in.RemoveRules, object.Name)
		}
	}
	return in
}

// batches splits items into parts with at most maxItems, and within maxBytes unless one item exceeds that.
func batches[T any](items []T, maxItems, maxBytes int, size func(T) int) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		start := 0
		bytes := 0
		for i, item := range items {
			itemBytes := size(item)
			isFull := i-start == maxItems || (i > start && bytes+itemBytes > maxBytes)
			if isFull {
				if !yield(items[start:i]) {
					return
				}
				start = i
				bytes = 0
			}
			bytes += itemBytes
		}

		if start < len(items) {
			yield(items[start:])
		}
	}
}
