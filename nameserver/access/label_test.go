package access

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestLabelMatchesOnlyTheFirstLabel(t *testing.T) {
	t.Parallel()
	const stored = `{"zones":["a.test.","b.test."],"key":"k.","allow":["update"],"owner":"label:_acme-challenge"}`
	var r Rule
	require.NoError(t, json.Unmarshal([]byte(stored), &r))

	encoded, err := json.Marshal(r)
	require.NoError(t, err)
	assert.JSONEq(t, stored, string(encoded))

	for name, want := range map[string]bool{
		"_acme-challenge.a.test.":     true,
		"_ACME-Challenge.x.y.b.test.": true,
		"x._acme-challenge.a.test.":   false,
		"_acme-challenge2.a.test.":    false,
		"_acme.a.test.":               false,
		"a.test.":                     false,
		".":                           false,
	} {
		assert.Equal(t, want, r.coversName(Client{}, record.MustName(name)), name)
	}

	everywhere := r.WithZones(EveryZone)
	assert.True(t, everywhere.appliesToZone(record.MustName("c.test.")))
}

func TestLabelMustBeOneLabel(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"label:", "label:.", "label:a.b", "label:_acme-challenge.example.com."} {
		_, _, err := ParseOwner(text)
		assert.Error(t, err, text)
	}
}
