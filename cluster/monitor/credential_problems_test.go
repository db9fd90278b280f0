package monitor

import (
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/config/pki"
)

func TestCertificateWarningsFollowTheLifetime(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	day := func(n int) time.Time { return now.AddDate(0, 0, n) }
	for _, tt := range []struct {
		from, to, caTo int // days from now
		want           string
	}{
		{0, 30, 3000, ""},
		{-20, 10, 3000, ""},
		{-23, 7, 3000, "its certificate expires"},
		{-334, 31, 3000, ""},
		{-336, 29, 3000, "its certificate expires"},
		{-366, -1, 3000, "its certificate expired"},
		{-3000, 29, 29, "its CA expires"},
		{0, 1, 29, "its CA expires"},
	} {
		n := NodeStatus{
			ID: "ns1", Clock: now, CertificateExpires: day(tt.to), CertificateDue: pki.RenewalDue(day(tt.from), day(tt.to)),
			CAExpires: day(tt.caTo), CADue: pki.RenewalDue(day(-3000), day(tt.caTo)),
		}
		if got := CertificateWarning(&n); !strings.Contains(got, tt.want) || strings.Contains(got, "changes stop") != (tt.want != "") {
			t.Errorf("%+v: the warning is %q, want %q", tt, got, tt.want)
		}
	}
}
