package secondarywatch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var (
	catalog = record.MustName("cat.invalid.")
	target  = notify.Target{Addr: netip.MustParseAddrPort("192.0.2.7:53"), Key: record.MustName("edge.")}
)

// testStore has a catalog of all zones with one target.
type testStore struct{ *storetest.Store }

func newTestStore(t *testing.T) testStore {
	s := testStore{storetest.New(t)}
	s.create(catalog.String())

	targets, err := notify.Setting{Targets: []notify.Target{target}}.Encode()
	require.NoError(t, err)
	s.set(catalog.String(), record.ZoneCatalog, []byte(record.CatalogProducer))
	s.set(catalog.String(), record.ZoneFeed, []byte(record.FeedAllZones))
	s.set(catalog.String(), record.ZoneNotify, targets)
	return s
}

func (s testStore) create(zones ...string) testStore {
	for _, zone := range zones {
		s.LoadText(fmt.Sprintf("$ORIGIN %s\n@ 60 SOA ns.example. admin.example. 1 2 3 4 5\n@ 60 NS ns.example.\n", zone))
	}
	return s
}

func (s testStore) set(zone string, n record.ZoneSetting, value ...[]byte) {
	s.Must(record.Op{Kind: record.OpZoneSetting, Name: record.MustName(zone), Type: n, Data: value})
}

// catalogVersion returns the catalog and its records.
func (s testStore) catalogVersion() (record.Zone, []record.RRset) {
	view := s.View()
	defer view.Close()
	zone, _ := view.FindZone(catalog)

	var sets []record.RRset
	for set := range view.RRsets(zone.ID, "") {
		set.Data = [][]byte{slices.Clone(set.Data[0])}
		sets = append(sets, set)
	}
	return zone, sets
}

func TestCatalogReplacesOnlyItsOwnVersions(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule                   string
		trial                  []string // the zones of the cluster that the copy is from; nil: this one
		isSilent, isUnreadable bool
		setting                record.ZoneSetting
		want                   bool
	}{
		{rule: "its own version, with a zone that was deleted since", want: true},
		{rule: "an earlier serial of another cluster", trial: []string{"x.test."}},
		{rule: "the same serial", trial: []string{"x.test.", "y.test.", "z.test."}},
		{rule: "a later serial that cannot be read", trial: []string{"w.test.", "x.test.", "y.test.", "z.test."}, isUnreadable: true},
		{rule: "an earlier serial that cannot be read", isUnreadable: true, want: true},
		{rule: "a secondary that answers no queries", isSilent: true, want: true},
		{rule: "another cluster after the release", trial: []string{"x.test."}, setting: record.ZoneConfirmed, want: true},
		{rule: "a catalog that a restore holds back", setting: record.ZoneHeld},
	} {
		s := newTestStore(t).create("a.test.")
		copied, sets := s.catalogVersion()
		if tt.trial != nil {
			copied, sets = newTestStore(t).create(tt.trial...).catalogVersion()
		}
		s.create("b.test.").Must(record.Op{Kind: record.OpZoneDelete, Name: record.MustName("a.test.")})
		zone, _ := s.catalogVersion()
		if tt.setting != 0 {
			s.set(catalog.String(), tt.setting, fmt.Append(nil, zone.Serial))
		}

		copies := NewCopies(Options{
			View: s.View,
			Query: func(context.Context, record.Zone, notify.Target) notify.SecondaryStatus {
				if tt.isSilent {
					return notify.SecondaryStatus{Why: "no response"}
				}
				return notify.SecondaryStatus{Serial: &copied.Serial}
			},
			Transfer: func(context.Context, record.Name, notify.Target) (iter.Seq[record.RRset], error) {
				if tt.isUnreadable {
					return nil, errors.New("refused")
				}
				return slices.Values(sets), nil
			},
		})
		_, done := copies.checkForTransfer(zone, target) // Admit would give up on a busy host
		<-done
		assert.Equal(t, tt.want, copies.Admit(access.Client{Key: target.Key}, zone), "%s: transferred", tt.rule)
		copies.Close()
	}
}

func TestRequestIsAttributedToItsTarget(t *testing.T) {
	t.Parallel()
	address := target.Addr.Addr()
	neighbor := notify.Target{Addr: netip.AddrPortFrom(address, 5353), Key: record.MustName("neighbor.")}
	both := []notify.Target{target, neighbor}

	for _, tt := range []struct {
		name      string
		requester access.Client
		want      []notify.Target
	}{
		{name: "the key of a target", requester: access.Client{From: address, Key: target.Key}, want: []notify.Target{target}},
		{name: "no key", requester: access.Client{From: address}, want: both},
		{name: "another key", requester: access.Client{From: address, Key: record.MustName("transfer.")}, want: both},
		{name: "another address", requester: access.Client{From: address.Next()}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			assert.ElementsMatch(t, tt.want, targetsOf(tt.requester, both))
		})
	}
}

func TestHealthReportsOnlyHoldsThatTheReleaseFinds(t *testing.T) {
	t.Parallel()
	s := newTestStore(t).create("a.test.")
	zone, _ := s.catalogVersion()
	copied, sets := newTestStore(t).create("x.test.").catalogVersion()

	var status notify.SecondaryStatus
	copies := NewCopies(Options{
		View:  s.View,
		Query: func(context.Context, record.Zone, notify.Target) notify.SecondaryStatus { return status },
		Transfer: func(context.Context, record.Name, notify.Target) (iter.Seq[record.RRset], error) {
			return slices.Values(sets), nil
		},
	})
	defer copies.Close()

	for _, step := range []struct {
		name   string
		status notify.SecondaryStatus
		isHeld bool
	}{
		{"the copy is foreign", notify.SecondaryStatus{Serial: &copied.Serial}, true},
		{"the secondary is silent", notify.SecondaryStatus{Why: "no response"}, false},
		{"it responds again", notify.SecondaryStatus{Serial: &copied.Serial}, true},
	} {
		status = step.status
		isFound := copies.CompareCatalog(t.Context(), zone).Copies[0].IsForeign
		isReported := len(copies.HeldCatalogs()) > 0
		assert.Equal(t, step.isHeld, isFound, step.name)
		assert.Equal(t, step.isHeld, isReported, step.name)

		_, done := copies.checkForTransfer(zone, target)
		require.NotNil(t, done, "%s: the secondary would get the catalog without a check", step.name)
		<-done
	}
}

func TestNoticesNameZonesThatAreLeftOutOrFollowTheirSecondary(t *testing.T) {
	t.Parallel()
	s := newTestStore(t).create("member.test.", "out.test.", "off.test.", "loop.test.")
	primaries, err := secondary.EncodePrimaries([]secondary.Primary{{Addr: target.Addr}})
	require.NoError(t, err)
	s.set("out.test.", record.ZoneMember)
	s.set("off.test.", record.ZoneMember)
	s.set("off.test.", record.ZoneFeed, []byte(record.FeedOff))
	s.set("loop.test.", record.ZoneSecondary, primaries)

	view := s.View()
	defer view.Close()
	var got []string
	for _, f := range new(Survey).Notices(view, access.NewCache(nil).At(view)) {
		got = append(got, f.Code+" "+f.Zone)
	}
	assert.Equal(t, []string{"zone_follows_secondary loop.test.", "zone_left_out out.test."}, got)
}
