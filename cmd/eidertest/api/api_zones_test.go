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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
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
		{
			Rule:   "a key",
			Method: "POST",
			Path:   keys,
			Body:   `{"name":"xfr","algorithm":"hmac-sha256","key":"` + UpdateSecret + `"}`,
			Status: 201,
			Want:   `"id":"xfr.","name":"xfr"`,
		},
		{
			Rule:   "a key that already exists",
			Method: "POST",
			Path:   keys,
			Body:   `{"name":"xfr.","algorithm":"hmac-sha256"}`,
			Status: 409,
			Want:   "Conflict",
		},
		{
			Rule:   "a key with a generated secret",
			Method: "POST",
			Path:   keys,
			Body:   `{"name":"other","algorithm":"hmac-sha512","key":""}`,
			Status: 201,
			Want:   `=="`,
		},
		{Rule: "an unknown algorithm", Method: "POST", Path: keys, Body: `{"name":"odd","algorithm":"rot13"}`, Status: 422, Want: "rot13"},
		{
			Rule:   "keys, without secrets",
			Method: "GET",
			Path:   keys,
			Status: 200,
			Want:   `"name":"xfr","algorithm":"hmac-sha256","key":""`,
		},
		{Rule: "a secret", Method: "GET", Path: keys + "/xfr.", Status: 200, Want: UpdateSecret},
		{Rule: "an unknown key", Method: "GET", Path: keys + "/none.", Status: 404, Want: "Not Found"},
		{
			Rule:   "another algorithm",
			Method: "PUT",
			Path:   keys + "/other",
			Body:   `{"algorithm":"hmac-sha256"}`,
			Status: 200,
			Want:   `"algorithm":"hmac-sha256"`,
		},

		{Rule: "no metadata yet", Method: "GET", Path: path + "/metadata", Status: 200, Want: "[]"},
		{
			Rule:   "set an unsupported kind",
			Method: "PUT",
			Path:   path + "/metadata/SOA-EDIT",
			Body:   `{"metadata":["EPOCH"]}`,
			Status: 422,
			Want:   "Unsupported",
		},
		{Rule: "get an unsupported kind", Method: "GET", Path: path + "/metadata/SOA-EDIT", Status: 200, Want: `"metadata":[]`},
		{
			Rule:   "custom metadata",
			Method: "POST",
			Path:   path + "/metadata",
			Body:   `{"kind":"X-Owner","metadata":["ann"]}`,
			Status: 201,
			Want:   `"kind":"X-OWNER"`,
		},
		{
			Rule:   "append a value",
			Method: "POST",
			Path:   path + "/metadata",
			Body:   `{"kind":"X-OWNER","metadata":["bob"]}`,
			Status: 201,
			Want:   `["ann","bob"]`,
		},
		{
			Rule:   "addresses",
			Method: "PUT",
			Path:   path + "/metadata/ALLOW-AXFR-FROM",
			Body:   `{"metadata":["192.0.2.7","2001:db8::/32"]}`,
			Status: 200,
			Want:   `["192.0.2.7","2001:db8::/32"]`,
		},
		{
			Rule:   "a placeholder for addresses",
			Method: "PUT",
			Path:   path + "/metadata/ALLOW-AXFR-FROM",
			Body:   `{"metadata":["AUTO-NS"]}`,
			Status: 422,
			Want:   "AUTO-NS",
		},
		{
			Rule:   "allow an unknown key",
			Method: "PUT",
			Path:   path + "/metadata/TSIG-ALLOW-AXFR",
			Body:   `{"metadata":["none"]}`,
			Status: 422,
			Want:   "none",
		},
		{
			Rule:   "all kinds",
			Method: "GET",
			Path:   path + "/metadata",
			Status: 200,
			Want:   `{"type":"Metadata","kind":"X-OWNER","metadata":["ann","bob"]}`,
		},
		{
			Rule:   "a dry run",
			Method: "PUT",
			Path:   path + "/metadata/ALLOW-AXFR-FROM?dry_run=1",
			Body:   `{"metadata":[]}`,
			Status: 200,
			Want:   `"dry_run":true`,
		},
		{
			Rule:   "the dry run changed nothing",
			Method: "GET",
			Path:   path + "/metadata/ALLOW-AXFR-FROM",
			Status: 200,
			Want:   `["192.0.2.7",`,
		},
		{Rule: "remove the addresses", Method: "DELETE", Path: path + "/metadata/ALLOW-AXFR-FROM", Status: 204},
		{Rule: "remove the addresses again", Method: "DELETE", Path: path + "/metadata/ALLOW-AXFR-FROM", Status: 204},
		{Rule: "set a key in the zone object", Method: "PUT", Path: path, Body: `{"master_tsig_key_ids":["xfr."]}`, Status: 204},
		{
			Rule:   "the key appears in the metadata",
			Method: "GET",
			Path:   path + "/metadata/TSIG-ALLOW-AXFR",
			Status: 200,
			Want:   `"metadata":["xfr"]`,
		},
		{
			Rule:   "the key appears in the zone object",
			Method: "GET",
			Path:   path + "?rrsets=false",
			Status: 200,
			Want:   `"master_tsig_key_ids":["xfr."]`,
		},
		{Rule: "change another setting", Method: "PUT", Path: path, Body: `{"account":"x"}`, Status: 204},
		{Rule: "metadata is kept", Method: "GET", Path: path + "/metadata/X-Owner", Status: 200, Want: `["ann","bob"]`},
		{Rule: "delete a key that a rule uses", Method: "DELETE", Path: keys + "/xfr.", Status: 422, Want: "rule"},
		{Rule: "delete an unused key", Method: "DELETE", Path: keys + "/other", Status: 204},
		{Rule: "delete it again", Method: "DELETE", Path: keys + "/other", Status: 404, Want: "Not Found"},
	})

	t.Run("the key allows zone transfers", func(t *testing.T) {
		transfer := dns.Transfer{
			DialTimeout: 5 * time.Second,
			ReadTimeout: 10 * time.Second,
			TsigSecret:  map[string]string{"xfr.": UpdateSecret},
		}

		records := 0
		testenv.Until(t, "the key allows a zone transfer", func() bool {
			query := new(dns.Msg).SetAxfr("zone.test.")
			query.SetTsig("xfr.", dns.HmacSHA256, 300, time.Now().Unix())
			parts, err := transfer.In(query, c.Nodes[1].Query)
			if err != nil {
				return false
			}
			for part := range parts {
				records += len(part.RR)
			}

			return records > 1
		})
	})

	// Each node accepts a request to notify the secondary in ALSO-NOTIFY.
	secondary, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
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
		Rule:   "set a secondary to notify",
		Method: "PUT",
		Path:   path + "/metadata/ALSO-NOTIFY",
		Body:   `{"metadata":["` + secondary.LocalAddr().String() + `"]}`,
		Status: 200,
		Want:   secondary.LocalAddr().String(),
	}})

	for _, n := range c.Nodes {
		before := notifies.Load()
		testenv.Until(t, "node "+n.ID+" accepts the notify request", func() bool {
			status, body, _ := APIClient{T: t, Node: n, Token: token}.Do("PUT", path+"/notify", "")
			require.Contains(t, []int{200, 503}, status, "notify at node %s: %s", n.ID, body)
			return status == 200
		})

		testenv.Until(t, "the secondary is notified", func() bool { return notifies.Load() > before })
	}

	t.Run("keys of a secondary zone", func(t *testing.T) {
		host, port := HostPort(t, c.Nodes[0])
		RunAPISteps(t, c, token, []APIStep{
			{
				Rule:   "a secondary zone",
				Method: "POST",
				Path:   server + "/zones",
				Body: `{"name":"pulled.test.","kind":"Slave","masters":["` + net.JoinHostPort(host, port) + `"],` +
					`"slave_tsig_key_ids":["xfr"]}`,
				Status: 201,
				Want:   `"slave_tsig_key_ids":["xfr."]`,
			},
			{
				Rule:   "change the primary",
				Method: "PUT",
				Path:   server + "/zones/pulled.test",
				Body:   `{"masters":["127.0.0.1:1"]}`,
				Status: 204,
			},
			{
				Rule:   "the key is kept",
				Method: "GET",
				Path:   server + "/zones/pulled.test",
				Status: 200,
				Want:   `"slave_tsig_key_ids":["xfr."]`,
			},
			{Rule: "delete a key that a secondary zone uses", Method: "DELETE", Path: keys + "/xfr", Status: 422, Want: "xfr"},
			{
				Rule:   "request a transfer",
				Method: "PUT",
				Path:   server + "/zones/pulled.test/axfr-retrieve",
				Status: 200,
				Want:   "retrieval",
			},
			{
				Rule:   "remove the key from the zone",
				Method: "PUT",
				Path:   server + "/zones/pulled.test",
				Body:   `{"slave_tsig_key_ids":[]}`,
				Status: 204,
			},
			{
				Rule:   "the key is removed",
				Method: "GET",
				Path:   server + "/zones/pulled.test",
				Status: 200,
				Want:   `"slave_tsig_key_ids":[]`,
			},
			{
				Rule:   "a transfer key for a zone without primaries",
				Method: "PUT",
				Path:   path,
				Body:   `{"slave_tsig_key_ids":["xfr"]}`,
				Status: 422,
				Want:   "no masters",
			},
		})
	})

	t.Run("concurrent changes do not overwrite each other", func(t *testing.T) {
		done := make(chan int)
		for i := range 6 {
			go func() {
				status, _, _ := APIClient{T: t, Node: c.Nodes[i%3], Token: token}.Do("POST", path+"/metadata",
					`{"kind":"X-MANY","metadata":["`+string(rune('a'+i))+`"]}`)
				done <- status
			}()
		}

		for range 6 {
			assert.Equal(t, 201, <-done, "concurrent request")
		}

		_, body, _ := APIClient{T: t, Node: c.Nodes[0], Token: token}.Do("GET", path+"/metadata/X-MANY", "")
		var many struct{ Metadata []string }
		require.NoError(t, json.Unmarshal([]byte(body), &many))
		assert.Len(t, many.Metadata, 6)
	})
}

