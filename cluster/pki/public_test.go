package pki

import (
	"crypto/x509"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"
)

func (f *testFiles) openPublic(look time.Duration) (*PublicCertificate, error) {
	p, err := openPublic(Options{
		Files: Files{Cert: f.files.Cert, Key: f.files.Key},
		Look:  look,
		Log:   slog.New(slog.NewTextHandler(f.log, nil)),
	})
	f.t.Cleanup(p.Close)
	return p, err
}

// waitUntil waits until a condition holds. The timeout is long enough for a busy host.
func (f *testFiles) waitUntil(failure string, condition func() bool) {
	f.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !condition(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatal("timeout:", failure)
		}
	}
}

// Certificates of any CA are accepted. Each problem has its own error message.
func TestOpenPublicRejectsInvalidFiles(t *testing.T) {
	for _, tt := range []struct {
		rule string
		do   func(f *testFiles)
		want string // expected error; "" if the files are accepted
	}{
		{"unknown CA", func(f *testFiles) { f.issue(f.ca(), self, time.Hour); f.must(os.Remove(f.files.CA)) }, ""},
		{"an expired certificate is used, and logged as an error", func(f *testFiles) { f.issue(f.ca(), self, -time.Minute) }, ""},
		{"missing files", func(f *testFiles) {}, "fullchain.pem and privkey.pem"},
		{"key of another certificate", func(f *testFiles) {
			f.issue(f.ca(), self, time.Hour)
			other := newTestFiles(t)
			other.issue(other.ca(), self, time.Hour)
			f.must(os.Rename(other.files.Key, f.files.Key))
		}, "does not match the certificate"},
		{"CA certificate first", func(f *testFiles) {
			ca := f.ca()
			f.issue(ca, self, time.Hour)
			own, err := ReadCertificates(f.files.Cert)
			f.must(err)
			f.must(WriteBundle(f.files.Cert, []*x509.Certificate{ca.Cert, own[0]}))
		}, "must come first"},
		{"certificate of an operator, which is for clients", func(f *testFiles) {
			f.issue(f.ca(), Name{Cluster: self.Cluster, Role: RoleOperator, ID: "alice"}, time.Hour)
		}, "not a server certificate"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := newTestFiles(t)
			tt.do(f)
			_, err := f.openPublic(-1)
			if (tt.want == "" && err != nil) || (tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want))) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// A node starts without its certificate, and uses it once it exists.
func TestPublicCertificateAddedAfterStart(t *testing.T) {
	f := newTestFiles(t)
	p, err := f.openPublic(time.Millisecond)
	if err == nil || p.FailedReloads() != 1 || !p.Expiry().IsZero() || !p.RenewalDue().IsZero() {
		t.Errorf("without files: %v, %d failures, expires %v", err, p.FailedReloads(), p.Expiry())
	}
	if _, err := p.Get(nil); err == nil {
		t.Error("Get returned a certificate without files")
	}
	f.issue(f.ca(), self, time.Hour)
	f.waitUntil("certificate not loaded", func() bool { _, err := p.Get(nil); return err == nil })
}

// A renewed certificate is loaded automatically. A partial file is ignored.
func TestPublicCertificateIsReloaded(t *testing.T) {
	f := newTestFiles(t)
	ca := f.ca()
	f.issue(ca, self, time.Hour)
	p, err := f.openPublic(time.Millisecond)
	f.must(err)
	before := p.Expiry()
	f.must(os.WriteFile(f.files.Cert, []byte("half a certif"), 0o600))
	f.waitUntil("failure not counted", func() bool { return p.FailedReloads() > 0 })
	if pair, err := p.Get(nil); err != nil || !pair.Leaf.NotAfter.Equal(before) {
		t.Errorf("with a partial file: %v, %v", pair, err)
	}
	f.issue(ca, self, 20*24*time.Hour)
	f.waitUntil("renewed certificate not loaded", func() bool { return p.Expiry().After(before) })
	if strings.Contains(f.log.String(), "expires soon") {
		t.Error("warning about a new certificate")
	}
	f.issue(ca, self, 15*time.Minute) // backdated by an hour, so most of its lifetime has passed
	f.waitUntil("no warning about the expiration", func() bool { return strings.Contains(f.log.String(), "expires soon") })
}

// A PublicCertificate switches to other files, provided that they contain a certificate.
func TestPublicSwitchesToOtherFiles(t *testing.T) {
	f := newTestFiles(t)
	other := newTestFiles(t)
	ca := f.ca()
	f.issue(ca, self, time.Hour)
	p, err := f.openPublic(-1)
	f.must(err)
	before := p.Expiry()
	if _, err := p.PrepareSwitch(other.files.Cert, other.files.Key); err == nil {
		t.Error("missing files were accepted")
	}
	other.issue(ca, self, 2*time.Hour)
	activate, err := p.PrepareSwitch(other.files.Cert, other.files.Key)
	f.must(err)
	if !p.Expiry().Equal(before) {
		t.Error("the new files are used too early")
	}
	activate()
	if !p.Expiry().After(before) {
		t.Error("the new files are not used")
	}
	other.issue(ca, self, 3*time.Hour)
	before = p.Expiry()
	f.must(p.Reload())
	if !p.Expiry().After(before) {
		t.Error("changes of the new files are ignored")
	}
}
