package pki

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestParseName(t *testing.T) {
	for _, text := range []string{"eider://prod/node/ns1", "eider://prod/operator/alice"} {
		name, err := ParseName(text)

		require.NoError(t, err)
		assert.Equal(t, text, name.String())
	}
}

func TestInvalidNameIsRejected(t *testing.T) {
	tests := []struct{ name, text string }{
		{name: "unknown role", text: "eider://prod/root/alice"},
		{name: "missing ID", text: "eider://prod/node/"},
		{name: "additional path segment", text: "eider://prod/node/ns1/x"},
		{name: "escaped slash", text: "eider://prod/node/a%2Fb"},
		{name: "query string", text: "eider://prod/node/ns1?x"},
		{name: "user name", text: "eider://me@prod/node/ns1"},
		{name: "wrong scheme", text: "https://prod/node/ns1"},
		{name: "role in upper case", text: "eider://prod/Node/ns1"},
		{name: "cluster name with an empty label", text: "eider://a..b/node/1"},
		{name: "too long", text: "eider://prod/node/" + strings.Repeat("x", 64)},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := ParseName(tt.text)

			assert.Error(t, err)
		})
	}
}

// A certificate with several names is invalid.
func TestNameOf(t *testing.T) {
	uri := func(s string) *url.URL {
		u, err := url.Parse(s)
		require.NoError(t, err)
		return u
	}
	for _, tt := range []struct {
		name string
		uris []*url.URL
		ok   bool
	}{
		{"one", []*url.URL{uri("eider://a/node/1")}, true},
		{"next to another URI", []*url.URL{uri("spiffe://a/b"), uri("eider://a/node/1")}, true},
		{"none", []*url.URL{uri("spiffe://a/b")}, false},
		{"two", []*url.URL{uri("eider://a/operator/x"), uri("eider://a/node/1")}, false},
		{"the same one twice", []*url.URL{uri("eider://a/node/1"), uri("eider://a/node/1")}, false},
		{"with a fragment", []*url.URL{uri("eider://a/node/1#x")}, false},
	} {
		n, err := NameOf(&x509.Certificate{URIs: tt.uris})
		assert.Equal(t, tt.ok, err == nil, "%s: NameOf = %v, %v; want success: %t", tt.name, n, err, tt.ok)
	}
}

func FuzzParseName(f *testing.F) {
	f.Add("eider://prod/node/ns1")
	f.Add("eider://a.b/operator/x_y")
	f.Fuzz(func(t *testing.T, text string) {
		n, err := ParseName(text)
		if err != nil {
			return
		}
		require.Equal(t, text, n.String())
		require.Equal(t, text, n.uri().String())
		again, err := NameOf(&x509.Certificate{URIs: []*url.URL{n.uri()}})
		require.NoError(t, err)
		require.Equal(t, n, again)
	})
}

// Certificates come from files and from the network. Invalid data must only result in an error.
func FuzzParseCertificates(f *testing.F) {
	ca, err := NewCA("eider", time.Now(), time.Hour)
	require.NoError(f, err)
	f.Add(encodeCertificates([]*x509.Certificate{ca.Cert, ca.Cert}))
	f.Add([]byte("-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n"))

	f.Fuzz(func(t *testing.T, data []byte) {
		certs, err := parseCertificates(data)
		if err == nil {
			require.NotEmpty(t, certs)
			require.LessOrEqual(t, len(certs), MaxBundle)
		}

		for _, c := range certs {
			n, err := NameOf(c)
			if err == nil {
				require.NoError(t, n.Check())
			}
		}
	})
}

var self = Name{"eider", RoleNode, "0"}

type testFiles struct {
	t     *testing.T
	files Files
	log   *syncBuffer
}

// syncBuffer is a bytes.Buffer that is safe for concurrent use.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

func newTestFiles(t *testing.T) *testFiles {
	dir := t.TempDir()
	return &testFiles{t, Files{filepath.Join(dir, "ca.pem"), filepath.Join(dir, "node.pem"), filepath.Join(dir, "node.key")}, &syncBuffer{}}
}

func (f *testFiles) must(err error) {
	f.t.Helper()
	require.NoError(f.t, err)
}

