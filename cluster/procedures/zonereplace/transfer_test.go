package zonereplace

import "testing"

func TestOnlyTransfersThatBrokeOffAreRefused(t *testing.T) {
	const (
		dig     = "; <<>> DiG 9.20 <<>> a.test AXFR"
		soa     = "a.test. 60 IN SOA ns. admin. 7 1 1 1 1\n"
		summary = ";; XFR size: 3 records (messages 1, bytes 99)\n"
	)
	for _, tt := range []struct{ first, last, want string }{
		{dig, soa + summary, "complete"},
		{dig + " +onesoa", summary, "complete"},
		{"$TTL 60", "", "complete"},
		{"", soa, "complete"},
		{";; communications error to ::1#53: timed out", soa, "complete"},
		{"", "", "uncertain"},
		{dig + " +onesoa +nostats", "", "uncertain"},
		{dig, "", "refused"},
		{dig + " +onesoa", "", "refused"},
		{";; AXFR for a.test.", ";; Received 99 B (1 messages, 2 records)\n", "refused"},
	} {
		got := "uncertain"
		if isCertain, err := checkTransferEnd([]byte(tt.first+"\n"+soa+"a.test. 60 IN NS ns.\n"+tt.last), 3); err != nil {
			got = "refused"
		} else if isCertain {
			got = "complete"
		}
		if got != tt.want {
			t.Errorf("%q: the transfer counts as %q, want %q", tt, got, tt.want)
		}
	}
}
