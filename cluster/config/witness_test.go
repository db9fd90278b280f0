package config

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func parseWithWitness(keys, top string) (*Config, error) {
	return Parse([]byte(`{`+top+
		`"nodes": {"a": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}, "w": {"raft_loc": "127.0.0.1:4322", `+keys+`}}}`),
		"test.json")
}

func TestWitnessKeySurvivesEncoding(t *testing.T) {
	for _, keys := range []string{`"witness": true`, `"witness": true, "query_loc": []`} {
		c, err := parseWithWitness(keys, "")
		require.NoError(t, err, keys)

		text, _ := json.Marshal(c)
		again, err := Parse(text, "test.json")

		require.NoError(t, err, keys)
		assert.Equal(t, c, again, keys)
		assert.True(t, again.Nodes[1].Witness, keys)
	}
}

func TestWitnessKeyExcludesQueriesAndNonVoters(t *testing.T) {
	for keys, want := range map[string]string{
		`"witness": false`:                            "nodes.w.query_loc: missing",
		`"witness": [], "query_loc": []`:              "neither true nor false",
		`"query_loc": "[::1]:53", "witness": true`:    `nodes.w.query_loc: ["[::1]:53"] conflicts with "witness"`,
		`"witness": true, "voter": false`:             `nodes.w.voter: false conflicts with "witness"`,
		`"witness": true, "query_xdp": "eth0"`:        "a witness answers no queries",
		`"witness": true, "query_tls_loc": "[::1]:8"`: "a witness answers no queries",
	} {
		_, err := parseWithWitness(keys, "")

		assert.ErrorContains(t, err, want, keys)
	}
}

func TestMakeWitnessEqualsTheKey(t *testing.T) {
	want, _ := parseWithWitness(`"witness": true`, "")
	c, _ := parseWithWitness(`"query_loc": ":54", "query_xdp": "eth0"`, "")
	err := c.MakeWitness("w")
	require.NoError(t, err)
	assert.Equal(t, want, c)
	assert.Error(t, c.MakeWitness("a"), "all nodes may be witnesses")
}

func TestConfiguredLogRetentionAppliesToWitness(t *testing.T) {
	for top, want := range map[string][2]int{"": {20480, witnessTrailingEntries}, `"limits": {"trailing_entries": 5000},`: {5000, 5000}} {
		c, _ := parseWithWitness(`"witness": true`, top)
		assert.Equal(t, want, [2]int{c.LogRetention(c.Nodes[0]), c.LogRetention(c.Nodes[1])}, top)
	}
}

func TestInitialWitness(t *testing.T) {
	full, _ := ParseInitialNode("ns1=192.0.2.1")
	witness, err := ParseInitialWitness("nas=192.0.2.3:5000:5001")
	require.NoError(t, err)
	text, _, err := InitialConfig("eider", []Node{full, witness})
	want := `"nas": {"raft_loc": "192.0.2.3:5000", "witness": true, "operator_loc": "192.0.2.3:5001"`
	require.NoError(t, err)
	assert.Contains(t, string(text), want)
	_, err = ParseInitialWitness("nas=192.0.2.3:1:2:3")
	assert.Error(t, err, "a witness has three ports")
}
