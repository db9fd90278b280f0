package pki

import (
	"crypto/x509"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/testenv"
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

// Certificates of any CA are accepted. Each problem has its own error message.
func TestOpenPublicRejectsInvalidFiles(t *testing.T) {
	tests := []struct {
		name    string
		prepare func(f *testFiles)
		want    string // expected error; "" if the files are accepted
	}{
		{name: "unknown CA", prepare: func(f *testFiles) { f.issue(f.ca(), self, time.Hour); f.must(os.Remove(f.files.CA)) }, want: ""},
		{
			name:    "an expired certificate is used, and logged as an error",
			prepare: func(f *testFiles) { f.issue(f.ca(), self, -time.Minute) },
			want:    "",
		},
		{name: "missing files", prepare: func(f *testFiles) {}, want: "fullchain.pem and privkey.pem"},
		{name: "key of another certificate", prepare: func(f *testFiles) {
			f.issue(f.ca(), self, time.Hour)
			other := newTestFiles(t)
			other.issue(other.ca(), self, time.Hour)
			f.must(os.Rename(other.files.Key, f.files.Key))
		}, want: "does not match the certificate"},
		{name: "CA certificate first", prepare: func(f *testFiles) {
			ca := f.ca()
			f.issue(ca, self, time.Hour)
			own, err := ReadCertificates(f.files.Cert)
			f.must(err)
			f.must(WriteBundle(f.files.Cert, []*x509.Certificate{ca.Cert, own[0]}))
		}, want: "must come first"},
		{name: "certificate of an operator, which is for clients", prepare: func(f *testFiles) {
			f.issue(f.ca(), Name{Cluster: self.Cluster, Role: RoleOperator, ID: "alice"}, time.Hour)
		}, want: "not a server certificate"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := newTestFiles(t)
			tt.prepare(f)

			_, err := f.openPublic(-1)

			if tt.want == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.want)
			}
		})
	}
}

// A node starts without its certificate, and uses it once it exists.
func TestPublicCertificateAddedAfterStart(t *testing.T) {
	f := newTestFiles(t)

	p, err := f.openPublic(time.Millisecond)
	require.Error(t, err, "without files")
	assert.EqualValues(t, 1, p.FailedReloads())
	assert.Zero(t, p.Expiry())
	assert.Zero(t, p.RenewalDue())

	_, err = p.Get(nil)
	assert.Error(t, err, "Get returned a certificate without files")

	f.issue(f.ca(), self, time.Hour)
	testenv.Until(f.t, "the certificate is loaded", func() bool { _, err := p.Get(nil); return err == nil })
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
	testenv.Until(f.t, "the failure is counted", func() bool { return p.FailedReloads() > 0 })
	pair, err := p.Get(nil)
	require.NoError(t, err, "with a partial file")
	assert.WithinDuration(t, before, pair.Leaf.NotAfter, 0, "with a partial file")
	f.issue(ca, self, 20*24*time.Hour)
	testenv.Until(f.t, "the renewed certificate is loaded", func() bool { return p.Expiry().After(before) })
	assert.NotContains(t, f.log.String(), "expires soon", "warning about a new certificate")
	f.issue(ca, self, 15*time.Minute) // backdated by an hour, so most of its lifetime has passed
	testenv.Until(f.t, "the expiration is logged", func() bool { return strings.Contains(f.log.String(), "expires soon") })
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
	_, err = p.PrepareSwitch(other.files.Cert, other.files.Key)
	assert.Error(t, err, "missing files were accepted")

	other.issue(ca, self, 2*time.Hour)
	activate, err := p.PrepareSwitch(other.files.Cert, other.files.Key)
	f.must(err)
	assert.Equal(t, before, p.Expiry(), "the new files are used too early")

	activate()
	assert.True(t, p.Expiry().After(before), "the new files are not used")

	other.issue(ca, self, 3*time.Hour)
	before = p.Expiry()
	f.must(p.Reload())
	assert.True(t, p.Expiry().After(before), "changes of the new files are ignored")
}
