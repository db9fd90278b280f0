package api_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// PowerDNS metadata and TSIG keys map to the cluster's access rules, settings and keys: they allow
// zone transfers and select the secondaries to notify.
func TestAPIMetadataAndKeys(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	token := APIToken(t, c, "robot", "admin")
	Run(t, c, "key", "init-secret")
	const server = "/api/v1/servers/localhost"
	const path, keys = server + "/zones/zone.test", server + "/tsigkeys"

	RunAPISteps(t, c, token, []APIStep{
		{"a key", "POST", keys, `{"name":"xfr","algorithm":"hmac-sha256","key":"` + UpdateSecret + `"}`, 201, `"id":"xfr.","name":"xfr"`},
		{"a key that already exists", "POST", keys, `{"name":"xfr.","algorithm":"hmac-sha256"}`, 409, "Conflict"},
		{"a key with a generated secret", "POST", keys, `{"name":"other","algorithm":"hmac-sha512","key":""}`, 201, `=="`},
		{"an unknown algorithm", "POST", keys, `{"name":"odd","algorithm":"rot13"}`, 422, "rot13"},
		{"keys, without secrets", "GET", keys, "", 200, `"name":"xfr","algorithm":"hmac-sha256","key":""`},
		{"a secret", "GET", keys + "/xfr.", "", 200, UpdateSecret},
		{"an unknown key", "GET", keys + "/none.", "", 404, "Not Found"},
		{"another algorithm", "PUT", keys + "/other", `{"algorithm":"hmac-sha256"}`, 200, `"algorithm":"hmac-sha256"`},

		{"no metadata yet", "GET", path + "/metadata", "", 200, "[]"},
		{"set an unsupported kind", "PUT", path + "/metadata/SOA-EDIT", `{"metadata":["EPOCH"]}`, 422, "Unsupported"},
		{"get an unsupported kind", "GET", path + "/metadata/SOA-EDIT", "", 200, `"metadata":[]`},
		{"custom metadata", "POST", path + "/metadata", `{"kind":"X-Owner","metadata":["ann"]}`, 201, `"kind":"X-OWNER"`},
		{"append a value", "POST", path + "/metadata", `{"kind":"X-OWNER","metadata":["bob"]}`, 201, `["ann","bob"]`},
		{
			"addresses", "PUT", path + "/metadata/ALLOW-AXFR-FROM", `{"metadata":["192.0.2.7","2001:db8::/32"]}`,
			200, `["192.0.2.7","2001:db8::/32"]`,
		},
		{"a placeholder for addresses", "PUT", path + "/metadata/ALLOW-AXFR-FROM", `{"metadata":["AUTO-NS"]}`, 422, "AUTO-NS"},
		{"allow an unknown key", "PUT", path + "/metadata/TSIG-ALLOW-AXFR", `{"metadata":["none"]}`, 422, "none"},
		{"all kinds", "GET", path + "/metadata", "", 200, `{"type":"Metadata","kind":"X-OWNER","metadata":["ann","bob"]}`},
		{"a dry run", "PUT", path + "/metadata/ALLOW-AXFR-FROM?dry_run=1", `{"metadata":[]}`, 200, `"dry_run":true`},
		{"the dry run changed nothing", "GET", path + "/metadata/ALLOW-AXFR-FROM", "", 200, `["192.0.2.7",`},
		{"remove the addresses", "DELETE", path + "/metadata/ALLOW-AXFR-FROM", "", 204, ""},
		{"remove the addresses again", "DELETE", path + "/metadata/ALLOW-AXFR-FROM", "", 204, ""},
		{"set a key in the zone object", "PUT", path, `{"master_tsig_key_ids":["xfr."]}`, 204, ""},
		{"the key appears in the metadata", "GET", path + "/metadata/TSIG-ALLOW-AXFR", "", 200, `"metadata":["xfr"]`},
		{"the key appears in the zone object", "GET", path + "?rrsets=false", "", 200, `"master_tsig_key_ids":["xfr."]`},
		{"change another setting", "PUT", path, `{"account":"x"}`, 204, ""},
		{"metadata is kept", "GET", path + "/metadata/X-Owner", "", 200, `["ann","bob"]`},
		{"delete a key that a rule uses", "DELETE", keys + "/xfr.", "", 422, "rule"},
		{"delete an unused key", "DELETE", keys + "/other", "", 204, ""},
		{"delete it again", "DELETE", keys + "/other", "", 404, "Not Found"},
	})
	transfer := dns.Transfer{
		DialTimeout: 5 * time.Second,
		ReadTimeout: 10 * time.Second,
		TsigSecret:  map[string]string{"xfr.": UpdateSecret},
	}
	got := 0
	Must(t, eidertest.Until("the key allows a zone transfer", func() bool {
		query := new(dns.Msg).SetAxfr("zone.test.")
		query.SetTsig("xfr.", dns.HmacSHA256, 300, time.Now().Unix())
		parts, err := transfer.In(query, c.Nodes[1].Query)
		if err != nil {
			return false
		}
		for part := range parts {
			got += len(part.RR)
		}
		return got > 1
	}))

	secondary, err := net.ListenPacket("udp", "127.0.0.1:0")
	Must(t, err)
	defer secondary.Close()
	var notifies atomic.Int32
	go func() {
		buf := make([]byte, 512)
		for {
			n, from, err := secondary.ReadFrom(buf)
			if err != nil {
				return
			}
			var m dns.Msg
			if m.Unpack(buf[:n]) == nil && m.Opcode == dns.OpcodeNotify && m.Question[0].Name == "zone.test." {
				notifies.Add(1)
				if reply, err := new(dns.Msg).SetReply(&m).Pack(); err == nil {
					_, _ = secondary.WriteTo(reply, from)
				}
			}
		}
	}()
	RunAPISteps(t, c, token, []APIStep{{
		"set a secondary to notify", "PUT", path + "/metadata/ALSO-NOTIFY",
		`{"metadata":["` + secondary.LocalAddr().String() + `"]}`, 200, secondary.LocalAddr().String(),
	}})
	for _, n := range c.Nodes {
		before := notifies.Load()
		Must(t, eidertest.Until("node "+n.ID+" accepts the notify request", func() bool {
			status, body, _ := APIClient{T: t, Node: n, Token: token}.Do("PUT", path+"/notify", "")
			if status != 200 && status != 503 {
				t.Fatalf("notify at node %s: %d %s", n.ID, status, body)
			}
			return status == 200
		}))
		Must(t, eidertest.Until("the secondary is notified", func() bool { return notifies.Load() > before }))
	}

	host, port := HostPort(t, c.Nodes[0])
	RunAPISteps(t, c, token, []APIStep{
		{
			"a secondary zone", "POST", server + "/zones",
			`{"name":"pulled.test.","kind":"Slave","masters":["` + net.JoinHostPort(host, port) + `"],"slave_tsig_key_ids":["xfr"]}`,
			201, `"slave_tsig_key_ids":["xfr."]`,
		},
		{"change the primary", "PUT", server + "/zones/pulled.test", `{"masters":["127.0.0.1:1"]}`, 204, ""},
		{"the key is kept", "GET", server + "/zones/pulled.test", "", 200, `"slave_tsig_key_ids":["xfr."]`},
		{"delete a key that a secondary zone uses", "DELETE", keys + "/xfr", "", 422, "xfr"},
		{"request a transfer", "PUT", server + "/zones/pulled.test/axfr-retrieve", "", 200, "retrieval"},
		{"remove the key from the zone", "PUT", server + "/zones/pulled.test", `{"slave_tsig_key_ids":[]}`, 204, ""},
		{"the key is removed", "GET", server + "/zones/pulled.test", "", 200, `"slave_tsig_key_ids":[]`},
		{"a transfer key for a zone without primaries", "PUT", path, `{"slave_tsig_key_ids":["xfr"]}`, 422, "no masters"},
	})

	// Concurrent changes to the metadata of a zone do not overwrite each other.
	done := make(chan int)
	for i := range 6 {
		go func() {
			status, _, _ := APIClient{T: t, Node: c.Nodes[i%3], Token: token}.Do("POST", path+"/metadata",
				`{"kind":"X-MANY","metadata":["`+string(rune('a'+i))+`"]}`)
			done <- status
		}()
	}
	for range 6 {
		if status := <-done; status != 201 {
			t.Errorf("concurrent request: status %d", status)
		}
	}
	_, body, _ := APIClient{T: t, Node: c.Nodes[0], Token: token}.Do("GET", path+"/metadata/X-MANY", "")
	var many struct{ Metadata []string }
	if err := json.Unmarshal([]byte(body), &many); err != nil || len(many.Metadata) != 6 {
		t.Errorf("got %v, want six values", many.Metadata)
	}
}

