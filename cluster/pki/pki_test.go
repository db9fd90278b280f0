package pki

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestParseName(t *testing.T) {
	for _, tt := range []struct {
		rule, text string
		ok         bool
	}{
		{"a node", "eider://prod/node/ns1", true},
		{"an operator", "eider://prod/operator/alice", true},
		{"unknown role", "eider://prod/root/alice", false},
		{"missing ID", "eider://prod/node/", false},
		{"additional path segment", "eider://prod/node/ns1/x", false},
		{"escaped slash", "eider://prod/node/a%2Fb", false},
		{"query string", "eider://prod/node/ns1?x", false},
		{"user name", "eider://me@prod/node/ns1", false},
		{"wrong scheme", "https://prod/node/ns1", false},
		{"role in upper case", "eider://prod/Node/ns1", false},
		{"cluster name with an empty label", "eider://a..b/node/1", false},
		{"too long", "eider://prod/node/" + strings.Repeat("x", 64), false},
	} {
		n, err := ParseName(tt.text)
		if (err == nil) != tt.ok || (tt.ok && n.String() != tt.text) {
			t.Errorf("%s: ParseName(%q) = %v, %v; want it accepted unchanged: %t", tt.rule, tt.text, n, err, tt.ok)
		}
	}
}

// A certificate with several names is invalid.
func TestNameOf(t *testing.T) {
	uri := func(s string) *url.URL {
		u, err := url.Parse(s)
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	for _, tt := range []struct {
		rule string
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
		if n, err := NameOf(&x509.Certificate{URIs: tt.uris}); (err == nil) != tt.ok {
			t.Errorf("%s: NameOf = %v, %v; want success: %t", tt.rule, n, err, tt.ok)
		}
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
		if n.String() != text || n.uri().String() != text {
			t.Fatalf("%q is written %q and %q", text, n, n.uri())
		}
		again, err := NameOf(&x509.Certificate{URIs: []*url.URL{n.uri()}})
		if err != nil || again != n {
			t.Fatalf("NameOf = %v, %v; want %v", again, err, n)
		}
	})
}

