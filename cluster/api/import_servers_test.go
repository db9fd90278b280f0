package api

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/storetest"
)

func responseTo(s *Server, method, path, body string) string {
	return serveRequest(s, method, "/eider/v1/"+path, body).Body.String()
}

func TestImportWarnsOrKeepsNameServers(t *testing.T) {
	const file = "@ SOA x.provider.test. h 9 2 3 4 5\n@ NS x.provider.test.\nns1 A 192.0.2.99\nsub NS y.elsewhere.test.\n"
	const warning, signature = `"code":"name_servers_replaced"`, "@ RRSIG NS 13 2 60 20300101000000 20200101000000 1 a.test. AAAA\n"
	tests := []struct{ name, query, more, response, has, lacks string }{
		{name: "all are replaced", query: "", response: warning, has: "provider", lacks: "192.0.2.1"},
		{name: "one stays", query: "", more: "@ NS NS1\n", response: `"OK"`, has: "provider", lacks: "192.0.2.1"},
		{name: "a merge replaces none", query: "mode=merge", response: `"OK"`, has: "provider 192.0.2.1"},
		{name: "kept with their addresses", query: "keep_ns=1", response: `"OK"`, has: "192.0.2.1 elsewhere", lacks: "provider 192.0.2.99"},
		{
			name:     "kept in a merge",
			query:    "keep_ns=1&mode=merge",
			response: `"OK"`,
			has:      "192.0.2.1 elsewhere",
			lacks:    "provider 192.0.2.99",
		},
		{
			name:     "listed",
			query:    "ns=ns1.a.test=192.0.2.7+ns.own.test",
			response: `"OK"`,
			has:      "192.0.2.7 ns.own.test",
			lacks:    "provider 192.0.2.99",
		},
		{name: "invalid list", query: "ns=192.0.2.7", response: `"field":"ns"`, has: "192.0.2.1", lacks: "elsewhere"},
		{name: "signatures would break", query: "keep_ns=1", more: signature, response: "signatures", has: "192.0.2.1", lacks: "elsewhere"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			st := storetest.New(t)
			st.LoadText("$ORIGIN a.test.\n@ 60 SOA ns1 h 1 2 3 4 5\n@ 60 NS ns1\nns1 60 A 192.0.2.1\n")
			s := newServer(t, st)

			got := responseTo(s, "POST", "zones/a.test./import?"+tt.query, file+tt.more)
			assert.Contains(t, got, tt.response)
			assert.Equal(t, tt.response == warning, strings.Contains(got, warning))

			got = responseTo(s, "GET", "rrsets", "")
			for word := range strings.FieldsSeq(tt.has) {
				assert.Contains(t, got, word)
			}
			for word := range strings.FieldsSeq(tt.lacks) {
				assert.NotContains(t, got, word)
			}
		})
	}
}

func TestInvalidValuesNameTheirField(t *testing.T) {
	s := newServer(t, storetest.New(t))
	const rule = `{"zone":"a.test","key":"k","allow":["update"],`
	tests := []struct{ path, body, field string }{
		{path: "rules", body: rule + `"owner":"exact:_acme-challenge"}`, field: "owner"},
		{path: "rules", body: rule + `"types":["TEXT"]}`, field: "types"},
		{path: "rules", body: rule + `"prefixes":["192.0.2"]}`, field: "prefixes"},
		{path: "rules", body: `{"zone":"a..test"}`, field: "zone"},
		{path: "rules", body: `{"zone":"a.test","key":"k"}`, field: "allow"},
		{path: "changes", body: `{"ops":[{"do":"create-zone","name":"a.test","servers":["192.0.2.1"]}]}`, field: "servers"},
	}

	for _, tt := range tests {
		t.Run(tt.field, func(t *testing.T) {
			var got struct{ Error, Field string }
			err := json.Unmarshal([]byte(responseTo(s, "POST", tt.path, tt.body)), &got)

			require.NoError(t, err)
			assert.Equal(t, tt.field, got.Field)
			assert.NotContains(t, got.Error, "JSON")
		})
	}
}

func TestTruncatedJSONNamesNoField(t *testing.T) {
	s := newServer(t, storetest.New(t))

	var got struct{ Error, Field string }
	err := json.Unmarshal([]byte(responseTo(s, "POST", "rules", `{"zone":"a.test",`)), &got)

	require.NoError(t, err)
	assert.Empty(t, got.Field)
	assert.Contains(t, got.Error, "JSON")
}
