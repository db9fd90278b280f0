package secondary

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const (
	oldRecord = "www.z.test. 60 TXT old"
	newRecord = "www.z.test. 60 TXT new"
)

// serveVersion starts a primary with one version of the zone.
func serveVersion(t *testing.T, serial uint32, lines ...string) Primary {
	soa := fmt.Sprintf("SOA %d", serial)
	return startPrimary(t, func(q *dns.Msg) []*dns.Msg {
		if q.Question[0].Qtype == dns.TypeSOA {
			return []*dns.Msg{answer(t, q, soa)}
		}
		return []*dns.Msg{answer(t, q, slices.Concat([]string{soa, ns}, lines, []string{soa})...)}
	}).addr()
}

// manualZone is a zone without background refreshes. It starts as a primary zone without content.
type manualZone struct {
	*storetest.Store
	t              *testing.T
	puller         *Refresher
	now            time.Time
	hasSecondaries bool
}

func newManualZone(t *testing.T) *manualZone {
	z := &manualZone{Store: storetest.New(t), t: t, now: time.Now()}
	z.Must(Create(zoneName, []byte(`{"primaries":["127.0.0.1@1"]}`))...)
	z.Must(primariesOp())

	z.puller = New(Options{
		View: func() View { return z.View() },
		Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			return z.Apply(changes...), nil
		},
		Leading:        func() bool { return true },
		Now:            func() time.Time { return z.now },
		HasSecondaries: func(View, record.Name) bool { return z.hasSecondaries },
		Limits:         Limits{Stall: testTimeout},
	})
	t.Cleanup(z.puller.Close)
	return z
}

// follow sets the primaries of the zone, and refreshes it once.
func (z *manualZone) follow(primaries ...Primary) error {
	setting, err := EncodePrimaries(primaries)
	require.NoError(z.t, err)
	z.Must(primariesOp(setting))

	z.puller.syncTasks()
	return z.advance(takeOverTime)
}

// advance moves the clock, and runs a refresh that is due. It returns the error of the last refresh.
func (z *manualZone) advance(d time.Duration) error {
	z.now = z.now.Add(d)

	z.puller.mu.Lock()
	z.puller.startRefreshes(z.t.Context())
	z.puller.mu.Unlock()

	z.puller.running.Wait()
	z.puller.slots.closeIdle()
	return z.puller.tasks[zoneName].lastErr
}

func (z *manualZone) text() string {
	view := z.View()
	defer view.Close()
	zone, _ := view.FindZone(zoneName)

	set := view.Get(zone.ID, record.MustName("www.z.test").Key(), record.TypeTXT)
	require.NotNil(z.t, set)
	return string(set.First()[1:])
}

func (z *manualZone) refreshed() Refreshed {
	view := z.View()
	defer view.Close()
	refreshed, _ := DecodeRefreshed(view.ZoneSetting(zoneName, record.ZoneRefresh))
	return refreshed
}

func (z *manualZone) guardText() {
	required := record.RequiredRRset{Text: "www TXT", Name: record.MustName("www."), Types: []record.Type{record.TypeTXT}}
	guard := record.Guard{Keeps: []record.RequiredRRset{required}}
	z.Must(record.SetZoneSettingOp(zoneName, record.ZoneGuard, guard.Encode()))
}

func TestNewPrimaryReplacesTheRecordsOfTheOldOne(t *testing.T) {
	for _, tt := range []struct {
		name           string
		serial         uint32
		line           string
		hasSecondaries bool
		want           string
		wantErr        error
	}{
		{name: "the same serial", serial: 5, line: newRecord, want: "new"},
		{name: "a lower serial", serial: 4, line: newRecord, want: "old", wantErr: errStaleSerial},
		{name: "secondaries would miss it", serial: 5, line: newRecord, hasSecondaries: true, want: "old", wantErr: errStaleSerial},
		{name: "secondaries have the same records", serial: 5, line: oldRecord, hasSecondaries: true, want: "old"},
		{name: "secondaries get a higher serial", serial: 6, line: newRecord, hasSecondaries: true, want: "new"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			z := newManualZone(t)
			z.hasSecondaries = tt.hasSecondaries
			require.NoError(t, z.follow(serveVersion(t, 5, oldRecord)))

			err := z.follow(serveVersion(t, tt.serial, tt.line))

			require.ErrorIs(t, err, tt.wantErr)
			assert.Equal(t, tt.want, z.text())
		})
	}
}

func TestFormerPrimaryZoneWithOwnSerialsKeepsItsChanges(t *testing.T) {
	for _, tt := range []struct {
		name    string
		line    string
		wantErr error
	}{
		{name: "a lower serial with the same records", line: newRecord},
		{name: "a lower serial with other records", line: oldRecord, wantErr: errStaleSerial},
	} {
		t.Run(tt.name, func(t *testing.T) {
			z := newManualZone(t)
			require.NoError(t, z.follow(serveVersion(t, 100, newRecord)))
			z.Must(primariesOp())
			z.Must(record.SetZoneSettingOp(zoneName, record.ZonePrimarySerial, encodeSerial(100)))

			err := z.follow(serveVersion(t, 5, tt.line))

			require.ErrorIs(t, err, tt.wantErr)
			assert.Equal(t, "new", z.text())
		})
	}
}

func TestImportedZoneWithOwnSerialsAcceptsAnyVersion(t *testing.T) {
	z := newManualZone(t)
	require.NoError(t, z.follow(serveVersion(t, 3_000_000_100, oldRecord)))
	z.Must(primariesOp())
	z.Must(OwnSerials(zoneName))

	require.NoError(t, z.follow(serveVersion(t, 3_000_000_005, newRecord)))

	assert.Equal(t, "new", z.text())
}

func TestRefusedVersionOnlyExtendsTheLifetime(t *testing.T) {
	for name, before := range map[string]Refreshed{
		"transferred zone":    {Checked: 1, Expires: 2, Primary: "127.0.0.1@1"},
		"former primary zone": {Expires: 2, Former: true},
		"restored zone":       {Expires: 2},
	} {
		t.Run(name, func(t *testing.T) {
			z := newManualZone(t)
			require.NoError(t, z.follow(serveVersion(t, 5, oldRecord)))
			z.guardText()
			z.Must(record.SetZoneSettingOp(zoneName, record.ZoneRefresh, before.encode()))

			require.ErrorIs(t, z.follow(serveVersion(t, 6)), errGuard)

			want := before
			want.Expires = z.now.Unix() + 60
			assert.Equal(t, want, z.refreshed())
		})
	}
}

func TestOtherPrimariesAreQueriedAfterTheFirstTransfer(t *testing.T) {
	z := newManualZone(t)
	require.NoError(t, z.follow(serveVersion(t, 5, oldRecord), serveVersion(t, 9, newRecord)))

	require.NoError(t, z.advance(2*pollInterval))

	assert.Equal(t, "new", z.text())
}

func TestZoneWithoutContentAcceptsAnySerial(t *testing.T) {
	z := newManualZone(t)

	require.NoError(t, z.follow(serveVersion(t, 3_000_000_000, newRecord)))

	assert.Equal(t, "new", z.text())
}