func (f *testFiles) ca(cas ...*CA) *CA {
	f.t.Helper()
	ca, err := NewCA("eider", time.Now(), 100*24*time.Hour)
	f.must(err)
	certs := []*x509.Certificate{ca.Cert}
	for _, old := range cas {
		certs = append(certs, old.Cert)
	}
	f.must(WriteBundle(f.files.CA, certs))
	return ca
}

func (f *testFiles) issue(ca *CA, name Name, lifetime time.Duration) {
	f.t.Helper()
	cert, key, err := ca.Issue(name, []string{"127.0.0.1", "ns1.example"}, time.Now(), lifetime)
	f.must(err)
	f.must(WritePair(f.files.Cert, f.files.Key, []*x509.Certificate{cert}, key, true))
}

func (f *testFiles) open() (*Keeper, error) {
	k, err := Open(Options{Self: self, Files: f.files, Look: -1, Log: slog.New(slog.NewTextHandler(f.log, nil))})
	if err == nil {
		f.t.Cleanup(k.Close)
	}
	return k, err
}

func TestKeyOfANodeIsPrivate(t *testing.T) {
	f := newTestFiles(t)

	f.issue(f.ca(), self, time.Hour)

	info, err := os.Stat(f.files.Key)
	f.must(err)
	assert.EqualValues(t, 0o600, info.Mode().Perm())
}

func TestCertificateNamesTheHostsOfItsNode(t *testing.T) {
	f := newTestFiles(t)

	f.issue(f.ca(), self, time.Hour)

	certs, err := ReadCertificates(f.files.Cert)
	f.must(err)
	assert.Equal(t, "127.0.0.1", certs[0].IPAddresses[0].String())
	assert.Equal(t, "ns1.example", certs[0].DNSNames[0])
}

func TestExistingFilesAreNotOverwritten(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	f.issue(ca, self, time.Hour)
	keyFile := filepath.Join(t.TempDir(), "ca.key")
	f.must(ca.WriteKey(keyFile))

	assert.Error(t, WritePair(f.files.Cert, f.files.Key, []*x509.Certificate{ca.Cert}, ca.key, false), "the files of a node")
	assert.Error(t, ca.WriteKey(keyFile), "the key of a CA")
}

func TestKeyLoadsOnlyItsOwnCA(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	keyFile := filepath.Join(t.TempDir(), "ca.key")
	f.must(ca.WriteKey(keyFile))

	again, err := LoadCA(f.files.CA, keyFile)
	require.NoError(t, err)
	assert.True(t, again.Cert.Equal(ca.Cert))

	f.ca() // replaces the certificate
	_, err = LoadCA(f.files.CA, keyFile)
	assert.ErrorContains(t, err, "no CA certificate for the key")
}

func TestOpenRejectsInvalidFiles(t *testing.T) {
	tests := []struct {
		name    string
		prepare func(f *testFiles)
		want    string // expected error; "" if the files are accepted
	}{
		{name: "matching files", prepare: func(f *testFiles) { f.issue(f.ca(), self, time.Hour) }, want: ""},
		{
			name:    "an expired certificate is used, and logged as an error",
			prepare: func(f *testFiles) { f.issue(f.ca(), self, -time.Minute) },
			want:    "",
		},
		{name: "missing files", prepare: func(f *testFiles) {}, want: "eider certificate init"},
		{
			name:    "the certificate of another node",
			prepare: func(f *testFiles) { f.issue(f.ca(), Name{Cluster: "eider", Role: RoleNode, ID: "1"}, time.Hour) },
			want:    "eider://eider/node/1",
		},
		{
			name:    "certificate of another cluster",
			prepare: func(f *testFiles) { f.issue(f.ca(), Name{Cluster: "other", Role: RoleNode, ID: "0"}, time.Hour) },
			want:    "eider://other/node/0",
		},
		{
			name:    "certificate of an operator",
			prepare: func(f *testFiles) { f.issue(f.ca(), Name{Cluster: "eider", Role: RoleOperator, ID: "0"}, time.Hour) },
			want:    "usage",
		},
		{name: "unknown CA", prepare: func(f *testFiles) { f.issue(f.ca(), self, time.Hour); f.ca() }, want: "unknown authority"},
		{name: "key of another certificate", prepare: func(f *testFiles) {
			ca := f.ca()
			f.issue(ca, self, time.Hour)
			key, err := os.ReadFile(f.files.Key)
			f.must(err)
			f.issue(ca, self, time.Hour)
			f.must(os.WriteFile(f.files.Key, key, 0o600))
		}, want: "does not match"},
		{
			name:    "key that is readable by everyone",
			prepare: func(f *testFiles) { f.issue(f.ca(), self, time.Hour); f.must(os.Chmod(f.files.Key, 0o644)) },
			want:    "readable by everyone",
		},
		{name: "node certificate instead of a CA certificate", prepare: func(f *testFiles) {
			f.issue(f.ca(), self, time.Hour)
			data, err := os.ReadFile(f.files.Cert)
			f.must(err)
			f.must(os.WriteFile(f.files.CA, data, 0o600))
		}, want: "not a CA certificate"},
		{name: "rubbish", prepare: func(f *testFiles) {
			f.issue(f.ca(), self, time.Hour)
			f.must(os.WriteFile(f.files.CA, []byte("x"), 0o600))
		}, want: "no certificate found"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := newTestFiles(t)
			tt.prepare(f)

			_, err := f.open()

			if tt.want == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.want)
			}
		})
	}
}

