package main

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Each cluster benchmark reports numeric results in the JSON output, even at a tiny scale.
func TestLongClusterBenchmarks(t *testing.T) {
	eidertest.Long(t)
	got := runScaledDown(t, "commits,gap")
	for _, key := range []string{"gap after kill -9", "gap after pause (SIGSTOP)", "gap after transfer"} {
		if v, _ := got[key].(map[string]any); v == nil || v["median_ms"].(float64) <= 0 {
			t.Errorf("%s: got %v, want a positive median_ms", key, got[key])
		}
	}
	for _, key := range []string{"1 node, 1 clients", "3 nodes, 2 clients", "3 nodes, lines without waiting"} {
		v, _ := got[key].(map[string]any)
		if _, counted := v["not_ok"].(float64); !counted || v["changes_per_second"].(float64) <= 0 {
			t.Errorf("%s: got %v, want not_ok and a positive changes_per_second", key, got[key])
		}
	}
}

// The memory benchmark reports each phase with its peak.
func TestLongMemoryBenchmark(t *testing.T) {
	eidertest.Long(t)
	got := runScaledDown(t, "memory")
	held, _ := got["memory"].(map[string]any)
	moments, _ := held["moments"].([]any)
	if len(moments) < 9 {
		t.Errorf("memory: %v", got["memory"])
	}
	for _, m := range moments {
		if m, _ := m.(map[string]any); m["anonymous_mb"].(float64) <= 0 || m["peak_mb"].(float64) < m["anonymous_mb"].(float64) {
			t.Errorf("memory: %v", m)
		}
	}
}

// runScaledDown runs benchmarks at scale 0.001 and returns their decoded JSON output.
func runScaledDown(t *testing.T, only string) (figures map[string]any) {
	t.Helper()
	bin, err := eidertest.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := &session{eider: bin, dir: t.TempDir(), scale: 0.001, json: true, rounds: 1, each: time.Second}
	if err := s.run(only); err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(s.results)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &figures); err != nil {
		t.Fatal(err)
	}
	return figures
}
