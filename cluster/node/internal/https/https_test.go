package https

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/acmecert"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
)

const zoneText = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns h 1 1 1 1 1\n@ NS ns\n"

func TestNamesAreCheckedBeforeAnOrder(t *testing.T) {
	const ok = "<nil>"
	for records, want := range map[string]string{
		"":                                 ok,
		"* A 192.0.2.1":                    "only through the wildcard *.z.test.",
		"* A 192.0.2.1\ndns A 192.0.2.2":   ok,
		"* A 192.0.2.1\nx.dns A 192.0.2.2": ok,
		"*.dns A 192.0.2.1":                "for a.dns.z.test: the name exists only",

		"_acme-challenge.dns CNAME x.test.": "has a CNAME",
		"_acme-challenge.dns NS x.test.":    "is delegated",
		"dns DNAME x.test.":                 "has a DNAME",

		`@ CAA 0 issue "other.test"`:                         "do not allow this CA",
		`@ CAA 0 issue "ca.test; validationmethods=http-01"`: "do not allow this CA",
		`@ CAA 0 issuewild ";"`:                              ok,
		`@ CAA 128 new "x"`:                                  "critical tag",
		"@ CAA 0 issue \";\"\ndns CAA 0 issue \"CA.test\"":   ok,

		"@ RRSIG SOA 13 2 60 20400101000000 20200101000000 1 z.test. AAAA": "signed elsewhere",
	} {
		v := storetest.NewView(t, zoneText+records+"\n")
		names := []string{"dns.z.test", "a.dns.z.test"}
		err := checkNames(v, func(record.Name) bool { return false }, names, func() []string { return []string{"ca.test"} })
		assert.Contains(t, fmt.Sprint(err), want, "%q", records)
	}
}

func TestACLThatRefusesUnlistedClientsCausesAWarning(t *testing.T) {
	some := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	all := []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}
	for want, acls := range map[bool][]config.QueryACL{
		false: {{}, {Deny: some}, {Allow: all, Deny: some}},
		true:  {{Allow: some}, {Deny: all}, {Allow: some, Deny: all}},
	} {
		for _, acl := range acls {
			got := withACLWarning("", acl)
			assert.Equal(t, want, strings.HasPrefix(got, "query_acl"), "%+v: got %q, want a warning about query_acl: %t", acl, got, want)
		}
	}
}

func TestOmittedOptionsKeepTheirValues(t *testing.T) {
	type request = client.HTTPSRequest
	old := settings{name: "a.test", port: "8443", allow: "10.0.0.0/8", serve: "dyndns", directory: "https://localhost/a", eabID: "k"}
	for want, in := range map[string]request{
		"a.test 8443 10.0.0.0/8 dyndns https://localhost/a   k} <nil>": {},

		"xn--bro-hoa.test 8443  dyndns":  {Name: "Büro.test.", Allow: []string{"any"}},
		"192.0.2.1/32,::/0 web":          {Allow: []string{"192.0.2.1", "::/0"}, Serve: "web"},
		"https://localhost/b   } <nil>":  {Directory: "https://localhost/b", AgreeTerms: true},
		"10.0.0.0/8 dyndns    } <nil>":   {ClusterCA: true},
		"add --agree-terms":              {Directory: "https://localhost/b"},
		"orders no certificate":          {ClusterCA: true, AgreeTerms: true},
		`invalid host name "*.a.test"`:   {Name: "*.a.test"},
		`invalid host name "192.0.2.1"`:  {Name: "192.0.2.1"},
		`invalid prefix ""`:              {Allow: []string{""}},
		`invalid prefix "none"`:          {Allow: []string{"none"}},
		"invalid port 0":                 {Port: new(0)},
		"requires both":                  {EABID: "other"},
		"--directory-ca: no certificate": {DirectoryCA: "text"},
	} {
		assert.Contains(t, fmt.Sprint(old.with(&in)), want, "%+v", in)
	}
}

