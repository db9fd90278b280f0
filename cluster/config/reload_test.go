package config

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// baseConfig is a configuration in which all reloadable features are in use.
const baseConfig = `{
	"cluster": "a", "secret_file": "a", "openid": {"issuer": "https://a.test", "client_id": "a", "secret_file": "a",
	"roles": {"a": "admin"}}, "primary_ca_file": "a", "query_acl": {"deny": ["192.0.2.1"]}, "backup": {"dir": "a"},
	"top_queries": {"keep": "1h"}, "tls": {"ca_file": "a/ca.pem"},
	"nodes": {
		"0": {"raft_loc": "127.0.0.1:1", "query_loc": "127.0.0.1:2", "query_tls_loc": "127.0.0.1:3", "query_cert_file": "a",
		"query_key_file": "a",
			"operator_loc": "127.0.0.1:4", "http_loc": "127.0.0.1:5", "http_cert_file": "a", "http_key_file": "a",
			"dnstap": {"to": "/a"}, "stale_limit": "1h"},
		"1": {"raft_loc": "127.0.0.1:11", "query_loc": "127.0.0.1:12"}}}`

// changedValues has, for each key in docs/reference/configuration.md, a value that differs from baseConfig.
var changedValues = map[string]string{
	"nodes":              `{"0": {"raft_loc": "127.0.0.1:1", "query_loc": "127.0.0.1:9"}}`,
	"cluster":            `"b"`,
	"tls.ca_file":        `"b/ca.pem"`,
	"plaintext":          `true`,
	"bootstrap":          `false`,
	"secret_file":        `"b"`,
	"external_url":       `"https://b.test"`,
	"second_factor":      `"admins"`,
	"auto_zone":          `true`,
	"auto_join":          `true`,
	"upgrade_after":      `"9h"`,
	"join":               `["127.0.0.1:9"]`,
	"expect":             `1`,
	"log_store":          `"bolt"`,
	"http_plaintext":     `true`,
	"http_auth":          `true`,
	"openid.issuer":      `"https://b.test"`,
	"openid.client_id":   `"b"`,
	"openid.secret_file": `"b"`,
	"openid.name":        `"email"`,
	"openid.groups":      `"roles"`,
	"openid.scopes":      `["groups"]`,
	"openid.roles":       `{"b": "read"}`,
	"openid.session":     `"1h"`,
	"primary_ca_file":    `"b"`,
	"query_acl.allow":    `["192.0.2.2"]`,
	"query_acl.deny":     `["192.0.2.2"]`,
	"proxy_from":         `["192.0.2.5"]`,
	"http_proxy_from":    `["192.0.2.5"]`,
	"resolvers":          `["192.0.2.53:53", "[2001:db8::53]:5353"]`,
	"check_allow":        `["10.0.0.0/8", "192.0.2.0/24:8443", "[2001:db8::/32]:8443", ":8080"]`,
	"backup.dir":         `"b"`,
	"backup.every":       `"1h"`,
	"backup.keep":        `3`,
	"top_queries.keep":   `"2h"`,
	"top_queries.sample": `3`,

	"nodes.ID.raft_loc":        `"127.0.0.1:9"`,
	"nodes.ID.raft_listen":     `"127.0.0.1:9"`,
	"nodes.ID.query_loc":       `"127.0.0.1:9"`,
	"nodes.ID.query_tls_loc":   `"127.0.0.1:9"`,
	"nodes.ID.query_quic_loc":  `"127.0.0.1:9"`,
	"nodes.ID.query_https_loc": `"127.0.0.1:9"`,
	"nodes.ID.query_xdp":       `["eth0"]`,
	"nodes.ID.external_url":    `"https://b.test"`,
	"nodes.ID.proxy_from":      `["192.0.2.5"]`,
	"nodes.ID.http_proxy_from": `["192.0.2.5"]`,
	"nodes.ID.admin_loc":       `"b"`,
	"nodes.ID.operator_loc":    `"127.0.0.1:9"`,
	"nodes.ID.dyndns_loc":      `"127.0.0.1:9"`,
	"nodes.ID.http_loc":        `"127.0.0.1:9"`,
	"nodes.ID.data_dir":        `"b"`,
	"nodes.ID.raft_dir":        `"b"`,
	"nodes.ID.log_store":       `"bolt"`,
	"nodes.ID.audit_file":      `"b"`,
	"nodes.ID.cert_file":       `"b"`,
	"nodes.ID.key_file":        `"b"`,
	"nodes.ID.http_cert_file":  `"b"`,
	"nodes.ID.http_key_file":   `"b"`,
	"nodes.ID.query_cert_file": `"b"`,
	"nodes.ID.query_key_file":  `"b"`,
	"nodes.ID.voter":           `false`,
	"nodes.ID.witness":         `true`,
	"nodes.ID.labels":          `{"site": "b"}`,
	"nodes.ID.stale_limit":     `"2h"`,
	"nodes.ID.stale_answer":    `"ede"`,
	"nodes.ID.dnstap.to":       `"/b"`,
	"nodes.ID.dnstap.sample":   `2`,

	"timeouts.propose":      `"3s"`,
	"timeouts.heartbeat":    `"740ms"`,
	"timeouts.election":     `"760ms"`,
	"timeouts.leader_lease": `"400ms"`,
	"timeouts.commit":       `"60ms"`,

	"limits.udp_size":             `1400`,
	"limits.tcp_connections":      `9`,
	"limits.tcp_per_client":       `9`,
	"limits.rrl":                  `9`,
	"limits.rrl_slip":             `9`,
	"limits.rrl_exempt":           `["192.0.2.2"]`,
	"limits.transfers":            `9`,
	"limits.transfer_rate":        `9`,
	"limits.update_lease_min":     `"1s"`,
	"limits.update_lease_max":     `"1h"`,
	"limits.update_key_lease_max": `"2h"`,
	"limits.notify_rate":          `50`,
	"limits.pull_memory":          `67108864`,
	"limits.workers":              `9`,
	"limits.worker_nice":          `-9`,
	"limits.tune_threads":         `false`,
	"limits.trailing_entries":     `9`,
	"limits.snapshot_entries":     `9`,
	"limits.verify_every":         `"9h"`,
	"limits.deleted_for":          `"9h"`,
	"limits.deleted_memory":       `67108864`,

	"nodes.ID.public_addrs": `["192.0.2.1"]`,
	"nodes.ID.source_addrs": `["192.0.2.1"]`,
}

