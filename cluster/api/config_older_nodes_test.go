package api

import (
	"maps"
	"slices"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
)

func TestOlderNodeIsShownToIgnoreHTTPProxies(t *testing.T) {
	status := monitor.ClusterStatus{Nodes: []monitor.NodeStatus{
		{ID: "old", Level: record.Level10},
		{ID: "new", Level: record.Level11},
		{ID: "down", Role: monitor.RoleUnreachable},
	}}

	for key, want := range map[string][]string{"http_proxy_from": {"old"}, "proxy_from": nil} {
		var got []string
		for _, s := range describeConfig(map[string]string{key: "127.0.0.2"}, status).Settings {
			got = slices.AppendSeq(got, maps.Keys(s.Ignored))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s is ignored by the nodes %q, want %q", key, got, want)
		}
	}
}
