package main

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eider-conformance/diff"
	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestMain(m *testing.M) {
	eidertest.IsolateTests()
	os.Exit(m.Run())
}

// TestLongConformance is the short run: 200 zones, in under a minute.
func TestLongConformance(t *testing.T) {
	eidertest.Long(t)
	o := options{seed: 20261121, zones: 200, questions: 8000, batch: 100, hostile: 20, failures: 3, dir: t.TempDir()}
	if _, _, err := o.peers(); err != nil {
		t.Skip(err)
	}

	var log bytes.Buffer
	s, err := run(o, &log)
	require.NoError(t, err, log.String())

	for _, reason := range s.Missing {
		t.Log(reason)
	}
	assert.Zero(t, s.Unexplained, log.String())
	assert.Zero(t, s.Faults, log.String())
	assert.Zero(t, s.Unsigned, log.String())
	assert.NotZero(t, s.Changed)

	// guards against an empty comparison; on a busy host some responses time out
	assert.GreaterOrEqual(t, s.Alike, s.Questions/2)
	t.Logf("%d zones, %d queries, %d hostile packets, %d match all, %d explained, in %.0f s",
		s.Zones, s.Questions, s.Hostile, s.Alike, s.Explained, s.Seconds)
}

func TestMissingPeersAreReported(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	o := options{only: "nsd"}
	kinds, _, err := o.peers()
	var none noPeerError
	if len(kinds) == 0 {
		assert.ErrorAs(t, err, &none, "no server is installed, but the error is %v", err)
	}

	o.only = "unbound"
	_, _, err = o.peers()
	require.Error(t, err, "-only unbound")
	assert.NotErrorAs(t, err, &none, "-only unbound")
}

// README.md lists every rule with its justification.
func TestRulesAreDocumented(t *testing.T) {
	b, err := os.ReadFile("README.md")
	require.NoError(t, err)
	text := string(b)
	check := func(name, reason string) {
		assert.Contains(t, text, "| "+name+" | "+reason+" |", "README.md lacks the line\n| %s | %s |", name, reason)
	}
	for _, r := range diff.Rules {
		check(r.Name, r.Why)
	}
	for _, r := range diff.HostileRules {
		check(r.Name, r.Why)
	}
}
