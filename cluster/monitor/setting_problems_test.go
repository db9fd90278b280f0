package monitor

import (
	"testing"

	"github.com/eider-dns/eider/cluster/config"
)

func TestOnlyUnintendedDifferencesOfSettingsAreReported(t *testing.T) {
	const rrl, resolvers = `"limits": {"rrl": 5}`, `"resolvers": ["::1"]`
	for _, tt := range []struct {
		a, b   string
		stored map[string]string
		want   int
	}{
		{rrl, "", nil, 1},
		{rrl, rrl, nil, 0},
		{rrl, `"limits": {"rrl": 6}`, nil, 1},
		{rrl, "", map[string]string{"limits.rrl": "5"}, 0},
		{`"check_allow": [":1", ":2"]`, `"check_allow": [":2", ":1"]`, nil, 0},
		{`"timeouts": {"election": "2s"}`, "", nil, 1},
		{resolvers, "", nil, 0},
		{resolvers, "", map[string]string{"resolvers": "::2"}, 1},
		{`"backup": {"dir": "b"}`, "", map[string]string{"backup.keep": "2"}, 0},
		{`"backup": {"dir": "off"}`, "", map[string]string{"backup.keep": "2"}, 1},
	} {
		nodes := []NodeStatus{{ID: "of an earlier release"}}
		for id, keys := range map[string]string{"a": tt.a, "b": tt.b} {
			file, err := config.Parse([]byte(`{"nodes": {"0": {"raft_loc": "127.0.0.1:1", "query_loc": "127.0.0.1:2"}}, `+keys+`}`), id)
			if err != nil {
				t.Fatal(err)
			}
			_, report := file.WithSettings("0", tt.stored)
			nodes = append(nodes, NodeStatus{ID: id, Conditions: Conditions{Settings: report}})
		}
		var l problemList
		l.addSettings(nodes)
		if len(l) != tt.want {
			t.Errorf("%+v: the problems are %v, want %d", tt, Texts(l), tt.want)
		}
	}
}
