package config

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const manualPage = "../../docs/reference/configuration.md"

// manualKeys returns the keys in the tables of manualPage, with their defaults if these are literal
// values.
func manualKeys(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(manualPage)
	if err != nil {
		t.Fatal(err)
	}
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
	if err == nil {
		t.Fatal("unknown keys were accepted")
	}
	read := map[string]bool{}
	for _, m := range regexp.MustCompile(`(\S*)\?: unknown key.*valid keys: (.*)`).FindAllStringSubmatch(err.Error(), -1) {
		for _, key := range strings.Split(m[2], ", ") {
			read[m[1]+key] = true
		}
	}
	for key := range maps.Clone(read) { // the manual lists only the keys inside an object
		if parent, _, ok := strings.Cut(key, "."); ok && parent != "nodes" {
			delete(read, parent)
		}
	}
	delete(read, "nodes.ID.dnstap")
	got := slices.Sorted(maps.Keys(manualKeys(t)))
	want := slices.Sorted(maps.Keys(read))
	for _, key := range want {
		if !slices.Contains(got, key) {
			t.Errorf("%s does not explain %s", manualPage, key)
		}
	}
	for _, key := range got {
		if !slices.Contains(want, key) {
			t.Errorf("%s explains the unknown key %s", manualPage, key)
		}
	}
}

// The anchor of a key is its name. If the cluster has a key of the same name, that of a node starts
// with "nodes.".
func TestManualHasAnAnchorForEveryKey(t *testing.T) {
	page, err := os.ReadFile(manualPage)
	if err != nil {
		t.Fatal(err)
	}
	keys := manualKeys(t)
	for key := range keys {
		id := strings.TrimPrefix(key, "nodes.ID.")
		if _, ok := keys[id]; ok && id != key {
			id = "nodes." + id
		}
		if anchor := `<a id="` + id + `"></a>`; strings.Count(string(page), anchor) != 1 {
			t.Errorf("%s: add %s to the first cell of the row of %s", manualPage, anchor, key)
		}
	}
}

// A file with all documented defaults is equal to a minimal file.
func TestManualHasTheDefaults(t *testing.T) {
	groups := map[string][]string{}
	for key, value := range manualKeys(t) {
		if group, name, ok := strings.Cut(key, "."); ok && (group == "timeouts" || group == "limits" || group == "query_acl") {
			groups[group] = append(groups[group], `"`+name+`": `+value)
		} else if !ok && value != "" && key != "nodes" {
			groups[""] = append(groups[""], `"`+key+`": `+value)
		}
	}
	file := `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}`
	bare, err := Parse([]byte(file+"}"), "f")
	if err != nil {
		t.Fatal(err)
	}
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
	if err != nil {
		t.Fatalf("the defaults in the page: %v\n%s", err, file)
	}
	if !reflect.DeepEqual(full, bare) {
		t.Errorf("the defaults of %s give\n%+v\nbut a minimal file gives\n%+v", manualPage, full, bare)
	}
}
