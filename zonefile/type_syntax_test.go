package zonefile

import (
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Each type has parts with labels, and an example that parses.
func TestAllWritten(t *testing.T) {
	all := AllWritten()
	assert.GreaterOrEqual(t, len(all), 60)

	for _, w := range all {
		kind, ok := ParseType(w.Type)
		require.True(t, ok, w.Type)
		_, err := ParseRData(kind, w.Example)
		assert.NoError(t, err, w.Type)

		assert.NotEmpty(t, w.Parts, w.Type)
		for _, part := range w.Parts {
			assert.Regexp(t, `^[A-Z]`, part.Label, w.Type)
			assert.Contains(t, []string{"number", "text", "word"}, part.Kind, w.Type)
		}
	}
}

func TestPartsHaveALabelAndAKind(t *testing.T) {
	tests := map[uint16][]string{
		dns.TypeMX:  {"Preference: number", "Mail server: word"},
		dns.TypeCAA: {"Flags: number", "Tag: word", "Value: text"},
		dns.TypeDS:  {"Key tag: number", "Algorithm: word", "Digest type: word", "Digest: word"},
	}
	for kind, want := range tests {
		var got []string
		for _, part := range partsOf(record.Type(kind)) {
			got = append(got, part.Label+": "+part.Kind)
		}
		assert.Equal(t, want, got)
	}
}
