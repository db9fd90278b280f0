package diagnose

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// wildcardZone has a wildcard that gives all other names an address.
var wildcardZone = []string{
	"z.test. 60 SOA ns.example.net. h.z.test. 100 60 60 600 60",
	"z.test. 60 NS ns.example.net.",
	"*.z.test. 60 A 192.0.2.50",
	"mail.z.test. 60 A 192.0.2.2",
	"_acme-challenge.shop.z.test. 60 TXT x",
}

func TestLoadExaminesNoUnchangedRRset(t *testing.T) {
	s := newSite(t)
	s.Must(s.upload(wildcardZone...)...)

	commit := s.upload(wildcardZone...)
	watch := WatchChanges(t.Context(), s.View(), []record.Change{{Ops: commit}})

	for _, p := range watch.probes {
		assert.Equal(t, record.OpLoadCommit, p.source.Kind, "%s examines %s", p.check.code, p.source.Name)
	}
}

func TestLoadReportsOnlyTheNewNameThatHidesAWildcard(t *testing.T) {
	s := newSite(t)
	s.Must(s.upload(wildcardZone...)...)

	found := s.change(t.Context(), s.upload(append(wildcardZone, "blog.z.test. 60 TXT verification")...))

	require.Len(t, found, 1)
	assert.Equal(t, "wildcard_hidden", found[0].Code)
	assert.Equal(t, "blog.z.test.", found[0].Subject)
}
