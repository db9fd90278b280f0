package zoneconfig

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func TestTemplateStopsGeneratingBeyondAChange(t *testing.T) {
	const line = "$GENERATE 1-10000 host-$ A 10.0.0.1\n"
	apex := record.MustName("example.org.")
	_, err := (&Template{Records: line}).Zone(apex, nil, "")
	require.NoError(t, err)

	records := 0
	_, err = (&Template{Records: strings.Repeat(line, 50)}).readRecords(apex, nil, func(zonefile.RR) error {
		records++
		return nil
	})

	require.ErrorContains(t, err, "more records than fit into a change")
	assert.Less(t, records, record.MaxOps)
}