// Certificates come from files and from the network. Invalid data must only result in an error.
func FuzzParseCertificates(f *testing.F) {
	ca, err := NewCA("eider", time.Now(), time.Hour)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(encodeCertificates([]*x509.Certificate{ca.Cert, ca.Cert}))
	f.Add([]byte("-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		certs, err := parseCertificates(data)
		if err == nil && (len(certs) == 0 || len(certs) > MaxBundle) {
			t.Fatalf("%d certificates", len(certs))
		}
		for _, c := range certs {
			if n, err := NameOf(c); err == nil && n.Check() != nil {
				t.Fatalf("NameOf accepted the invalid name %v", n)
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
	if err != nil {
		f.t.Fatal(err)
	}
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

func TestFiles(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	f.issue(ca, self, time.Hour)
	info, err := os.Stat(f.files.Key)
	f.must(err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("the key has permissions %v", info.Mode())
	}
	certs, err := ReadCertificates(f.files.Cert)
	f.must(err)
	if c := certs[0]; !c.IPAddresses[0].Equal(net.IPv4(127, 0, 0, 1)) || c.DNSNames[0] != "ns1.example" {
		t.Errorf("hosts %v %v", c.IPAddresses, c.DNSNames)
	}
	if err := WritePair(f.files.Cert, f.files.Key, certs, ca.key, false); err == nil {
		t.Error("a certificate was overwritten")
	}
	keyFile := filepath.Join(t.TempDir(), "ca.key")
	f.must(ca.WriteKey(keyFile))
	if err := ca.WriteKey(keyFile); err == nil {
		t.Error("the key of a CA was overwritten")
	}
	again, err := LoadCA(f.files.CA, keyFile)
	if err != nil || !again.Cert.Equal(ca.Cert) {
		t.Errorf("reload: %v", err)
	}
	f.ca()
	if _, err := LoadCA(f.files.CA, keyFile); err == nil {
		t.Error("the key of another CA was accepted")
	}
}

func TestOpenRejectsInvalidFiles(t *testing.T) {
	for _, tt := range []struct {
		rule string
		do   func(f *testFiles)
		want string // expected error; "" if the files are accepted
	}{
		{"matching files", func(f *testFiles) { f.issue(f.ca(), self, time.Hour) }, ""},
		{"an expired certificate is used, and logged as an error", func(f *testFiles) { f.issue(f.ca(), self, -time.Minute) }, ""},
		{"missing files", func(f *testFiles) {}, "eider certificate init"},
		{
			"the certificate of another node",
			func(f *testFiles) { f.issue(f.ca(), Name{"eider", RoleNode, "1"}, time.Hour) }, "eider://eider/node/1",
		},
		{
			"certificate of another cluster",
			func(f *testFiles) { f.issue(f.ca(), Name{"other", RoleNode, "0"}, time.Hour) }, "eider://other/node/0",
		},
		{"certificate of an operator", func(f *testFiles) { f.issue(f.ca(), Name{"eider", RoleOperator, "0"}, time.Hour) }, "usage"},
		{"unknown CA", func(f *testFiles) { f.issue(f.ca(), self, time.Hour); f.ca() }, "unknown authority"},
		{"key of another certificate", func(f *testFiles) {
			ca := f.ca()
			f.issue(ca, self, time.Hour)
			key, err := os.ReadFile(f.files.Key)
			f.must(err)
			f.issue(ca, self, time.Hour)
			f.must(os.WriteFile(f.files.Key, key, 0o600))
		}, "does not match"},
		{
			"key that is readable by everyone",
			func(f *testFiles) { f.issue(f.ca(), self, time.Hour); f.must(os.Chmod(f.files.Key, 0o644)) }, "readable by everyone",
		},
		{"node certificate instead of a CA certificate", func(f *testFiles) {
			f.issue(f.ca(), self, time.Hour)
			data, err := os.ReadFile(f.files.Cert)
			f.must(err)
			f.must(os.WriteFile(f.files.CA, data, 0o600))
		}, "not a CA certificate"},
		{"rubbish", func(f *testFiles) {
			f.issue(f.ca(), self, time.Hour)
			f.must(os.WriteFile(f.files.CA, []byte("x"), 0o600))
		}, "no certificate found"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := newTestFiles(t)
			tt.do(f)
			_, err := f.open()
			if (tt.want == "" && err != nil) || (tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want))) {
				t.Errorf("got %v, want %q", err, tt.want)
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
	f.must(k.Reload())
	if changes != 0 {
		t.Error("OnChange was called without a change")
	}
	before, _ := k.Expiry()
	f.must(os.WriteFile(f.files.Cert, []byte("half a certif"), 0o600))
	for range 3 {
		if k.Reload() == nil {
			t.Error("a partial file was accepted")
		}
	}
	if now, _ := k.Expiry(); now != before || k.FailedReloads() != 1 || strings.Count(f.log.String(), "not reloaded") != 1 {
		t.Errorf("expires %v, before %v; %d failures; log %s", now, before, k.FailedReloads(), f.log)
	}
	f.issue(ca, self, 40*24*time.Hour)
	f.must(k.Reload())
	if now, _ := k.Expiry(); changes != 1 || !now.After(before) {
		t.Errorf("%d changes, expires %v", changes, now)
	}
}

func TestExpiryIsLogged(t *testing.T) {
	for _, tt := range []struct {
		rule, want string
		life       time.Duration
	}{
		{"far away", "", 60 * 24 * time.Hour},
		{"near", "level=WARN msg=\"certificate expires soon\"", 15 * time.Minute}, // valid since an hour ago
		{"short, but new", "", 20 * 24 * time.Hour},
		{"over", "level=ERROR msg=\"certificate expired", -time.Minute},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := newTestFiles(t)
			f.issue(f.ca(), self, tt.life)
			k, err := f.open()
			f.must(err)
			k.poll()
			k.poll()
			got := f.log.String()
			if (tt.want == "" && got != "") || strings.Count(got, "msg=\"certificate expire") != min(len(tt.want), 1) ||
				!strings.Contains(got, tt.want) {
				t.Errorf("got %q", got)
			}
		})
	}
}

func TestRenewalWithSameSizeAndTimeIsLoaded(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	issue := func(lifetime time.Duration) {
		f.issue(ca, self, lifetime)
		for _, path := range []string{f.files.Cert, f.files.Key} {
			f.must(os.Truncate(path, 4096))
			f.must(os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)))
		}
	}
	issue(-time.Minute)
	k, err := f.open()
	f.must(err)
	issue(time.Hour)
	k.poll()
	if expires, _ := k.Expiry(); expires.Before(time.Now()) {
		t.Errorf("the expired certificate is still in use: %s", k.LoadError())
	}
}

func TestTransitionalCAIsTrustedOnlyOnRequestOrAsIssuer(t *testing.T) {
	f := newTestFiles(t)
	old := f.ca()
	next := f.ca()
	f.must(os.WriteFile(f.files.CA, Bundle{[]*x509.Certificate{next.Cert}, []*x509.Certificate{old.Cert}, "3fa1"}.Encode(), 0o600))
	if b, err := ReadBundle(f.files.CA); err != nil || len(b.CAs) != 1 || len(b.Transitional) != 1 || b.NextSecret != "3fa1" {
		t.Fatalf("ReadBundle = %+v, %v; want one CA, one transitional CA and the next secret 3fa1", b, err)
	}
	peer, _, err := old.Issue(Name{"eider", RoleOperator, "thief"}, nil, time.Now(), time.Hour)
	f.must(err)
	for _, tt := range []struct {
		rule      string
		issuer    *CA
		allowed   *CA
		isTrusted bool
	}{
		{"not by default", next, nil, false},
		{"on request", next, old, true},
		{"not on the request for another CA", next, next, false},
		{"as the issuer of the node", old, next, true},
	} {
		f.issue(tt.issuer, self, time.Hour)
		k, err := f.open()
		f.must(err)
		if tt.allowed != nil {
			k.AllowTransitional(func(id string) bool { return id == CAID(tt.allowed.Cert) })
		}
		if k.Trusts(tls.ConnectionState{PeerCertificates: []*x509.Certificate{peer}}, RoleOperator) != tt.isTrusted {
			t.Errorf("%s: want %v", tt.rule, tt.isTrusted)
		}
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
	if keys := bytes.Count(text, []byte("-----BEGIN")); keys != 1 {
		t.Errorf("a complete renewal leaves %d keys", keys)
	}
}
