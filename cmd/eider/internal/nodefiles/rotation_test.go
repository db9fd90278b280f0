package nodefiles

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/pki"
)

func TestFilesNeverUndoCARotation(t *testing.T) {
	newCA := func(age time.Duration) string {
		ca, err := pki.NewCA("eider", time.Now().Add(-age), 24*time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return string(encodeCertificate(ca.Cert))
	}
	old := newCA(time.Hour)
	next := newCA(0)
	path := filepath.Join(t.TempDir(), "ca.pem")
	for _, tt := range []struct{ rule, installed, offered, advice string }{
		{"new host", "", next + old, ""},
		{"rotation", old, next + old, ""},
		{"renewal during a rotation", next + old, next + old, ""},
		{"retirement", next + old, next, ""},
		{"host has missed the rotation", old, next, ""},
		{"source has missed the rotation", next + old, old, "rotate-ca"},
		{"old archive", next, old, "rotate-ca"},
		{"source has missed the retirement", next, next + old, "retire-ca"},
	} {
		if err := os.WriteFile(path, []byte(tt.installed), 0o600); err != nil {
			t.Fatal(err)
		}
		err := checkCAs(path, []byte(tt.offered))
		if (err == nil) != (tt.advice == "") || (err != nil && !strings.Contains(err.Error(), tt.advice)) {
			t.Errorf("%s: %v, want the advice %q", tt.rule, err, tt.advice)
		}
	}
}