func TestReload(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	f.issue(ca, self, time.Hour)
	k, err := f.open()
	f.must(err)

	changes := 0
	k.OnChange(func() { changes++ })
	before, _ := k.Expiry()

	t.Run("unchanged files are no change", func(t *testing.T) {
		require.NoError(t, k.Reload())

		assert.Zero(t, changes)
	})

	t.Run("a partial file is rejected, and logged once", func(t *testing.T) {
		require.NoError(t, os.WriteFile(f.files.Cert, []byte("half a certif"), 0o600))

		for range 3 {
			assert.Error(t, k.Reload(), "a partial file was accepted")
		}

		now, _ := k.Expiry()
		assert.Equal(t, before, now)
		assert.EqualValues(t, 1, k.FailedReloads())
		assert.Equal(t, 1, strings.Count(f.log.String(), "not reloaded"))
	})

	f.issue(ca, self, 40*24*time.Hour)

	t.Run("a new certificate is used", func(t *testing.T) {
		require.NoError(t, k.Reload())

		now, _ := k.Expiry()
		assert.Equal(t, 1, changes)
		assert.True(t, now.After(before))
	})
}

func TestExpiryIsLogged(t *testing.T) {
	tests := []struct {
		name, want string
		life       time.Duration
	}{
		{name: "far away", want: "", life: 60 * 24 * time.Hour},
		{name: "near", want: "level=WARN msg=\"certificate expires soon\"", life: 15 * time.Minute}, // valid since an hour ago
		{name: "short, but new", want: "", life: 20 * 24 * time.Hour},
		{name: "over", want: "level=ERROR msg=\"certificate expired", life: -time.Minute},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := newTestFiles(t)
			f.issue(f.ca(), self, tt.life)
			k, err := f.open()
			f.must(err)

			k.poll()
			k.poll()

			logged := f.log.String()
			if tt.want == "" {
				assert.Empty(t, logged)
				return
			}
			assert.Contains(t, logged, tt.want)
			assert.Equal(t, 1, strings.Count(logged, `msg="certificate expire`))
		})
	}
}

func TestExpiredOperatorCountsOnlyAfterAnAttempt(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	f.issue(ca, self, 60*24*time.Hour)
	now := time.Now()
	k, err := Open(Options{Self: self, Files: f.files, Look: -1, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return now }})
	require.NoError(t, err)
	defer k.Close()

	connect := func(issuer *CA, name string, issued time.Time) error {
		cert, _, err := issuer.Issue(Name{"eider", RoleOperator, name}, nil, issued, time.Hour)
		require.NoError(t, err)
		_, err = k.Peer(tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}, RoleOperator, x509.ExtKeyUsageClientAuth)
		return err
	}

	issued := now
	require.NoError(t, connect(ca, "alice", issued))
	assert.Contains(t, k.Operators(), "alice")

	now = now.Add(2 * time.Hour)
	assert.Empty(t, k.Operators(), "alice may use a new certificate at another node")

	foreign, err := NewCA("eider", issued, 24*time.Hour)
	require.NoError(t, err)
	require.Error(t, connect(foreign, "alice", issued))
	assert.Empty(t, k.Operators(), "the certificate is from another CA")

	require.Error(t, connect(ca, "alice", issued))
	assert.Contains(t, k.Operators(), "alice")

	require.Error(t, connect(ca, "job", issued))
	assert.Contains(t, k.Operators(), "job", "the node has never seen the certificate while it was valid")
}

