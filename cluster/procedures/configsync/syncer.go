// Package configsync makes a cluster match a file that declares zones, TSIG keys, views and access rules.
//
// It runs in the client. Package declared has the part of the nodes, and package zonesync that of records.
package configsync

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/zonefile"
)

// Syncer creates and applies plans through a node.
type Syncer struct {
	Node     *client.Client
	Options  operator.ChangeOptions // only Force and ForceOnly; with just Force, deleted zones are created again
	RetryFor time.Duration          // limits the retries of a request while there is no leader
	// IgnoresGuards keeps Plan from reporting that a guard refuses records. The plan must then not be applied.
	IgnoresGuards bool

	Warn    func(zonefile.Warning) // may be nil
	Signing func(progress string)  // see draft.Sender
}

const (
	// maxQuery is the size in bytes up to which a request is filled with names of zones. The header of a
	// request is limited to 16 KiB.
	maxQuery = 8 << 10
	// requestTimeout limits one request, and retryPause is the delay before it is repeated.
	requestTimeout = 2 * time.Minute
	retryPause     = 200 * time.Millisecond
)

// Plan compares a file with the cluster, and tries the resulting steps in a sandbox. It changes nothing.
// For an invalid file, it returns an InvalidError. See [Plan.Err] for conflicts and refusals.
func (s *Syncer) Plan(ctx context.Context, f *File) (*Plan, error) {
	state, err := s.readState(ctx, nil)
	if err != nil {
		return nil, err
	}

	p := &Plan{file: f, mayEdit: state.MayEdit, records: &zonesync.Plan{Owner: f.owner}}
	if err := s.compareObjects(ctx, p, state.Objects); err != nil {
		return nil, err
	}
	if err := s.compareZones(ctx, p); err != nil {
		return nil, err
	}

	if !p.mayEdit {
		return p, s.planWithoutSandbox(ctx, p)
	}

	// Views, rules and the role of a zone decide what its file means. So if they change, the records are
	// compared in the sandbox, after those steps.
	hasRecords := len(p.Conflicts) > 0 || !p.changesBeforeRecords()
	if hasRecords {
		if err := s.compareRecords(ctx, p); err != nil {
			return nil, err
		}
		p.deferPromotedZones()
	}
	if !p.HasChanges() || p.conflictCount() > 0 {
		return p, nil
	}

	p.findPrivateSecondaries()
	return p, s.rehearse(ctx, p, hasRecords)
}

// compareObjects reads the secrets, and adds keys, views and rules to a plan. For an invalid file, it also reads
// the zone files, so that the error is complete.
func (s *Syncer) compareObjects(ctx context.Context, p *Plan, objects []client.DeclaredObject) error {
	c := newObjectComparison(p, objects)

	var secrets []client.Key
	var problems []problem
	if p.mayEdit {
		secrets, problems = p.file.readSecrets()
	}
	if len(p.file.problems) == 0 { // otherwise a key or view may only be missing because it is invalid
		problems = append(problems, c.findMissingReferences()...)
	}
	if len(p.file.problems)+len(problems) > 0 {
		_, err := s.recordSyncer(p.file).Plan(ctx, p.file.sources())
		return p.file.errorWith(problems, err)
	}

	if len(secrets) > 0 {
		compared, err := s.edit(ctx, client.DeclaredEdit{Owner: p.file.owner, CompareKeys: secrets})
		if err != nil {
			return fmt.Errorf("comparing the keys: %w", err)
		}
		c.addComparedKeys(secrets, compared.Keys)
	} else {
		c.compareKeysWithoutSecrets()
	}

	c.compareViews()
	c.compareRules()
	c.findRemovals()
	return nil
}

