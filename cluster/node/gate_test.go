package node

import (
	"bytes"
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var corp = record.MustName("corp.test.")

// gateFixture is a gate in front of a store. Changes in unseen are committed, but not yet applied there.
type gateFixture struct {
	*testing.T
	gate   *gate
	to     destination
	store  *storetest.Store
	unseen []func() record.Change
	log    bytes.Buffer
}

func newGateFixture(t *testing.T) *gateFixture {
	f := &gateFixture{T: t, store: storetest.New(t)}
	log := slog.New(slog.NewTextHandler(&f.log, nil))
	auditLog, err := audit.Open("0", "", log)
	require.NoError(t, err)
	validator := validation.New(validation.Options{View: f.store.View, Log: log})
	t.Cleanup(validator.Close)

	f.gate = &gate{
		store: f.store.Store, clock: new(leases.Clock), audit: auditLog,
		catchUp: func(context.Context) { f.catchUp() },
	}
	f.to = destination{view: f.store.View, rules: access.NewCache(access.NewSecret("")), proposer: f, validator: validator}
	return f
}

func (f *gateFixture) catchUp() {
	for _, build := range f.unseen {
		f.must(build())
	}
	f.unseen = nil
}

// Propose implements operator.Proposer.
func (f *gateFixture) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	f.catchUp()
	return f.store.Apply(changes...), nil
}

// must applies changes without the gate.
func (f *gateFixture) must(changes ...record.Change) {
	f.Helper()
	for _, res := range f.store.Apply(changes...) {
		require.Equal(f, record.OK, res.Status, res.Reason)
	}
}

// submit passes changes through the gate.
func (f *gateFixture) submit(ctx context.Context, changes ...record.Change) []record.Result {
	f.Helper()
	results, err := f.gate.apply(ctx, f.to, changes, refusals{})
	require.NoError(f, err)
	require.Len(f, results, len(changes))
	return results
}

func (f *gateFixture) settings(apex record.Name, words ...string) record.Change {
	ops, err := zoneconfig.ParseSettings(apex, words)
	require.NoError(f, err)
	return record.Change{Ops: ops}
}

func (f *gateFixture) newZone(apex record.Name, words ...string) record.Change {
	return record.Change{Ops: append([]record.Op{createEmptyZoneOp(apex)}, f.settings(apex, words...).Ops...)}
}

// rule returns the change that adds a rule for a network, built from the current state.
func (f *gateFixture) rule(rule access.Rule, network string) record.Change {
	view := f.store.View()
	defer view.Close()
	rule.Prefixes = []netip.Prefix{netip.MustParsePrefix(network)}
	change, err := access.Replace(view, func(*access.Rule) bool { return false }, []access.Rule{rule})
	require.NoError(f, err)
	return change
}

func (f *gateFixture) closeCorp() record.Change {
	return f.rule(access.Rule{Zone: corp, Allow: access.Query}, "10.0.0.0/8")
}

func (f *gateFixture) allowTransfers() record.Change {
	return f.rule(access.Rule{Zone: access.EveryZone, Allow: access.Transfer}, "192.0.2.0/24")
}

func (f *gateFixture) createCorp() record.Change { return f.newZone(corp) }
func (f *gateFixture) notifyCorp() record.Change { return f.settings(corp, "notify=192.0.2.53") }

func (f *gateFixture) createNotifiedCorp() record.Change { return f.newZone(corp, "notify=192.0.2.53") }

func assertRefusedForExposure(t *testing.T, res record.Result) {
	t.Helper()
	assert.Equal(t, record.Refused, res.Status)
	assert.Equal(t, record.CauseGuard, res.Cause)
	assert.Contains(t, res.Reason, "--force=exposure")
}

func TestChangeThatComesFirstDoesNotOpenTheGate(t *testing.T) {
	type build = func(*gateFixture) record.Change
	catalog := record.MustName("catalog.invalid.")
	createCatalog := func(f *gateFixture) record.Change { return f.newZone(catalog, "catalog=producer") }
	createFollowed := func(f *gateFixture) record.Change { return f.newZone(catalog, "catalog=producer", "notify=192.0.2.53") }
	notifyCatalog := func(f *gateFixture) record.Change { return f.settings(catalog, "notify=192.0.2.53") }
	join := func(f *gateFixture) record.Change { return f.settings(corp, "member=catalog.invalid") }
	create := (*gateFixture).createCorp
	restrict := (*gateFixture).closeCorp
	notify := (*gateFixture).notifyCorp

	for _, tt := range []struct {
		rule          string
		applied       []build
		first, judged build
	}{
		{rule: "a target", applied: []build{create}, first: notify, judged: restrict},
		{rule: "a rule for queries", applied: []build{create}, first: restrict, judged: notify},
		{rule: "the zone with its target", first: (*gateFixture).createNotifiedCorp, judged: restrict},
		{rule: "the zone that gets the target", applied: []build{restrict}, first: create, judged: notify},
		{rule: "a rule for the new zone", first: restrict, judged: (*gateFixture).createNotifiedCorp},
		{rule: "a target of the catalog", applied: []build{create, restrict, createCatalog}, first: notifyCatalog, judged: join},
		{rule: "a member of the catalog", applied: []build{create, restrict, createCatalog}, first: join, judged: notifyCatalog},
		{rule: "the catalog itself", applied: []build{create, restrict}, first: createFollowed, judged: join},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := newGateFixture(t)
			f.must(f.allowTransfers())
			for _, change := range tt.applied {
				f.must(change(f))
			}
			f.unseen = append(f.unseen, func() record.Change { return tt.first(f) })

			results := f.submit(t.Context(), tt.judged(f))

			assertRefusedForExposure(t, results[0])
		})
	}
}

