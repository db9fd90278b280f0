package api

import (
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/storetest"
)

func responseTo(s *Server, method, path, body string) string {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, newRequest(method, "/eider/v1/"+path, body))
	return w.Body.String()
}

func TestImportWarnsOrKeepsNameServers(t *testing.T) {
	const file = "@ SOA x.provider.test. h 9 2 3 4 5\n@ NS x.provider.test.\nns1 A 192.0.2.99\nsub NS y.elsewhere.test.\n"
	const warning, signature = `"code":"name_servers_replaced"`, "@ RRSIG NS 13 2 60 20300101000000 20200101000000 1 a.test. AAAA\n"
	for _, tt := range []struct{ name, query, more, response, has, lacks string }{
		{"all are replaced", "", "", warning, "provider", "192.0.2.1"},
		{"one stays", "", "@ NS NS1\n", `"OK"`, "provider", "192.0.2.1"},
		{"a merge replaces none", "mode=merge", "", `"OK"`, "provider 192.0.2.1", ""},
		{"kept with their addresses", "keep_ns=1", "", `"OK"`, "192.0.2.1 elsewhere", "provider 192.0.2.99"},
		{"kept in a merge", "keep_ns=1&mode=merge", "", `"OK"`, "192.0.2.1 elsewhere", "provider 192.0.2.99"},
		{"listed", "ns=ns1.a.test=192.0.2.7+ns.own.test", "", `"OK"`, "192.0.2.7 ns.own.test", "provider 192.0.2.99"},
		{"invalid list", "ns=192.0.2.7", "", `"field":"ns"`, "192.0.2.1", "elsewhere"},
		{"signatures would break", "keep_ns=1", signature, "signatures", "192.0.2.1", "elsewhere"},
	} {
		st := storetest.New(t)
		st.LoadText("$ORIGIN a.test.\n@ 60 SOA ns1 h 1 2 3 4 5\n@ 60 NS ns1\nns1 60 A 192.0.2.1\n")
		s := New(Options{Door: &concurrentBackend{storeBackend: &storeBackend{store: st}}})
		got := responseTo(s, "POST", "zones/a.test./import?"+tt.query, file+tt.more)
		if !strings.Contains(got, tt.response) || strings.Contains(got, warning) != (tt.response == warning) {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.response)
		}
		got = responseTo(s, "GET", "rrsets", "")
		for _, word := range strings.Fields(tt.has + " " + tt.lacks) {
			if want := strings.Contains(tt.has, word); strings.Contains(got, word) != want {
				t.Errorf("%s: want %s to be present: %v, got %s", tt.name, word, want, got)
			}
		}
	}
}

func TestInvalidValuesNameTheirField(t *testing.T) {
	s := New(Options{Door: &storeBackend{store: storetest.New(t)}})
	const rule = `{"zone":"a.test","key":"k","allow":["update"],`
	for _, tt := range []struct{ path, body, field string }{
		{"rules", rule + `"owner":"exact:_acme-challenge"}`, "owner"},
		{"rules", rule + `"types":["TEXT"]}`, "types"},
		{"rules", rule + `"prefixes":["192.0.2"]}`, "prefixes"},
		{"rules", `{"zone":"a..test"}`, "zone"},
		{"rules", `{"zone":"a.test","key":"k"}`, "allow"},
		{"changes", `{"ops":[{"do":"create-zone","name":"a.test","servers":["192.0.2.1"]}]}`, "servers"},
		{"rules", rule, ""},
	} {
		var got struct{ Error, Field string }
		err := json.Unmarshal([]byte(responseTo(s, "POST", tt.path, tt.body)), &got)
		if err != nil || got.Field != tt.field || strings.Contains(got.Error, "JSON") != (tt.field == "") {
			t.Errorf("%s: got %+v, %v; want the field %q", tt.body, got, err, tt.field)
		}
	}
}