func TestNodeNamesAreValidAndDistinct(t *testing.T) {
	seen := map[string]bool{}
	for _, id := range []string{"0", "ns1", "NS1", "ns_1", "ns.1", "ns-1", "ns1-", "xn--1"} {
		name := nodeName(id, "dns.test")
		parsed, _ := parseHostName(name)
		assert.Equal(t, name, parsed)
		assert.False(t, seen[name])
		seen[name] = true
	}
}

// newPlanner returns a service on a store, and a function that applies a request to it.
func newPlanner(t *testing.T) (*Service, *storetest.Store, func(*client.HTTPSRequest) error) {
	st := storetest.New(t)
	st.LoadText(zoneText)
	s := New(Options{
		Now: time.Now, Log: slog.Default(), View: func() view.Reader { return st.View() },
		IsClosed: func(record.Name) bool { return false }, QueryACL: func() config.QueryACL { return config.QueryACL{} },
		PublicAddrs: func() map[string][]netip.AddrPort {
			return map[string][]netip.AddrPort{"a": {netip.MustParseAddrPort("192.0.2.1:53")}}
		},
		Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) { return st.Apply(c...), nil },
	}, nil)
	return s, st, func(in *client.HTTPSRequest) error {
		plan, err := s.Plan(t.Context(), st.View(), in)
		if err == nil {
			plan.Change.SetWriter(record.Writer{ID: addressOwner})
			_, err = s.propose(t.Context(), plan.Change)
			st.Apply(plan.Cleanup)
		}
		return err
	}
}

func TestPreviousNameLastsUntilAllNodesAreReady(t *testing.T) {
	s, st, apply := newPlanner(t)
	want := func(when string, names ...string) {
		t.Helper()
		for _, name := range []string{"a", "b", "c"} {
			assert.Equal(t, slices.Contains(names, name), !s.lacksAddress(name+".z.test"), "%s: whether %s has addresses", when, name)
		}
	}

	rename := func(name string) {
		err := apply(&client.HTTPSRequest{Name: name + ".z.test", AgreeTerms: true, Directory: "https://localhost/a"})
		require.NoError(t, err)
	}

	rename("a")
	rename("b")
	rename("c")

	conf := settingsOf(replicated.Read(st.View()))
	s.FileCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		return &tls.Certificate{Leaf: new(x509.Certificate)}, nil
	}
	s.active.Store(&activeState{settings: conf, isListening: true})
	other := monitor.HTTPSStatus{Revision: conf.revisionNumber()}
	s.ReachableNodes = func(context.Context) []monitor.HTTPSStatus { return []monitor.HTTPSStatus{other} }

	s.finishRename(t.Context(), &conf)
	want("another node has no certificate", "a", "b", "c")

	other.Ready = true
	s.finishRename(t.Context(), &conf)
	want("all nodes are ready", "c")
	assert.Empty(t, replicated.Read(st.View())[previousKey], "previous names")

	rename("a")
	apply(nil)
	want("disabled")
}

func TestAllowWorksInAnyStateAndSurvivesDisable(t *testing.T) {
	s, st, apply := newPlanner(t)
	enable := &client.HTTPSRequest{Name: "dns.z.test", AgreeTerms: true, Directory: "https://localhost/a"}
	apply(enable)

	s.IsClosed = func(record.Name) bool { return true }
	state := activeState{settings: settingsOf(replicated.Read(st.View()))}
	state.manager = acmecert.Open(filepath.Join(t.TempDir(), StateFile), time.Now, slog.Default())
	s.inspectNames(&state)
	s.active.Store(&state)

	got := s.Status()
	assert.False(t, got.Ready, "in a closed zone")
	assert.Contains(t, got.OrderError, "closed the zone")
	assert.Error(t, apply(enable))

	require.NoError(t, apply(&client.HTTPSRequest{Allow: []string{"10.0.0.0/8"}}))
	require.NoError(t, apply(nil))
	s.IsClosed = func(record.Name) bool { return false }
	require.NoError(t, apply(enable))
	assert.Equal(t, "10.0.0.0/8", settingsOf(replicated.Read(st.View())).allow)
}

