package api

import (
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/api/internal/zoneimport"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const importedApex = "$ORIGIN a.test.\n$TTL 60\n@ SOA ns. h. 1 7200 900 604800 60\n@ NS ns.\n"

var wrongDigest = "@ ZONEMD 1 1 1 " + strings.Repeat("00", 48) + "\n"

func TestEveryImportChecksItsFile(t *testing.T) {
	t.Parallel()
	padding := strings.Repeat("; "+strings.Repeat("x", 1022)+"\n", zoneimport.MaxInMemory>>10)
	for _, tt := range []struct {
		rule, records, says string
		isRefused           bool
	}{
		{"wrong digest", wrongDigest, "not match", true},
		{"failed transfer", "; Transfer failed.\n", "transfer is incomplete", true},
		{"no access to files", "$INCLUDE README.md\n", "$INCLUDE", true},
		{"address next to a pool", "app A 192.0.2.1\napp POOL 192.0.2.5\n", "would be lost", true},
		{"different TTLs", "www 1 A 192.0.2.1\nwww 2 A 192.0.2.2\n", "different TTLs", false},
	} {
		text := importedApex + tt.records
		body, err := json.Marshal(map[string]string{"name": "a.test.", "zone": text})
		if err != nil {
			t.Fatal(err)
		}

		for _, way := range []struct{ name, path, body string }{
			{"small", "/eider/v1/zones/a.test./import", text},
			{"large", "/eider/v1/zones/a.test./import", text + padding},
			{"merge", "/eider/v1/zones/a.test./import?mode=merge", text},
			{"PowerDNS", "/api/v1/servers/localhost/zones", string(body)},
		} {
			st := storetest.New(t)
			if way.name == "merge" {
				if tt.records == wrongDigest { // a part of a zone has no digest
					continue
				}
				st.LoadText(importedApex)
			}

			w := httptest.NewRecorder()
			s := newServer(t, st)
			s.ServeHTTP(w, newRequest("POST", way.path, way.body))
			got := w.Header().Get("Eider-Warning") + w.Body.String()
			isListed := way.name == "merge" && tt.says == "would be lost" // a list of records has the generated addresses
			if (w.Code >= 400) != (tt.isRefused && !isListed) || !strings.Contains(got, tt.says) {
				t.Errorf("%s, %s: got %d %s, want %q", tt.rule, way.name, w.Code, got, tt.says)
			}
		}
	}
}

func TestImportDropsNoRecordSilently(t *testing.T) {
	t.Parallel()
	const address, refusal = "app AAAA 2001:db8::5\n", "generates its addresses"
	for _, tt := range []struct{ rule, query, text, says string }{
		{"new address", "mode=merge", address, refusal},
		{"with an owner", "mode=merge&owner=git", address, refusal},
		{"after more than one change", "mode=merge", "$GENERATE 1-20000 a$ A 192.0.2.1\n" + address, refusal},
		{"with its pool", "mode=merge", "app POOL 192.0.2.5\n" + address, "would be lost"},
		{"with its pool and an owner", "mode=merge&owner=git", "app POOL 192.0.2.5\n" + address, "cannot set addresses"},
		{"served address", "mode=merge", "app A 192.0.2.5\n", `"UNCHANGED"`},
		{"merged digest", "mode=merge", wrongDigest, "generates the ZONEMD"},
		{"replaced digest", "", importedApex + wrongDigest, `"zone_file"`},
	} {
		st := storetest.New(t)
		st.LoadText(importedApex + "app POOL 192.0.2.5\n")
		st.Must(record.SetZoneSettingOp(record.MustName("a.test."), record.ZoneZONEMD, []byte("sha384")))

		s := newServer(t, st)
		if got := responseTo(s, "POST", "zones/a.test./import?"+tt.query, tt.text); !strings.Contains(got, tt.says) {
			t.Errorf("%s: got %.500s, want %q", tt.rule, got, tt.says)
		}
	}
}
