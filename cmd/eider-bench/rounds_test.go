package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOrderOfRounds(t *testing.T) {
	tests := []struct {
		name    string
		servers []string
		want    []string
	}{
		{name: "one server", servers: []string{"A"}, want: []string{"A", "A", "A"}},
		{name: "two servers swap places", servers: []string{"A", "B"}, want: []string{"AB", "BA", "BA", "AB"}},
		{name: "three get every order", servers: []string{"A", "B", "C"}, want: []string{"ABC", "CBA", "BCA", "ACB", "CAB", "BAC", "ABC"}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var orders []string
			for number := range tt.want {
				orders = append(orders, strings.Join(orderOfRound(tt.servers, number), ""))
			}

			assert.Equal(t, tt.want, orders)
		})
	}
}

// sessionWithTwoFiles returns a session of two rounds whose binaries contain "new" and "old".
func sessionWithTwoFiles(t *testing.T) *session {
	t.Helper()
	dir := t.TempDir()
	s := &session{dir: dir, rounds: 2, json: true, results: map[string]any{}}
	s.eider = filepath.Join(dir, "new")
	s.base = filepath.Join(dir, "old")

	require.NoError(t, os.WriteFile(s.eider, []byte("new"), 0o644))
	require.NoError(t, os.WriteFile(s.base, []byte("old"), 0o644))
	return s
}

func TestPenaltyForStartingLastCancelsOut(t *testing.T) {
	s := sessionWithTwoFiles(t)

	err := s.compare(s.eiderNames(), func(r *round) error {
		r.record(r.order[0], "work", cpuSeconds, 100)
		r.record(r.order[1], "work", cpuSeconds, 111)
		return nil
	})

	require.NoError(t, err)
	ratio := spreadOf(s.figures()[0].Ratios[baseName])
	assert.InDelta(t, 1, ratio.median, 0.01)
	assert.InDelta(t, 1.11, ratio.highest, 0.001)
}

func TestEachRoundHasItsOwnCopiesOfTheBinaries(t *testing.T) {
	s := sessionWithTwoFiles(t)
	var paths, contents []string

	err := s.compareJobs("work", s.eiderNames(), func(r *round, server string) (job, error) {
		path := r.withBinary(server).eider
		content, err := os.ReadFile(path)
		paths = append(paths, path)
		contents = append(contents, string(content))
		return func() (cost, error) { return cost{}, nil }, err
	})

	require.NoError(t, err)
	assert.Equal(t, []string{"new", "old", "old", "new"}, contents)
	assert.Len(t, slices.Compact(sorted(paths...)), 4)
}

func TestFailedRoundStopsItsServers(t *testing.T) {
	s := sessionWithTwoFiles(t)
	failure := errors.New("no response")
	stops := 0

	err := s.compare(s.eiderNames(), func(r *round) error {
		r.atEnd(func() { stops++ })
		return failure
	})

	require.ErrorIs(t, err, failure)
	assert.Equal(t, 1, stops)
}

func TestJobsOverlapOnlySideBySide(t *testing.T) {
	tests := []struct {
		name       string
		sideBySide bool
		want       time.Duration
	}{
		{name: "one at a time", sideBySide: false, want: 2 * time.Minute},
		{name: "side by side", sideBySide: true, want: time.Minute},
	}
	workForAMinute := func() (cost, error) {
		time.Sleep(time.Minute)
		return cost{}, nil
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &round{session: &session{sideBySide: tt.sideBySide}, order: []string{"eider", baseName}}
				begin := time.Now()

				_, err := r.runJobs("work", func(string) (job, error) { return workForAMinute, nil })

				require.NoError(t, err)
				assert.Equal(t, tt.want, time.Since(begin))
			})
		})
	}
}