// Zones can be imported from a server with the PowerDNS API, including comments and disabled
// records.
func TestImportFromPowerDNSAPI(t *testing.T) {
	t.Parallel()
	from := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	to := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Must(t, to.StartAll())
	WaitLeaderKnown(t, to)
	for _, c := range []*eidertest.Cluster{from, to} {
		Run(t, c, "key", "init-secret")
	}
	token := APIToken(t, from, "robot", "admin")
	const path = "/api/v1/servers/localhost/zones/zone.test"
	body := `{"rrsets":[`
	for i := range 60 { // too large for one change
		if i > 0 {
			body += ","
		}
		body += fmt.Sprintf(`{"changetype":"REPLACE","name":"c%d.zone.test.","type":"A","ttl":60,"records":[`+
			`{"content":"192.0.2.%d","disabled":true}],"comments":[{"content":"%s","modified_at":5}]}`,
			i, i, strings.Repeat("x", 4000))
	}
	RunAPISteps(t, from, token, []APIStep{
		{"comments", "PATCH", path, body + "]}", 204, ""},
		{"a key", "POST", "/api/v1/servers/localhost/tsigkeys", `{"name":"xfr","algorithm":"hmac-sha256"}`, 201, ""},
		{"allow transfers", "PUT", path + "/metadata/TSIG-ALLOW-AXFR", `{"metadata":["xfr"]}`, 200, ""},
	})
	key := filepath.Join(t.TempDir(), "key")
	Must(t, os.WriteFile(key, []byte(token+"\n"), 0o600))
	out := RunEider(t, to, "import", "--yes", "-c", to.Config, "http://"+from.Nodes[0].HTTP, "--api-key-file", key)
	if !strings.Contains(out, "60 RRsets with comments or disabled records") {
		t.Errorf(`the import printed %s, want "60 RRsets with comments or disabled records"`, out)
	}
	other := APIToken(t, to, "robot", "admin")
	_, want, _ := APIClient{T: t, Node: from.Nodes[0], Token: token}.Do("GET", path, "")
	_, got, _ := APIClient{T: t, Node: to.Nodes[0], Token: other}.Do("GET", path, "")
	if got != want {
		t.Errorf("imported zone:\n%.2000s\nwant\n%.2000s", got, want)
	}
}
