package config

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const manualPage = "../../docs/reference/configuration.md"

// manualKeys returns the keys in the tables of manualPage, with their defaults if these are literal
// values.
func manualKeys(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(manualPage)
	require.NoError(t, err)

	keys := map[string]string{}
	prefix := ""
	code := regexp.MustCompile("`([^`]+)`")

	for line := range strings.Lines(string(text)) {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			prefix = ""
			if title == "Node settings\n" {
				prefix = "nodes.ID."
			}
		}

		cells := strings.Split(line, " | ")
		if len(cells) < 3 || !strings.HasPrefix(line, "| `") {
			continue
		}

		for _, key := range code.FindAllStringSubmatch(cells[0], -1) {
			keys[prefix+key[1]] = ""
			if value, ok := strings.CutPrefix(cells[1], "`"); ok {
				keys[prefix+key[1]] = strings.TrimSuffix(value, "`")
			}
		}
	}

	return keys
}

// docs/reference/configuration.md lists exactly the valid keys, as the errors for unknown keys name them.
func TestManualHasEveryKey(t *testing.T) {
	const unknown = `{"?": 0}`
	_, err := Parse([]byte(`{"?": 0, "nodes": {"ID": {"?": 0, "dnstap": `+unknown+`}}, "tls": `+unknown+`, "openid": `+unknown+
		`, "query_acl": `+unknown+`, "backup": `+unknown+`, "top_queries": `+unknown+`, "timeouts": `+unknown+`, "limits": `+unknown+`}`),
		"f")
	require.Error(t, err, "unknown keys were accepted")

	valid := map[string]bool{}
	for _, m := range regexp.MustCompile(`(\S*)\?: unknown key.*valid keys: (.*)`).FindAllStringSubmatch(err.Error(), -1) {
		for key := range strings.SplitSeq(m[2], ", ") {
			valid[m[1]+key] = true
		}
	}

	for key := range maps.Clone(valid) { // the manual lists only the keys inside an object
		if parent, _, ok := strings.Cut(key, "."); ok && parent != "nodes" {
			delete(valid, parent)
		}
	}

	delete(valid, "nodes.ID.dnstap")

	assert.ElementsMatch(t, slices.Collect(maps.Keys(valid)), slices.Collect(maps.Keys(manualKeys(t))))
}

// The anchor of a key is its name. If the cluster has a key of the same name, that of a node starts
// with "nodes.".
func TestManualHasAnAnchorForEveryKey(t *testing.T) {
	page, err := os.ReadFile(manualPage)
	require.NoError(t, err)
	keys := manualKeys(t)
	for key := range keys {
		id := strings.TrimPrefix(key, "nodes.ID.")
		if _, ok := keys[id]; ok && id != key {
			id = "nodes." + id
		}
		anchor := `<a id="` + id + `"></a>`
		assert.Equal(t, 1, strings.Count(string(page), anchor), "%s: add %s to the first cell of the row of %s", manualPage, anchor, key)
	}
}

// A file with all documented defaults is equal to a minimal file.
func TestManualHasTheDefaults(t *testing.T) {
	groups := map[string][]string{}
	for key, value := range manualKeys(t) {
		group, name, isGrouped := strings.Cut(key, ".")
		if isGrouped && slices.Contains([]string{"timeouts", "limits", "query_acl"}, group) {
			groups[group] = append(groups[group], `"`+name+`": `+value)
		} else if !isGrouped && value != "" && key != "nodes" {
			groups[""] = append(groups[""], `"`+key+`": `+value)
		}
	}

	file := `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}`
	bare, err := Parse([]byte(file+"}"), "f")
	require.NoError(t, err)
	bare.Nodes[0].LogStore = bare.Nodes[0].LogEngine()

	for group, values := range groups {
		list := strings.Join(values, ", ")
		if group == "" {
			file += ", " + list
		} else {
			file += `, "` + group + `": {` + list + "}"
		}
	}

	full, err := Parse([]byte(file+"}"), manualPage)
	require.NoError(t, err, "the defaults in the page")
	assert.Equal(t, bare, full)
}
