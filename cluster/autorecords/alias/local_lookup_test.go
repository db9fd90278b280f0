package alias

import (
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const localTarget = "lb.example.org."

// followLocalTarget returns a leader that has resolved localTarget in a zone with some records.
func followLocalTarget(t *testing.T, records string) (*Follower, *testStore) {
	s := &testStore{
		Store:        storetest.New(t),
		targets:      []record.Name{record.MustName(localTarget)},
		observations: map[record.Subject]record.Observation{},
	}
	s.LoadText("$ORIGIN example.org.\n$TTL 60\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\n" + records)

	emptyAnswers := resolvertest.Serve(t, func(dns.Question, *dns.Msg) {})
	f := newTestFollower(t, s, resolver.Servers{emptyAnswers})
	f.step(t, time.Now())
	return f, s
}

func TestUnusedLocalAddressesAreDeletedAtOnce(t *testing.T) {
	f, s := followLocalTarget(t, "lb A 192.0.2.2\n")
	require.Equal(t, "192.0.2.2", s.addresses(localTarget))

	s.targets = nil
	f.step(t, time.Now())

	assert.Empty(t, s.observations)
}

func TestAliasLosesTheAddressesOfADeletedTarget(t *testing.T) {
	for rule, others := range map[string]string{"the name is gone": "", "the name has other records": "lb TXT x\n"} {
		t.Run(rule, func(t *testing.T) {
			f, s := followLocalTarget(t, "lb A 192.0.2.2\n"+others)
			require.Equal(t, "192.0.2.2", s.addresses(localTarget))

			s.Must(storetest.Op(t, record.OpRemove, "lb.example.org. 60 A 192.0.2.2"))
			f.step(t, time.Now())

			assert.Empty(t, s.addresses(localTarget))
		})
	}
}

func TestAliasLosesItsAddressesWithItsPool(t *testing.T) {
	f, s := followLocalTarget(t, "lb POOL 192.0.2.2 else nothing\n")
	require.Equal(t, "192.0.2.2", s.addresses(localTarget))

	drain := record.Observe("192.0.2.2", nil, &record.Observation{State: record.Drained})
	s.Apply(record.Change{Ops: []record.Op{drain, record.Remake(record.MustName("example.org"), record.MustName(localTarget))}})
	f.step(t, time.Now())

	assert.Empty(t, s.addresses(localTarget))
}

func TestResolversGetTheNameBelowADelegation(t *testing.T) {
	f, _ := followLocalTarget(t, "lb CNAME www.sub\nsub NS ns.elsewhere.test.\n")

	target := f.targets[record.SubjectOfTarget(record.MustName(localTarget))]

	assert.Equal(t, "www.sub.example.org.", target.externalName.String())
}

func TestManyIPv4AddressesLeaveRoomForIPv6(t *testing.T) {
	_, s := followLocalTarget(t, "$GENERATE 1-100 lb A 192.0.2.$\nlb AAAA 2001:db8::1\n")

	addresses := strings.Fields(s.addresses(localTarget))

	assert.Len(t, addresses, record.MaxObserved)
	assert.Contains(t, addresses, "2001:db8::1")
}

// wildcardAliasView is a view in which an ALIAS to localTarget has generated the addresses of the wildcard.
type wildcardAliasView struct{ testView }

func (wildcardAliasView) TargetAt(_ uint32, name record.Name, _ string) record.Name {
	if name.Wildcard() {
		return record.MustName(localTarget)
	}
	return ""
}

func TestAliasThatAnswersForItsOwnTargetIsReported(t *testing.T) {
	f, s := followLocalTarget(t, "* A 192.0.2.2\n")
	f.options.View = func() View { return wildcardAliasView{testView{s.View(), s}} }

	f.step(t, time.Now())

	require.Len(t, f.Targets(), 1)
	assert.ErrorIs(t, f.Targets()[0].Err, errLoop)
	assert.Empty(t, s.addresses(localTarget), "the copies remain")
}

func TestLocalCNAMEThatLeadsElsewhereIsNoRotation(t *testing.T) {
	f, s := followLocalTarget(t, "lb CNAME blue.elsewhere.test.\n")
	target := f.targets[record.SubjectOfTarget(record.MustName(localTarget))]
	target.update(time.Now(), addrs("1"))
	target.update(time.Now(), addrs("2"))

	s.Must(storetest.Op(t, record.OpReplaceRRset, localTarget+" 60 CNAME green.elsewhere.test."))
	f.step(t, time.Now())

	assert.Equal(t, addrs("3"), target.update(time.Now(), addrs("3")))
}