func TestServeCanBeReducedInAClosedZone(t *testing.T) {
	s, _, apply := newPlanner(t)
	apply(&client.HTTPSRequest{Name: "dns.z.test", AgreeTerms: true, Directory: "https://localhost/a"})
	s.IsClosed = func(record.Name) bool { return true }
	for i, step := range []struct {
		serve      string
		isAccepted bool
	}{{serveDynDNS, true}, {serveWeb, false}, {serveNone, true}, {serveNone, true}, {serveDynDNS, false}} {
		err := apply(&client.HTTPSRequest{Serve: step.serve})
		assert.Equal(t, step.isAccepted, err == nil, "step %d, %s", i, step.serve)
	}
}

func TestAnotherKeyForTheSameBindingCausesAWarning(t *testing.T) {
	s, st, apply := newPlanner(t)
	file := filepath.Join(t.TempDir(), "secret")
	s.Secret = access.NewSecret(file)
	first := client.HTTPSRequest{Name: "dns.z.test", AgreeTerms: true, Directory: "https://localhost/a", EABID: "k1", EABKey: "a2V5"}
	require.NoError(t, errors.Join(access.Init(file), apply(&first)))
	for _, tt := range []struct{ id, key, want string }{{"k1", "a2V5\n", ""}, {"k1", "b3RoZXI", untestedKey}, {"k2", "b3RoZXI", ""}} {
		plan, err := s.Plan(t.Context(), st.View(), &client.HTTPSRequest{EABID: tt.id, EABKey: tt.key})
		require.NoError(t, err, "%+v", tt)
		assert.Equal(t, tt.want, plan.Result.Warning, "%+v", tt)
	}
}

func TestStatusShowsAnUnusableName(t *testing.T) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	leaf := &x509.Certificate{DNSNames: []string{"old.z.test"}, NotAfter: time.Now().Add(time.Hour)}
	der, _ := x509.CreateCertificate(rand.Reader, leaf, leaf, key.Public(), key)
	keyDER, _ := x509.MarshalPKCS8PrivateKey(key)
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}

	file := filepath.Join(t.TempDir(), StateFile)
	os.WriteFile(file, fmt.Appendf(nil, `{"pem": %q}`, encode("PRIVATE KEY", keyDER)+encode("CERTIFICATE", der)), 0o600)
	manager := acmecert.Open(file, time.Now, slog.Default())
	st := storetest.New(t)
	st.LoadText(zoneText + "old A 192.0.2.1\n")

	for name, isUsable := range map[string]bool{"old.z.test": true, "new.z.test": false} {
		t.Run(name, func(t *testing.T) {
			s := New(Options{Now: time.Now, View: func() view.Reader { return st.View() }}, nil)
			s.active.Store(&activeState{settings: settings{name: name, serve: serveWeb}, manager: manager, isListening: true})

			got := s.Status()
			assert.Equal(t, isUsable, got.URL != "")
			assert.Equal(t, !isUsable, got.Expires.IsZero())
			assert.Equal(t, !isUsable, s.lacksAddress(name))
			assert.Equal(t, !isUsable, s.active.Load().lacksCertificate())

			// A previous name with a certificate and addresses keeps the port open.
			renamed := *s.active.Load()
			renamed.previous = []string{"typo.z.test", "old.z.test"}
			assert.False(t, renamed.lacksCertificate())
			other := New(s.Options, nil)
			other.active.Store(&renamed)
			assert.Regexp(t, `^https://old\.z\.test`, other.Status().URL)

			s.FileCertificate = s.Certificate
			assert.Equal(t, !isUsable, s.Status().FileLacksName)
		})
	}
}
