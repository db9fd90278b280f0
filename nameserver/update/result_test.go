package update

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// The log and an Extended DNS Error say why an allowed update failed, unless a prerequisite did.
func TestFailedUpdatesHaveAReason(t *testing.T) {
	var many []string
	for i := range 3000 {
		many = append(many, fmt.Sprintf("%s.example.org. 60 IN A 10.0.%d.%d", strings.Repeat("a", 63), i>>8, i&255))
	}
	for _, tt := range []struct {
		rule, pre, updates string
		code               int
		reason             string
	}{
		{"DS at the apex", "", "example.org. 60 IN DS 1 13 2 " + strings.Repeat("0", 64), dns.RcodeRefused, "DS"},
		{"below a DNAME", "", "d.example.org. 60 IN DNAME x.test.|a.d.example.org. 60 IN A 192.0.2.1", dns.RcodeRefused, "DNAME"},
		{"invalid for secondaries", "", "x.example.org. 60 IN SSHFP 1 2 00", dns.RcodeRefused, "SSHFP"},
		{"too large", "", strings.Join(many, "|"), dns.RcodeRefused, fmt.Sprint(record.MaxChange)},
		{"a failed prerequisite", "no.example.org. 0 ANY A", "", dns.RcodeNXRrset, ""},
		{"success", "", "x.example.org. 60 IN A 192.0.2.1", dns.RcodeSuccess, ""},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var log strings.Builder
			s := newTestServer(t, localRule())
			s.options.Log = slog.New(slog.NewTextHandler(&log, nil))
			msg := updateMsg(t, 1, tt.pre, tt.updates).SetEdns0(1232, false)
			msg.Compress = true
			var reply dns.Msg
			if err := reply.Unpack(s.Handle(pack(t, msg), localAddr, false)); err != nil || reply.Rcode != tt.code {
				t.Fatalf("error %v, reply %v; want the rcode %d", err, &reply, tt.code)
			}
			options := strings.Trim(fmt.Sprint(reply.IsEdns0().Option), "[]")
			for where, text := range map[string]string{"log": log.String(), "response": options} {
				if !strings.Contains(text, tt.reason) || (text == "") != (tt.reason == "") {
					t.Errorf("the %s has %q, want %q", where, text, tt.reason)
				}
			}
		})
	}
}

func TestConflictIsHiddenOnlyFromWritersThatTransferAndRequestNoLease(t *testing.T) {
	for _, tt := range []struct {
		rule     string
		allow    access.Operation
		hasLease bool
		want     int
	}{
		{"a rule with transfers", access.Update | access.Transfer, false, dns.RcodeSuccess},
		{"a rule with transfers, and a lease", access.Update | access.Transfer, true, dns.RcodeRefused},
		{"a rule without transfers", access.Update, false, dns.RcodeRefused},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			limited := keyRule("good.")
			limited.Own = true
			limited.Allow = tt.allow
			s := newTestServer(t, limited)
			s.options.LeaseLimits = func() LeaseLimits { return LeaseLimits{Min: time.Minute, Max: time.Hour, MaxKey: time.Hour} }
			before := s.dump()

			update := updateMsg(t, 1, "", "www.example.org. 60 IN A 192.0.2.99")
			if tt.hasLease {
				update = withLease(t, update, "00000064")
			}
			msg := sign(t, update, "good.", secret, time.Now())
			if got := rcodeOf(t, msg, s.Handle(msg, remoteAddr, false)); got != tt.want || s.dump() != before {
				t.Errorf("got %s, want %s and an unchanged zone:%s", dns.RcodeToString[got], dns.RcodeToString[tt.want], s.dump())
			}
		})
	}
}