// Zones can be imported from a server with the PowerDNS API, including comments and disabled
// records.
func TestImportFromPowerDNSAPI(t *testing.T) {
	t.Parallel()
	from := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	to := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, to.StartAll())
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
		{Rule: "comments", Method: "PATCH", Path: path, Body: body + "]}", Status: 204},
		{
			Rule:   "a key",
			Method: "POST",
			Path:   "/api/v1/servers/localhost/tsigkeys",
			Body:   `{"name":"xfr","algorithm":"hmac-sha256"}`,
			Status: 201,
		},
		{
			Rule:   "allow transfers",
			Method: "PUT",
			Path:   path + "/metadata/TSIG-ALLOW-AXFR",
			Body:   `{"metadata":["xfr"]}`,
			Status: 200,
		},
	})

	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte(token+"\n"), 0o600))
	out := RunEider(t, to, "import", "--yes", "-c", to.Config, "http://"+from.Nodes[0].HTTP, "--api-key-file", key)
	assert.Contains(t, out, "60 RRsets with comments or disabled records")

	other := APIToken(t, to, "robot", "admin")
	_, want, _ := APIClient{T: t, Node: from.Nodes[0], Token: token}.Do("GET", path, "")
	_, got, _ := APIClient{T: t, Node: to.Nodes[0], Token: other}.Do("GET", path, "")
	assert.Equal(t, want, got, "imported zone")
}
