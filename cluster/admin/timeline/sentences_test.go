package timeline

import (
	"testing"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

func TestEventsAreSentences(t *testing.T) {
	const rule, bob = `{"zone":"shop.example.","person":"bob","allow":["update"]}`, `{"name":"bob","role":"admin",`
	for _, tt := range []struct{ kind, before, after, want string }{
		{"rule", "", rule, "allowed bob to change shop.example"},
		{"rule", rule, "", "removed the permission of bob to change shop.example"},
		{
			"rule", "", `{"zone":"a.test.","key":"k.","allow":["update"],"owner":"exact:x.a.test.","types":["A","TXT"]}`,
			"allowed the key k to change A and TXT records of the name x.a.test",
		},
		{"rule", "", `{"later":1}`, "changed the access rule x"},
		{"user", "", bob + `"invite":true}`, "invited bob (administrator)"},
		{"user", bob + `"invite":true}`, bob + `"secret":true}`, "set the password of bob"},
		{"user", bob + `"secret":true}`, bob + `"invite":true}`, "reset the password of bob"},
		{"members", `{"nodes":{"a":{},"b":{}}}`, `{"nodes":{"a":{"vote":"no"}}}`, "made node a a non-voter and removed node b"},
		{"dnssec", `{}`, `{"parent":{"keys":1}}`, "confirmed the DS record of a.test"},
		{"invitation", `{}`, `{"invitation":{"id":"x","state":"open"}}`, "invited node x"},
		{"config", `{}`, "", "reset the setting x of the cluster"},
		{"widget", "1", "2", "changed the widget x"},
	} {
		stored := store.Event{Zone: record.MustName("a.test."), Before: tt.before, After: tt.after}
		if got := sentence(change{&history.Event{Kind: tt.kind, Name: "x", Action: "changed"}, &stored}); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestClientsAreNotAutomatic(t *testing.T) {
	for by, want := range map[string]bool{"signer": true, "check: 192.0.2.1 down": true, "token signer": false, "person a: check": false} {
		if IsAutomatic(&history.ChangeEntry{By: by}) != want {
			t.Errorf("%q: want %v", by, want)
		}
	}
}
