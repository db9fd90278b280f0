package api

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/storetest"
)

func TestImportWarnsAboutCloudflareOrConverts(t *testing.T) {
	const (
		own      = "@ 60 SOA ns1 h 9 2 3 9 5\n@ 60 NS ns1\nns1 60 A 192.0.2.1\n"
		exported = "@ 60 SOA a.ns.cloudflare.com. dns.cloudflare.com. 9 2 3 9 5\n@ 60 NS ns1\nns1 60 A 192.0.2.1\n"
		address  = "www 1 IN A 192.0.2.2"
		cname    = "@ 1 IN CNAME elsewhere.test.\n"
		warning  = `"code":"cloudflare_export"`
	)

	for _, tt := range []struct{ rule, query, file, response, stored string }{
		{"another file may have the TTL 1", "", own + address, `"OK"`, `"ttl":1,`},
		{"an export without it needs no conversion", "", exported, `"OK"`, `"ttl":60,`},
		{"the SOA record identifies an export", "", exported + address, warning, `"ttl":1,`},
		{"so do its tags", "", own + address + " ; cf_tags=cf-proxied:true", warning, `"ttl":1,`},
		{"a merge warns, too", "mode=merge", address + " ; cf_tags=cf-proxied:true", warning, `"ttl":1,`},
		{"the TTL is converted", "cloudflare=1", exported + address, `"OK"`, `"ttl":300,`},
		{"a refusal names the parameter", "", exported + cname, `"field":"cloudflare"`, ""},
		{"also in a merge", "mode=merge", cname + address + " ; cf_tags=cf-proxied:true", `"field":"cloudflare"`, ""},
		{"the CNAME at the apex is converted", "cloudflare=1", exported + cname, `"OK"`, `"ALIAS"`},
		{"other CNAME records stay", "cloudflare=1", exported + "www 1 CNAME ns1\n", `"OK"`, `"CNAME"`},
	} {
		st := storetest.New(t)
		st.LoadText("$ORIGIN a.test.\n@ 60 SOA ns1 h 1 2 3 4 5\n@ 60 NS ns1\nns1 60 A 192.0.2.1\n")
		s := newServer(t, st)

		got := responseTo(s, "POST", "zones/a.test./import?"+tt.query, tt.file)
		if !strings.Contains(got, tt.response) || strings.Contains(got, warning) != (tt.response == warning) {
			t.Errorf("%s: got %s, want %s", tt.rule, got, tt.response)
		}
		if got := responseTo(s, "GET", "rrsets", ""); !strings.Contains(got, tt.stored) {
			t.Errorf("%s: the zone is %s, want %s", tt.rule, got, tt.stored)
		}
	}
}