func TestRenewalWithSameSizeAndTimeIsLoaded(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	issue := func(lifetime time.Duration) {
		f.issue(ca, self, lifetime)
		for _, path := range []string{f.files.Cert, f.files.Key} {
			text, err := os.ReadFile(path)
			f.must(err)
			f.must(os.WriteFile(path, []byte(string(text)+strings.Repeat("\n", 4096-len(text))), 0o600))
			f.must(os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)))
		}
	}
	issue(-time.Minute)
	k, err := f.open()
	f.must(err)
	issue(time.Hour)
	k.poll()
	expires, _ := k.Expiry()
	assert.False(t, expires.Before(time.Now()), "the expired certificate is still in use: %s", k.LoadError())
}

func TestTransitionalCAIsTrustedOnlyOnRequestOrAsIssuer(t *testing.T) {
	f := newTestFiles(t)
	old := f.ca()
	next := f.ca()
	f.must(os.WriteFile(f.files.CA,
		Bundle{CAs: []*x509.Certificate{next.Cert}, Transitional: []*x509.Certificate{old.Cert}, NextSecret: "3fa1"}.Encode(), 0o600))

	b, err := ReadBundle(f.files.CA)
	require.NoError(t, err)
	require.Len(t, b.CAs, 1)
	require.Len(t, b.Transitional, 1)
	require.Equal(t, "3fa1", b.NextSecret)

	peer, _, err := old.Issue(Name{Cluster: "eider", Role: RoleOperator, ID: "thief"}, nil, time.Now(), time.Hour)
	f.must(err)

	tests := []struct {
		name      string
		issuer    *CA
		allowed   *CA
		isTrusted bool
	}{
		{name: "not by default", issuer: next},
		{name: "on request", issuer: next, allowed: old, isTrusted: true},
		{name: "not on the request for another CA", issuer: next, allowed: next},
		{name: "as the issuer of the node", issuer: old, allowed: next, isTrusted: true},
	}

	for _, tt := range tests {
		f.issue(tt.issuer, self, time.Hour)
		k, err := f.open()
		f.must(err)
		if tt.allowed != nil {
			k.AllowTransitional(func(id string) bool { return id == CAID(tt.allowed.Cert) })
		}

		assert.Equal(t, tt.isTrusted, k.Trusts(tls.ConnectionState{PeerCertificates: []*x509.Certificate{peer}}, RoleOperator), tt.name)
	}
}

func TestEachStepOfARenewalLeavesAUsablePair(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	f.issue(ca, self, time.Hour)

	for range 2 { // the second renewal finds the files of an interrupted one
		cert, key, err := ca.Issue(self, nil, time.Now(), time.Hour)
		f.must(err)
		text, err := EncodeKey(key)
		f.must(err)

		f.must(writeFile(f.files.Key, WithCurrentKey(f.files.Cert, f.files.Key, text), secretMode))
		_, err = f.open()
		f.must(err)

		f.must(WriteBundle(f.files.Cert, []*x509.Certificate{cert}))
		_, err = f.open()
		f.must(err)
	}

	f.issue(ca, self, time.Hour)
	text, err := os.ReadFile(f.files.Key)
	f.must(err)
	keys := bytes.Count(text, []byte("-----BEGIN"))
	assert.Equal(t, 1, keys, "a complete renewal leaves %d keys", keys)
}

func TestCAKnowsItsCluster(t *testing.T) {
	ca, err := NewCA("production", time.Now(), time.Hour)
	require.NoError(t, err)

	assert.True(t, ca.WasCreatedFor("production"))
	assert.False(t, ca.WasCreatedFor("prod"))
}

func TestBundleKeepsTransitionalCAsApart(t *testing.T) {
	old, err := NewCA("prod", time.Now(), time.Hour)
	require.NoError(t, err)
	next, err := NewCA("prod", time.Now(), time.Hour)
	require.NoError(t, err)
	bundle := Bundle{CAs: []*x509.Certificate{next.Cert}, Transitional: []*x509.Certificate{old.Cert}, NextSecret: "0123"}

	parsed, err := ParseBundle(bundle.Encode())

	require.NoError(t, err)
	assert.Equal(t, bundle, parsed)
}