func TestLaggingNodeCatchesUpBeforeItRefuses(t *testing.T) {
	f := newGateFixture(t)
	f.must(f.allowTransfers(), f.createNotifiedCorp())
	f.unseen = append(f.unseen, func() record.Change { return f.settings(corp, "notify=") })

	results := f.submit(t.Context(), f.closeCorp())

	assert.Equal(t, record.OK, results[0].Status, results[0].Reason)
}

func TestHarmlessChangeSurvivesItsFenceOnce(t *testing.T) {
	f := newGateFixture(t)
	f.must(f.createCorp())
	f.unseen = append(f.unseen, f.allowTransfers)
	change := f.notifyCorp()
	change.ID = operator.NewRequestID()

	first := f.submit(t.Context(), change)
	f.must(f.settings(corp, "notify=off"))
	repeated := f.submit(t.Context(), change)

	assert.Equal(t, record.OK, first[0].Status, first[0].Reason)
	assert.Equal(t, first, repeated)
}

func TestChangeFromOutdatedRulesIsLeftToItsAuthor(t *testing.T) {
	f := newGateFixture(t)
	f.must(f.createCorp())
	outdated := f.allowTransfers()
	f.must(f.closeCorp()) // takes the same slot

	results := f.submit(t.Context(), outdated)

	assert.True(t, results[0].LostRace(record.BasisSettings), results[0].Reason)
}

func TestChangesOfABatchAreJudgedInOrder(t *testing.T) {
	f := newGateFixture(t)
	f.must(f.allowTransfers())

	results := f.submit(t.Context(), f.createCorp(), f.closeCorp(), f.notifyCorp(), f.settings(corp, "notify=198.51.100.1"))

	assert.Equal(t, record.OK, results[0].Status, results[0].Reason)
	assert.Equal(t, record.OK, results[1].Status, results[1].Reason)
	assertRefusedForExposure(t, results[2])
	assert.Equal(t, record.OK, results[3].Status, results[3].Reason)
}

func TestOnlyTheNamedConsentOfAnAdministratorCounts(t *testing.T) {
	secondary := netip.MustParseAddrPort("192.0.2.53:53")
	with := func(hazard operator.Hazard) context.Context { return operator.WithConsent(t.Context(), hazard) }

	for _, tt := range []struct {
		rule       string
		ctx        context.Context
		isAccepted bool
		warns      bool
	}{
		{rule: "the hazard", ctx: with(operator.Exposure), isAccepted: true, warns: true},
		{rule: "another hazard", ctx: with(operator.Secondary)},
		{rule: "a restricted caller", ctx: operator.WithCaller(with(operator.Exposure), operator.Caller{Role: callers.Rules})},
		{rule: "that secondary", ctx: operator.WithConsentToSecondary(t.Context(), corp, secondary), isAccepted: true},
		{rule: "another secondary", ctx: operator.WithConsentToSecondary(t.Context(), corp, netip.MustParseAddrPort("192.0.2.54:53"))},
		{rule: "another zone", ctx: operator.WithConsentToSecondary(t.Context(), record.MustName("a.test."), secondary)},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := newGateFixture(t)
			f.must(f.allowTransfers(), f.createNotifiedCorp())
			change := f.closeCorp()
			change.Ops = append(change.Ops, record.OverrideAllOp())
			ctx := operator.WithWarnings(tt.ctx)

			results := f.submit(ctx, change)

			warnings, _ := operator.WarningsOf(ctx).Texts()
			if !tt.isAccepted {
				assertRefusedForExposure(t, results[0])
				assert.Empty(t, warnings)
				return
			}
			assert.Equal(t, record.OK, results[0].Status, results[0].Reason)
			assert.Regexp(t, `accepted exposure: .*192\.0\.2\.53`, f.log.String())
			assert.Equal(t, tt.warns, strings.Contains(strings.Join(warnings, "\n"), "192.0.2.53"), "%q", warnings)
		})
	}
}

func TestChangeOfRecordsCostsTheGateNoAllocation(t *testing.T) {
	change := record.Change{Ops: []record.Op{storetest.Op(t, record.OpAdd, "www.corp.test. 60 A 192.0.2.1")}}

	allocations := testing.AllocsPerRun(10, func() { assert.False(t, mayConcernAccess(change)) })

	assert.Zero(t, allocations)
}
