package secondarywatch

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

var oldCatalog = record.MustName("old.invalid.")

// moveTest has a zone that moves from oldCatalog to catalog.
type moveTest struct {
	testStore
	moves  *Moves
	silent []string // the targets that do not respond; the others have the current serial
}

func newMoveTest(t *testing.T, oldTargets, newTargets string) *moveTest {
	m := &moveTest{testStore: newTestStore(t).create("old.invalid.", "moving.test.")}
	m.set("old.invalid.", record.ZoneMember)
	m.set("old.invalid.", record.ZoneCatalog, []byte(record.CatalogProducer))
	m.setTargets(t, oldCatalog, oldTargets)
	m.setTargets(t, catalog, newTargets)

	m.set("moving.test.", record.ZoneMember)
	m.set("moving.test.", record.ZoneMember, record.Member{Catalog: oldCatalog}.Encode())
	m.join()

	m.moves = NewMoves(m.View, m.where)
	return m
}

func (m *moveTest) join() {
	m.set("moving.test.", record.ZoneMember, record.Member{Catalog: catalog, Group: "blue"}.Encode())
}

func (m *moveTest) setTargets(t *testing.T, apex record.Name, text string) {
	if text == "" {
		m.set(apex.String(), record.ZoneNotify, []byte("{}"))
		return
	}

	setting, err := notify.Parse(text)
	require.NoError(t, err)
	value, err := setting.Encode()
	require.NoError(t, err)
	m.set(apex.String(), record.ZoneNotify, value)
}

func (m *moveTest) where(_ context.Context, apex record.Name) (statuses []notify.SecondaryStatus, err error) {
	view := m.View()
	defer view.Close()

	zone, _ := view.FindZone(apex)
	for _, target := range notify.Configured(view, apex).Targets {
		status := notify.SecondaryStatus{Secondary: target.String()}
		if !slices.Contains(m.silent, status.Secondary) {
			status.Serial = &zone.Serial
		}
		statuses = append(statuses, status)
	}
	return statuses, nil
}

// waitFor lets the move query the secondaries before and after a period, and returns the notice.
func (m *moveTest) waitFor(t *testing.T, period time.Duration) (notice string) {
	m.moves.CountSecondaries(t.Context(), oldCatalog, 1)
	o := m.moves.observations[oldCatalog]
	o.time = o.time.Add(-period)
	for secondary, since := range o.lackingSince {
		o.lackingSince[secondary] = since.Add(-period)
	}
	m.moves.observations[oldCatalog] = o
	m.moves.CountSecondaries(t.Context(), oldCatalog, 1)

	view := m.View()
	defer view.Close()
	for _, f := range new(Survey).WaitingMoves(view, access.NewCache(nil).At(view), m.moves) {
		notice += f.Cause + "; " + f.Next
	}
	return notice
}

func TestStalledMoveNamesWhomItWaitsForAndHowToEndIt(t *testing.T) {
	t.Parallel()
	const rejoin = "if no server follows both catalogs, run `eider zone set moving.test. member=`, " +
		"and then `eider zone set moving.test. member=cat.invalid.,blue`"
	const waits = "whose move waits for 192.0.2.1 to show the current serial of old.invalid.;"

	for _, tt := range []struct {
		rule, oldTargets, newTargets string
		period                       time.Duration
		cause, advice                string // empty: no notice
	}{
		{"the old catalog has no targets", "", "192.0.2.7", 0, "waits for the REFRESH interval of old.invalid.,", rejoin},
		{"its only target is silent", "192.0.2.1", "192.0.2.7", overdueAfter, waits, rejoin},
		{"one of its targets is silent", "192.0.2.1,192.0.2.2", "192.0.2.7", overdueAfter, waits, rejoin},
		{"only the silent target has both catalogs", "192.0.2.1", "192.0.2.1,192.0.2.7", overdueAfter, waits, rejoin},
		{
			"a working server follows both catalogs", "192.0.2.1,192.0.2.2%a", "192.0.2.2%b,192.0.2.7", overdueAfter,
			waits, "no longer in use, run `eider zone set old.invalid. notify='192.0.2.2%a'`",
		},
		{"an ordinary move", "192.0.2.1", "192.0.2.7", 0, "", ""},
		{"all targets respond", "192.0.2.2", "192.0.2.7", overdueAfter, "", ""},
		{"the target was silent during an earlier move", "192.0.2.1", "192.0.2.7", 2 * observationLifetime, "", ""},
		{"no secondary lacks the zone", "192.0.2.1,192.0.2.2", "192.0.2.2", overdueAfter, "", ""},
	} {
		m := newMoveTest(t, tt.oldTargets, tt.newTargets)
		m.silent = []string{"192.0.2.1"}

		got := m.waitFor(t, tt.period)
		isExpected := strings.Contains(got, tt.cause) && strings.HasSuffix(got, tt.advice)
		require.True(t, isExpected, tt.rule)
		assert.Equal(t, tt.cause == "", got == "", tt.rule)

		if tt.advice == rejoin {
			m.set("moving.test.", record.ZoneMember)
			m.join()
		} else {
			m.setTargets(t, oldCatalog, "192.0.2.2%a")
		}
		got = m.waitFor(t, tt.period)
		assert.Empty(t, got, "%s: after the advice, the notice is %q, want none", tt.rule, got)
	}
}

