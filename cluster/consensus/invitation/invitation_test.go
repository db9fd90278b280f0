package invitation

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
)

const testAddress = "192.0.2.1:4321"

// fixture is a server with an invitation for ns2, and two hosts with its token.
type fixture struct {
	server       Server
	host, other  Client
	onAdmissions func() error
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{onAdmissions: func() error { return nil }}
	network := memnet.New()
	l, err := network.Listen(testAddress)
	require.NoError(t, err)
	done := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		for raw, err := l.Accept(); err == nil; raw, err = l.Accept() {
			if conn := tls.Server(raw, &tls.Config{GetConfigForClient: f.server.ConfigFor}); conn.Handshake() == nil {
				f.server.Serve(conn)
			}
			raw.Close()
		}
	}()
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		return network.Dial(netip.MustParseAddr("192.0.2.2"), address, time.Second)
	}
	f.invite(t, "ns3")
	token := f.invite(t, "ns2")
	f.host = Client{token, "a", dial}
	f.other = Client{token, "b", dial}
	return f
}

func (f *fixture) invite(t *testing.T, id string) Token {
	token := NewToken()
	offer := token.Offer(Terms{ID: id, Role: Voter}, []byte("files of "+id))
	offer.Lifetime = MaxLifetime
	key, err := f.server.Add(offer, func(context.Context, string) error { return f.onAdmissions() })
	require.NoError(t, err)
	require.NotContains(t, string(offer.Files), "files of")
	token.Bind(Receipt{testAddress, key})
	return token
}

func TestOnlyOneHostGetsTheFiles(t *testing.T) {
	ctx := context.Background()
	for _, tt := range []struct {
		rule    string
		before  func(f *fixture)
		refusal string
	}{
		{"the first host may repeat", func(f *fixture) { f.host.Fetch(ctx) }, ""},
		{"a preview claims nothing", func(f *fixture) { f.other.Preview(ctx) }, ""},
		{"only the first host confirms", func(f *fixture) { f.other.Confirm(ctx) }, ""},
		{"a second host", func(f *fixture) { f.other.Fetch(ctx) }, "already used, by the host at 192.0.2.2"},
		{"confirmed", func(f *fixture) { f.host.Fetch(ctx); f.host.Confirm(ctx) }, "already used"},
		{"within the hour", func(*fixture) { time.Sleep(MaxLifetime - time.Second) }, ""},
		{"a claim expires, too", func(f *fixture) { f.host.Fetch(ctx); time.Sleep(MaxLifetime + time.Second) }, "has expired"},
		{"canceled", func(f *fixture) { f.server.Cancel("ns2") }, "was canceled"},
		{"another one is canceled", func(f *fixture) { f.server.Cancel("ns3") }, ""},
		{"canceled while admitted", func(f *fixture) { f.onAdmissions = func() error { f.server.Cancel("ns2"); return nil } }, "canceled"},
		{"not admitted", func(f *fixture) { f.onAdmissions = func() error { return errors.New("no leader") } }, "no leader"},
		{"another secret fails in the handshake", func(f *fixture) { f.host.Token.secret[0]++ }, "does not know this invitation"},
		{"another server", func(f *fixture) { f.host.Token.pin[0]++ }, "does not know this invitation"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				tt.before(f)
				switch files, err := f.host.Fetch(ctx); {
				case tt.refusal == "" && string(files) != "files of ns2":
					assert.Fail(t, "the files did not arrive", "got %q, %v", files, err)
				case tt.refusal != "" && (err == nil || !strings.Contains(err.Error(), tt.refusal)):
					assert.Fail(t, "wrong refusal", "got %v, want %q", err, tt.refusal)
				}
			})
		})
	}
}

func TestOnlyEndedInvitationsAreForgotten(t *testing.T) {
	var f fixture
	f.invite(t, "first")
	for range maxEntries - 1 {
		f.invite(t, "other")
	}
	_, err := f.server.Add(Offer{Lifetime: MaxLifetime}, nil)
	assert.Error(t, err, "beyond the limit")

	f.server.Cancel("other")
	f.invite(t, "last")

	list := f.server.List()
	require.Len(t, list, 2)
	assert.Equal(t, "first", list[0].ID)
	assert.Nil(t, f.server.entries[1].offer.Files)
}

func TestRefusedInvitationsAreListedAsOutdated(t *testing.T) {
	var s Server
	for _, err := range []error{nil, errors.New("its CA was retired")} {
		_, err := s.Add(Offer{Lifetime: MaxLifetime, Verify: func() error { return err }}, nil)
		require.NoError(t, err)
	}

	list := s.List()

	require.Len(t, list, 2)
	assert.Equal(t, Open, list[0].State)
	assert.Equal(t, Outdated, list[1].State)
}

func TestShortenedTokensAreRefused(t *testing.T) {
	token := Token{secret: [16]byte{1}, pin: [16]byte{2}, address: testAddress}
	text := token.Encode()
	got, err := ParseToken(text + "\r\n")
	require.Equal(t, token, got, "got %v, %v", got, err)
	for i := range text {
		_, err := ParseToken(text[:i])
		assert.Error(t, err, "accepted %d of %d characters", i, len(text))
	}
}

func TestClustersDifferOnlyInKnownValues(t *testing.T) {
	own := Cluster{"a", 1, "f"}
	for rule, tt := range map[string]struct {
		other   Cluster
		differs bool
	}{
		"the same":                        {own, false},
		"an older release reports none":   {Cluster{}, false},
		"an unknown founding":             {Cluster{"a", 1, ""}, false},
		"a recovery draws a new founding": {Cluster{"a", 2, "g"}, false},
		"another founding":                {Cluster{"a", 1, "g"}, true},
		"another ID, in any epoch":        {Cluster{"b", 2, "f"}, true},
	} {
		assert.Equal(t, tt.differs, own.Differs(tt.other), rule)
		assert.Equal(t, tt.differs, tt.other.Differs(own), rule)
	}
}
