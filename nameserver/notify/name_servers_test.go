package notify

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

var (
	hostedApex    = record.MustName("hosted.test.")
	publicServer  = netip.MustParseAddr("192.0.2.7")
	privateServer = netip.MustParseAddr("10.0.0.7")
)

// hostedZone is a zone whose name servers are a node, and two of a provider. The public one is its MNAME.
type hostedZone struct{ *storetest.Store }

// newHostedZone allows transfers to a prefix, unless that is empty.
func newHostedZone(t *testing.T, prefix string) hostedZone {
	z := hostedZone{storetest.New(t)}
	z.LoadText("$ORIGIN hosted.test.\n$TTL 60\n@ SOA public. h 10 2 3 4 5\n@ NS public.\n@ NS private.\n@ NS node.\n")
	if prefix != "" {
		rule := access.Rule{Zone: hostedApex, Allow: access.Transfer, Prefixes: []netip.Prefix{netip.MustParsePrefix(prefix)}}
		change, err := access.Replace(z.current(t), nil, []access.Rule{rule})
		require.NoError(t, err)
		z.Apply(change)
	}
	return z
}

func (z hostedZone) current(t *testing.T) *store.View {
	view := z.View()
	t.Cleanup(view.Close)
	return view
}

// newSender returns a Sender that is not started, and so sends nothing.
func (z hostedZone) newSender(t *testing.T) *Sender {
	node := netip.MustParseAddrPort("10.0.0.1:53")
	addrs := map[string][]netip.Addr{"public.": {publicServer}, "private.": {privateServer}, "node.": {node.Addr()}}
	rules := access.NewCache(access.NewSecret("")).At(z.current(t))
	return NewSender(Options{
		View:     func() View { return z.View() },
		Access:   func() *access.Snapshot { return rules },
		Own:      []netip.AddrPort{node},
		IsPublic: func(addr netip.Addr) bool { return !addr.IsPrivate() },
		LookUp:   func(_ context.Context, name string) ([]netip.Addr, error) { return addrs[name], nil },
	})
}

// resolvedRecipients returns the recipients of the zone once all lookups have ended.
func resolvedRecipients(t *testing.T, s *Sender) (zone record.Zone, r recipients) {
	waitFor(t, "the lookups end", func() bool {
		zone, r = s.awaitRecipients(t.Context(), hostedApex)
		return !r.isPending
	})
	return zone, r
}

func TestFurtherServersAreUnprovenRecipients(t *testing.T) {
	for _, tt := range []struct{ name, prefix, notify, primaries, want string }{
		{name: "no transfers"},
		{name: "private address without a rule", prefix: "10.9.0.0/16", want: "192.0.2.7"},
		{name: "private address with a rule", prefix: "10.0.0.0/8", want: "192.0.2.7,10.0.0.7"},
		{name: "off", prefix: "10.0.0.0/8", notify: `{"off":true}`},
		{name: "only", prefix: "10.0.0.0/8", notify: `{"only":true,"targets":[{"addr":"192.0.2.9:53"}]}`},
		{name: "listed with another port", prefix: "10.0.0.0/8", notify: `{"targets":[{"addr":"10.0.0.7:54"}]}`, want: "192.0.2.7"},
		{name: "MNAME of a secondary zone", prefix: "10.0.0.0/8", primaries: "[]", want: "10.0.0.7"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			z := newHostedZone(t, tt.prefix)
			for n, value := range map[record.ZoneSetting]string{record.ZoneNotify: tt.notify, record.ZoneSecondary: tt.primaries} {
				if value != "" {
					z.Must(record.SetZoneSettingOp(hostedApex, n, []byte(value)))
				}
			}

			_, r := resolvedRecipients(t, z.newSender(t))

			assert.Equal(t, tt.want, Setting{Targets: r.unproven}.String())
		})
	}
}