func TestOverdueConnectedSecondaryIsDisconnectedUnlessOneOfItsAddressesWorks(t *testing.T) {
	t.Parallel()
	m := newMoveTest(t, "192.0.2.1%gone,192.0.2.2%dual,192.0.2.3%dual", "192.0.2.7")
	view := m.View()
	defer view.Close()

	connections := []notify.Connection{{Key: record.MustName("gone."), Zone: oldCatalog}, {Key: record.MustName("dual."), Zone: oldCatalog}}
	got := adviseRemoving(view, oldCatalog, []string{"192.0.2.1%gone", "192.0.2.2%dual"}, connections)

	want := "run `eider zone set old.invalid. notify='192.0.2.1%gone,192.0.2.3%dual'`, and then `eider disconnect gone`"
	assert.True(t, strings.HasSuffix(got, want), "the advice is %q, want it to end with %q", got, want)
}

func TestMoveDoesNotCountSecondariesThatAreMeantToDeleteTheZone(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule, newTargets string
		want             int
	}{
		{"it follows only the old catalog", "192.0.2.7", 0},
		{"it follows both catalogs", "192.0.2.1%new", 1},
		{"the servers of the new catalog are unknown", "", 1},
	} {
		m := newMoveTest(t, "192.0.2.1%old", tt.newTargets)
		moves := NewMoves(m.View, func(context.Context, record.Name) ([]notify.SecondaryStatus, error) {
			return []notify.SecondaryStatus{{Secondary: "192.0.2.1%old", Cause: notify.CauseRefused.String()}}, nil
		})

		_, _, refused := moves.CountSecondaries(t.Context(), record.MustName("moving.test."), 0)
		assert.Equal(t, tt.want, refused, "%s: %d refusals are counted, want %d", tt.rule, refused, tt.want)
	}
}

func TestMoveQueriesSecondariesThatTheZoneDoesNotNotify(t *testing.T) {
	m := newMoveTest(t, "192.0.2.1,192.0.2.2", "192.0.2.2,192.0.2.3")
	m.setTargets(t, record.MustName("moving.test."), "off")
	var queried []string
	m.moves.Query = func(_ context.Context, _ record.Zone, to notify.Target) notify.SecondaryStatus {
		queried = append(queried, to.String())
		return notify.SecondaryStatus{Secondary: to.String(), Cause: notify.CauseRefused.String()}
	}

	_, _, refused := m.moves.CountSecondaries(t.Context(), record.MustName("moving.test."), 0)

	assert.Equal(t, []string{"192.0.2.2"}, queried)
	assert.Equal(t, 1, refused)
}

func TestSecondTierDoesNotGetACatalogWithHeldRemovals(t *testing.T) {
	m := &moveTest{testStore: newTestStore(t).create("followed.invalid.")}
	followed := record.Zone{Apex: record.MustName("followed.invalid.")}
	m.set("followed.invalid.", record.ZoneCatalog, []byte(record.CatalogConsumer))
	m.setTargets(t, followed.Apex, "192.0.2.1%tier")
	copies := NewCopies(Options{View: m.View, HoldsRemovals: func(record.Name) bool { return true }})
	defer copies.Close()

	assert.False(t, copies.Admit(access.Client{Key: record.MustName("tier.")}, followed))
	assert.True(t, copies.Admit(access.Client{Key: record.MustName("audit.")}, followed))
}

func TestReleaseOfACatalogDoesNotCoverNewSecondaries(t *testing.T) {
	m := newMoveTest(t, "192.0.2.1", "")
	m.set(oldCatalog.String(), record.ZoneConfirmed, []byte("50"))

	m.setTargets(t, oldCatalog, "192.0.2.1,192.0.2.2")

	view := m.View()
	defer view.Close()
	assert.Nil(t, view.ZoneSetting(oldCatalog, record.ZoneConfirmed))
}