func (s *Syncer) compareZones(ctx context.Context, p *Plan) (err error) {
	ofRules := p.file.zonesOfRules()
	if p.zones, err = s.readZones(ctx, p.file, ofRules); err != nil {
		return err
	}
	p.compareZones(s.Options.Force && s.Options.ForceOnly == 0)

	var counts []client.OwnerCount
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		counts, err = s.Node.Owners(ctx, "")
		return err
	})
	if err != nil {
		return fmt.Errorf("listing the zones of the owner: %w", err)
	}

	p.noteUndeclaredZones(counts, ofRules)
	return nil
}

func (s *Syncer) compareRecords(ctx context.Context, p *Plan) error {
	records, err := s.recordSyncer(p.file).Plan(ctx, p.file.sources())
	if err != nil {
		return err
	}

	p.records = records
	return nil
}

// planWithoutSandbox completes the plan of a caller who may only read.
func (s *Syncer) planWithoutSandbox(ctx context.Context, p *Plan) error {
	if err := s.compareRecords(ctx, p); err != nil {
		return err
	}
	p.deferPromotedZones()

	if p.HasChanges() {
		p.findPrivateSecondaries()
	}
	if p.records.HasChanges() {
		p.Refusal = s.recordSyncer(p.file).Preview(ctx, p.records, p.file.sources())
	}
	p.notef("this token may only read, so secrets were neither read nor compared, and hazards were not checked")
	return nil
}

func (s *Syncer) recordSyncer(f *File) *zonesync.Syncer {
	options := s.Options
	options.Owner = f.owner
	return &zonesync.Syncer{Node: s.Node, Options: options, RetryFor: s.RetryFor, Warn: s.Warn, Signing: s.Signing}
}

// readZones returns the zones of a file and some others, by apex in lower case.
func (s *Syncer) readZones(ctx context.Context, f *File, others []record.Name) (map[record.Name]client.DeclaredZone, error) {
	apexes := slices.Clone(others)
	for _, z := range f.zones {
		apexes = append(apexes, z.apex.Lower())
	}

	zones := make(map[record.Name]client.DeclaredZone, len(apexes))
	for batch := range batches(apexes, len(apexes), maxQuery, querySize) {
		query := url.Values{}
		for _, apex := range batch {
			query.Add("zone", apex.String())
		}

		state, err := s.readState(ctx, query)
		if err != nil {
			return nil, err
		}
		if len(state.Zones) != len(batch) {
			return nil, fmt.Errorf("the node returned %d zones instead of %d", len(state.Zones), len(batch))
		}

		for i, apex := range batch {
			zones[apex] = state.Zones[i]
		}
	}
	return zones, nil
}

func querySize(apex record.Name) int { return len("&zone=") + len(url.QueryEscape(apex.String())) }

func (s *Syncer) readState(ctx context.Context, query url.Values) (state client.DeclaredState, err error) {
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		state, err = client.RouteDeclared.Call(ctx, s.Node, query, client.NoBody{})
		return err
	})

	if refused, ok := errors.AsType[*client.RequestError](err); ok && refused.Status == http.StatusNotFound {
		return state, errors.New("the node does not support this command; upgrade it to release 1.8.0 or later")
	}
	return state, err
}

func (s *Syncer) edit(ctx context.Context, in client.DeclaredEdit) (out client.DeclaredResult, err error) {
	query := url.Values{}
	s.Options.SetParams(query)

	err = s.retry(ctx, func(ctx context.Context) (err error) {
		out, err = client.RouteEditDeclared.Call(ctx, s.Node, query, in)
		return err
	})
	return out, err
}

// retry repeats a request while the cluster is unavailable, up to s.RetryFor.
func (s *Syncer) retry(ctx context.Context, request func(context.Context) error) error {
	return sleep.Retry(ctx, retryPause, s.RetryFor, isTemporary, func() error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return request(ctx)
	})
}

// isTemporary reports whether an error is not the final response of a node.
func isTemporary(err error) bool {
	refused, isResponse := errors.AsType[*client.RequestError](err)
	return !isResponse || refused.Status == http.StatusServiceUnavailable || refused.Status == http.StatusGatewayTimeout
}