func TestTransferMakesAServerCountForOtherNodesAndRestores(t *testing.T) {
	z := newHostedZone(t, "10.0.0.0/8")
	s := z.newSender(t)
	zone, _ := resolvedRecipients(t, s)
	require.Empty(t, s.Targets(z.current(t), zone))

	s.Transferred(zone, privateServer)
	z.Apply(s.changesFor(s.takeProofs())...)

	want := []Target{{Addr: netip.AddrPortFrom(privateServer, dnsPort)}}
	assert.Equal(t, want, z.newSender(t).Targets(z.current(t), zone))
	assert.Equal(t, want, TargetFinder(s.options.Access(), nil)(z.current(t), zone))
	assert.Empty(t, s.changesFor(s.takeProofs()), "the proof is stored once")
}

func TestOnlyAFollowedSerialIsAProof(t *testing.T) {
	const current = 11
	for _, tt := range []struct {
		name   string
		shown  []uint32
		proofs int
	}{
		{name: "follows", shown: []uint32{10, current}, proofs: 1},
		{name: "equal by chance", shown: []uint32{current, current}},
		{name: "has its own serials", shown: []uint32{3, 4, 20}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			st := newState(newHostedZone(t, "").newSender(t))
			j := &job{jobKey: jobKey{apex: hostedApex}, isUnproven: true, notifiedSerial: current}

			for _, serial := range tt.shown {
				j.status = soaStatus{hasSerial: true, serial: serial}
				st.observeSerial(j, current, time.Now())
			}

			assert.Len(t, st.sender.takeProofs(), tt.proofs)
		})
	}
}

func TestFollowedSerialCountsOnlyIfSomebodyHasTransferredIt(t *testing.T) {
	s := newHostedZone(t, "10.0.0.0/8").newSender(t)
	zone, _ := resolvedRecipients(t, s)

	s.addProof(proof{apex: hostedApex, addr: publicServer, isIndirect: true, serial: zone.Serial}, time.Now())
	assert.Empty(t, s.changesFor(s.takeProofs()))

	s.Transferred(zone, netip.MustParseAddr("10.0.0.99"))
	assert.Len(t, s.changesFor(s.takeProofs()), 1)
}

func TestUnprovenServerIsNeverBehind(t *testing.T) {
	st := newState(newHostedZone(t, "10.0.0.0/8").newSender(t))
	now := time.Now()

	st.scheduleZones(slices.Values([]record.Name{hostedApex}), now)
	resolvedRecipients(t, st.sender)
	st.resumeAfterLookups(now)

	require.Equal(t, 2, st.queue.jobCount())
	assert.Empty(t, st.reporter().behind("", MaxBehindRows, now.Add(time.Minute)))
}

func TestSecondaryOfTheOldServerIsReportedOnlyAfterThePromotion(t *testing.T) {
	z := newHostedZone(t, "")
	j := &job{jobKey: jobKey{apex: hostedApex}}

	z.Must(record.SetZoneSettingOp(hostedApex, record.ZoneMigrated, []byte("192.0.2.1")),
		record.SetZoneSettingOp(hostedApex, record.ZoneSecondary, []byte("[]")))
	assert.True(t, followsOldPrimary(z.current(t), j))

	z.Must(record.DeleteZoneSettingOp(hostedApex, record.ZoneSecondary))
	assert.False(t, followsOldPrimary(z.current(t), j))
}

func TestLookupsAreCachedAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lookups atomic.Int32
		release := make(chan struct{})
		cache := addressCache{lookUp: func(record.Name) ([]netip.Addr, error) {
			lookups.Add(1)
			<-release
			return []netip.Addr{publicServer}, nil
		}}

		for i := range 2 * maxLookups {
			cache.get(hostedApex.Below(strconv.Itoa(i)))
		}
		close(release)
		synctest.Wait()

		assert.EqualValues(t, maxLookups, lookups.Load())
		assert.False(t, cache.get(hostedApex.Below("0")).isPending)
	})
}
