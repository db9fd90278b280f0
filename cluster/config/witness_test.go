package config

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func parseWithWitness(keys, top string) (*Config, error) {
	return Parse([]byte(`{`+top+
		`"nodes": {"a": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}, "w": {"raft_loc": "127.0.0.1:4322", `+keys+`}}}`),
		"test.json")
}

func TestWitnessKey(t *testing.T) {
	for keys, want := range map[string]string{
		`"witness": true`:                             "",
		`"witness": true, "query_loc": []`:            "",
		`"witness": false`:                            "nodes.w.query_loc: missing",
		`"witness": [], "query_loc": []`:              "neither true nor false",
		`"query_loc": "[::1]:53", "witness": true`:    `nodes.w.query_loc: ["[::1]:53"] conflicts with "witness"`,
		`"witness": true, "voter": false`:             `nodes.w.voter: false conflicts with "witness"`,
		`"witness": true, "query_xdp": "eth0"`:        "a witness answers no queries",
		`"witness": true, "query_tls_loc": "[::1]:8"`: "a witness answers no queries",
	} {
		c, err := parseWithWitness(keys, "")
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %s", keys, err, want)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: want no error, got %v", keys, err)
		}
		text, _ := json.Marshal(c)
		if again, err := Parse(text, "test.json"); err != nil || !reflect.DeepEqual(c, again) || !again.Nodes[1].Witness {
			t.Errorf("%s does not survive encoding as %s: %v", keys, text, err)
		}
	}
}

func TestMakeWitnessEqualsTheKey(t *testing.T) {
	want, _ := parseWithWitness(`"witness": true`, "")
	c, _ := parseWithWitness(`"query_loc": ":54", "query_xdp": "eth0"`, "")
	if err := c.MakeWitness("w"); err != nil || !reflect.DeepEqual(c, want) {
		t.Errorf("got %+v, %v", c.Nodes[1], err)
	}
	if err := c.MakeWitness("a"); err == nil {
		t.Error("all nodes may be witnesses")
	}
}

func TestConfiguredLogRetentionAppliesToWitness(t *testing.T) {
	for top, want := range map[string][2]int{"": {20480, witnessTrailingEntries}, `"limits": {"trailing_entries": 5000},`: {5000, 5000}} {
		c, _ := parseWithWitness(`"witness": true`, top)
		if got := [2]int{c.LogRetention(c.Nodes[0]), c.LogRetention(c.Nodes[1])}; got != want {
			t.Errorf("%s: got %v, want %v", top, got, want)
		}
	}
}

func TestInitialWitness(t *testing.T) {
	full, _ := ParseInitialNode("ns1=192.0.2.1")
	witness, err := ParseInitialWitness("nas=192.0.2.3:5000:5001")
	if err != nil {
		t.Fatal(err)
	}
	text, _, err := InitialConfig("eider", []Node{full, witness})
	want := `"nas": {"raft_loc": "192.0.2.3:5000", "witness": true, "operator_loc": "192.0.2.3:5001"`
	if err != nil || !strings.Contains(string(text), want) {
		t.Errorf("got %s, %v", text, err)
	}
	if _, err := ParseInitialWitness("nas=192.0.2.3:1:2:3"); err == nil {
		t.Error("a witness has three ports")
	}
}
