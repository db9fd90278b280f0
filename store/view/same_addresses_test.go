package view_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestOnlyRelatedChangesAffectAddresses(t *testing.T) {
	const apex = "@ 60 SOA ns. h. 1 1 1 1 1\n@ 60 NS ns.\n"
	names := map[record.Name]bool{}
	for _, text := range []string{"www.example.org.", "a.b.example.org.", "b.example.org.", "example.org.", "org.", "."} {
		names[record.MustName(text)] = true
	}

	for _, tt := range []struct {
		rule, record, zone string
		same               bool
	}{
		{rule: "another zone", record: "www.example.net. 60 A 192.0.2.9", same: true},
		{rule: "another name", record: "mail.example.org. 60 A 192.0.2.9", same: true},
		{rule: "another type", record: "www.example.org. 60 TXT x", same: true},
		{rule: "below an existing name", record: "_acme-challenge.www.example.org. 60 TXT x", same: true},
		{rule: "an unrelated new zone", zone: "c.example.org.", same: true},
		{rule: "an address", record: "WWW.example.org. 60 AAAA 2001:db8::9"},
		{rule: "a wildcard", record: "*.example.org. 60 A 192.0.2.9"},
		{rule: "a closer encloser", record: "c.b.example.org. 60 TXT x"},
		{rule: "a delegation", record: "www.example.org. 60 NS ns."},
		{rule: "a new zone above", zone: "b.example.org."},
		{rule: "a load", zone: "example.org."},
	} {
		s := storetest.New(t)
		s.LoadText("$ORIGIN example.org.\n"+apex+"www 60 A 192.0.2.1\n* 60 A 192.0.2.2\n", "$ORIGIN example.net.\n"+apex)
		before := s.View()
		if tt.zone != "" {
			s.LoadText("$ORIGIN " + tt.zone + "\n" + apex)
		} else {
			s.Must(storetest.Add(t, tt.record)...)
		}

		after := s.View()
		if got := after.SameAddresses(before, names); got != tt.same {
			t.Errorf("%s: got %v, want %v", tt.rule, got, tt.same)
		}
		before.Close()
		after.Close()
	}
}
