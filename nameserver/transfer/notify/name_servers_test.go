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

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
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
		View:     func() store.Reader { return z.View() },
		Access:   func() *access.Snapshot { return rules },
		Own:      []netip.AddrPort{node},
		IsPublic: func(addr netip.Addr) bool { return !addr.IsPrivate() },
		LookUp:   func(_ context.Context, name string) ([]netip.Addr, error) { return addrs[name], nil },
	})
}

// resolvedRecipients returns the recipients of the zone once all lookups have ended.
func resolvedRecipients(t *testing.T, s *Sender) (zone record.Zone, r recipients) {
	testenv.Until(t, "the lookups end", func() bool {
		zone, r = s.awaitRecipients(t.Context(), hostedApex)
		return !r.isPending
	})
	return zone, r
}

func TestNameServersOfAViewAreUnprovenRecipientsIfTheyMayTransferTheZone(t *testing.T) {
	prefixes := func(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }
	elsewhere := access.Rule{Allow: access.Transfer, Prefixes: prefixes("100.64.0.0/16")}
	const outside, inside, onlyInside = "100.64.0.2", "10.1.0.2", "10.1.0.3"
	tests := []struct {
		name  string
		rules []access.Rule
		want  []string
	}{
		{name: "no rule"},
		{name: "a rule for other addresses", rules: []access.Rule{elsewhere}},
		{
			name:  "a rule for the view",
			rules: []access.Rule{{Allow: access.Transfer, Prefixes: prefixes("10.9.9.9/32"), View: "office"}},
			want:  []string{inside, onlyInside},
		},
		{
			name:  "a rule for one address",
			rules: []access.Rule{{Allow: access.Transfer, Prefixes: prefixes(inside + "/32")}},
			want:  []string{inside},
		},
		{
			name:  "a zone of the office",
			rules: []access.Rule{elsewhere, {Allow: access.Query, Prefixes: prefixes("10.1.0.0/16")}},
			want:  []string{inside, onlyInside},
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			z := hostedZone{storetest.New(t)}
			z.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
			z.LoadText("$ORIGIN hosted.test.\n$TTL 60\n@ SOA ns1 h 10 2 3 4 5\n@ NS ns1\n@ NS ns2\nns2 A " + outside + "\n")
			z.Must(storetest.Add(t, "hosted.test.@office 60 NS ns1.hosted.test.", "hosted.test.@office 60 NS ns3.hosted.test.",
				"ns1.hosted.test.@office 60 A 10.1.0.1", "ns2.hosted.test.@office 60 A "+inside,
				"ns3.hosted.test.@office 60 A "+onlyInside)...)
			for _, rule := range tt.rules {
				added := []access.Rule{rule.WithZones(hostedApex)}
				change, err := access.Replace(z.current(t), func(*access.Rule) bool { return false }, added)
				require.NoError(t, err)
				z.Apply(change)
			}

			_, r := resolvedRecipients(t, z.newSender(t))

			var unproven []string
			for _, target := range r.unproven {
				unproven = append(unproven, target.String())
			}
			assert.Equal(t, tt.want, unproven)
			assert.Equal(t, outside, Setting{Targets: r.counted}.String())
		})
	}
}

func TestHiddenZoneNotifiesOnlyNameServersThatItsPrefixesCover(t *testing.T) {
	prefixes := func(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }
	const local = "100.64.0.2"
	hidden := access.Rule{Allow: access.Query, Prefixes: prefixes("10.1.0.0/16"), Hidden: true}
	transfersTo := func(prefix string) access.Rule {
		return access.Rule{Allow: access.Transfer, Prefixes: prefixes(prefix)}
	}
	tests := []struct {
		name, setting, want string
		rules               []access.Rule
	}{
		{name: "a public zone", rules: []access.Rule{transfersTo("10.1.0.2/32")}, want: local + ",192.0.2.7"},
		{name: "no rule for transfers", rules: []access.Rule{hidden}},
		{name: "a rule for other addresses", rules: []access.Rule{hidden, transfersTo("10.1.0.2/32")}},
		{name: "an address in a zone", rules: []access.Rule{hidden, transfersTo(local + "/32")}, want: local},
		{name: "an address that is looked up", rules: []access.Rule{hidden, transfersTo("192.0.2.0/24")}, want: "192.0.2.7"},
		{name: "a listed address", rules: []access.Rule{hidden}, setting: `{"targets":[{"addr":"100.64.0.2:53"}]}`, want: local},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			z := hostedZone{storetest.New(t)}
			z.LoadText("$ORIGIN hosted.test.\n$TTL 60\n@ SOA ns1 h 10 2 3 4 5\n@ NS ns2\n@ NS public.\nns2 A " + local + "\n")
			if tt.setting != "" {
				z.Must(record.SetZoneSettingOp(hostedApex, record.ZoneNotify, []byte(tt.setting)))
			}
			for _, rule := range tt.rules {
				added := []access.Rule{rule.WithZones(hostedApex)}
				change, err := access.Replace(z.current(t), func(*access.Rule) bool { return false }, added)
				require.NoError(t, err)
				z.Apply(change)
			}

			_, r := resolvedRecipients(t, z.newSender(t))

			assert.Equal(t, tt.want, Setting{Targets: r.all()}.String())
		})
	}
}