// withValue returns baseConfig with one key changed.
func withValue(t *testing.T, key, value string) *Config {
	t.Helper()
	var tree map[string]any
	require.NoError(t, json.Unmarshal([]byte(baseConfig), &tree))
	at := tree
	parts := strings.Split(strings.Replace(key, ".ID.", ".0.", 1), ".")
	for _, part := range parts[:len(parts)-1] {
		if at[part] == nil {
			at[part] = map[string]any{}
		}
		at = at[part].(map[string]any)
	}
	at[parts[len(parts)-1]] = json.RawMessage(value)
	nodes, _ := tree["nodes"].(map[string]any)
	switch key { // keys that depend on others
	case "plaintext":
		delete(tree, "tls")
		delete(nodes["0"].(map[string]any), "operator_loc")
	case "http_plaintext":
		delete(nodes["0"].(map[string]any), "http_cert_file")
		delete(nodes["0"].(map[string]any), "http_key_file")
	case "nodes.ID.witness":
		for _, key := range []string{"query_loc", "query_tls_loc", "query_cert_file", "query_key_file"} {
			delete(at, key)
		}
	case "expect":
		tree["join"] = []string{"127.0.0.1:9"}
		delete(nodes, "1")
	}
	text, err := json.Marshal(tree)
	require.NoError(t, err)
	c, err := Parse(text, key)
	require.NoError(t, err)
	return c
}

// docs/reference/configuration.md lists exactly the keys that Reloaded applies.
func TestManualListsReloadedKeys(t *testing.T) {
	page, err := os.ReadFile(manualPage)
	require.NoError(t, err)
	_, list, hasStart := strings.Cut(string(page), "<!-- reloaded -->\n")
	require.True(t, hasStart)
	list, _, hasEnd := strings.Cut(list, "\n\n")
	require.True(t, hasEnd)

	var listed []string
	for _, name := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(list, -1) {
		listed = append(listed, name[1])
	}
	old, err := Parse([]byte(baseConfig), "base")
	require.NoError(t, err)

	var known []string // the keys and their groups
	for key := range manualKeys(t) {
		require.Contains(t, changedValues, key, "add a value, to test whether the key is reloaded")
		next := withValue(t, key, changedValues[key])
		assert.NotEmpty(t, Differences(old, next, "0"), "%s: the value in changedValues makes no difference", key)

		reloaded := len(Differences(old.Reloaded(next, "0"), next, "0")) == 0
		name := strings.TrimPrefix(key, "nodes.ID.")
		group, _, _ := strings.Cut(name, ".")
		assert.Equal(t, reloaded, slices.Contains(listed, name) || slices.Contains(listed, group), key)
		known = append(known, name, group)
	}
	assert.Subset(t, known, listed)
}

func TestDifferences(t *testing.T) {
	old, err := Parse([]byte(baseConfig), "base")
	require.NoError(t, err)
	next := withValue(t, "limits.rrl", "9")
	next.Nodes[1].QueryLoc = []string{"127.0.0.1:99"} // another node's
	next.Nodes[0].Labels = map[string]string{"site": "b"}
	next.Nodes[0].CertFile = "b"
	next.CAFile = "b"

	reloaded := old.Reloaded(next, "0")

	applied := fmt.Sprint(Differences(old, reloaded, "0"))
	untilNextStart := fmt.Sprint(Differences(reloaded, next, "0"))
	assert.Equal(t, `[{limits.rrl 200 9} {nodes.0.labels  {"site":"b"}}]`, applied)
	assert.Equal(t, `[{nodes.0.cert_file "a/node-0.pem" "b"} {tls.ca_file "a/ca.pem" "b"}]`, untilNextStart)
}

// If "tls" and "auto_join" are added to a running cluster, auto_join waits for the restart that
// enables TLS.
func TestAutoJoinWaitsForTLS(t *testing.T) {
	plain, err := Parse([]byte(withGlobal(`"auto_zone": false`)), "plain")
	require.NoError(t, err)
	next, err := Parse([]byte(withGlobal(`"auto_zone": true, "auto_join": true, "tls": {"ca_file": "tls/ca.pem"}`)), "next")
	require.NoError(t, err)
	got := plain.Reloaded(next, "0")
	assert.False(t, got.AutoJoin)
	assert.True(t, got.AutoZone)
	pending := Differences(got, next, "0")
	isAutoJoin := func(d Difference) bool { return d.Key == "auto_join" }
	assert.True(t, slices.ContainsFunc(pending, isAutoJoin), "auto_join is not reported as pending: %v", pending)
}