func TestNameServerOfAViewCountsOnceItIsProven(t *testing.T) {
	z := newHostedZone(t, "10.1.0.0/16")
	z.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
	z.Must(storetest.Add(t, "hosted.test.@office 60 NS ns3.hosted.test.", "ns3.hosted.test.@office 60 A 10.1.0.3")...)
	z.Must(record.SetZoneSettingOp(hostedApex, record.ZoneProvenServers, []byte(`{"ns3.hosted.test.":["10.1.0.3"]}`)))

	_, r := resolvedRecipients(t, z.newSender(t))

	assert.Equal(t, "10.1.0.3", Setting{Targets: r.counted}.String())
}

func TestNameServerWithAnAddressInAViewIsStillLookedUp(t *testing.T) {
	z := newHostedZone(t, "10.0.0.0/24")
	z.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)))
	z.LoadText("$ORIGIN private.\n$TTL 60\n@ SOA ns.test. h 10 2 3 4 5\n@ NS ns.test.\n")
	z.Must(storetest.Add(t, "private.@office 60 A 10.1.0.7")...)

	_, r := resolvedRecipients(t, z.newSender(t))

	assert.Contains(t, r.unproven, furtherServer{addr: privateServer}.target())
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
	proofs := s.newProofs(s.takeProofs())
	require.Len(t, proofs, 1)
	z.Apply(proofs[0].change)

	want := []Target{{Addr: netip.AddrPortFrom(privateServer, dnsPort)}}
	assert.Equal(t, want, z.newSender(t).Targets(z.current(t), zone))
	assert.Equal(t, want, TargetFinder(s.options.Access(), nil)(z.current(t), zone))

	s.Transferred(zone, privateServer)
	assert.Empty(t, s.newProofs(s.takeProofs()), "the proof is stored once")
}

func TestTransferFromAnotherAddressProvesNothing(t *testing.T) {
	s := newHostedZone(t, "10.0.0.0/8").newSender(t)
	zone, _ := resolvedRecipients(t, s)

	s.Transferred(zone, netip.MustParseAddr("10.0.0.99"))

	assert.Empty(t, s.newProofs(s.takeProofs()))
}

func TestProofNeedsAnAnswerToAnSOAQuery(t *testing.T) {
	for _, tt := range []struct {
		name     string
		rcode    int
		hasSOA   bool
		isStored bool
	}{
		{name: "a serial", hasSOA: true, isStored: true},
		{name: "SERVFAIL", rcode: dns.RcodeServerFailure, isStored: true},
		{name: "REFUSED", rcode: dns.RcodeRefused},
		{name: "no SOA record"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			server := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) {
				m.Rcode = tt.rcode
				m.Authoritative = true
				if tt.hasSOA {
					m.Answer = append(m.Answer, resolvertest.RR("hosted.test. 60 SOA public. h. 9 2 3 4 5"))
				}
			})
			s := newHostedZone(t, "").newSender(t)
			p := newProof{zone: record.Zone{Apex: hostedApex, Serial: 10}, to: Target{Addr: server}}

			changes := s.verifyProofs(t.Context(), []newProof{p})

			assert.Equal(t, tt.isStored, len(changes) == 1)
			assert.Equal(t, tt.isStored, len(s.takeProofs()) == 1, "tried again if the change fails")
		})
	}
}

// simulateUnproven returns a simulation of a zone with one unproven server. It opens no socket.
func simulateUnproven(t *testing.T) *simulation {
	s := newHostedZone(t, "10.9.0.0/16").newSender(t)
	s.options.Offline = true
	resolvedRecipients(t, s)
	return &simulation{senderState: newState(s), t: t, now: time.Now()}
}

func TestUnprovenServerGetsEachNotifyAndNoQuery(t *testing.T) {
	for _, tt := range []struct {
		name  string
		rcode uint8
	}{
		{name: "it accepts them", rcode: dns.RcodeSuccess},
		{name: "it refuses them", rcode: dns.RcodeRefused},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const changes = 20
			s := simulateUnproven(t)

			// Each change arrives before the response to the previous NOTIFY.
			s.scheduleZones(slices.Values([]record.Name{hostedApex}), s.now)
			messages := 0
			for j := s.nextMessage(time.Hour); j != nil; j = s.nextMessage(time.Hour) {
				require.True(t, j.sentNotify, "message %d is a NOTIFY", messages)
				messages++
				if messages < changes {
					s.scheduleZones(slices.Values([]record.Name{hostedApex}), s.now)
				}
				s.reply(j, tt.rcode, 0)
			}

			assert.Equal(t, changes, messages)
			assert.Zero(t, s.queue.jobCount())
		})
	}
}

func TestSilentUnprovenServerGetsRepeatedNotifiesForAWhile(t *testing.T) {
	s := simulateUnproven(t)
	start := s.now

	s.scheduleZones(slices.Values([]record.Name{hostedApex}), s.now)
	messages := 0
	for j := s.nextMessage(time.Hour); j != nil; j = s.nextMessage(time.Hour) {
		messages++
		assert.True(t, j.sentNotify, "message %d is a NOTIFY", messages)
		assert.LessOrEqual(t, s.now.Sub(start), unprovenTime)
	}

	assert.Greater(t, messages, 1)
	assert.Zero(t, s.queue.jobCount())
}

func TestOnlyNotifiedServersAreUnawaited(t *testing.T) {
	s := newHostedZone(t, "10.9.0.0/16").newSender(t)
	resolvedRecipients(t, s)

	got := s.Unawaited(t.Context(), []record.ZoneSerial{{Zone: hostedApex}})

	assert.Equal(t, []UnawaitedServer{{Zone: "hosted.test.", Name: "public.", Address: "192.0.2.7"}}, got)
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
